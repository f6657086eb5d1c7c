"""Load a pair's price history from a running network into pandas, and plot it.

    pip install pandas matplotlib
    python examples/dataframe.py http://127.0.0.1:8081 ETH-USD prices.png

Further arguments go to `gossip-price export`, such as --since TIME or --trust HASH. Without
--trust, the prices are verified only against the epochs that the same node supplies.
"""

import io
import subprocess
import sys

import pandas as pd

if len(sys.argv) < 4:
    sys.exit(__doc__)
url, pair, image, *options = sys.argv[1:]

export = [sys.executable, "-m", "gossip_price", "export", "-", "--no-proofs"]
command = [*export, "--url", url, "--pairs", pair, *options]
result = subprocess.run(command, stdout=subprocess.PIPE, check=False)  # noqa: S603  no shell
if result.returncode:
    sys.exit(result.returncode)

prices = pd.read_csv(io.BytesIO(result.stdout), index_col="time", parse_dates=True).sort_index()
if prices.empty:
    sys.exit(f"no prices of {pair}; wait until a round has settled")
print(prices["price"].resample("1min").ohlc().dropna().tail())
prices["price"].plot(title=pair, ylabel="price", xlabel="UTC").figure.savefig(image)

"""Record a backup of the one-server guide in tests/compat/releases/COMMIT. It needs Docker.

It runs this checkout, so run it before any commit that follows the release.
"""

import argparse
import shutil
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from compat.source_tree import RELEASES
from e2e.one_server import find_prices, open_outside, open_server


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("commit", help="abbreviated hash of the release commit")
    target = RELEASES / parser.parse_args().commit / "server-backup.tar.gz"
    with (
        tempfile.TemporaryDirectory() as scratch,
        open_outside() as outside,
        open_server("acme", Path(scratch), outside) as server,
    ):
        server.set_up()
        archive = server.back_up()
        shutil.copyfile(archive, target)
        shutil.copyfile(find_prices(archive), find_prices(target))


if __name__ == "__main__":
    main()

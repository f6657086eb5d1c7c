"""Runs the JavaScript client in Node.js, behind the interface of the Python client."""

import json
import subprocess
from datetime import datetime
from decimal import Decimal

from gossip_price.client import Band, ClientError, CurrentPrice


class JsClient:
    """`directory` has the installed npm package and driver.js."""

    def __init__(
        self, directory, nodes, trust, *, state=None, max_age=None, timeout=None, require_band=None
    ):
        self._process = subprocess.Popen(
            ["node", "driver.js"],
            cwd=directory,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        )
        options = {"state": state and str(state), "maxAge": max_age, "timeout": timeout}
        options["requireBand"] = require_band
        given = {name: value for name, value in options.items() if value is not None}
        try:
            self.call("open", {"nodes": nodes, "trust": trust, **given})
        except ValueError:
            self.close()
            raise

    @property
    def trusted_epoch(self):
        return self.call("trustedEpoch")

    def latest(self, pair):
        return _read_price(self.call("latest", pair))

    def stream(self, *pairs):
        self.call("stream", *pairs)
        while True:
            yield _read_price(self.call("next"))

    def close(self):
        """Close the client, after which nothing may keep Node.js running."""
        if self._process.returncode is None:
            self._process.communicate(timeout=30)
        assert self._process.returncode == 0

    def call(self, *request):
        print(json.dumps(request), file=self._process.stdin, flush=True)
        response = json.loads(self._process.stdout.readline())
        if "reason" in response:
            error = ClientError(response["reason"], response["message"])
            error.causes = response["causes"]
            raise error
        if "message" in response:
            raise ValueError(response["message"])
        return response.get("result")


def _read_price(given):
    band = given["band"] and Band(**{name: Decimal(one) for name, one in given["band"].items()})
    return CurrentPrice(
        **given
        | {
            "price": Decimal(given["price"]),
            "time": datetime.fromisoformat(given["time"]),
            "signers": tuple(given["signers"]),
            "calldata": bytes.fromhex(given["calldata"][2:]),
            "band": band,
        }
    )

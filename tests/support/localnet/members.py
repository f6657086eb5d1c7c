"""Four member processes with sources of their own on a local server, and without a database."""

from __future__ import annotations

import json
import subprocess
import sys
import threading
import time
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import httpx

from gossip_price.adapters.keyfiles import read_key
from gossip_price.network.keys import compute_peer_id
from support.localnet.live_network import DEADLINE_S, find_free_ports, make_environment, run_command


class _Server(ThreadingHTTPServer):
    request_queue_size = 128


class Members:
    """`reply(*path parts)` returns a source's status and JSON. `options` are for `network new`."""

    def __init__(self, folder, reply, *options):
        class Handler(BaseHTTPRequestHandler):
            def do_GET(self):
                status, value = reply(*self.path.partition("?")[0].strip("/").split("/"))
                body = json.dumps(value).encode()
                with suppress(OSError):
                    self.send_response(status)
                    self.send_header("content-length", str(len(body)))
                    self.end_headers()
                    self.wfile.write(body)

            def log_message(self, *_):
                pass

        self._server = _Server(("127.0.0.1", 0), Handler)
        threading.Thread(target=self._server.serve_forever, daemon=True).start()
        self.feed = f"http://127.0.0.1:{self._server.server_port}"
        self.folder = folder
        self.processes = {}
        self._port = find_free_ports(8)
        self.urls = [f"http://127.0.0.1:{self._port + 4 + number}" for number in range(4)]
        self.http = httpx.Client(trust_env=False)
        run_command("network", "new", "--data", str(folder), *options).check_returncode()
        roster = json.loads((folder / "network.json").read_text())["epochs"][0]["members"]
        self._peers = [member["peerId"] for member in roster]
        by_peer = {
            compute_peer_id(read_key(one / "identity.key")): one for one in folder.glob("node-*")
        }
        self.folders = [by_peer[peer] for peer in self._peers]

    def start(self, index, sources, **variables):
        own = self.folders[index]
        first = f"/ip4/127.0.0.1/tcp/{self._port}/p2p/{self._peers[0]}"
        variables |= {
            "GP_SOURCES": json.dumps(sources),
            "GP_NETWORK_FILE": str(self.folder / "network.json"),
            "GP_SIGNINGKEY_FILE": str(own / "signing.key"),
            "GP_IDENTITYKEY_FILE": str(own / "identity.key"),
            "GP_JOURNAL_FILE": str(own / "journal.sqlite"),
            "GP_CONNECTIONADDR": f"/ip4/127.0.0.1/tcp/{self._port + index}",
            "GP_HTTPADDR": self.urls[index].removeprefix("http://"),
            "GP_BOOTSTRAPADDR": first if index else "",
        }
        with (own / "log").open("a") as log:
            command = [sys.executable, "-m", "gossip_price", "node"]
            environment = make_environment() | variables
            self.processes[index] = subprocess.Popen(
                command, env=environment, stdout=log, stderr=log
            )

    def wait_for(self, index, path, condition=bool, parse=json.loads):
        """Return a member's parsed response as soon as it meets the condition."""
        end = time.monotonic() + DEADLINE_S
        found = None
        while time.monotonic() < end:
            with suppress(httpx.HTTPError):
                found = parse(self.http.get(self.urls[index] + path).raise_for_status().text)
                if condition(found):
                    return found
            time.sleep(0.2)
        raise TimeoutError(f"{path}: {found}\n{(self.folders[index] / 'log').read_text()[-2000:]}")

    def kill(self, *indices):
        for index in indices:
            self.processes[index].kill()
            self.processes.pop(index).wait()

    def close(self):
        self.kill(*self.processes)
        self.http.close()
        self._server.shutdown()
        self._server.server_close()

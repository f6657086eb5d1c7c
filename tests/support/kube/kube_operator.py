"""Runs the operator as a subprocess."""

from __future__ import annotations

import asyncio
import os
import signal
import sys
from contextlib import suppress
from typing import Final

import httpx

from support.kube.forked_process import ForkedProcess
from support.kube.kube_api import eventually
from support.kube.kube_cluster import Cluster, allocate_port
from support.kube.kube_rbac import grant, revoke, wait_for_grant

#: The `gossip-price-operator` entry point, with a shorter delay before a new epoch starts.
_PROGRAM: Final = """\
import sys
from gossip_price_operator import __main__
from gossip_price_operator.plan import planner
planner.LEAD_S = 2
{setup}
sys.exit(__main__.main())
"""


class Operator:
    """An operator process that watches one namespace and uses short intervals.

    `setup` is Python code that the process runs first, for example to shorten a delay.

    With `fork`, the first start saves the seconds that importing the operator takes. A restart
    always runs a new interpreter, so that it has another hash seed, as it does in a cluster.
    """

    def __init__(
        self,
        cluster: Cluster,
        namespace: str,
        *,
        user: str = "operator",
        url: str | None = None,
        setup: str = "",
        fork: bool = False,
    ) -> None:
        self.setup = setup
        self.exit_code: int | None = None
        self.log = cluster.directory / f"{namespace}-{user}.log"
        self.port = allocate_port()
        self.environ = {
            "PATH": os.environ["PATH"],
            "PYTHONPATH": os.environ.get("PYTHONPATH", ""),
            "KUBECONFIG": str(cluster.write_kubeconfig(user, url)),
            "GPO_NODE_IMAGE": "gossip-price/node:1",
            "GPO_NAMESPACES": namespace,
            "GPO_NAMESPACE": namespace,
            "GPO_IDENTITY": user,
            "GPO_RESYNC": "2s",
            "GPO_RESYNC_MOVING": "1s",
            # A busy host misses the renewal of a shorter Lease, which cancels reconciliations.
            "GPO_LEASE_DURATION": "15s",
            "GPO_HTTPADDR": f"127.0.0.1:{self.port}",
        }
        self._cluster = cluster
        self._user = user
        self._should_fork = fork
        self._process: asyncio.subprocess.Process | ForkedProcess | None = None

    async def start(self, **environ: str) -> None:
        """Start the operator with exactly the RBAC permissions that the chart would grant it."""
        merged = self.environ | environ
        async with self._cluster.make_client("admin") as client:
            await revoke(client, self._user)
            await grant(
                client,
                self._user,
                own=merged["GPO_NAMESPACE"],
                watched=[name for name in merged["GPO_NAMESPACES"].split(",") if name],
            )
            if self._should_fork:
                # A fork can send requests before the authorizer has seen the new RoleBindings.
                await wait_for_grant(client, self._user, merged["GPO_NAMESPACE"])
        program = _PROGRAM.format(setup=self.setup)
        if self._should_fork:
            self._should_fork = False
            self._process = await asyncio.to_thread(ForkedProcess, program, merged, self.log)
            return
        with self.log.open("ab") as out:
            self._process = await asyncio.create_subprocess_exec(
                sys.executable, "-c", program, env=merged, stdout=out, stderr=out
            )

    @property
    def pid(self) -> int:
        assert self._process is not None
        return self._process.pid

    @property
    def has_exited(self) -> bool:
        return self._process is None or self._process.returncode is not None

    async def kill(self) -> None:
        await self._end(signal.SIGKILL)

    async def stop(self) -> None:
        await self._end(signal.SIGTERM)

    async def _end(self, number: signal.Signals) -> None:
        process = self._process
        self._process = None
        if process is None:
            return
        if process.returncode is None:
            with suppress(ProcessLookupError):
                process.send_signal(number)
        try:
            async with asyncio.timeout(20):
                self.exit_code = await process.wait()
        except TimeoutError:
            process.kill()
            await process.wait()
            raise AssertionError("the operator did not exit within 20 s of SIGTERM") from None

    async def get_status_code(self, path: str) -> int:
        async with httpx.AsyncClient(trust_env=False) as client:
            with suppress(httpx.TransportError):
                return (await client.get(f"http://127.0.0.1:{self.port}{path}")).status_code
        return 0

    async def read_metrics(self) -> dict[str, float]:
        """Return each sample's value, keyed by its name and labels in exposition format."""
        async with httpx.AsyncClient(trust_env=False) as client:
            text = (await client.get(f"http://127.0.0.1:{self.port}/metrics")).text
        lines = (line for line in text.splitlines() if not line.startswith("#"))
        return {name: float(value) for name, _, value in (line.rpartition(" ") for line in lines)}

    async def wait_alive(self) -> None:
        async def is_alive() -> bool:
            assert not self.has_exited, self.log.read_text()
            return await self.get_status_code("/livez") == 200

        await eventually("the operator is alive", is_alive)

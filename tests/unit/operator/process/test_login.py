"""The credentials of kopf's session."""

from __future__ import annotations

import logging
from pathlib import Path
from typing import Any

import kopf
import pytest
import yaml

from gossip_price_operator.process.login import log_in


def test_returns_none_without_credentials(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("KUBECONFIG", raising=False)
    monkeypatch.setenv("HOME", "/nowhere")
    assert log_in(None, logger=logging.getLogger(), settings=kopf.OperatorSettings()) is None


async def test_kubeconfig_takes_precedence_over_the_service_account(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    in_cluster = kopf.ConnectionInfo(server="http://in-cluster.invalid")
    monkeypatch.setattr(kopf, "login_with_service_account", lambda **_: in_cluster)
    write_kubeconfig(tmp_path / "kubeconfig", "http://other.invalid")
    monkeypatch.setenv("KUBECONFIG", str(tmp_path / "kubeconfig"))
    login = log_in(None, logger=logging.getLogger(), settings=kopf.OperatorSettings())
    await login.aiohttp_session.close()
    assert login.server == "http://other.invalid"
    assert login.aiohttp_session.headers["Authorization"] == "Bearer me"


def write_kubeconfig(path: Path, server: str) -> None:
    parts: dict[str, Any] = {
        "current-context": "here",
        "contexts": [{"name": "here", "context": {"cluster": "one", "user": "me"}}],
        "clusters": [{"name": "one", "cluster": {"server": server}}],
        "users": [{"name": "me", "user": {"token": "me"}}],
    }
    path.write_text(yaml.safe_dump({"apiVersion": "v1", "kind": "Config", **parts}))

"""What a running node tells its transport about who may connect and what may be forwarded."""

from __future__ import annotations

import asyncio
from unittest.mock import Mock

from gossip_price.config.settings import Settings
from gossip_price.network.document import NetworkFile
from gossip_price.network.epochs import EpochChain
from gossip_price.runtime.app import configure_transport
from gossip_price.runtime.member import _admit
from gossip_price.spec.access import Access
from support.p2p.p2p_network import DOCUMENT, secret


def test_transport_is_open_only_if_the_settings_say_so() -> None:
    given = NetworkFile((DOCUMENT,)), EpochChain([DOCUMENT]), secret(1), {}
    assert not configure_transport(Settings.model_construct(), *given).open_access
    assert configure_transport(Settings.model_construct(access=Access.OPEN), *given).open_access


async def test_malformed_envelope_is_not_forwarded_but_reaches_the_state_machine() -> None:
    engine = Mock()
    assert not _admit(engine, "author", b"malformed")
    await asyncio.sleep(0)
    engine.deliver.assert_called_once_with("author", b"malformed")

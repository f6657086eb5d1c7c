"""docs/guides/own-token.md on anvil, with real nodes and presets. The exchanges are imitated."""

from __future__ import annotations

import pytest

from chain.own_token import GUIDE, PRICE, create_pool, find_floor, list_anvil_options, read_manifest
from chain.programs import start_anvil
from support.localnet.guide import Organisation, serve_network
from support.manual import read_block
from support.sources.exchange_proxy import serve_exchanges

#: The exchanges list another token with the same symbol.
MARKET = {"USDC": 1, "ACME": 55}


def assert_shown(output, number):
    shown = read_block(GUIDE, "Check the pool", number, language="text").splitlines()
    assert set(shown) - {"…"} <= set(output.splitlines()), output


def serve_sources(chain, directory):
    def forward(content):
        headers = {"Content-Type": "application/json"}
        return chain.http.post(chain.url, content=content, headers=headers).json()

    return serve_exchanges(directory, MARKET, {"rpc.example.com": forward})


def test_guide_prices_a_vaults_share_in_dollars(anvil, tmp_path):
    with start_anvil("--chain-id", "8453") as chain:
        chain.compiled = anvil.compiled
        asset = chain.deploy("Token", 6)
        vault = chain.deploy("Vault", asset.address)
        chain.send(asset.functions.mint(chain.account, 10**12))
        chain.send(asset.functions.approve(vault.address, 10**12))
        chain.send(vault.functions.deposit(10**12, chain.account))
        chain.send(asset.functions.mint(vault.address, 25 * 10**10 + 1))
        edits = {f"0x{'4' * 40}": vault.address}
        manifest = read_block(GUIDE, "Price a vault's share", edits=edits, language="yaml")
        with serve_sources(chain, tmp_path) as variables:
            user = Organisation("acme", tmp_path, variables)
            (user.directory / "vault.yaml").write_text(manifest)
            output = user.run("gossip-price sources -f vault.yaml")
    assert "VUSDC-USD  1.25  from 1 source" in output
    assert "warning" not in output


@pytest.mark.long
def test_guide_prices_a_pool_in_dollars(anvil, tmp_path):
    with start_anvil(*list_anvil_options()) as chain:
        chain.compiled = anvil.compiled
        pool = create_pool(chain)
        with serve_sources(chain, tmp_path) as variables:
            user = Organisation("acme", tmp_path, variables)
            path = user.directory / "acme.yaml"
            path.write_text(manifest := read_manifest(pool))
            code, output = user.attempt(read_block(GUIDE, "Check the pool"))
            assert code == 1
            assert_shown(output, 0)

            path.write_text(manifest := manifest + find_floor(output))
            output = user.run(read_block(GUIDE, "Check the pool"))
            assert_shown(output, 1)
            assert "warning" not in output

            # Only the wait is shortened.
            manifest = manifest.replace("interval: 1m", "interval: 10s")
            path.write_text(manifest.replace("spec:\n", "spec:\n  consensus: {settle: 1s}\n"))
            with serve_network(user, GUIDE) as wait_for_price:
                assert float(wait_for_price("ACME-USD")) == pytest.approx(PRICE)

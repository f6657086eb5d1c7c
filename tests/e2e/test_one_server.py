"""docs/guides/one-server.md, from a clone to a monitored feed, and on to four servers.

Docker, Compose, Postgres and anvil are real. `one_server.py` says what is replaced.
"""

from __future__ import annotations

import io
import itertools
import json
import os
import re
import shutil
import signal
import tarfile
import threading
import time
from contextlib import ExitStack
from http.server import BaseHTTPRequestHandler, HTTPServer

import httpx
import pytest

from compat.source_tree import RELEASES
from e2e import measured
from e2e.one_server import (
    FUNDS,
    GUIDE,
    find_value,
    get_status,
    open_outside,
    open_server,
    read_block,
)
from e2e.programs import find_script, run
from e2e.waiting import eventually
from support import manual
from support.localnet.guide import check_output

SERVICES = ("node", "postgres", "pusher")
BACKED_UP = {
    "member/signing.key",
    "member/identity.key",
    "network/network.json",
    "wallet/signing.key",
    "wallet/identity.key",
    "wallet/rpc-url",
    "wallet/deployment.json",
    "config/manifest.yaml",
    ".env",
}
#: The volumes with secrets, and the services that may mount each.
READERS = {
    "member": {"node", "setup"},
    "wallet": {"pusher", "deploy"},
    "owner": {"migrate", "setup"},
    "passwords": {"postgres", "setup"},
}


@pytest.fixture(scope="module")
def outside():
    with open_outside() as made:
        yield made


@pytest.fixture(scope="module")
def server(outside, tmp_path_factory):
    """A server with a feed. Each test leaves it healthy."""
    with open_server("acme", tmp_path_factory.mktemp("servers"), outside) as made:
        made.set_up()
        yield made


@pytest.fixture
def own_server(outside, tmp_path):
    """A server for one test, whose feed is updated in every round."""
    with open_server("acme", tmp_path, outside) as made:
        made.set_up()
        made.push_every_round()
        yield made


@pytest.fixture
def switch():
    """The URL of a dead man's switch, and the list of its requests."""
    requests = []

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            requests.append(self.path)
            self.send_response(204)
            self.end_headers()

    with HTTPServer(("127.0.0.1", 0), Handler) as listener:
        threading.Thread(target=listener.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{listener.server_port}/ping", requests
        listener.shutdown()


def read_archive(path):
    with tarfile.open(path) as archive:
        files = (one for one in archive if one.isfile())
        return {one.name.removeprefix("./"): archive.extractfile(one).read() for one in files}


def write_archive(path, files):
    with tarfile.open(path, "w:gz") as archive:
        for name, content in files.items():
            entry = tarfile.TarInfo(name)
            entry.size = len(content)
            archive.addfile(entry, io.BytesIO(content))


def refuse(server, command, message, typed=""):
    code, output = server.attempt(command, typed)
    assert code != 0, output
    assert message in output
    return output


def read_passwords(server):
    return server.compose.run("exec", "-T", "postgres", "sh", "-c", "cat /srv/passwords/*").split()


def read_verified_price(server):
    """Verify a current price from the hash that the first epoch had."""
    options = "--url", server.node_url, "--trust", server.trusted_hash
    return run(find_script("gossip-price"), "price", "ETH-USD", *options)


def test_ten_commands_give_a_feed_with_the_networks_price(server):
    blocks = [read_block("Set up the server", number) for number in range(2)]
    blocks += [read_block("Deploy the feed", number) for number in range(3)]
    blocks += [read_block("Back up"), "crontab -e"]
    commands = sum(len(block.splitlines()) for block in blocks)
    assert commands <= 10

    server.follow("Set up the server", "1 of 1 members online", "healthy", number=1)
    assert httpx.get(f"{server.node_url}/readyz").status_code == 200
    round_, answer = server.read_feed()

    def find_stored():
        query = "SELECT round, trunc(price * 1e8) FROM prices WHERE pair = 'ETH-USD'"
        psql = "psql", "--username=prices_reader", "--dbname=prices", "-tAc", query
        rows = server.compose.run("exec", "-T", "postgres", *psql).split()
        return dict(row.split("|") for row in rows).get(str(round_))

    assert int(eventually("the feed's round is stored", find_stored)) == answer

    containers = map(server.compose.get_container, SERVICES)
    usage = run("docker", "stats", "--no-stream", "--format={{.MemUsage}}", *containers)
    sizes = dict(zip(SERVICES, map(float, re.findall(r"([\d.]+)MiB /", usage)), strict=True))
    memory = ", ".join(f"{service} {size:.0f} MiB" for service, size in sizes.items())
    measured.report("One server", f"{commands} commands; {memory}")


def test_cron_line_stops_pinging_while_the_node_or_the_wallet_needs_attention(server, switch):
    url, requests = switch
    edits = {
        "* * * * * ": "",
        "http://127.0.0.1:8080": server.node_url,
        "http://127.0.0.1:9100": server.pusher_url,
        "https://monitor.example/ping": url,
    }
    line = manual.read_block(GUIDE, "Monitor the feed", edits=edits, language="text")

    def pings():
        requests.clear()
        server.attempt(line)
        return bool(requests)

    eventually("a healthy server pings", pings)
    server.outside.fund(server.wallet, FUNDS // 10)
    server.compose.run("restart", "pusher")  # An idle pusher rarely reads its balance.
    eventually("the pusher is ready", lambda: get_status(f"{server.pusher_url}/readyz") == 200)
    assert "low_funds" in httpx.get(f"{server.pusher_url}/readyz?alerts").text
    assert not pings()
    server.outside.fund(server.wallet, FUNDS)
    server.compose.run("restart", "pusher")
    eventually("a funded server pings", pings)

    server.compose.run("stop", "postgres")
    eventually("a server without its database is silent", lambda: not pings())
    assert "database" in httpx.get(f"{server.node_url}/api/v1/health").json()["detail"]
    server.compose.run("start", "postgres")
    eventually("a repaired server pings", pings)


def test_containers_are_restricted_and_see_only_their_own_secrets(server):
    for service in (*SERVICES, "migrate"):
        container = server.compose.inspect(service)
        host = container["HostConfig"]
        assert container["Config"]["User"] in ("65532:65532", "postgres")
        assert (host["ReadonlyRootfs"], host["CapDrop"]) == (True, ["ALL"])
        assert host["SecurityOpt"] == ["no-new-privileges:true"]
        assert host["LogConfig"]["Config"] == {"max-size": "10m", "max-file": "5"}

    # Without the .env in which the test has chosen its ports.
    config = server.compose.run(
        f"--env-file={os.devnull}", "--profile=*", "config", "--format=json"
    )
    services = json.loads(config)["services"]
    ports = [port for service in services.values() for port in service.get("ports", ())]
    assert [port["host_ip"] for port in ports] == ["127.0.0.1"] * 3
    mounts = {(one["source"], name) for name in services for one in services[name]["volumes"]}
    for volume, readers in READERS.items():
        assert {name for source, name in mounts if source == volume} == readers

    saved = read_archive(server.back_up())
    secrets = [
        text.decode().strip() for name, text in saved.items() if name.endswith((".key", "url"))
    ]
    secrets += read_passwords(server)
    assert len(set(secrets)) == 9
    containers = list(map(server.compose.get_container, SERVICES))
    visible = [run("docker", "inspect", *containers), server.compose.run("logs"), config]
    visible += (
        run("docker", "top", container, "-ww", "-o", "pid,args") for container in containers
    )
    visible += (one.read_text() for one in server.directory.rglob("*") if one.is_file())
    assert not [secret for secret in secrets if any(secret in text for text in visible)]


def test_repeated_commands_replace_nothing(server):
    backup = server.back_up()
    assert backup.stat().st_mode & 0o777 == 0o600
    before = read_archive(backup), read_passwords(server)
    assert set(before[0]) == BACKED_UP

    server.run("./manage init")
    assert server.wallet in server.run("./manage wallet")
    assert "already has every requested feed" in server.run("./manage deploy")
    server.run(f"./manage restore {backup}")
    assert (read_archive(server.back_up()), read_passwords(server)) == before


def test_wrong_files_and_urls_are_refused_and_change_nothing(server, outside, tmp_path):
    saved = read_archive(backup := server.back_up())
    with open_server("other", tmp_path, outside) as other:
        other.avoid_defaults()
        entry = other.run("./manage keys 2>/dev/null")
        assert set(json.loads(entry)) == {"address", "peerId"}
        joining = read_archive(other.back_up())
        assert set(joining) == {"member/signing.key", "member/identity.key", ".env"}

        other_keys = tmp_path / "other-keys.tar.gz"
        write_archive(other_keys, saved | {"member/signing.key": joining["member/signing.key"]})
        refuse(server, f"./manage restore {other_keys}", "has a member/signing.key that differs")
        truncated = tmp_path / "truncated.tar.gz"
        truncated.write_bytes(backup.read_bytes()[:-4])
        refuse(other, f"./manage restore {truncated}", "nothing was restored: cannot read")

        # A second clone with the same project name would take over the first one's containers.
        refuse(other, f"./manage restore {backup}", f"belongs to {server.directory}")
        init = f"COMPOSE_PROJECT_NAME={server.compose.name} ./manage init"
        refuse(other, init, f"belongs to {server.directory}")
        assert read_archive(other.back_up()) == joining

    run(find_script("gossip-price"), "network", "new", f"--data={tmp_path / 'foreign'}")
    foreign = tmp_path / "foreign" / "network.json"
    refuse(server, f"./manage adopt {foreign}", "it belongs to another network", typed="y\n")
    output = refuse(server, "./manage wallet", "was not saved", typed=f"{outside.api}/5ec2e7\n")
    assert "eth_chainId: malformed response" in output
    assert "5ec2e7" not in output

    proposed = tmp_path / "proposed.json"
    proposed.write_bytes(saved["network/network.json"])
    change = "--max-deviation=2%", "--proven"
    run(find_script("gossip-price"), "network", "next", str(proposed), *change)
    refuse(server, f"./manage adopt {proposed}", "maxDeviation 1% -> 2%")
    assert read_archive(server.back_up()) == saved


@pytest.mark.parametrize(
    "backup", sorted(RELEASES.glob("*/server-backup.tar.gz")), ids=lambda path: path.parent.name
)
def test_backup_of_a_release_restores_whole(backup, outside, tmp_path):
    with open_server("spare", tmp_path, outside) as spare:
        spare.variables["COMPOSE_PROJECT_NAME"] = spare.compose.name  # not the recorded one
        spare.run(f"./manage restore {backup}")
        assert set(read_archive(backup)) >= BACKED_UP
        assert read_archive(backup).items() <= read_archive(spare.back_up()).items()


def test_deploy_never_shares_the_wallet_and_a_failure_restarts_the_pusher(server):
    server.wait_until_monitored()
    started = server.compose.inspect("pusher")["State"]["StartedAt"]
    assert "--feed" in server.run("./manage deploy --help")
    assert server.compose.inspect("pusher")["State"]["StartedAt"] == started
    refuse(server, "docker compose run --rm deploy", "the wallet is in use")
    refuse(server, "PUSH_OPTIONS=--mistake ./manage deploy", "the pusher does not start")
    server.run("./manage deploy")
    refuse(server, "./manage deploy --feed NONE-USD", "NONE-USD")
    server.wait_until_monitored()


def test_added_pair_gets_a_feed_without_a_restart_of_the_node(server):
    started = server.compose.inspect("node")["State"]["StartedAt"]
    # An editor replaces the file, which a container that mounts only that file would not see.
    server.run("sed -i '1i # edited' config/manifest.yaml")
    assert "BTC-USD" in server.follow("Add a pair")
    server.run(read_block("Add a pair", 1, {"--lead 1m": "--lead 5s"}))
    server.wait_for_status("epoch   2", "\nhealthy")
    deployed = server.follow("Add a pair", number=2)
    assert "PriceNetwork 0x" not in deployed
    eventually(
        "the new feed has a price", lambda: server.read_feed(find_value("BTC-USD", deployed))
    )
    assert server.compose.inspect("node")["State"]["StartedAt"] == started


def test_upgrade_replaces_the_node_and_the_pusher(server):
    before = server.compose.inspect("node")["Image"]
    (server.clone / "node" / "gossip_price" / "upgraded.py").touch()
    server.follow("Upgrade")
    (after,) = {server.compose.inspect(one)["Image"] for one in ("node", "migrate", "pusher")}
    assert after != before
    server.wait_until_monitored()


@pytest.mark.long
def test_feed_continues_after_crashes_and_after_starts_in_any_order(own_server):
    server = own_server
    for pid in [server.compose.inspect(service)["State"]["Pid"] for service in SERVICES]:
        os.kill(pid, signal.SIGKILL)
    server.wait_for_update(time.time())
    server.wait_until_monitored()

    # At boot, Docker starts the containers without Compose, and so without their dependencies.
    containers = list(map(server.compose.get_container, SERVICES))
    for order in itertools.permutations(containers):
        run("docker", "kill", *containers)
        for container in order:
            run("docker", "start", container)
            time.sleep(3)  # Lets it run without the later ones. No assertion depends on this.
        server.wait_for_update(time.time())
        server.wait_until_monitored()

    server.run("docker compose down; docker compose up --detach")
    server.wait_for_update(time.time())

    saved = read_archive(server.back_up())
    server.run("docker compose down --volumes; ./manage init")
    server.wait_for_update(time.time())
    server.wait_until_monitored()
    assert read_archive(server.back_up()) == saved


@pytest.mark.long
def test_feed_continues_on_an_empty_server_from_the_backup_alone(own_server, outside, tmp_path):
    outdated = own_server.back_up()
    # A backup has no handovers, so the restored node must sign all seven again.
    for number in range(2, 9):
        change = f"--max-deviation {number}% --lead 1s --proven"
        own_server.run(f"docker compose run --rm cli network next network.json {change}")
        own_server.wait_for_status(f"epoch   {number}")
    own_server.wait_for_update(time.time())
    backup = own_server.back_up()
    own_server.destroy()

    with open_server("spare", tmp_path, outside, like=own_server) as spare:
        shutil.copy(outdated, spare.home / "backup.tar.gz")
        spare.follow("Restore")
        alerts = f"curl -s '{spare.pusher_url}/readyz?alerts'"
        eventually("the pusher objects", lambda: "wrong_network" in spare.attempt(alerts)[1])
        refuse(spare, f"./manage restore {backup}", "Erase a server")
        spare.follow("Erase a server")

        shutil.copy(backup, spare.home / "backup.tar.gz")
        spare.follow("Restore")
        spare.wait_for_update(time.time())
        spare.wait_until_monitored()
        assert read_archive(spare.back_up()) == read_archive(backup)
        assert "ETH-USD" in read_verified_price(spare)


def prepare_for_peers(server):
    host, port = server.outside.host, server.ports[2]
    edits = {
        "0.0.0.0:8000": f"{host}:{port}",
        "/dns4/$PUBLIC_HOST/tcp/8000": f"/ip4/{host}/tcp/{port}",
    }
    server.run(read_block("Prepare every server", edits=edits))


def adopt(servers, file):
    for server in servers:
        (server.home / "network.json").write_bytes(file.read_bytes())
        server.follow("Start the new members", number=1, typed="y\n")


@pytest.mark.long
def test_feed_keeps_its_address_while_the_network_grows_to_four(own_server, outside, tmp_path):
    acme = own_server
    with ExitStack() as stack:
        names = "globex", "initech", "umbrella"
        joiners = [stack.enter_context(open_server(name, tmp_path, outside)) for name in names]
        prepare_for_peers(acme)
        for name, joiner in zip(names, joiners, strict=True):
            joiner.avoid_defaults()
            prepare_for_peers(joiner)
            shutil.copy(joiner.home / f"{name}.json", acme.home)
            shutil.copy(acme.directory / "config" / "manifest.yaml", joiner.home)
            joiner.follow("Start the new members")
        acme.follow("Prepare every server", number=1)
        acme.wait_until_monitored()

        address = f"/ip4/{outside.host}/tcp/{acme.ports[2]}"
        edits = {"--lead 1h": "--lead 1m", "/dns4/$PUBLIC_HOST/tcp/8000": address}
        announce = read_block("Announce the members", edits=edits)
        output = acme.run(announce)
        check_output(GUIDE, "Announce the members", output, "3 of 3 must sign", "remaining  1")
        acme.wait_for_status("not connected to any peer")
        adopt(joiners, acme.home / "network.json")
        acme.wait_for_status("3 of 3 members online", "3 signers")
        acme.wait_for_update(time.time())

        assert "remaining" not in acme.run(announce)
        adopt(joiners, acme.home / "network.json")
        grown = manual.read_block(GUIDE, "Finish the change", language="text")
        for server in (acme, *joiners):
            server.wait_for_status(grown, "\nhealthy")
        acme.wait_for_update(time.time())
        assert "ETH-USD" in read_verified_price(acme)

        joiners[0].compose.run("stop")
        acme.wait_for_update(time.time())
        joiners[0].compose.run("up", "--detach")

        acme.run(read_block("Finish the change", edits={"--lead 1h": "--lead 1m"}))
        adopt([acme, *joiners], acme.home / "proposed.json")
        acme.wait_for_status("epoch   4", grown, "\nhealthy")
        acme.wait_for_update(time.time())

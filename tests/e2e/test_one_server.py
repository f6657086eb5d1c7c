"""The two one-server guides, from a clone to a monitored feed, and on to four servers.

Docker, Compose, Postgres and anvil are real. `one_server.py` says what is replaced.
"""

from __future__ import annotations

import itertools
import json
import os
import re
import shlex
import shutil
import signal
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
    OPERATIONS,
    find_prices,
    find_value,
    get_status,
    open_outside,
    open_server,
    read_archive,
    read_block,
    write_archive,
)
from e2e.programs import find_script, run
from e2e.waiting import eventually
from support import manual
from support.localnet.guide import check_output

POSTGRES = "docker compose exec -T postgres"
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
        yield f"http://127.0.0.1:{listener.server_port}", requests
        listener.shutdown()


def read_passwords(server):
    return server.compose.run("exec", "-T", "postgres", "sh", "-c", "cat /srv/passwords/*").split()


def test_ten_commands_give_a_feed_with_the_networks_price(server):
    blocks = [read_block("Check the sources")]
    blocks += [read_block("Set up the server", number) for number in range(2)]
    blocks += [read_block("Deploy the feed", number) for number in range(3)]
    blocks += ["crontab -e"]
    commands = sum(len(block.splitlines()) for block in blocks)
    assert commands <= 10

    server.follow("Set up the server", "1 of 1 member online", "healthy", number=1)
    assert httpx.get(f"{server.node_url}/readyz").status_code == 200
    round_, answer = server.read_feed()

    def find_stored():
        rows = server.query("SELECT round, trunc(price * 1e8) FROM prices WHERE pair = 'ETH-USD'")
        return dict(row.split("|") for row in rows).get(str(round_))

    assert int(eventually("the feed's round is stored", find_stored)) == answer

    containers = map(server.compose.get_container, SERVICES)
    usage = run("docker", "stats", "--no-stream", "--format={{.MemUsage}}", *containers)
    sizes = dict(zip(SERVICES, map(float, re.findall(r"([\d.]+)MiB /", usage)), strict=True))
    memory = ", ".join(f"{service} {size:.0f} MiB" for service, size in sizes.items())
    measured.report("One server", f"{commands} commands; {memory}")


def test_outage_check_stops_pinging_while_the_node_or_the_wallet_needs_attention(server, switch):
    url, requests = switch
    edits = {
        "* * * * * ": "",
        "http://127.0.0.1:8080": server.node_url,
        "http://127.0.0.1:28180": server.pusher_url,
        "https://monitor.example": url,
        "-lt 90": "-le 100",  # This host's disk may be nearly full.
        "/var/lib/docker": run("docker", "info", "--format", "{{.DockerRootDir}}").strip(),
    }
    lines = manual.read_block(GUIDE, "Monitor the feed", edits=edits, language="text")
    outage, warning = lines.splitlines()

    def pings(line=outage):
        requests.clear()
        server.attempt(line)
        return bool(requests)

    eventually("a healthy server pings", pings)
    assert pings(warning)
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


def test_daily_backup_runs_in_the_environment_of_cron(server, switch):
    url, requests = switch
    edits = {"17 3 * * * ": "", "https://monitor.example": url}
    line = manual.read_block(GUIDE, "Back up daily", edits=edits, language="text")
    kept = (f'{name}="${name}"' for name in ("HOME", "DOCKER_CONFIG", "POSTGRES_IMAGE"))
    cron = f"cd; env -i PATH=/usr/bin:/bin {' '.join(kept)} sh -c {shlex.quote(line)}"
    archives = server.list_archives()
    server.run(cron)
    (dump,) = server.home.glob("gossip-price-dumps/*/*")
    assert dump.stat().st_mode & 0o777 == 0o600
    assert dump.stat().st_size > 0

    server.compose.run("stop", "postgres")
    server.refuse(cron, "")
    assert "no prices are saved" in (server.home / "backup.log").read_text()
    server.compose.run("start", "postgres")
    server.wait_until_monitored()
    assert list(dump.parent.iterdir()) == [dump]
    assert (requests, server.list_archives()) == (["/backup"], archives)

    (broken := server.directory / "config" / "broken").symlink_to("nowhere")
    server.refuse(cron, "")
    broken.unlink()
    assert "lacks the settings" in (server.home / "backup.log").read_text()
    assert requests == ["/backup"]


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
    assert set(before[0]) == {*BACKED_UP, "network/epochs.csv"}
    automatic = server.list_archives()
    assert read_archive(automatic[-1]) == before[0]
    assert automatic[-1].stat().st_mode & 0o777 == 0o600

    server.run("./manage init")
    assert server.wallet in server.run("./manage wallet")
    assert "already has every requested feed" in server.run("./manage deploy")
    server.run(f"./manage restore {backup}")
    assert (read_archive(server.back_up()), read_passwords(server)) == before
    assert server.list_archives() == automatic


def test_each_step_of_the_guide_saved_what_it_created(server):
    first, second, third = (set(read_archive(one)) for one in server.list_archives()[:3])
    assert {"member/signing.key", "network/network.json", "config/manifest.yaml"} <= first
    assert second - first == {"wallet/signing.key", "wallet/identity.key", "wallet/rpc-url"}
    assert third - second == {"wallet/deployment.json"}


def test_prices_file_only_adds_prices_and_must_be_whole_and_of_this_network(server, tmp_path):
    def list_rounds():
        return set(server.query("SELECT round FROM prices"))

    old = eventually("a price is stored", list_rounds)
    archive = server.back_up()
    prices = find_prices(archive)
    assert prices.stat().st_mode & 0o777 == 0o600
    new = eventually("a later price is stored", lambda: list_rounds() - old)
    server.compose.run("stop", "node")  # It would repair the database from its journal.
    server.change(f"DELETE FROM prices WHERE round IN ({','.join(old)})")  # noqa: S608  # integers

    (truncated := tmp_path / "truncated.dump").write_bytes(prices.read_bytes()[:-200])
    server.refuse(f"./manage restore {archive} {truncated}", "but not the prices")
    server.refuse(f"./manage restore {archive} {archive}", "is not a dump of this network")
    server.run(f"{POSTGRES} pg_dump -U postgres -Fc postgres > {tmp_path}/other.dump")
    server.refuse(f"./manage restore {archive} {tmp_path}/other.dump", "not a dump of this network")
    assert not list_rounds() & old
    server.run(f"./manage restore {archive} {prices}")
    assert list_rounds() >= old | new

    server.compose.run("stop", "postgres")
    output = server.run("./manage backup ~/backups")
    assert "no prices are saved" in output
    assert "lacks the handovers since the last backup" in output
    assert read_archive(output.splitlines()[-1]) == read_archive(archive)
    server.refuse("./manage next --max-deviation 3% --proven", "the node does not run")
    server.run("docker compose up --detach")
    server.wait_until_monitored()


def test_new_clone_gets_its_own_project_and_loses_nothing_to_mistakes(outside, tmp_path):
    with open_server("new", tmp_path, outside) as new:
        default = new.rename_default_project()
        kept = new.home / "settings"
        (kept / "config").mkdir(parents=True)
        (kept / "config" / "manifest.yaml").write_text("kind: mistake")
        (kept / "node.env").write_text("SOURCE_KEY_PAID=1")
        (kept / "compose.override.yaml").write_text("services: {node: {labels: [mine]}}")
        for setting in kept.iterdir():
            (new.directory / setting.name).symlink_to(setting)

        new.refuse("DOCKER_HOST=unix:///nonexistent ./manage keys", "/nonexistent")
        assert not (new.directory / ".env").exists()
        (new.directory / ".env").write_text("# COMPOSE_PROJECT_NAME=old\nA=without_newline")
        new.refuse("./manage sources", "/config/manifest.yaml")
        new.use_project(new.run("docker compose config | sed -n 's/^name: //p'").strip())
        assert not new.run("docker compose ps --all --quiet")
        new.refuse("./manage backup ~/backups", "has no keys")
        output = new.attempt("./manage init")[1]  # It makes the keys, and then reads the manifest.
        assert re.fullmatch("gossip-price-[0-9a-f]{8}", new.compose.name)
        assert new.compose.name != default
        assert 'published: "28180"' in new.run("docker compose --profile pusher config")
        (archive,) = new.list_archives()
        assert f"saved {archive}" in output
        saved = read_archive(archive)
        assert "network/network.json" not in saved
        assert saved["config/manifest.yaml"] == b"kind: mistake"
        assert {"member/signing.key", "node.env", "compose.override.yaml"} <= set(saved)

        output = new.run("./manage wallet", typed=f"{outside.rpc}  {outside.rpc}&spare\n")
        assert "endpoint 2: chain ID" in output
        wallet = find_value("address", output)
        output = new.refuse("./manage deploy", "nothing was deployed")
        assert re.search(r"^endpoint 2: gas price [\d.]+ gwei$", output, re.MULTILINE)
        assert "\nFEE_MAX=" in output

        archive = new.list_archives()[-1]
        run("docker", "volume", "rm", f"{new.compose.name}_wallet")  # as a prune would
        (new.directory / "node.env").unlink()
        new.run(f"./manage restore {archive}")
        assert wallet in new.run("./manage wallet")
        assert (new.directory / "node.env").read_text() == "SOURCE_KEY_PAID=1"

        blocked = tmp_path / "blocked.tar.gz"
        write_archive(blocked, read_archive(archive) | {"config/manifest.yaml.d/key": b"1"})
        (kept / "config" / "manifest.yaml.d").symlink_to("nowhere")
        new.refuse(f"./manage restore {blocked}", "nothing was restored")
        output = new.refuse("./manage backup ~/backups", "lacks the settings named above")
        restored = read_archive(archive) | {"network/epochs.csv": b""}  # It has a database now.
        assert read_archive(output.splitlines()[-1]) == restored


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
        server.refuse(f"./manage restore {other_keys}", "has a member/signing.key that differs")
        truncated = tmp_path / "truncated.tar.gz"
        truncated.write_bytes(backup.read_bytes()[:-4])
        other.refuse(f"./manage restore {truncated}", "nothing was restored: cannot read")

        # A second clone with the same project name would take over the first one's containers.
        other.refuse(f"./manage restore {backup}", f"belongs to {server.directory}")
        (manifest := other.directory / "config" / "manifest.yaml").touch()
        for command in ("init", "keys"):
            same_name = f"COMPOSE_PROJECT_NAME={server.compose.name} ./manage {command}"
            other.refuse(same_name, f"belongs to {server.directory}")
        manifest.unlink()
        assert read_archive(other.back_up()) == joining

    run(find_script("gossip-price"), "network", "new", f"--data={tmp_path / 'foreign'}")
    foreign = tmp_path / "foreign" / "network.json"
    server.refuse(f"./manage adopt {foreign}", "it belongs to another network", typed="y\n")
    output = server.refuse("./manage wallet", "was not saved", typed=f"{outside.api}/5ec2e7\n")
    assert "eth_chainId: malformed response" in output
    assert "5ec2e7" not in output

    proposed = tmp_path / "proposed.json"
    proposed.write_bytes(saved["network/network.json"])
    change = "--max-deviation=2%", "--proven"
    run(find_script("gossip-price"), "network", "next", str(proposed), *change)
    server.refuse(f"./manage adopt {proposed}", "maxDeviation 1% -> 2%")
    assert read_archive(server.back_up()) == saved


@pytest.mark.parametrize(
    "backup", sorted(RELEASES.glob("*/server-backup.tar.gz")), ids=lambda path: path.parent.name
)
def test_backup_of_a_release_restores_whole(backup, outside, tmp_path):
    with open_server("spare", tmp_path, outside) as spare:
        spare.variables["COMPOSE_PROJECT_NAME"] = spare.compose.name  # not the recorded one
        prices = " ".join(map(str, backup.parent.glob("server-backup.prices.dump")))  # since 0.8.0
        override = read_archive(backup).get("compose.override.yaml", b"services: {}")
        (spare.directory / "compose.override.yaml").write_bytes(override)
        spare.run(f"./manage restore {backup} {prices}")
        assert set(read_archive(backup)) >= BACKED_UP
        assert read_archive(backup).items() <= read_archive(spare.back_up()).items()


def test_deploy_never_shares_the_wallet_and_a_failure_restarts_the_pusher(server):
    server.wait_until_monitored()
    started = server.compose.inspect("pusher")["State"]["StartedAt"]
    assert "--feed" in server.run("./manage deploy --help")
    assert server.compose.inspect("pusher")["State"]["StartedAt"] == started
    server.refuse("docker compose run --rm deploy", "the wallet is in use")
    server.refuse("PUSH_OPTIONS=--mistake ./manage deploy", "the pusher does not start")
    server.run("./manage deploy")
    server.refuse("./manage deploy --feed NONE-USD", "NONE-USD")
    server.wait_until_monitored()


def test_added_pair_gets_a_feed_without_a_restart_of_the_node(server):
    started = server.compose.inspect("node")["State"]["StartedAt"]
    # An editor replaces the file, which a container that mounts only that file would not see.
    server.run("sed -i '1i # edited' config/manifest.yaml")
    assert "BTC-USD" in server.follow("Add a pair")
    server.run(read_block("Add a pair", 1, {"--lead 1m": "--lead 8s"}))
    assert b"BTC-USD" in read_archive(server.list_archives()[-1])["network/network.json"]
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


def test_rotation_keeps_the_feed_and_names_the_archives_with_the_old_key(server):
    # An attempt that stopped before its first epoch has left these keys, which then leak too.
    abandoned = "gossip-price keys new --data /srv/member/next"
    server.run(f"docker compose run --rm -T --entrypoint sh setup -c '{abandoned}'")
    leaked = read_archive(explicit := server.back_up())
    old_key = leaked["member/signing.key"]
    output = server.follow("Replace the key", "trusted hash", "The key is replaced.")
    *earlier, newest = server.list_archives()
    named = output.partition("which have the old key:\n")[2].splitlines()
    assert {str(explicit), *map(str, earlier)} <= set(named)
    assert old_key not in read_archive(newest).values()
    assert str(newest) not in named

    # One archive has both keys, and no epoch of the rotation.
    new_key = read_archive(newest)["member/signing.key"]
    assert new_key != leaked["member/next/signing.key"]
    assert "earlier rotation" not in output
    first = next(one for one in map(read_archive, earlier) if new_key in one.values())
    assert first["member/signing.key"] == old_key
    assert first["network/network.json"] == read_archive(explicit)["network/network.json"]

    server.push_every_round()
    server.wait_for_update(time.time())
    server.wait_until_monitored()
    assert "ETH-USD" in server.read_verified_price()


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
    for number in range(2, 9):
        own_server.run(f"./manage next --max-deviation {number}% --lead 1s --proven")
        own_server.wait_for_status(f"epoch   {number}")
    own_server.wait_for_update(time.time())
    # Like an archive of 0.7.0, this has no handovers, so the node must sign all seven again.
    saved = read_archive(own_server.back_up())
    del saved["network/epochs.csv"]
    write_archive(backup := tmp_path / "backup.tar.gz", saved)
    own_server.destroy()

    with open_server("spare", tmp_path, outside, like=own_server) as spare:
        shutil.copy(outdated, spare.home / "backup.tar.gz")
        spare.follow("Restore")
        alerts = f"curl -s '{spare.pusher_url}/readyz?alerts'"
        eventually("the pusher objects", lambda: "wrong_network" in spare.attempt(alerts)[1])
        spare.refuse(f"./manage restore {backup}", "Erase a server")
        spare.follow("Erase a server")

        shutil.copy(backup, spare.home / "backup.tar.gz")
        spare.follow("Restore")
        spare.wait_for_update(time.time())
        spare.wait_until_monitored()
        assert read_archive(spare.back_up()).items() >= saved.items()
        assert "ETH-USD" in spare.read_verified_price()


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
        check_output(OPERATIONS, "Announce the members", output, "3 of 3 must sign", "remaining  1")
        acme.wait_for_status("not connected to any peer")
        adopt(joiners, acme.home / "network.json")
        acme.wait_for_status("3 of 3 members online", "3 signers")
        acme.wait_for_update(time.time())

        assert "remaining" not in acme.run(announce)
        adopt(joiners, acme.home / "network.json")
        grown = manual.read_block(OPERATIONS, "Finish the change", language="text")
        for server in (acme, *joiners):
            server.wait_for_status(grown, "\nhealthy")
        acme.wait_for_update(time.time())
        assert "ETH-USD" in acme.read_verified_price()

        acme.refuse("./manage rotate", "the network has other members")
        joiners[0].compose.run("stop")
        acme.wait_for_update(time.time())
        joiners[0].compose.run("up", "--detach")

        acme.run(read_block("Finish the change", edits={"--lead 1h": "--lead 1m"}))
        adopt([acme, *joiners], acme.home / "proposed.json")
        acme.wait_for_status("epoch   4", grown, "\nhealthy")
        acme.wait_for_update(time.time())

"""A member withholds a jump until it has lasted, and an edit's price until it is confirmed."""

import os

import pytest

from gossip_price.config.settings import SettingsError
from gossip_price.proofs.types import PRICE_MAX
from gossip_price.runtime.controls_watch import ControlsWatch
from support.sources.guarded_member import ACME, ETH, ONE, GuardedMember, make_spec

DOUBLED = make_spec({"scale": 2})
POLLED = {"pollInterval": "5m", "maxAge": "1h", "timePath": ["time"]}


@pytest.fixture
async def member(tmp_path):
    """A sole member with 60 s rounds, which has signed ACME-USD at 1."""
    member = GuardedMember(tmp_path)
    await member.start(make_spec())
    assert await member.offer(1) == [1]
    return member


def add_derived(spec):
    spec["pairs"][0]["band"] = True
    spec["pairs"].append({"name": "ACME-ETH", "band": True, "maxJump": "9999999%"})
    spec["price"]["derived"] = {"ACME-ETH": [ACME, ETH]}
    return spec


# --- Jumps ---


@pytest.mark.parametrize(
    ("offered", "signed"),
    [
        ([5, 1, 0.2], [5, 1, 0.2]),
        ([5.001, 1, 0.1999], [None, 1, None]),
        ([100, 100, 100, 100], [None, None, 100, 100]),
        ([100, 110, 90], [None, None, 90]),
        ([100, 100, 1, 100, 100, 100], [None, None, 1, None, None, 100]),
        ([10, 10, 1000, 1000, 1000], [None, None, None, None, 1000]),
        ([10, None, None, None, 10, 10], [None, None, None, None, None, 10]),
    ],
    ids=["the limit", "beyond", "lasting", "moving", "twice", "a second jump", "an outage"],
)
async def test_jump_is_signed_once_it_has_lasted(member, offered, signed):
    assert await member.offer(*offered) == signed


@pytest.mark.parametrize(("delay", "rounds"), [("1s", 1), ("60s", 1), ("61s", 2), ("10m", 10)])
async def test_delay_is_rounded_up_to_whole_rounds(member, delay, rounds):
    await member.start(make_spec(limits={"maxJump": "10%", "jumpDelay": delay}))
    assert await member.offer(*[1.2] * (rounds + 1)) == [None] * rounds + [1.2]


@pytest.mark.parametrize(
    ("offered", "signed"),
    [
        ([0.9, 0.8, 0.79], [None, None, 0.79]),
        ([0.9, 1.1, 0.9, 0.9], [None] * 4),
        ([0.97, 0.97, 0.25, 0.97, 0.97], [None, None, None, None, 0.97]),
        ([0.8, 0.8, 0.8, 0.2, 0.2, 0.8], [None, None, 0.8, None, None, 0.8]),
    ],
    ids=["a fall that goes on", "both sides", "a wrong last answer", "a second jump"],
)
async def test_move_beyond_a_tight_limit_lasts_while_it_stays_on_one_side(member, offered, signed):
    await member.start(make_spec(limits={"maxJump": "2%"}))
    assert await member.offer(*offered) == signed


async def start_polled(directory, spec, polled=("acme",)):
    """Return a member whose `polled` sources have just answered, and will again in 5 minutes."""
    for source in spec["price"]["sources"]:
        if source["name"] in polled:
            source.update(POLLED)
    member = GuardedMember(directory)
    member.now_s -= member.now_s % 300 + 60
    await member.start(spec)
    assert await member.offer(*[1] * 5) == [1] * 5
    return member


@pytest.mark.parametrize(
    ("limits", "rounds"),
    [
        ({}, 5),
        ({"jumpDelay": "1m"}, 5),
        ({"jumpDelay": "6m"}, 10),
        ({"sources": ["acme", "eth"]}, 2),
    ],
    ids=["default", "a short delay", "a long delay", "beside an unpolled source"],
)
async def test_polled_jump_waits_for_an_answer_from_after_the_delay(tmp_path, limits, rounds):
    member = await start_polled(tmp_path, make_spec(limits=limits))
    assert await member.offer(*[100] * (rounds + 1)) == [None] * rounds + [100]


async def test_one_answer_is_not_signed_while_the_next_polls_fail(tmp_path):
    member = await start_polled(tmp_path, make_spec())
    assert await member.offer(100) == [None]
    member.failing = {"acme"}
    assert await member.offer(*[100] * 20) == [None] * 20
    assert "the sources have answered again" in member.guard.withheld[ACME].detail
    member.failing = set()
    assert 100 in await member.offer(*[100] * 5)


async def test_accepted_answer_needs_no_further_poll(tmp_path):
    member = await start_polled(tmp_path, make_spec())
    await member.offer(100)
    member.accept(ACME)
    assert await member.offer(100) == [100]


async def test_polled_majority_needs_a_new_answer_beside_a_live_source(tmp_path):
    spec = make_spec(limits={"sources": ["acme", "other", "eth"]})
    spec["price"]["sources"].append({"name": "other", "url": "http://o.test/", "path": ["{base}"]})
    member = await start_polled(tmp_path, spec, polled=("acme", "other"))
    assert await member.offer(100, 1, 1, 1, 1, 1) == [None] * 5 + [1]


@pytest.mark.parametrize("use", ["component", "rate"])
async def test_polled_component_or_rate_needs_a_new_answer_too(tmp_path, use):
    spec = make_spec(eth={"quotes": {"USD": "ACME"}} if use == "rate" else None)
    spec["price"]["components"] = [spec["pairs"].pop(0)]
    if use == "component":
        spec["pairs"] = [{"name": "ETH-ACME"}]
        spec["price"]["derived"] = {"ETH-ACME": [ETH, ACME]}
        spec["price"]["components"].append({"name": ETH, "sources": ["eth"]})
    spec["price"]["sources"][0] |= POLLED
    member = GuardedMember(tmp_path)
    member.now_s -= member.now_s % 300 + 120
    await member.start(spec)
    assert await member.run_round()
    signed = [bool(await member.run_round(ACME=100)) for _ in range(6)]
    assert signed == [False] * 5 + [True]


async def test_restarts_and_clock_steps_neither_reset_nor_shorten_a_wait(member):
    member.market["ACME"] = 10
    await member.start(may_probe=True)
    assert ACME in member.guard.withheld, "it shows before the first round"
    assert await member.offer(10) == [None]
    for _ in range(3):
        await member.start(may_probe=True)
        assert ACME not in await member.observe(), "the same round counts once"
    member.now_s -= 86_400
    assert await member.offer(10) == [None]
    member.now_s += 7 * 86_400
    await member.start(may_probe=True)
    assert await member.offer(10, 10) == [None, 10]


async def test_member_keeps_observing_while_the_others_wait(member):
    member.market["ACME"] = 10
    seen = []
    for others in (1.01, 1.02, 1.03, 1.04):
        member.now_s += 60
        seen.append((await member.observe()).get(ACME))
        member.proven[ACME] = int(others * ONE)
    assert seen == [None, None, 10 * ONE, 10 * ONE]


async def test_band_and_derived_pair_follow_the_withheld_pair(member):
    await member.start(add_derived(make_spec()))
    assert len(await member.run_round()) == 7
    assert await member.run_round(ACME=10) == {ETH: 2000}
    assert "component ACME-USD is withheld" in member.guard.withheld["ACME-ETH"].detail
    await member.run_round()
    assert len(await member.run_round()) == 7


async def test_nothing_is_checked_without_a_proven_price(member):
    member.proven.clear()
    await member.start(DOUBLED)
    assert await member.offer(100, 110) == [200, 220]


@pytest.mark.parametrize("spec", [make_spec(), DOUBLED], ids=["jump", "edit"])
async def test_wait_outlasts_the_journals_prices(member, spec):
    await member.start(spec)
    assert await member.offer(10) == [None]
    member.proven.clear()
    await member.start()
    assert await member.offer(10) == [None]


@pytest.mark.parametrize("spec", [make_spec(), DOUBLED], ids=["jump", "edit"])
@pytest.mark.parametrize("stop", ["shutdown", "crash"])
async def test_last_price_outlasts_the_journal(member, spec, stop):
    await member.offer(1.5, *[None] * (60 if stop == "crash" else 0))
    if stop == "shutdown":
        await member.guard.aclose()
    member.proven.clear()
    member.now_s += 8 * 86_400
    await member.start(spec)
    assert await member.offer(8) == [None]
    assert "too far from the last proven 1.5 " in member.guard.withheld[ACME].detail
    assert ("which was 8d" in member.guard.withheld[ACME].detail) == (spec is DOUBLED)


async def test_first_price_of_a_pair_is_saved_without_a_shutdown(member):
    await member.offer(1)
    member.proven.clear()
    await member.start(DOUBLED)
    assert await member.offer(1) == [None]


async def test_last_price_outlasts_a_step_back_of_the_clock(member):
    await member.offer(1)
    member.proven.clear()  # as `LastProven` does with prices that are ahead
    member.now_s -= 3_600
    assert await member.offer(100, 1) == [None, 1]


async def test_largest_price_survives_in_the_file(member):
    largest = PRICE_MAX // ONE
    await member.offer(largest, largest)
    await member.start()
    assert await member.offer(largest) == [pytest.approx(largest)]


# --- Edits ---


async def test_edit_waits_however_the_market_drifts_until_it_is_reverted(member):
    await member.start(DOUBLED)
    assert await member.offer(1, 1, 1, 1, None, 0.5) == [None] * 6
    await member.start()
    assert await member.run_round(ETH=1200) == {ETH: 1200}
    await member.start(make_spec())
    assert await member.offer(0.8) == [0.8]


@pytest.mark.parametrize(
    ("scale", "limit", "is_signed"),
    [("1.05", None, True), ("1.051", None, False), ("0.952", None, False), ("1.2", "20%", True)],
)
async def test_edit_within_the_limit_is_checked_once(member, scale, limit, is_signed):
    await member.start(make_spec({"scale": scale}, maxRolloutChange=limit))
    assert list(map(bool, await member.offer(1, 2))) == [is_signed] * 2


async def test_revert_during_a_jump_leaves_only_the_wait_for_the_jump(member):
    await member.start(DOUBLED)
    assert await member.offer(10) == [None]
    await member.start(make_spec())
    assert await member.offer(10) == [None]
    assert member.guard.withheld[ACME].reason == "jump"
    assert await member.offer(10, 10) == [None, 10]


async def test_higher_limit_ends_the_wait_only_if_the_first_price_is_within_it(member):
    await member.start(make_spec({"scale": "1.5"}))
    assert await member.offer(1) == [None]
    await member.start(make_spec({"scale": "1.5"}, maxRolloutChange="30%"))
    assert await member.offer(0.8) == [None]
    assert "gave 1.5, too far from the last proven 1 " in member.guard.withheld[ACME].detail
    assert "now give 1.2;" in member.guard.withheld[ACME].detail
    await member.start(make_spec({"scale": "1.5"}, maxRolloutChange="50%"))
    assert await member.offer(1) == [1.5]


async def test_further_edit_within_the_limit_ends_the_wait(member):
    await member.start(DOUBLED)
    assert await member.offer(1) == [None]
    await member.start(make_spec({"scale": "1.01"}))
    assert await member.offer(1) == [1.01]


async def test_newer_proven_price_ends_the_wait_only_within_the_limit(member):
    await member.start(DOUBLED)
    assert await member.offer(1) == [None]
    member.proven[ACME] = int(1.5 * ONE)
    assert await member.offer(1, 0.75) == [None, None]
    member.proven[ACME] = int(1.51 * ONE)
    assert await member.offer(0.75) == [1.5]


async def test_edit_during_an_outage_is_checked_when_the_source_returns(tmp_path):
    member = GuardedMember(tmp_path)
    member.proven[ACME] = ONE
    await member.start(make_spec())
    assert await member.offer(None) == [None]
    await member.start(DOUBLED)
    assert await member.offer(None, 1) == [None, None]


async def test_probe_confirms_an_edit_before_the_market_moves(member):
    await member.start(make_spec({"url": "http://acme.test/v2"}), may_probe=True)
    assert await member.offer(0.9) == [0.9]


async def test_wait_ends_when_the_others_prove_the_withheld_price(member):
    await member.start(make_spec({"url": "http://acme.test/v2"}))
    assert await member.offer(0.9) == [None]
    member.guard.poll()
    assert list(member.guard.list_waits()) == [ACME]
    member.proven[ACME] = int(0.91 * ONE)
    member.guard.poll()
    assert not member.guard.list_waits(), "it ends before the next round"
    assert await member.offer(0.8) == [0.8]


async def test_status_has_an_edit_from_the_start_until_it_is_reverted(member):
    await member.start(DOUBLED)
    assert (member.guard.list_unchecked(), member.guard.list_waits()) == ([ACME], {})
    await member.offer(1, None)
    await member.start()
    assert (member.guard.list_unchecked(), list(member.guard.list_waits())) == ([], [ACME])
    await member.start(make_spec())
    assert (member.guard.list_unchecked(), member.guard.list_waits()) == ([], {})


SIMULATED = {"simulated": True, "url": "http://feed.test/"}


@pytest.mark.parametrize("after", [{"scale": 2}, SIMULATED | {"scale": 2}], ids=["real", "other"])
async def test_leaving_or_changing_simulated_sources_is_no_edit(tmp_path, after):
    member = GuardedMember(tmp_path)
    await member.start(make_spec(SIMULATED))
    await member.run_round()
    await member.start(make_spec(after, {"scale": 2}))
    assert await member.run_round() == {ACME: 2}, "the pair with a real source is checked"


async def test_correction_of_the_first_real_source_is_not_compared_with_a_simulated_price(tmp_path):
    member = GuardedMember(tmp_path)
    await member.start(make_spec(SIMULATED))
    await member.run_round()
    await member.start(make_spec({"path": ["typo"]}))
    assert await member.offer(2) == [None]
    await member.start(DOUBLED, may_probe=True)
    await member.start(make_spec())
    assert await member.offer(2) == [2]
    await member.start(DOUBLED)
    assert await member.offer(2) == [None]


async def test_real_price_of_the_other_members_ends_the_simulated_one(tmp_path):
    member = GuardedMember(tmp_path)
    await member.start(make_spec(SIMULATED))
    await member.run_round()
    await member.start(make_spec({"path": ["typo"]}))
    member.rounds[ACME] += 60
    await member.start(DOUBLED)
    assert await member.offer(1) == [None]


async def test_node_that_is_not_a_member_yet_notices_an_edit(tmp_path):
    member = GuardedMember(tmp_path)
    await member.start(make_spec())
    member.proven[ACME] = ONE  # from the members
    await member.start(DOUBLED)
    assert await member.offer(1) == [None]


async def test_detour_through_simulated_sources_confirms_no_edit(member):
    await member.start(make_spec(SIMULATED | {"scale": 3}))
    assert await member.offer(1) == [None]
    await member.start(DOUBLED)
    assert await member.offer(1) == [None]


async def test_probe_without_a_last_price_confirms_no_edit(member):
    member.proven.clear()
    await member.start(DOUBLED, may_probe=True)
    member.proven[ACME] = ONE  # from another member
    assert await member.offer(1) == [None]


async def test_revert_restores_a_derived_pair_that_the_edit_did_not_move(member):
    await member.start(add_derived(make_spec()))
    await member.run_round()
    await member.start(add_derived(make_spec({"scale": 2}, {"scale": 2})))
    assert await member.run_round() == {}
    await member.start(add_derived(make_spec()))
    assert len(await member.run_round(ACME=0.5)) == 7


def write_controls(member, text):
    (member.directory / "controls.json").write_text(text)
    member.controls.poll()
    member.guard.poll()


async def test_member_without_a_manifest_has_the_default_or_the_operators_limit(member):
    member.has_manifest = False
    await member.start(make_spec({"scale": "1.06"}))
    assert await member.offer(1) == [None]
    write_controls(member, '{"maxRolloutChange": 700, "later": 1}')
    assert await member.offer(1) == [1.06]


async def test_operator_confirms_only_its_pairs_and_only_for_the_same_settings(member):
    await member.start(make_spec({"scale": 2}, {"scale": 2}))
    write_controls(member, '{"confirmed": {"settings": "other", "pairs": ["all"]}}')
    assert await member.run_round() == {}
    write_controls(member, '{"confirmed": {"settings": "own", "pairs": ["ACME-USD"]}}')
    write_controls(member, "{}")  # as when Flux removes the annotation before the round
    await member.start()
    assert await member.run_round() == {ACME: 2}
    write_controls(member, '{"confirmed": {"settings": "own", "pairs": ["all"]}}')
    assert await member.run_round(ETH=200_000) == {ACME: 2}, "a jump still waits"
    assert await member.run_round(ETH=2_000) == {ACME: 2, ETH: 4_000}


@pytest.mark.parametrize("text", ["", "[]", '{"maxRolloutChange": "7%"}'])
async def test_unusable_controls_are_logged_once_and_change_nothing(member, caplog, text):
    member.has_manifest = False
    await member.start(make_spec({"scale": "1.06"}))
    write_controls(member, '{"maxRolloutChange": 700}')
    write_controls(member, text)
    write_controls(member, text)
    assert await member.offer(1) == [1.06]
    assert caplog.messages.count("controls_refused") == 1


def test_damaged_controls_prevent_only_the_start_of_a_node_that_they_may_halt(tmp_path):
    (tmp_path / "controls.json").write_text("")
    options = {"pricing": "", "max_edit_bp": None}
    ControlsWatch(tmp_path / "network.json", **options, has_manifest=True)
    with pytest.raises(SettingsError, match="it may halt a pair"):
        ControlsWatch(tmp_path / "network.json", **options)


async def test_first_start_with_an_older_journal_is_no_edit(member):
    member.files.path.unlink()
    await member.start(DOUBLED)
    assert await member.offer(1) == [2]


@pytest.mark.parametrize("content", [b"", b'{"trusted": [', b'{"waits": 1}', b'{"\xff": "\xff'])
async def test_damaged_file_does_not_release_an_edit(member, content, caplog):
    await member.start(DOUBLED)
    await member.run_round()
    member.files.path.write_bytes(content)
    await member.start()
    assert await member.run_round() == {ETH: 2000}
    assert "wait_file_failed" in caplog.messages


async def test_unwritable_file_costs_no_price(member, caplog):
    member.files.path.unlink()
    member.files.path.mkdir()
    assert await member.offer(10, 10, 10) == [None, None, 10]
    assert caplog.messages.count("wait_file_failed") == 1


async def test_file_is_not_written_in_every_round_and_forgets_removed_pairs(member):
    await member.offer(1)
    member.files.path.unlink()
    await member.offer(1.1, None, 0.9)
    assert not member.files.path.exists()
    await member.offer(10)
    await member.start(make_spec() | {"pairs": make_spec()["pairs"][1:]})
    await member.run_round()
    assert ACME not in member.files.path.read_text()


# --- The command ---


@pytest.mark.parametrize(
    ("spec", "offered", "end"),
    [(make_spec(), 100, "has lasted 2m"), (make_spec({"scale": 100}), 1, "revert the edit")],
    ids=["jump", "edit"],
)
async def test_accept_lists_and_ends_a_wait(member, capsys, caplog, spec, offered, end):
    await member.start(spec)
    assert await member.offer(offered) == [None]
    (logged,) = (one.detail for one in caplog.records if one.message == "price_withheld")
    ((_, shown),) = member.guard.find_problems()
    assert member.accept() == 0
    for text in (logged, shown, capsys.readouterr().out):
        assert "100, too far from the last proven 1 " in text
        assert end in text
        assert "gossip-price accept ACME-USD" in text

    assert member.accept("acme-usd") == member.accept() == 0
    assert capsys.readouterr().out.count("100 is accepted in place of 1") == 2
    await member.start()
    assert await member.offer(offered) == [100]
    assert not list(member.guard.find_problems())
    assert member.accept() == 0
    assert capsys.readouterr().out == "no price is withheld\n"


async def test_acceptance_covers_only_the_price_and_the_edit_that_the_user_saw(member):
    await member.start(DOUBLED)
    await member.offer(1)
    member.accept(ACME)
    await member.start(make_spec({"scale": 3}))
    assert await member.offer(1, 1) == [None, None]
    member.accept(ACME)
    assert await member.offer(100, 1) == [None, 3]


async def test_acceptance_does_not_cover_another_edit_in_the_same_round(member, capsys):
    await member.start(DOUBLED, may_probe=True)
    member.accept(ACME)
    await member.start(make_spec({"scale": 3}), may_probe=True)
    member.accept()
    assert "gave 3, too far" in capsys.readouterr().out


async def test_acceptance_counts_although_a_round_passes_during_the_command(member):
    await member.start(DOUBLED)
    await member.offer(1)
    seen = member.files.read_state().waits
    await member.offer(1.1)
    member.files.write_accepted(seen)
    assert await member.offer(1.2) == [2.4]


async def test_price_that_leaves_the_accepted_one_is_signed_once_it_repeats(member):
    await member.start(make_spec(limits={"maxJump": "2%", "jumpDelay": "30m"}))
    await member.offer(0.8)
    member.accept(ACME)
    assert await member.offer(0.6) == [None]
    assert "until two prices in a row" in member.guard.withheld[ACME].detail
    assert await member.offer(0.6) == [0.6]


async def test_acceptance_does_not_cover_a_later_wait(member):
    await member.offer(100)
    member.accept(ACME)
    assert await member.offer(1, 100, 100) == [1, None, None]


async def test_revert_during_an_outage_leaves_no_wait(member, capsys):
    await member.start(DOUBLED)
    await member.offer(1)
    await member.start(make_spec())
    await member.offer(None)
    member.accept()
    assert capsys.readouterr().out == "no price is withheld\n"


async def test_accept_changes_nothing_if_a_pair_has_no_wait(member, capsys):
    await member.offer(100)
    assert member.accept(ACME, ETH) == 2
    assert "'ETH-USD' has no wait; waiting: ACME-USD" in capsys.readouterr().err
    assert await member.offer(100) == [None]


async def test_accept_reaches_every_node_of_up(tmp_path, capsys):
    up = GuardedMember(tmp_path)
    assert up.accept() == 2
    assert "set --data to the directory of its journal" in capsys.readouterr().err
    members = [GuardedMember(tmp_path / f"node-{number}") for number in (1, 2)]
    for member in members:
        await member.start(make_spec())
        await member.run_round()
        await member.run_round(ACME=100, ETH=20)
    assert up.accept(ACME) == up.accept(ETH) == 0
    assert [await one.run_round() for one in members] == [{ACME: 100, ETH: 20}] * 2


async def test_acceptance_is_readable_by_the_node_and_follows_no_link(member, tmp_path):
    await member.offer(100)
    target = tmp_path / "other"
    target.write_text("{}")
    accepted = tmp_path / "journal.sqlite.waits.accepted"
    accepted.symlink_to(target)
    umask = os.umask(0o077)
    try:
        assert member.accept(ACME) == 0
    finally:
        os.umask(umask)
    assert target.read_text() == "{}"
    assert accepted.stat().st_mode & 0o777 == 0o644


@pytest.mark.parametrize("content", [b"", b'{"ACME-USD": {"rea', b"\xff\xfe", b"[]"])
async def test_accept_replaces_a_damaged_file_of_acceptances(member, content, capsys):
    assert await member.offer(100) == [None]
    (member.directory / "journal.sqlite.waits.accepted").write_bytes(content)
    assert member.accept() == member.accept(ACME) == 0
    assert "accepted is damaged" in capsys.readouterr().err
    assert await member.offer(100) == [100]

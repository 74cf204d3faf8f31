"""`overlap_ms` and `leaderless_ms` are the longest times with several leaders and with none."""

from itertools import groupby
from random import Random

import pytest

import decmesh
from decmesh.metrics.network.leader_count import LeaderCount, Stretch, Stretches, leader_count
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording import trajectory
from decmesh.recording.epochs import epochs
from decmesh.scenario.load import load
from decmesh.verdict.records.follow_up import FollowUp
from decmesh.verdict.rules.late_elections import with_final_stretches
from protocol.robot.states import DRIVING
from tests import commands


def overlap(**settings):
    return decmesh.run("paper", set={"run.duration_s": 1.0} | settings).measures["overlap_ms"]


def cut(at_s, duration_s):
    return {"at_s": at_s, "do": "cut", "link": "knee-hip", "duration_s": duration_s}


@pytest.mark.slow
def test_separate_overlaps_do_not_add_up():
    events = [cut(0.05, 0.1), cut(0.45, 0.2)]
    assert overlap(event=events) == 200.0
    assert overlap(event=events, election="quorum") == 0.0


def test_the_start_does_not_count_even_if_a_board_decides_late():
    assert overlap(**{"board.knee.clock.overrun_at_s": [0.002], "run.duration_s": 0.1}) == 0.0


def test_a_gap_between_two_decisions_is_a_time_without_a_leader():
    settings = {"run.duration_s": 0.7, "failsafe.mode": "fail-operational"}
    event = cut(0.51, 0.06) | {"link": "ankle-knee"}
    measures = decmesh.run("paper", set=settings | {"event": [event]}).measures
    assert (measures["leaderless_ms"], measures["failed_elections"]) == (40.0, 0)


def test_both_are_undefined_without_elections():
    settings = {"election.enabled": False, "run.duration_s": 0.1}
    measures = decmesh.run("paper", set=settings).measures
    assert (measures["overlap_ms"], measures["leaderless_ms"]) == (None, None)


def test_a_quorum_that_begins_without_a_leader_has_no_gap():
    settings = {"election.protocol": "quorum", "run.duration_s": 0.05}
    assert decmesh.run("paper", set=settings).measures["leaderless_ms"] == 0.0


def test_stretches_join_only_if_they_touch_and_count_from_the_first_decision():
    gaps = [range(2), range(3, 7), range(7, 9), range(10, 14), range(20, 21)]
    later = [Stretch(ticks, is_overlap=False) for ticks in gaps]
    count = LeaderCount(range(5, 5)).extended(later, 30)
    assert count == (range(5, 30), Stretches(), (3, 9, range(5, 9), range(20, 21)))


def counted_by_hand(run, is_wrong):
    """Return the ticks of each stretch from the first decision on, by a plain loop."""
    ticks = range(run.scenario.election.rounds, run.ticks)

    def is_counted(tick):
        boards = zip(run.state[tick], run.enabled[tick], strict=True)
        return is_wrong(sum(state in DRIVING and enabled > 0 for state, enabled in boards))

    groups = ([*group] for is_in, group in groupby(ticks, is_counted) if is_in)
    return [range(group[0], group[-1] + 1) for group in groups]


@pytest.mark.quick_cases(0)
@pytest.mark.parametrize("seed", range(8))
def test_the_totals_equal_a_count_of_the_ticks_across_blocks(seed, monkeypatch):
    random = Random(seed)
    at_s = random.randrange(200, 700) / 1000
    event = f'event=[{{at_s={at_s},do="unplug",joint="leader",duration_s=0.15}}]'
    settings = [f"link.loss={random.uniform(0.5, 0.8)}", f"run.seed={seed}", event]
    run = trajectory.simulated(load("paper", ["run.duration_s=1", *settings]))
    blocks = trajectory.blocks
    monkeypatch.setattr(trajectory, "blocks", lambda rows: blocks(rows, 37))
    count = leader_count(run, epochs(run))
    assert count.overlaps.number or count.gaps.number
    for totals, is_wrong in ((count.overlaps, lambda n: n > 1), (count.gaps, lambda n: n == 0)):
        found = counted_by_hand(run, is_wrong)
        assert (totals.number, totals.total_ticks) == (len(found), sum(map(len, found)))
        assert totals.longest == max(found, key=len, default=range(0))


ISOLATING = {"failsafe.mode": "fail-operational", "unattended.how": "braked"}


@pytest.mark.slow
def test_a_limit_on_the_gap_covers_the_follow_up():
    lost = {"run.duration_s": 2, "event": [{"at_s": 1.95, "do": "unplug", "joint": "ankle"}]}
    result = decmesh.run("paper", set=ISOLATING | lost | {"require": ["leaderless_ms <= 500"]})
    assert (result.measures["leaderless_ms"], result.status) == (29.0, "fail")


def test_a_later_stage_counts_only_if_it_ends_without_a_leader():
    def later_values(duration_s):
        settings = ["run.tick_ms=5", "run.duration_s=5", "election.protocol=quorum"]
        event = f'event=[{{at_s=0.5, do="cut", link="all", duration_s={duration_s}}}]'
        longer = RunMetrics(trajectory.simulated(load("paper", [*settings, event])))
        return with_final_stretches(FollowUp(5.0), longer).limited_values

    assert later_values(9)["leaderless_ms"] > 4000
    assert "leaderless_ms" not in later_values(4.2)


@pytest.mark.slow
def test_a_limit_on_the_overlap_covers_a_later_stage_that_ends_with_several_leaders(tmp_path):
    (tmp_path / "robot.toml").write_text(
        'extends = "paper"\nrequire = ["overlap_ms <= 5000"]\nrun.duration_s = 1\n'
        'event = [{at_s = 0.99, do = "cut", link = "knee-hip", one_way = true}]\n'
    )
    process = commands.decmesh("test", "robot.toml", cwd=tmp_path)
    assert process.returncode == 24
    assert "overlap_ms <= 5000 is violated" in process.stdout


def test_a_limit_that_is_met_gives_the_larger_value_of_the_follow_up():
    lost = {"run.duration_s": 2, "event": [{"at_s": 1.95, "do": "unplug", "joint": "hip"}]}
    quorum = {"election.protocol": "quorum", "unattended.how": "braked"}
    result = decmesh.run("paper", set=lost | quorum | {"require": ["leaderless_ms <= 100"]})
    (requirement,) = result.summary["requirements"]
    assert (requirement["status"], requirement["value"]) == ("pass", 50.0)
    assert requirement["message"].endswith(" 58")


@pytest.mark.parametrize("is_enabled", [False, True])
def test_an_undefined_gap_blames_no_firmware_of_a_robot_without_any(is_enabled):
    settings = {"run.duration_s": 0.002, "election.enabled": is_enabled}
    result = decmesh.run("paper", set=settings | {"require": ["leaderless_ms <= 50"]})
    (message,) = (each["message"] for each in result.summary["requirements"])
    assert ("election.enabled" in message, "firmware" in message) == (not is_enabled, False)


@pytest.mark.slow
def test_a_majority_with_a_leader_is_live_although_a_board_never_agrees():
    cuts = [{"at_s": 1.55, "do": "cut", "link": "leader"}]
    gates = {"require": ["overlap_ms == 0", "leaderless_ms <= 1000"], "run.duration_s": 3}
    result = decmesh.run("deploy/examples/raft.toml", set=gates | {"event": cuts})
    assert 100 < result.measures["leaderless_ms"] < 1000
    assert all(each["status"] == "pass" for each in result.summary["requirements"])

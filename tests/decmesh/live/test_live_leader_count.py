"""A running robot counts the same leaders as its recording."""

import pickle

import numpy as np
import pytest

from decmesh.live import live_leader_count
from decmesh.live.live_elections import LiveElections
from decmesh.live.live_leader_count import LiveLeaderCount
from decmesh.live.spool_frames import BoardFlags
from decmesh.metrics.network.leader_count import leader_count
from decmesh.recording.epochs import epochs
from decmesh.recording.plant_time import TimeLoss
from decmesh.recording.trajectory import trajectory
from decmesh.scenario.load import load
from decmesh.text.leader_rows import leader_lines
from decmesh.verdict.analysis import RunAnalysis
from protocol.robot.states import State
from tests.decmesh.emulation import needs_mujoco
from tests.decmesh.live.spools import growing_timeline, random_faults
from tests.decmesh.recordings import read_back
from tests.decmesh.spools import native_spool, realtime_spool

SHORT = "run.duration_s=0.4", "election.period_s=0.05", "unattended.how=braked"
ALL_REBOOT = "event=[{}]".format(
    ", ".join(
        f'{{at_s=0, do="unplug", joint="{joint}", duration_s=0.117}}'
        for joint in ("ankle", "knee", "hip")
    )
)
CUT = 'event=[{{at_s=0.12, do="cut", link="{}", duration_s=0.2}}]'.format
SPECIAL = {
    "late first election": lambda: native_spool("paper", *SHORT, ALL_REBOOT),
    "realtime": lambda: realtime_spool(*SHORT, CUT("ankle-knee")),
    "wireless": lambda: native_spool("wireless", *SHORT),
}


def check_against_recording(source, folder, monkeypatch):
    totals = [timeline.totals() for timeline in growing_timeline(source, folder, monkeypatch)][-1]
    analysis = RunAnalysis(read_back(source))
    counts = [leg.leader_count for leg in analysis.legs.values() or [analysis]]
    assert [leg.leaders for leg in totals] == counts
    for leg, count in zip(totals, counts, strict=True):
        assert leg.leader_lines == [*leader_lines(source.scenario, count, is_running=True)] != []
    return counts


@pytest.mark.quick_cases(0, 1)
@pytest.mark.parametrize("seed", range(28))
def test_random_faults_give_the_recorded_count(seed, tmp_path, monkeypatch):
    check_against_recording(random_faults(seed), tmp_path, monkeypatch)


@pytest.mark.slow
@pytest.mark.parametrize("name", SPECIAL)
def test_other_modes_give_the_recorded_count(name, tmp_path, monkeypatch):
    check_against_recording(SPECIAL[name](), tmp_path, monkeypatch)


@pytest.mark.slow
@needs_mujoco
def test_each_leg_has_its_own_count(tmp_path, monkeypatch):
    source = native_spool("biped", *SHORT, CUT("left_ankle-left_knee"))
    left, right = check_against_recording(source, tmp_path, monkeypatch)
    assert left != right


@pytest.mark.slow
def test_boards_that_lose_the_time_before_any_election_are_counted(tmp_path, monkeypatch):
    source = SPECIAL["late first election"]()
    for module in ("recording.epochs", "metrics.network.leader_count", "live.live_elections"):
        monkeypatch.setattr(f"decmesh.{module}.time_loss", lambda _run: TimeLoss(0, "reboots"))
    run = trajectory(source.scenario, source.ticks, source.outcome)
    *_, (totals,) = (each.totals() for each in growing_timeline(source, tmp_path, monkeypatch))
    assert totals.consensus["epochs"] == 0
    assert totals.leaders == leader_count(run, epochs(run)) is not None


def test_memory_does_not_grow_with_the_run(monkeypatch):
    monkeypatch.setattr(live_leader_count, "STRETCHES_KEPT", 10)
    scenario = load("paper", [])
    elections = LiveElections(scenario)
    elections.first_decision_tick = 0
    leaders, sizes = LiveLeaderCount(scenario, elections), []
    enabled = np.tile([[1, 0, 0], [0, 0, 0]], (50, 1))
    flags = BoardFlags(np.full_like(enabled, State.RUNNING), enabled, np.zeros_like(enabled))
    for first_tick in range(0, 3000, len(enabled)):
        leaders.add(first_tick, flags)
        sizes.append(len(pickle.dumps(leaders)))
    assert leaders.count.gaps.number == 1500
    assert sizes[-1] == sizes[5]

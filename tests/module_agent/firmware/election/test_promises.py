"""The quorum election with gossip on whole robots. `tests/sim` searches all states of its rules."""

from random import Random

import numpy as np
import pytest

from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.verdict.analysis import RunAnalysis
from protocol.robot.quorum import shown_urgency
from protocol.wire.compact import compact_urgency, tagged_urgency
from protocol.wire.wire_features import PROMISES, missing_features, required_features
from tests.decmesh.emulation import needs_extensions
from tests.decmesh.launch.test_native_callbacks import compare_scenario
from tests.sim.mutants.promises import MUTANTS

JOINTS = "ankle", "knee", "hip"
LINKS = "ankle-knee", "knee-ankle", "knee-hip", "hip-knee"
STALLED_LEADER = (
    "run.duration_s=0.16",
    "board.hip.reference_deg=40",
    f"board.hip.clock.overrun_at_s={[tick / 1000 for tick in range(98, 128)]}",
)


def robot(*settings):
    common = "election.protocol=quorum", "election.timer=gossip", "unattended.how=braked"
    return load("paper", [*common, *settings])


def random_clocks(rng):
    return [
        f"board.{joint}.clock={{skew_ppm={rng.choice([-1000, 0, 1000])},"
        f" offset_ms={rng.randrange(25)}}}"
        for joint in JOINTS
    ]


def faulty_robot(seed):
    """All faults end within 0.4 s."""
    rng = Random(seed)
    faults = [f'do="unplug", joint="{joint}"' for joint in rng.sample(JOINTS, rng.randint(1, 3))]
    for link in LINKS:
        effect = rng.choice(["loss=1", "loss=0.6", "delay_ms=15", "jitter_ms=14"])
        faults.append(f'do="faults", link="{link}", one_way=true, {effect}')
    events = (
        f"{{at_s={rng.randrange(300) / 1e3}, duration_s={rng.randint(5, 90) / 1e3}, {fault}}}"
        for fault in faults
    )
    return robot(
        "run.duration_s=0.55",
        "election.period_s=0.03",
        f"run.link_frame={rng.choice(['full', 'compact'])}",
        rng.choice(["network.spare_links=[]", 'network.spare_links=["ankle-hip"]']),
        *random_clocks(rng),
        f"event=[{', '.join(events)}]",
    )


@pytest.mark.parametrize("seed", range(20))
def test_faults_never_give_two_leaders_and_one_follows_them(seed):
    leaders = (simulated(faulty_robot(seed)).enabled > 0).sum(axis=1)
    assert leaders.max() == 1
    assert leaders[-30:].any()


@needs_extensions
@pytest.mark.quick_cases(0)
@pytest.mark.parametrize("seed", range(8))
def test_the_c_board_equals_the_python_board(seed):
    assert compare_scenario(faulty_robot(seed), seed)["native ticks"]


@pytest.mark.parametrize("period_s", [0.025, 0.1, 0.499, 2])
def test_the_default_rounds_lose_no_election_and_renew_without_a_gap(period_s):
    timing = f"election.period_s={period_s}", "run.duration_s=9"
    run = simulated(robot(*timing, *random_clocks(Random(period_s))))
    assert RunAnalysis(run).failed_elections == 0
    ticks, leaders = (run.enabled > 0).nonzero()
    assert len(set(leaders)) > 1
    assert set(np.diff(ticks)[np.diff(leaders) == 0]) == {1}


@pytest.mark.parametrize("boards", ["c", "python"])
def test_a_stalled_leader_is_disabled_before_its_successor_is_enabled(boards, monkeypatch):
    monkeypatch.setenv("DECMESH_BOARDS", boards)
    enabled = simulated(robot(*STALLED_LEADER)).enabled > 0
    assert (enabled[105, 2], enabled[127, :2].any(), enabled.sum(axis=1).max()) == (True, True, 1)


def test_a_repeated_y_that_outlives_its_lease_gives_a_warning(monkeypatch):
    monkeypatch.setenv("DECMESH_BOARDS", "python")
    monkeypatch.setattr(*MUTANTS["late-board-keeps-y"])
    verdicts = RunAnalysis(simulated(robot(*STALLED_LEADER))).verdicts
    assert "overlapping-leases" in {verdict.kind for verdict in verdicts}


def test_a_delay_excuses_the_election_after_it():
    late = "board.knee.clock.offset_ms=40", "board.hip.clock.offset_ms=40"
    delay = 'event=[{at_s=0, do="faults", link="ankle-knee", delay_ms=15, duration_s=0.58}]'
    scenario = robot("run.duration_s=4.7", *late, delay)
    run = RunAnalysis(simulated(scenario))
    assert run.epochs.first_tick[run.epochs.failed(scenario.election)].max() == 600
    assert run.status == "pass"


def test_a_board_without_the_feature_is_rejected_by_name():
    assert "promises" in missing_features(required_features(robot()), declared=~PROMISES.bit)
    for other in ("election.timer=free", "election.enabled=false"):
        assert not required_features(robot(other)) & PROMISES.bit


@pytest.mark.parametrize("urgency", [0.0, 1e-9, 0.3, 3.0])
def test_256_boots_have_distinct_claims_that_a_compact_frame_keeps(urgency):
    claims = [tagged_urgency(urgency, incarnation) for incarnation in range(1, 257)]
    assert sorted(set(claims)) == claims == [*map(compact_urgency, claims)]
    assert [*map(shown_urgency, claims)] == pytest.approx([urgency] * 256, rel=2**-15, abs=0)

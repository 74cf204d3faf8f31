"""A control law may move the robot on purpose. A limit cycle or an instability does not pass."""

import pytest

from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.follow_up_policy import FollowUpPolicy
from tests.decmesh.verdict.repeats import moving_laws

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("_in_empty_folder")]
CUT = 'event=[{at_s=1.5, do="cut", link="ankle-knee", duration_s=0.01}]'
COARSE = "run.tick_ms=10", "run.substeps=2", "board.ankle.lumped_delay_ms=20"
"""Half as many calls of a law, for motions that take seconds."""


def followed(law, *settings):
    keys = [
        "run.tick_ms=5",
        "run.duration_s=2",
        f"board.hip.controller={moving_laws.__name__}:{law}",
    ]
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("OFFSET_NM", "1")
        run = simulated(load("paper", [*keys, *settings]))
        patch.setenv("OFFSET_NM", "-1")
        analysis = RunAnalysis(run, follow_up=FollowUpPolicy.TEST)
        assert analysis.follow_up is not None
    return analysis


@pytest.mark.parametrize(
    ("law", "settings", "note"),
    [
        ("Sine", ["board.hip.params={size=8, period_s=1.7}", *COARSE], "drives it"),
        ("LateSquare", COARSE, "drives it"),
        ("SeededNoise", [], "drives it"),
        ("Bow", [], "came to rest"),
        ("Stairs", ["board.hip.params={size=4, period_s=9}", *COARSE], "drives it"),
    ],
)
def test_a_motion_on_purpose_passes(law, settings, note):
    analysis = followed(law, *settings)
    assert analysis.status == "pass"
    assert note in " ".join(analysis.follow_up.notes or ())


@pytest.mark.parametrize(
    ("law", "settings", "status"),
    [
        ("LimitCycle", ["board.hip.params.size=1.4"], "fail"),  # It chatters in the first 20 s.
        ("LimitCycle", ["election.enabled=false"], "inconclusive"),
        ("LockedCycle", COARSE, "inconclusive"),
        ("CycleBesideSine", [], "inconclusive"),
        ("RelayOnSine", [], "inconclusive"),
        ("SampledCycle", COARSE, "inconclusive"),
        ("RunawayBesideSine", COARSE, "inconclusive"),
        ("Creep", COARSE, "fail"),
        ("Bow", ["board.hip.params.size=20"], "fail"),
        ("WrongIntegrator", [], "inconclusive"),  # The offset might be what fails its repeats.
        ("NoisyWrongIntegrator", [], "fail"),
    ],
)
def test_a_cycle_a_creep_or_a_lost_posture_does_not_pass(law, settings, status):
    assert followed(law, *settings).status == status


def test_a_repeat_with_another_motion_is_a_run_of_its_own_unless_a_fault_needs_it():
    own = followed("OtherOffset")
    assert (own.status, "run of its own" in own.follow_up.notes[0]) == ("pass", True)
    assert own.follow_up.differs
    for fault in (CUT, "link.loss=0.01"):
        faulty = followed("OtherOffset", fault)
        assert (faulty.status, faulty.follow_up.differs) == ("inconclusive", own.follow_up.differs)

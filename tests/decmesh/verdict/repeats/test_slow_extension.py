"""The extension of a slow robot's follow-up, and its share of a progress bar."""

import numpy as np
import pytest

from decmesh.metrics.posture.settling import Sway
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.trajectory import Simulation, simulated
from decmesh.scenario.lengthening import lengthened
from decmesh.scenario.load import load
from decmesh.verdict.records.follow_up import FollowUp
from decmesh.verdict.repeats.extension import _Extension, extended
from decmesh.verdict.rules.durations import settling_ends
from decmesh.work_count import WorkCount

UNSTABLE = ["run.tick_ms=5", "run.duration_s=2", "board.*.initial_deg=0"]
UNSTABLE += ["board.ankle.initial_deg=-0.2", "board.ankle.servo.ki_per_s=2.5"]


@pytest.mark.slow
@pytest.mark.parametrize("is_slow", [True, False], ids=["chips", "plain run of programs"])
def test_a_growth_that_pauses_in_one_quarter_is_followed_further(is_slow):
    """The knee's quarters are 1.09°, 0.85° and 1.41° after 40 s, and end at 1.22° after 20 s."""
    scenario = load("paper", UNSTABLE)
    run, ends = simulated(scenario), settling_ends(scenario, scenario.run.ticks)
    simulation, work, shares = Simulation(lengthened(scenario, ends[-1])), WorkCount(ends[0]), []

    def longer_run(end):
        metrics = RunMetrics(simulation.until(end))
        shares.append(work.done / work.total)
        return metrics

    with work.local_run(ends[0]):
        simulation.until(ends[0])
        options = {"is_slow": is_slow, "may_pass_early": not is_slow}
        found = extended(FollowUp(20.0), run, longer_run, ends, **options)
    assert (found.simulated_s, [each.kind for each in found.problems]) == (80, ["growing-sway"])
    assert shares == pytest.approx([1.0, 42 / 322, 82 / 322], abs=0.01)
    assert work.done == work.total


@pytest.mark.slow
def test_a_plain_run_of_programs_never_ends_early_without_a_pass():
    """A level sway of 3° leaves a chip's run inconclusive, but can still die out."""
    scenario = load("paper", ["run.tick_ms=5", "run.duration_s=20"])
    longer, sway = RunMetrics(simulated(scenario)), Sway(np.radians([[3.0], [3.0], [3.0]]), 20.0)

    def result(**options):
        stage = _Extension(FollowUp(20.0), custom=None, **options)
        return stage._by_sway(longer, sway, is_last=False)

    assert result(is_slow=True, may_pass_early=False).open_sway
    assert result(is_slow=False, may_pass_early=True) is None

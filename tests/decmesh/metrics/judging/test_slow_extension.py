"""The extension of a slow robot's follow-up, and its share of a progress bar."""

import pytest

from decmesh.metrics.judging.durations import settling_ends
from decmesh.metrics.judging.extension import extended
from decmesh.metrics.judging.follow_up import FollowUp
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.trajectory import Simulation, simulated
from decmesh.scenario.lengthening import lengthened
from decmesh.scenario.load import load
from decmesh.work_count import WorkCount

UNSTABLE = ["run.tick_ms=5", "run.duration_s=2", "board.*.initial_deg=0"]
UNSTABLE += ["board.ankle.initial_deg=-0.2", "board.ankle.servo.ki_per_s=2.5"]


@pytest.mark.slow
def test_a_growth_that_pauses_in_one_quarter_is_followed_further():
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
        found = extended(FollowUp(20.0), run, longer_run, ends, is_slow=True)
    assert (found.simulated_s, [each.kind for each in found.problems]) == (80, ["growing-sway"])
    assert shares == pytest.approx([1.0, 42 / 322, 82 / 322], abs=0.01)
    assert work.done == work.total

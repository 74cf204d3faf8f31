"""The batch simulation matches in-process runs, for every interpretation and different values."""

import numpy as np
import pytest

from decmesh.metrics.posture.indices import samples
from decmesh.recording.trajectory import Trajectory, simulated, trajectory
from decmesh.scenario.load import load
from decmesh.studies.interpretations.batch_simulation import FALLEN_RAD, Bodies, simulate
from decmesh.studies.interpretations.catalogue import (
    INITIAL_GUESSES,
    SCENARIO,
    Interpretation,
    Values,
    interpretations,
)
from decmesh.studies.interpretations.score import score
from decmesh.studies.interpretations.search import scores
from decmesh.verdict.analysis import RunAnalysis
from tests.decmesh import recordings
from tests.decmesh.reference_runs import run_twin

pytestmark = pytest.mark.slow

UNUSUAL = Values(2.3, -7.1, 21.4, 0.037, 0.43, 0.71)
"""An election every 37 ticks, with a large integral gain and little gravity compensation."""
DURATION_S = 0.3
COARSE = "run.tick_ms=5"
"""A fifth of the ticks, for the tests of long motions."""


def twin(settings: list[str]) -> Trajectory:
    scenario = load(SCENARIO, [*settings, f"run.duration_s={DURATION_S}"])
    run = trajectory(scenario, *run_twin(scenario))
    assert run.state_sha256 == simulated(scenario).state_sha256, "the C loop agrees"
    return run


@pytest.mark.parametrize(
    "interpretation", interpretations(), ids=lambda interpretation: interpretation.name
)
def test_batch_motion_matches_the_in_process_run(interpretation: Interpretation) -> None:
    """Bodies with and without elections both match to 1e-9 rad."""
    pair = (INITIAL_GUESSES[0], "false"), (UNUSUAL, "true")
    runs = [
        twin([*interpretation.settings, *values.settings, f"election.enabled={elects}"])
        for values, elects in pair
    ]
    bodies = Bodies(
        np.radians([values.posture_deg for values, _ in pair]).T,
        np.array([values.gravity_weight for values, _ in pair]),
        np.array([values.ki_per_s for values, _ in pair]),
        np.array([round(1e3 * values.period_s) for values, _ in pair]),
        np.array([False, True]),
    )
    scenario = load(SCENARIO, list(interpretation.settings))
    motion = simulate(scenario, bodies, samples=round(100 * DURATION_S))
    for body, run in enumerate(runs):
        difference = motion.orientations_rad[:, :, body] - samples(run).orientations_rad
        assert np.abs(difference).max() < 1e-9
        last = 10 * (len(motion.orientations_rad) - 1) + 1
        work_j = run.torques_nm[:last] * np.diff(run.angles_rad[: last + 1], axis=0)
        assert motion.positive_j[body] == pytest.approx(np.maximum(work_j, 0.0).sum(), rel=1e-9)


@pytest.mark.slow
def test_a_falling_body_does_not_affect_the_others() -> None:
    """A fallen body is frozen, and its pair gets the worst score."""
    falling = Values(40.0, 0.0, 40.0, 0.1, 0.0, 0.0)
    scenario = load(SCENARIO, [COARSE, "board.0.servo.kp_nm_rad=0", "board.0.servo.kd_nm_s_rad=0"])
    bodies = Bodies(
        np.radians([falling.posture_deg, INITIAL_GUESSES[0].posture_deg]).T,
        np.zeros(2),
        np.zeros(2),
        np.array([20, 20]),
        np.array([False, False]),
    )
    both = simulate(scenario, bodies, samples=300)
    second = Bodies(
        bodies.initial_rad[:, 1:], *(np.zeros(1),) * 2, np.array([20]), np.array([False])
    )
    alone = simulate(scenario, second, samples=300)
    assert np.abs(both.orientations_rad[-1, :, 0]).max() >= FALLEN_RAD
    assert np.array_equal(both.orientations_rad[:, :, 1:], alone.orientations_rad)
    assert next(scores(scenario, [falling], 3.0)).met == 0


@pytest.mark.slow
@pytest.mark.parametrize(("tick", "figures"), [("run.tick_ms=1", 8), (COARSE, 7)])
def test_batch_score_matches_that_of_in_process_summaries(tick: str, figures: int) -> None:
    settings = "election.enabled=false", "election.enabled=true"
    runs = [RunAnalysis(recordings.run(SCENARIO, tick, setting)).summary for setting in settings]
    expected, actual = (
        score(*runs),
        next(scores(load(SCENARIO, [tick]), INITIAL_GUESSES[:1], 10.0)),
    )
    assert (expected.figures, expected.shape, expected.energies) == (figures, 2, 0)
    assert actual[:3] == expected[:3]
    assert actual.cost == pytest.approx(expected.cost, abs=1e-3)

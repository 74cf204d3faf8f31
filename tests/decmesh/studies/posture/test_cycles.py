"""The cycles of sine stimuli, and the frequency responses estimated from them."""

import numpy as np
import pytest

from decmesh.scenario.load import load
from decmesh.studies.posture.cycles import common_cycle_s, cycle_of
from decmesh.studies.posture.excitation import MotionRequest, excitation, settings_of
from decmesh.studies.posture.frequency_response import frequency_response
from protocol.robot.scenario import ScenarioError
from protocol.robot.stimuli import Sines

TICK_S = 0.001


@pytest.mark.parametrize(
    ("frequencies_hz", "cycle_s"),
    [
        ((0.5,), 20.0),
        ((0.3,), 20.0),
        ((0.1, 0.25, 0.7), 20.0),
        ((0.16,), 25.0),
        ((0.04, 1.0), 25.0),
    ],
)
def test_a_cycle_is_the_shortest_time_of_20_s_or_more_that_fits_all_sines(
    frequencies_hz: tuple[float, ...], cycle_s: float
) -> None:
    assert common_cycle_s(frequencies_hz, TICK_S) == pytest.approx(cycle_s)


def test_sines_without_a_common_period_are_rejected() -> None:
    with pytest.raises(ValueError, match=r"sines of 1, 1.41421 Hz"):
        common_cycle_s((1.0, 2.0**0.5), TICK_S)


def test_each_sine_is_a_band_and_fading_is_excluded() -> None:
    cycle = cycle_of(Sines((0.25, 0.1), (), 63.0, 1.5, 0), TICK_S)
    assert cycle.duration_s == pytest.approx(20.0)
    assert cycle[1:] == (3, 1.5, ((2,), (5,)))


def test_response_to_sines_has_the_gain_and_phase_of_each() -> None:
    """The gains are 0.8 at 0.1 Hz and 0.5 at 0.25 Hz, and both have a delay of 0.2 s."""
    sines = Sines((0.1, 0.25), (), 42.0, 1.0, 7)
    cycle = cycle_of(sines, TICK_S)
    times_s = 1.0 + np.arange(0.0, 40.0, 0.01)
    components = [
        Sines((hz,), (weight,), 50.0, 0.001, 0) for hz, weight in ((0.1, 0.8), (0.25, 0.5))
    ]
    stimulus = np.array(
        [[Sines((hz,), (), 50.0, 0.001, 0).at(t).value for t in times_s] for hz in (0.1, 0.25)]
    )
    output = np.array([[component.at(t - 0.2).value for t in times_s] for component in components])
    response = frequency_response(
        stimulus.sum(axis=0),
        output.sum(axis=0),
        cycle_s=cycle.duration_s,
        cycles=cycle.repeats,
        bands=cycle.bands,
    )
    assert response.gain == pytest.approx([0.8, 0.5], rel=1e-3)
    assert response.phase_deg == pytest.approx([-7.2, -18.0], abs=0.1)


def test_sines_replace_the_stimulus_of_a_scenario() -> None:
    settings = settings_of("translation", (), MotionRequest(3, 1.0, (0.5, 0.1)))
    scenario = load("translation", settings)
    periodic = excitation(scenario)
    assert periodic.motion.axis == "translation"
    assert periodic.motion.size == pytest.approx(1.0)
    assert periodic.cycle.repeats == 3
    assert periodic.first_tick == 2000
    assert scenario.run.ticks == 62_000
    assert not periodic.compares_with_humans


def test_sines_are_rejected_for_a_scenario_without_support_motion() -> None:
    with pytest.raises(ScenarioError, match="paper: no event tilts or translates"):
        settings_of("paper", (), MotionRequest(3, sines_hz=(0.5,)))

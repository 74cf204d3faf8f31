"""What of a stimulus repeats itself: sines that fit together, and what they say of a body."""

import numpy as np
import pytest

from decmesh.scenario.load import load
from decmesh.studies.posture.cycles import common_cycle_s, cycle_of
from decmesh.studies.posture.excitation import AskedMotion, excitation, settings_of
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


def test_sines_that_do_not_fit_together_are_refused() -> None:
    with pytest.raises(ValueError, match=r"sines of 1, 1.41421 Hz"):
        common_cycle_s((1.0, 2.0**0.5), TICK_S)


def test_each_sine_is_a_band_and_fading_does_not_count() -> None:
    cycle = cycle_of(Sines((0.25, 0.1), (), 63.0, 1.5, 0), TICK_S)
    assert cycle.duration_s == pytest.approx(20.0)
    assert cycle[1:] == (3, 1.5, ((2,), (5,)))


def test_an_answer_in_sines_has_the_gain_and_phase_of_each() -> None:
    """0.1 Hz by 0.8, 0.2 s late; 0.25 Hz by 0.5, 0.2 s late."""
    sines = Sines((0.1, 0.25), (), 42.0, 1.0, 7)
    cycle = cycle_of(sines, TICK_S)
    times_s = 1.0 + np.arange(0.0, 40.0, 0.01)
    answers = [Sines((hz,), (weight,), 50.0, 0.001, 0) for hz, weight in ((0.1, 0.8), (0.25, 0.5))]
    stimulus = np.array(
        [[Sines((hz,), (), 50.0, 0.001, 0).at(t).value for t in times_s] for hz in (0.1, 0.25)]
    )
    answer = np.array([[one.at(t - 0.2).value for t in times_s] for one in answers])
    found = frequency_response(
        stimulus.sum(axis=0),
        answer.sum(axis=0),
        cycle_s=cycle.duration_s,
        cycles=cycle.repeats,
        bands=cycle.bands,
    )
    assert found.gain == pytest.approx([0.8, 0.5], rel=1e-3)
    assert found.phase_deg == pytest.approx([-7.2, -18.0], abs=0.1)


def test_sines_take_the_place_of_the_stimulus_of_a_scenario() -> None:
    settings = settings_of("translation", (), AskedMotion(3, 1.0, (0.5, 0.1)))
    scenario = load("translation", settings)
    found = excitation(scenario)
    assert found.motion.axis == "translation"
    assert found.motion.size == pytest.approx(1.0)
    assert found.cycle.repeats == 3
    assert found.first_tick == 2000
    assert scenario.run.ticks == 62_000
    assert not found.compares_with_humans


def test_what_does_not_move_its_support_cannot_move_it_in_sines() -> None:
    with pytest.raises(ScenarioError, match="paper: no event tilts or translates"):
        settings_of("paper", (), AskedMotion(3, sines_hz=(0.5,)))

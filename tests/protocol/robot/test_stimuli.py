"""Stimuli: the published sequences, and the properties common to all waveforms."""

from itertools import pairwise
from math import pi, sin

import msgspec
import numpy as np
import pytest

from protocol.robot.stimuli import (
    REGISTERS,
    RISE_S,
    Moment,
    Points,
    Prts,
    RaisedCosine,
    Ramp,
    Sines,
    Stimulus,
    prts_extent,
    prts_positions,
    prts_states,
)

COMTEST = Prts(80, 0.25, 2, RISE_S, 0)
PETERKA = Prts(242, 0.25, 1, RISE_S, 0)
STIMULI: list[Stimulus] = [
    COMTEST,
    PETERKA,
    Prts(80, 0.125, 1, 0.05, 7),
    RaisedCosine(0.5, None),
    RaisedCosine(0.7, 0.3),
    RaisedCosine(0.2, 0.0),
    Ramp(1.0, 0.02, None),
    Ramp(0.5, 0.5, 0.25),
    Sines((0.5,), (), 4.0, 1.0, 0),
    Sines((0.1, 0.37, 1.3), (1.0, 0.5, 0.25), 20.0, 2.0, 3),
    Points(0.1, (0.5, 0.6, 0.9, 0.2, 0.5)),
    Points(0.001, tuple(sin(0.01 * i) ** 2 for i in range(400))),
]
for_every_stimulus = pytest.mark.parametrize(
    "stimulus", STIMULI, ids=lambda stimulus: str(stimulus)[:40]
)


@pytest.mark.parametrize(
    ("length", "stages", "counts", "extent"), [(80, 4, (27, 26, 27), 9), (242, 5, (81, 80, 81), 17)]
)
def test_the_sequences_have_the_published_properties(
    length: int, stages: int, counts: tuple[int, int, int], extent: int
) -> None:
    """Every non-zero register state occurs once, so the digits are balanced."""
    states = prts_states(length)
    assert len(states) == length == 3**stages - 1
    assert tuple(states.count(digit) for digit in (1, 0, -1)) == counts
    windows = {tuple(states[(i + j) % length] for j in range(stages)) for i in range(length)}
    assert len(windows) == length
    assert sum(states) == prts_positions(length)[-1] == 0
    assert prts_extent(length) == extent
    assert len(REGISTERS[length].first) == stages


@pytest.mark.parametrize("length", [80, 242])
def test_the_second_half_is_the_first_one_inverted(length: int) -> None:
    """The spectrum therefore has only odd harmonics, and all of them have power."""
    states = prts_states(length)
    half = length // 2
    assert [-state for state in states[:half]] == list(states[half:])
    power = np.abs(np.fft.rfft(states)) ** 2
    assert power[0::2] == pytest.approx(0.0, abs=1e-9)
    assert power[1::2].min() > 1.0


@pytest.mark.parametrize(("stimulus", "deg_s"), [(COMTEST, 0.4444), (PETERKA, 0.23529)])
def test_a_degree_peak_to_peak_has_the_printed_velocity(stimulus: Prts, deg_s: float) -> None:
    assert stimulus.speed_per_s == pytest.approx(deg_s, rel=2e-4)
    assert stimulus.period_s == {80: 20.0, 242: 60.5}[stimulus.states]
    positions = [stimulus.at(0.005 * i).value for i in range(round(stimulus.period_s * 200))]
    assert max(positions) - min(positions) == pytest.approx(1.0, abs=0.0025)


def test_seed_rotates_the_sequence() -> None:
    assert prts_states(80, 7) == prts_states(80)[7:] + prts_states(80)[:7]
    assert prts_states(80, 80) == prts_states(80)
    assert prts_states(242)[:6] == (0, 1, 0, 1, -1, -1)


def test_prts_lags_the_sequence_by_half_a_rise_time() -> None:
    """Checked between the velocity steps, up to rounding."""
    for index, (state, position) in enumerate(
        zip(prts_states(80), prts_positions(80)[:-1], strict=True)
    ):
        for since_s in (RISE_S, 0.1, 0.249):
            moment = COMTEST.at(index * 0.25 + since_s)
            ideal = position * 0.25 + state * (since_s - 0.5 * RISE_S)
            assert moment.value * 2.25 == pytest.approx(ideal, abs=1e-12)
            assert moment.rate_per_s * 2.25 == pytest.approx(state, abs=1e-12)


def test_prts_is_periodic() -> None:
    """The first step is excluded, because it starts from rest."""
    for i in range(20, 2000, 7):
        assert COMTEST.at(0.01 * i) == pytest.approx(COMTEST.at(0.01 * i + 20.0), abs=1e-9)


@for_every_stimulus
def test_stimulus_starts_at_zero_and_ends_at_rest(stimulus: Stimulus) -> None:
    assert stimulus.at(-1.0) == stimulus.at(0.0)._replace(acceleration_per_s2=0.0) == (0, 0, 0)
    end = stimulus.at(stimulus.duration_s)
    assert end[1:] == (0.0, 0.0)
    assert stimulus.at(stimulus.duration_s + 100.0) == end
    nearly = stimulus.at(stimulus.duration_s - 1e-9)
    assert nearly.value == pytest.approx(end.value, abs=1e-9)
    assert nearly.rate_per_s == pytest.approx(0.0, abs=1e-4)


@for_every_stimulus
def test_rate_and_acceleration_are_derivatives(stimulus: Stimulus) -> None:
    """Checked by central differences, away from steps in the acceleration."""
    step_s = 1e-5
    for i in range(1, 400):
        time_s = stimulus.duration_s * (i - 0.37) / 400.0
        before, now, after = (stimulus.at(time_s + k * step_s) for k in (-1, 0, 1))
        slope = (after.value - before.value) / (2.0 * step_s)
        scale = 1.0 + abs(now.acceleration_per_s2)
        assert now.rate_per_s == pytest.approx(slope, abs=1e-4 * scale)
        if before.acceleration_per_s2 == pytest.approx(after.acceleration_per_s2, rel=1e-2):
            curvature = (after.rate_per_s - before.rate_per_s) / (2.0 * step_s)
            assert now.acceleration_per_s2 == pytest.approx(curvature, abs=2e-2 * scale)


@pytest.mark.slow
@for_every_stimulus
def test_value_and_rate_are_continuous(stimulus: Stimulus) -> None:
    """The change between samples is bounded by the largest acceleration."""
    count = 20_000
    moments = [stimulus.at(stimulus.duration_s * i / count) for i in range(count + 1)]
    step_s = stimulus.duration_s / count
    peak = max(abs(moment.acceleration_per_s2) for moment in moments)
    for before, after in pairwise(moments):
        assert abs(after.rate_per_s - before.rate_per_s) <= 1.2 * peak * step_s + 1e-12
        moved = 0.5 * (before.rate_per_s + after.rate_per_s) * step_s
        assert abs(after.value - before.value - moved) <= peak * step_s**2 + 1e-12


@for_every_stimulus
def test_stimulus_round_trips(stimulus: Stimulus) -> None:
    assert msgspec.json.decode(msgspec.json.encode(stimulus), type=Stimulus) == stimulus


def test_a_raised_cosine_and_a_ramp_go_out_by_one_and_come_back() -> None:
    for stimulus in (RaisedCosine(0.7, 0.3), Ramp(0.6, 0.1, 0.3)):
        assert stimulus.at(0.35).value == pytest.approx(0.5)
        assert stimulus.at(0.8) == Moment(1.0, 0.0, 0.0)
        assert stimulus.at(1.35).value == pytest.approx(0.5)
        assert stimulus.at(1.35).rate_per_s == pytest.approx(-stimulus.at(0.35).rate_per_s)
    assert RaisedCosine(0.7, None).at(0.35).rate_per_s == pytest.approx(2.0 / 0.7)
    assert Ramp(0.6, 0.1, None).at(0.3).rate_per_s == pytest.approx(1.0 / 0.6)


def test_sines_have_full_amplitude_between_the_fades() -> None:
    stimulus = Sines((0.5, 1.3), (1.0, 0.5), 10.0, 1.0, 0)
    for time_s in (1.0, 4.321, 8.9):
        waves = 0.5 * sin(pi * time_s) + 0.25 * sin(2.6 * pi * time_s)
        assert stimulus.at(time_s).value == pytest.approx(waves)
    assert Sines((0.5,), (), 10.0, 1.0, 1).at(5.0) != Sines((0.5,), (), 10.0, 1.0, 2).at(5.0)


def test_curve_passes_through_its_points() -> None:
    values = (0.5, 0.6, 0.9, 0.2, 0.5)
    stimulus = Points(0.1, values)
    for index, value in enumerate(values):
        assert stimulus.at(0.1 * index).value == pytest.approx(value - 0.5)


@pytest.mark.parametrize(
    "values",
    [
        ["prts", 81, 0.25, 1, 0.01, 0],
        ["prts", 80, 0.25, 0, 0.01, 0],
        ["prts", 80, 0.25, 1, 0.0, 0],
        ["ramp", 0.1, 0.2, None],
        ["sines", [], [], 10.0, 1.0, 0],
        ["sines", [0.5], [1.0, 2.0], 10.0, 1.0, 0],
        ["sines", [0.5], [], 10.0, 6.0, 0],
        ["points", 0.1, [1.0]],
        ["points", 0.1, [1.0, 1e9]],
        ["square", 1.0],
    ],
)
def test_invalid_stimulus_is_rejected(values: object) -> None:
    with pytest.raises(msgspec.ValidationError):
        msgspec.convert(values, Stimulus)

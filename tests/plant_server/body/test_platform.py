"""The platform's stimuli add up and keep their final values."""

import pytest

from plant_server.body.platform import Platform
from plant_server.body.support import LEVEL
from protocol.robot.events import Tilt, Translation
from protocol.robot.stimuli import Prts, RaisedCosine, Ramp, Sines

TICK_S = 1e-3


def test_the_platform_is_level_until_the_first_command() -> None:
    platform = Platform(TICK_S)
    assert not platform.moves
    assert platform.at(17) == LEVEL


def test_a_stimulus_begins_in_its_tick() -> None:
    platform, stimulus = Platform(TICK_S), RaisedCosine(0.5, None)
    platform.begin(100, Tilt(-0.02, stimulus))
    assert platform.moves
    assert platform.at(100) == LEVEL
    for tick in (101, 350, 599, 600, 10_000):
        moment = stimulus.at((tick - 100) * TICK_S)
        support = platform.at(tick)
        assert support.tilt_rad == -0.02 * moment.value
        assert support.tilt_rad_s == -0.02 * moment.rate_per_s
        assert (support.translation_m, support.translation_m_s) == (0.0, 0.0)


def test_a_stimulus_during_warm_up_starts_at_tick_0() -> None:
    platform = Platform(TICK_S)
    platform.begin(-5, Translation(0.1, RaisedCosine(0.5, None)))
    assert platform.at(0) == LEVEL
    assert platform.at(250).translation_m == pytest.approx(0.05)


def test_active_stimuli_add_up_and_finished_ones_keep_their_final_value() -> None:
    platform = Platform(TICK_S)
    platform.begin(0, Tilt(0.01, Ramp(0.2, 0.01, None)))
    platform.begin(100, Tilt(0.02, Sines((1.0,), (), 1.0, 0.2, 0)))
    platform.begin(150, Translation(0.05, Prts(80, 0.01, 1, 0.005, 0)))
    wave = Sines((1.0,), (), 1.0, 0.2, 0).at(0.4)
    support = platform.at(500)
    assert support.tilt_rad == pytest.approx(0.01 + 0.02 * wave.value, abs=1e-15)
    assert support.tilt_rad_s == pytest.approx(0.02 * wave.rate_per_s, abs=1e-15)
    platform.begin(2000, Tilt(0.03, RaisedCosine(0.5, None)))
    assert platform.at(2000).tilt_rad == pytest.approx(0.01, abs=1e-15)
    assert platform.at(3000).tilt_rad == pytest.approx(0.04, abs=1e-15)
    assert platform.at(3000).translation_m == 0.0

"""Typical parts fill in what a scenario leaves ideal, in its file as in the analysis."""

import pytest

from decmesh.check.text.stability_text import brake_notes
from decmesh.prediction.loop.parts import add_typical_parts, with_parts
from decmesh.scenario.load import load, resolved
from decmesh.scenario.reading import read_scenario


@pytest.mark.parametrize("name", ["paper", "hardware", "bad-sensors", "add-module", "two-arms"])
def test_the_written_parts_are_the_verified_ones(name):
    source = read_scenario(name)
    plain = resolved(source)
    add_typical_parts(source.tree, plain)
    written = resolved(source)
    assert written.digest == with_parts(plain, "typical").digest
    assert with_parts(written, "ideal") == with_parts(plain, "ideal")


def test_typical_parts_are_those_of_the_scenario_hardware():
    hardware = load("hardware")
    assert with_parts(hardware, "typical") == hardware
    top = with_parts(load("paper"), "typical").boards[-1]
    assert top.sensors == hardware.boards[-1].sensors
    assert top.actuator.lag_s == hardware.boards[-1].actuator.lag_s


def test_a_known_part_is_kept():
    known = load("paper", ["board.hip.sensors.imu_bias_deg=1", "board.hip.actuator.lag_ms=7"])
    hip = with_parts(known, "typical").boards[-1]
    assert (hip.actuator.lag_s, hip.sensors.imu_noise_rad_per_sqrt_hz) == (0.007, 0.0)
    assert hip.sensors.differentiates


def test_only_a_fail_operational_robot_without_brakes_gets_the_note():
    mode = "failsafe.mode=fail-operational"
    (note,) = brake_notes(load("paper", [mode]))
    assert "unattended.how=braked" in note
    assert not brake_notes(load("paper", [mode, "unattended.how=braked"]))
    assert not brake_notes(load("paper"))

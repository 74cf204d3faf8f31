"""The commands `motor` and `sensor` build the same events as a scenario."""

from math import radians
from types import SimpleNamespace

import pytest
import typer

from decmesh.cli.control import faults
from protocol.robot.events import MotorFault, SensorFault

STATUS = SimpleNamespace(biped=None, joints=["ankle", "knee"], tick_s=0.002)


@pytest.fixture
def sent(monkeypatch):
    commands = []
    monkeypatch.setattr(
        faults, "send_command", lambda build, *_, **__: commands.append(build(STATUS))
    )
    return commands


def test_motor(sent):
    faults.motor("knee", "weak", share="20%", duration="100ms")
    faults.motor("knee", "weak")
    faults.motor("ankle", "jammed")
    assert sent == [
        MotorFault(1, "weak", 0.2, 50),
        MotorFault(1, "weak", 0.5, 0),
        MotorFault(0, "jammed", 0.0, 0),
    ]
    with pytest.raises(typer.BadParameter, match="--share does not apply"):
        faults.motor("knee", "off", share="20%")


@pytest.mark.parametrize(
    ("sensor", "fault", "amount", "expected"),
    [
        ("encoder", "offset", None, radians(5.0)),
        ("encoder", "offset", "-3deg", radians(-3.0)),
        ("imu", "drift", "0.1rad/s", 0.1),
        ("gyroscope", "offset", "2deg/s", radians(2.0)),
        ("gyroscope", "drift", "2deg/s2", radians(2.0)),
        ("torque", "offset", "4Nm", 4.0),
        ("torque", "drift", "4Nm/s", 4.0),
        ("foot", "offset", "3cm", 0.03),
        ("foot", "drift", "5mm/s", 0.005),
    ],
)
def test_a_shift_has_the_unit_of_its_sensor(sent, sensor, fault, amount, expected):
    faults.sensor("knee", fault, sensor, amount=amount)
    assert sent == [SensorFault(1, sensor, fault, sent[0].amount, 0)]
    assert sent[0].amount == pytest.approx(expected)


@pytest.mark.parametrize(("amount", "message"), [("3Nm", "e.g. 5deg"), ("300deg", "±180deg")])
def test_an_invalid_shift_is_rejected(amount, message):
    with pytest.raises(typer.BadParameter, match=message):
        faults.sensor("knee", "offset", amount=amount)

"""Estimates are the true disturbances of the body, on boards whose sensors have no noise.

The twin plays the robot; what boards estimate is held against what the plant knows, and no board
does. The estimators only listen: with gains of next to nothing the motion is as without them.

They are off by what a tick makes of accelerations: a rate's difference is the mean of a tick, the
accelerometer and the torque are of its end. That makes some hundredths at most.
"""

from collections.abc import Sequence
from math import exp
from typing import NamedTuple

import pytest

from decmesh.launch.twin import Twin
from decmesh.scenario.load import load
from module_agent.firmware.compensation import Compensation

pytestmark = pytest.mark.slow

FILTER_S = 0.02
ALL = range(3)
LISTENS = [
    f"board.{board}.estimators.{key}"
    for board in ALL
    for key in ("translation_gain=1e-12", "contact_gain=1e-12", f"force_filter_ms={1e3 * FILTER_S}")
]
UNDISTURBED = "event=[]"


class Moment(NamedTuple):
    """Of the end of a tick."""

    felt_m_s2: tuple[float, ...]
    """What each board estimates of the acceleration of what it stands on."""
    felt_nm: tuple[float, ...]
    """And of the torque from outside."""
    support_m_s2: float
    outside_nm: tuple[float, ...]


def played(name: str, *settings: str, duration_s: float) -> list[Moment]:
    """Every tick from the release on."""
    twin = Twin(load(name, [f"run.duration_s={duration_s}", *LISTENS, *settings]))
    moments = []
    for record in twin.run():
        if record.tick < 0:
            continue
        servos = [board.servo for board in twin.boards if board is not None]
        felt = [servo for servo in servos if isinstance(servo, Compensation)]
        body = twin.lockstep.plant.body
        outside_nm = body.loads.torques_nm(body.chain, body.support.angles_rad(body.angles_rad))
        moments.append(
            Moment(
                tuple(servo.translation.m_s2 for servo in felt),
                tuple(servo.contact.nm for servo in felt),
                body.support.translation_m_s2,
                tuple(outside_nm),
            )
        )
    return moments


def filtered(values: Sequence[float], ticks: int) -> list[float]:
    """What a low-pass makes of the truth of so many ticks ago."""
    found, now, share = [], 0.0, 1.0 - exp(-1e-3 / FILTER_S)
    for value in [*[0.0] * ticks, *values]:
        now += share * (value - now)
        found.append(now)
    return found[: len(values)]


def test_the_ankle_feels_how_its_support_is_shaken_and_nothing_that_pushes() -> None:
    """Through two links and their joints, from an accelerometer in the trunk."""
    moments = played("translation", "board.2.sensors.imu_height_m=0.4", duration_s=2.0)
    truth = filtered([one.support_m_s2 for one in moments], ticks=11)
    largest_m_s2 = max(map(abs, truth))
    assert largest_m_s2 > 0.3
    errors = [abs(one.felt_m_s2[0] - true) for one, true in zip(moments, truth, strict=True)]
    assert max(errors) < 0.01 * largest_m_s2
    assert max(abs(nm) for one in moments for nm in one.felt_nm) < 0.3


@pytest.mark.parametrize(("segment", "felt_by"), [("shank", 1), ("thigh", 2), ("trunk", 3)])
def test_a_push_is_felt_below_it_as_large_as_it_is(segment: str, felt_by: int) -> None:
    """It comes on slowly and then lasts. Of a push below its joint a board feels nothing."""
    push = (
        f"event=[{{at_s=0.1, do='wrench', segment='{segment}', point_m=0.4, forward_n=20.0,"
        " stimulus={kind='ramp', out_s=0.3, hold_s=9.0}}]"
    )
    moments = played("tilt", push, duration_s=0.8)
    for board in ALL:
        truth = filtered([one.outside_nm[board] for one in moments], ticks=11)
        assert (max(truth) > 5.0) is (board < felt_by)
        errors = [abs(one.felt_nm[board] - t) for one, t in zip(moments, truth, strict=True)]
        assert max(errors) < 0.03 * max(truth) + 0.1


def test_nothing_is_estimated_where_nothing_disturbs() -> None:
    """While the body rises from the paper's bow, held by nobody but its own motors."""
    moments = played("paper", UNDISTURBED, duration_s=1.0)
    assert max(abs(one.felt_m_s2[0]) for one in moments) < 0.05
    assert max(abs(nm) for one in moments for nm in one.felt_nm) < 1.5


def test_while_frames_are_lost_an_estimate_stays_as_it_was() -> None:
    """The ankle hears nothing more from above from 0.4 s on; then the push ends, unheard of."""
    events = (
        "event=[{at_s=0.1, do='push', segment='trunk', force_n=20.0, duration_s=0.4},"
        " {at_s=0.4, do='cut', link='ankle-knee'}]"
    )
    moments = played("tilt", events, duration_s=0.6)
    held = {one.felt_nm[0] for one in moments[415:]}
    assert len(held) == 1
    assert held.pop() == pytest.approx(moments[400].outside_nm[0], rel=0.02)
    assert abs(moments[-1].felt_nm[2]) < 0.5, "the hip has its own accelerometer"

"""With noise-free sensors, the estimates equal the true disturbances.

The boards' estimates in an in-process run are compared with the plant's true values. The estimator
gains are negligible, so they do not affect the motion.

The remaining error, a few percent at most, comes from sampling: a rate difference gives the mean
acceleration over a tick, while accelerometer and torque refer to its end.
"""

from collections.abc import Sequence
from math import exp
from typing import NamedTuple

import pytest

from decmesh.launch.twin import Twin
from decmesh.scenario.load import load
from module_agent.firmware.control.compensation import Compensation

pytestmark = pytest.mark.slow

FILTER_S = 0.02
BOARDS = range(3)
PASSIVE_ESTIMATORS = [
    f"board.{board}.estimators.{key}"
    for board in BOARDS
    for key in ("translation_gain=1e-12", "contact_gain=1e-12", f"force_filter_ms={1e3 * FILTER_S}")
]
NO_EVENTS = "event=[]"


class Moment(NamedTuple):
    """Estimated and true disturbances at the end of a tick."""

    estimated_m_s2: tuple[float, ...]
    """Each board's estimate of its support's acceleration."""
    estimated_nm: tuple[float, ...]
    """Each board's estimate of the external torque."""
    support_m_s2: float
    external_nm: tuple[float, ...]


def simulate(name: str, *settings: str, duration_s: float) -> list[Moment]:
    """Run a scenario and return the disturbances of every tick from the release on."""
    twin = Twin(load(name, [f"run.duration_s={duration_s}", *PASSIVE_ESTIMATORS, *settings]))
    moments = []
    for record in twin.run():
        if record.tick < 0:
            continue
        servos = [board.servo for board in twin.boards if board is not None]
        estimators = [servo for servo in servos if isinstance(servo, Compensation)]
        body = twin.lockstep.plant.body
        external_nm = body.loads.torques_nm(body.chain, body.support.angles_rad(body.angles_rad))
        moments.append(
            Moment(
                tuple(servo.translation.m_s2 for servo in estimators),
                tuple(servo.contact.nm for servo in estimators),
                body.support.translation_m_s2,
                tuple(external_nm),
            )
        )
    return moments


def filtered(values: Sequence[float], ticks: int) -> list[float]:
    """Delay the values by `ticks` and apply the estimators' low-pass filter."""
    outputs, state, share = [], 0.0, 1.0 - exp(-1e-3 / FILTER_S)
    for value in [*[0.0] * ticks, *values]:
        state += share * (value - state)
        outputs.append(state)
    return outputs[: len(values)]


def test_ankle_estimates_support_acceleration_and_no_contact_torque() -> None:
    """The accelerometer is in the trunk, two segments away."""
    moments = simulate("translation", "board.2.sensors.imu_height_m=0.4", duration_s=2.0)
    truth = filtered([moment.support_m_s2 for moment in moments], ticks=11)
    largest_m_s2 = max(map(abs, truth))
    assert largest_m_s2 > 0.3
    errors = [
        abs(moment.estimated_m_s2[0] - true) for moment, true in zip(moments, truth, strict=True)
    ]
    assert max(errors) < 0.01 * largest_m_s2
    assert max(abs(nm) for moment in moments for nm in moment.estimated_nm) < 0.3


@pytest.mark.parametrize(("segment", "boards_below"), [("shank", 1), ("thigh", 2), ("trunk", 3)])
def test_boards_below_a_push_estimate_its_torque(segment: str, boards_below: int) -> None:
    """The push ramps up and stays. A board detects nothing of a push below its joint."""
    push = (
        f"event=[{{at_s=0.1, do='wrench', segment='{segment}', point_m=0.4, forward_n=20.0,"
        " stimulus={kind='ramp', out_s=0.3, hold_s=9.0}}]"
    )
    moments = simulate("tilt", push, duration_s=0.8)
    for board in BOARDS:
        truth = filtered([moment.external_nm[board] for moment in moments], ticks=11)
        assert (max(truth) > 5.0) is (board < boards_below)
        errors = [
            abs(moment.estimated_nm[board] - t) for moment, t in zip(moments, truth, strict=True)
        ]
        assert max(errors) < 0.03 * max(truth) + 0.1


def test_estimates_stay_near_zero_without_disturbances() -> None:
    """The body rises from the paper's bow, driven only by its motors."""
    moments = simulate("paper", NO_EVENTS, duration_s=1.0)
    assert max(abs(moment.estimated_m_s2[0]) for moment in moments) < 0.05
    assert max(abs(nm) for moment in moments for nm in moment.estimated_nm) < 1.5


def test_estimate_is_held_while_frames_are_lost() -> None:
    """The ankle receives nothing from above after 0.4 s, so it misses the end of the push."""
    events = (
        "event=[{at_s=0.1, do='push', segment='trunk', force_n=20.0, duration_s=0.4},"
        " {at_s=0.4, do='cut', link='ankle-knee'}]"
    )
    moments = simulate("tilt", events, duration_s=0.6)
    held = {moment.estimated_nm[0] for moment in moments[415:]}
    assert len(held) == 1
    assert held.pop() == pytest.approx(moments[400].external_nm[0], rel=0.02)
    assert abs(moments[-1].estimated_nm[2]) < 0.5, "the hip has its own accelerometer"

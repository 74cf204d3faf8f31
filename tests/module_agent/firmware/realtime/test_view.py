"""`BodyView` with samples that are late, missing, or from a slower board (S9)."""

import pytest

from module_agent.firmware.sensing.body_view import (
    CLEANUP_INTERVAL_TICKS,
    LATENESS_TICKS_MAX,
    AngleAndRate,
    BodyView,
    MeasuredAngles,
)
from module_agent.firmware.sensing.dynamics import UNLOADED
from protocol.robot.hardware import Segment
from protocol.robot.states import State
from protocol.wire.frames import NO_EPOCH, NO_TICK, LinkFrame

DELAY, HOLD = 4, 10
LINK = Segment(10.0, 0.5, 0.25, 0.2)


def view(*, has_imu: bool = True, sample_spacing: int = 1) -> BodyView:
    return BodyView(
        LINK,
        tick_s=0.002,
        lumped_delay_ticks=DELAY,
        has_imu=has_imu,
        bottom=not has_imu,
        branches=0 if has_imu else 1,
        hold_ticks_max=HOLD,
        sample_spacing=sample_spacing,
    )


def angle(slot: int) -> AngleAndRate:
    return AngleAndRate(0.01 * slot, 0.1)


def step(body_view: BodyView, slot: int, sampled: int) -> None:
    """Run one period in which the newest observation is from the slot `sampled`."""
    body_view.advance(slot)
    body_view.add_measurement(sampled, MeasuredAngles(angle(sampled), angle(sampled)))


def test_sample_is_stored_under_its_sampling_slot() -> None:
    body_view = view()
    for slot in range(20):
        step(body_view, slot, slot - slot % 3)  # Only every third observation arrives.
    sample, state = body_view.sample_at(9)
    assert (sample.joint, sample.link, state) == (angle(9), angle(9), State.RUNNING)


def test_between_two_samples_the_older_one_holds() -> None:
    body_view = view()
    step(body_view, 0, 0)
    step(body_view, 5, 5)
    sample, state = body_view.sample_at(3)
    assert (sample.joint, state) == (angle(0), State.HOLDING)
    assert body_view.sample_at(5)[0].joint == angle(5)


def test_one_missing_period_is_not_a_gap() -> None:
    body_view = view()
    step(body_view, 0, 0)
    step(body_view, 2, 2)
    assert body_view.sample_at(1)[1] is State.RUNNING
    step(body_view, 5, 5)
    assert body_view.sample_at(4)[1] is State.HOLDING


def test_a_slower_board_above_leaves_no_gap() -> None:
    body_view = view(has_imu=False, sample_spacing=4)
    body_fields = 0.3, 0.0, 5.0, 0.1, 0.4, 0.0, 0.0, *UNLOADED
    frame = LinkFrame(1, 1, 0, NO_TICK, NO_EPOCH, 0, 0.0, 1, 0, 0, *body_fields)
    for slot in range(13):
        step(body_view, slot, slot)
        if slot % 4 == 0:
            body_view.receive_from_above(frame._replace(sample_tick=slot))
    assert {body_view.sample_at(slot)[1] for slot in range(4, 13)} == {State.RUNNING}
    assert body_view.sample_at(11)[0].joint == angle(11), "the local joint is current"
    assert body_view.sample_at(11)[0].supported == body_view.sample_at(8)[0].supported


def test_newest_measurement_is_held_for_a_limited_time() -> None:
    body_view = view()
    step(body_view, 0, 0)
    for slot in range(1, HOLD + DELAY + 5):
        step(body_view, slot, 0)
        delayed = slot - DELAY
        assert body_view.has_measurement(max(0, delayed)) == (delayed <= HOLD)
    step(body_view, 50, 50)
    assert body_view.has_measurement(46), "the next measurement fills the gap"


def test_real_measurement_replaces_a_held_one() -> None:
    body_view = view()
    step(body_view, 0, 0)
    step(body_view, 10, 0)
    assert body_view.has_measurement(6)
    step(body_view, 11, 6)
    assert body_view.sample_at(6)[0].joint == angle(6)


@pytest.mark.parametrize("leap", [1, 2, 7, 90, 10_000])
def test_memory_is_bounded_when_slots_are_skipped(leap: int) -> None:
    body_view = view()
    bound = DELAY + 25 + LATENESS_TICKS_MAX + CLEANUP_INTERVAL_TICKS + HOLD + 2
    for slot in range(0, 300 * leap, leap):
        step(body_view, slot, slot - slot % 2)
        for samples in (body_view._joint, body_view._imu, body_view._complete, body_view._lower):
            assert len(samples) <= bound
            assert all(slot - bound < kept <= slot for kept in samples)


def test_expired_observation_is_ignored() -> None:
    body_view = view()
    step(body_view, 1000, 1000)
    step(body_view, 1001, 3)
    assert not body_view.has_measurement(3)

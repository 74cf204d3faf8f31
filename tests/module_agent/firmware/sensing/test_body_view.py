"""A board's samples of the body, and the fallbacks for missing samples (S9)."""

from math import sin

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from module_agent.firmware.sensing.body_view import (
    CLEANUP_INTERVAL_TICKS,
    AngleAndRate,
    BodySample,
    BodyView,
    MeasuredAngles,
)
from module_agent.firmware.sensing.dynamics import UNLOADED, JointDynamics
from module_agent.firmware.sensing.kinematics import NO_MASS, CarriedMass, add_segment
from protocol.robot.hardware import Segment
from protocol.robot.states import State
from protocol.wire.frames import NO_EPOCH, NO_TICK, LinkFrame

THIGH = Segment(10.0, 0.5, 0.25, 0.2)
TRUNK = Segment(30.0, 0.5, 0.25, 0.6)
TICK_S = 0.001
DELAY_TICKS = 10
NO_IMU = AngleAndRate(0.0, 0.0)


def middle() -> BodyView:
    """Return the view of a knee, which has no IMU and a board above and below."""
    return BodyView(
        THIGH, tick_s=TICK_S, lumped_delay_ticks=DELAY_TICKS, has_imu=False, bottom=False
    )


def knee(tick: int) -> AngleAndRate:
    """Return a true joint angle and rate that differ in every tick."""
    return AngleAndRate(0.1 * sin(0.01 * tick), 0.02 + 1e-4 * tick)


def thigh(tick: int) -> AngleAndRate:
    """Return the orientation of the segment between knee and hip."""
    return AngleAndRate(0.2 + 1e-3 * tick, 1.0)


def shank(tick: int) -> AngleAndRate:
    """Return the orientation of the segment below the knee."""
    return AngleAndRate(thigh(tick).rad - knee(tick).rad, thigh(tick).rad_s - knee(tick).rad_s)


def trunk(tick: int) -> CarriedMass:
    return add_segment(TRUNK, -0.1 + 2e-3 * tick, 2.0, NO_MASS)


def link_frame(
    sample_tick: int, lower: AngleAndRate, above: CarriedMass, forces: JointDynamics = UNLOADED
) -> LinkFrame:
    header = 2**31, 1, sample_tick, NO_TICK, NO_EPOCH, 0, 0.0, 0, sample_tick
    return LinkFrame(*header, int(forces is not UNLOADED), *lower, *above, *forces)


def from_above(sample_tick: int) -> LinkFrame:
    return link_frame(sample_tick, thigh(sample_tick), trunk(sample_tick))


def from_below(sample_tick: int) -> LinkFrame:
    return link_frame(sample_tick, shank(sample_tick), NO_MASS)


def truth(tick: int) -> BodySample:
    supported = add_segment(THIGH, *thigh(tick), trunk(tick))
    return BodySample(knee(tick), thigh(tick), supported)


def run_connected(view: BodyView, ticks: range) -> None:
    """In each tick, add a measurement and both neighbours' frames of the previous tick."""
    for tick in ticks:
        view.advance(tick)
        view.add_measurement(tick, MeasuredAngles(knee(tick), NO_IMU))
        view.receive_from_above(from_above(tick - 1))
        view.receive_from_below(from_below(tick - 1))


def run_isolated(view: BodyView, ticks: range) -> None:
    for tick in ticks:
        view.advance(tick)
        view.add_measurement(tick, MeasuredAngles(knee(tick), NO_IMU))


def test_complete_sample_equals_the_true_state() -> None:
    view = middle()
    run_connected(view, range(-10, 20))
    for tick in range(-10, 19):
        sample, state = view.sample_at(tick)
        assert state is State.RUNNING
        assert sample == truth(tick)


def test_each_fallback_starts_at_its_exact_tick() -> None:
    """The newest sample is of tick 29: held for 5 ticks, extrapolated for 20, then reckoned."""
    view = middle()
    run_connected(view, range(31))
    run_isolated(view, range(31, 70))
    states = [view.sample_at(tick)[1] for tick in range(29, 70)]
    assert states[0] is State.RUNNING
    assert states[1:6] == [State.HOLDING] * 5
    assert states[6:26] == [State.EXTRAPOLATING] * 20
    assert states[26:] == [State.RECKONING] * 15


@pytest.mark.parametrize("age", range(1, 6))
def test_holding_updates_only_the_local_joint(age: int) -> None:
    view = middle()
    run_connected(view, range(31))
    run_isolated(view, range(31, 70))
    held, _ = view.sample_at(29 + age)
    assert held == truth(29)._replace(joint=knee(29 + age))


@pytest.mark.parametrize("age", range(6, 26))
def test_extrapolation_advances_the_sample_by_its_rates(age: int) -> None:
    view = middle()
    run_connected(view, range(31))
    run_isolated(view, range(31, 70))
    moved, _ = view.sample_at(29 + age)
    old, ahead_s = truth(29), age * TICK_S
    assert moved.joint == knee(29 + age)
    assert moved.link == pytest.approx((old.link.rad + ahead_s * old.link.rad_s, old.link.rad_s))
    mass, x_m, y_m, x_m_s, y_m_s = old.supported
    expected = (mass, x_m + ahead_s * x_m_s, y_m + ahead_s * y_m_s, x_m_s, y_m_s)
    assert moved.supported == pytest.approx(expected)


def test_dead_reckoning_assumes_a_rigid_load_and_uses_the_encoders_below() -> None:
    """From tick 29 on only the shank turns, and everything above it turns rigidly with it."""
    view = middle()
    run_connected(view, range(31))
    lower = shank(29)
    for tick in range(31, 70):
        view.advance(tick)
        view.add_measurement(tick, MeasuredAngles(knee(29), NO_IMU))
        turned = AngleAndRate(lower.rad + 0.01 * (tick - 30), 10.0)
        view.receive_from_below(link_frame(tick - 1, turned, NO_MASS))
    sample, state = view.sample_at(60)
    assert state is State.RECKONING
    rad = lower.rad + 0.31 + knee(29).rad
    rate = 10.0 + knee(29).rad_s
    assert sample.link == pytest.approx((rad, rate))
    rigid_trunk = add_segment(TRUNK, -0.1 + 2e-3 * 29 + rad - thigh(29).rad, rate, NO_MASS)
    assert sample.supported == pytest.approx(add_segment(THIGH, rad, rate, rigid_trunk), abs=1e-12)


@pytest.mark.parametrize("gap_ticks", [1, 5, 6, 25, 26, 60])
def test_recovers_with_the_first_complete_sample(gap_ticks: int) -> None:
    view = middle()
    run_connected(view, range(31))
    end = 31 + gap_ticks
    run_isolated(view, range(31, end))
    assert view.sample_at(end - 1)[1] is not State.RUNNING
    run_connected(view, range(end, end + 3))
    assert view.sample_at(end + 1) == (truth(end + 1), State.RUNNING)


def test_a_late_sample_fills_its_gap() -> None:
    view = middle()
    run_connected(view, range(21))
    run_isolated(view, range(21, 31))
    view.receive_from_above(from_above(25))
    assert view.sample_at(25) == (truth(25), State.RUNNING)
    assert view.sample_at(27)[0].link == thigh(25)
    view.receive_from_above(from_above(23))
    assert view.sample_at(23) == (truth(23), State.RUNNING)
    assert view.for_below(State.RUNNING) == (25, truth(25))


def test_samples_are_joined_with_the_same_tick_only() -> None:
    """A frame is ignored if there is no local measurement of its sample tick."""
    view = middle()
    run_isolated(view, range(10, 20))
    for tick in (9, 20, NO_TICK, -1, 10**9):
        view.receive_from_above(from_above(tick))
        view.receive_from_below(from_below(tick))
    assert view.for_below(State.RUNNING) == (NO_TICK, None)
    assert view.for_above()[0] == NO_TICK
    assert view.sample_at(19)[1] is State.RECKONING
    view.receive_from_above(from_above(14))
    assert view.for_below(State.RUNNING) == (14, truth(14))


@settings(max_examples=50, deadline=None, derandomize=True)
@given(st.permutations(range(20)), st.permutations(range(20)))
def test_order_of_arrival_does_not_matter(down: list[int], up: list[int]) -> None:
    in_order, shuffled = middle(), middle()
    run_connected(in_order, range(21))
    run_isolated(shuffled, range(21))
    for above, below in zip(down, up, strict=True):
        shuffled.receive_from_above(from_above(above))
        shuffled.receive_from_below(from_below(below))
    run_isolated(in_order, range(21, 90))
    run_isolated(shuffled, range(21, 90))
    for tick in range(90):
        assert shuffled.sample_at(tick) == in_order.sample_at(tick)
    assert shuffled.for_above() == in_order.for_above()


def test_top_board_needs_no_neighbour() -> None:
    hip = BodyView(
        TRUNK,
        tick_s=TICK_S,
        lumped_delay_ticks=DELAY_TICKS,
        has_imu=True,
        bottom=False,
        branches=0,
    )
    for tick in range(50):
        hip.add_measurement(tick, MeasuredAngles(knee(tick), thigh(tick)))
        sample, state = hip.sample_at(tick)
        assert state is State.RUNNING
        assert sample == BodySample(
            knee(tick), thigh(tick), add_segment(TRUNK, *thigh(tick), NO_MASS)
        )


def test_the_bottom_board_reckons_from_a_level_foot() -> None:
    ankle = BodyView(
        THIGH, tick_s=TICK_S, lumped_delay_ticks=DELAY_TICKS, has_imu=False, bottom=True
    )
    ankle.add_measurement(0, MeasuredAngles(knee(0), NO_IMU))
    sample, state = ankle.sample_at(0)
    assert state is State.RECKONING
    assert sample.link == knee(0)
    assert ankle.for_above() == (0, knee(0))


def test_local_imu_takes_precedence_over_the_received_orientation() -> None:
    view = BodyView(
        THIGH, tick_s=TICK_S, lumped_delay_ticks=DELAY_TICKS, has_imu=True, bottom=False
    )
    view.add_measurement(0, MeasuredAngles(knee(0), thigh(0)))
    view.receive_from_above(link_frame(0, AngleAndRate(0.9, 9.0), trunk(0)))
    assert view.sample_at(0) == (truth(0), State.RUNNING)


def _entries(view: BodyView) -> int:
    stores = [store for store in vars(view).values() if isinstance(store, dict)]
    assert stores, "the view stores samples in dictionaries"
    return max(len(store) for store in stores)


@pytest.mark.parametrize("receives", [True, False], ids=["connected", "isolated"])
def test_memory_is_bounded(receives: bool) -> None:
    """10,000 ticks need no more memory than the first 300, because old samples are deleted."""
    view = middle()
    (run_connected if receives else run_isolated)(view, range(300))
    bound = DELAY_TICKS + 90 + CLEANUP_INTERVAL_TICKS
    for start in range(300, 10_000, 100):
        (run_connected if receives else run_isolated)(view, range(start, start + 100))
        state = view.sample_at(start + 99 - DELAY_TICKS)[1]
        view.for_below(state)
        view.for_above()
        assert _entries(view) <= bound

"""The output of a board that misses a deadline, and the effect on its neighbours."""

import pytest

from protocol.robot.hardware import ClockSpec
from protocol.robot.states import State
from tests.module_agent.robot import (
    DELAY_TICKS,
    PERIOD_TICKS,
    PROPORTIONAL,
    ROUNDS,
    Robot,
    board,
    link,
    torque,
)

LATE = 60
TICKS = 3 * PERIOD_TICKS


def robot(*late: int) -> Robot:
    """Return a robot whose knee is late in the given ticks."""
    scripted = Robot(gains=PROPORTIONAL)
    scripted.boards[1] = board(1, PROPORTIONAL, clock=ClockSpec(overrun_ticks=late))
    return scripted


def test_board_with_a_steady_clock_has_no_deadline_model() -> None:
    assert not board(1).output_filters
    assert board(1, clock=ClockSpec(overrun_ticks=(3,))).output_filters


def test_late_board_repeats_its_output_with_the_current_tick() -> None:
    acts = robot(LATE).run(TICKS)
    now, before = acts[LATE][1], acts[LATE - 1][1]
    assert torque(now)[3:11] == torque(before)[3:11]
    assert torque(now).tick == LATE
    for link_index in (0, 1):
        assert link(now, link_index).tick == LATE
        assert link(now, link_index)[4:] == link(before, link_index)[4:]
        assert link(now, link_index).heard_tick == LATE - 1, "the receipt is current"
    punctual = robot().run(TICKS)
    assert torque(punctual[LATE][1]).torque_nm != torque(now).torque_nm


def test_late_board_still_computes_the_tick() -> None:
    """From the next tick on, its output equals that of a punctual board."""
    late, punctual = robot(LATE).run(TICKS), robot().run(TICKS)
    for tick in range(LATE + 1, TICKS):
        assert torque(late[tick][1]).torque_nm == torque(punctual[tick][1]).torque_nm
        assert torque(late[tick][1]).enabled == torque(punctual[tick][1]).enabled
        assert link(late[tick][1])[4:] == link(punctual[tick][1])[4:]


def test_board_below_holds_the_previous_sample() -> None:
    """In the late tick, the knee would have forwarded the hip's previous sample to the ankle."""
    acts = robot(LATE).run(TICKS)
    held = [tick for tick in range(TICKS) if torque(acts[tick][0]).state == State.HOLDING]
    assert held == [LATE - 1 + DELAY_TICKS]
    assert all(torque(acts[tick][2]).state == State.RUNNING for tick in range(TICKS))


@pytest.mark.parametrize("late", [PERIOD_TICKS, PERIOD_TICKS + 1])
def test_late_round_repeats_the_vote_and_the_next_epoch_is_normal(late: int) -> None:
    acts = robot(late).run(TICKS)
    sent, before = link(acts[late][1]), link(acts[late - 1][1])
    assert (sent.epoch, sent.round) == (before.epoch, before.round)
    assert sum(torque(act).enabled for act in acts[PERIOD_TICKS + ROUNDS]) >= 1
    assert sum(torque(act).enabled for act in acts[2 * PERIOD_TICKS + ROUNDS]) == 1


def test_consecutive_late_ticks_repeat_the_last_punctual_one() -> None:
    acts = robot(LATE, LATE + 1, LATE + 2).run(TICKS)
    torques = {torque(acts[LATE + n][1]).torque_nm for n in (-1, 0, 1, 2)}
    assert len(torques) == 1
    assert torque(acts[LATE + 3][1]).torque_nm not in torques


def test_late_first_tick_delays_the_start() -> None:
    acts = robot(0).run(20)
    assert torque(acts[0][1]).state == State.SYNCING
    assert torque(acts[0][1]).torque_nm == 0.0
    assert torque(acts[1][1]).state == State.RUNNING


@pytest.mark.slow
def test_slow_clock_causes_periodic_late_ticks() -> None:
    scripted = Robot(gains=PROPORTIONAL)
    scripted.boards[1] = board(1, PROPORTIONAL, clock=ClockSpec(skew_ppm=-10_000.0))
    acts = scripted.run(1000)
    ticks = range(1, 1000)
    repeated = [t for t in ticks if link(acts[t][1])[10:] == link(acts[t - 1][1])[10:]]
    assert len(repeated) in {9, 10, 11}

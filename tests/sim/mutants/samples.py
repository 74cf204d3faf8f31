"""Bugs of what a board knows of the body, and of its sensors."""

from typing import Any

from module_agent.firmware.board import Board
from module_agent.firmware.body_view import BodySample
from module_agent.firmware.frame_writer import KnownBody
from protocol.robot.states import State
from protocol.wire.frames import Observation
from tests.sim.mutants.mutant import Method, around


def sample_is_held_a_tick_too_long(board: Board) -> None:
    def spoil(at: Method) -> Method:
        def spoiled(tick: int) -> tuple[BodySample, State]:
            sample, state = at(tick)
            if state is State.EXTRAPOLATING and _stage(board, at, tick - 1) is State.HOLDING:
                state = State.HOLDING
            return sample, state

        return spoiled

    around(board.view, "at", spoil)


def sample_is_extrapolated_a_tick_too_long(board: Board) -> None:
    def spoil(at: Method) -> Method:
        def spoiled(tick: int) -> tuple[BodySample, State]:
            sample, state = at(tick)
            if state is State.RECKONING and _stage(board, at, tick - 1) is State.EXTRAPOLATING:
                sample, state = at(tick - 1)
            return sample, state

        return spoiled

    around(board.view, "at", spoil)


def sample_is_given_up_a_tick_too_early(board: Board) -> None:
    def spoil(at: Method) -> Method:
        def spoiled(tick: int) -> tuple[BodySample, State]:
            sample, state = at(tick)
            if state is State.EXTRAPOLATING and _stage(board, at, tick + 1) is State.RECKONING:
                sample, state = board.view._reckoned(tick), State.RECKONING
            return sample, state

        return spoiled

    around(board.view, "at", spoil)


def extrapolation_goes_half_the_way(board: Board) -> None:
    around(board.view, "_extrapolated", lambda go: lambda sample, ahead: go(sample, ahead / 2.0))


def reckoning_forgets_what_is_above(board: Board) -> None:
    def spoil(reckoned: Method) -> Method:
        def spoiled(tick: int) -> BodySample:
            shape, board.view._shape = board.view._shape, None
            sample: BodySample = reckoned(tick)
            board.view._shape = shape
            return sample

        return spoiled

    around(board.view, "_reckoned", spoil)


def delay_line_is_a_tick_off_after_a_plug(board: Board) -> None:
    view = board.view
    if board.incarnation > 1:
        around(view, "at", lambda at: lambda tick: at(tick - view.sampled(tick - 1)))


def sample_of_another_tick_is_joined(board: Board) -> None:
    def spoil(hear: Method) -> Method:
        return lambda frame: hear(frame._replace(sample_tick=frame.sample_tick + 1))

    board._hear_body = [spoil(hear) for hear in board._hear_body]


def one_branch_stands_for_all(board: Board) -> None:
    board.view.branches = min(board.view.branches, 1)


def samples_are_kept_for_ever(board: Board) -> None:
    board.view._forget_tick = 2**31


def velocity_is_told_backwards(board: Board) -> None:
    def spoil(known: Method) -> Method:
        def spoiled(state: State) -> KnownBody:
            tick, felt, (rad, rad_s, mass, x_m, y_m, x_m_s, *rest) = known(state)
            return tick, felt, (rad, rad_s, mass, x_m, y_m, -x_m_s, *rest)

        return spoiled

    board.writer._known = [spoil(known) for known in board.writer._known]


def sample_is_named_a_tick_early(board: Board) -> None:
    def spoil(known: Method) -> Method:
        def spoiled(state: State) -> KnownBody:
            tick, felt, values = known(state)
            return tick - (tick > 0), felt, values

        return spoiled

    board.writer._known = [spoil(known) for known in board.writer._known]


def nonsense_is_believed_for_ever(board: Board) -> None:
    def spoil(read: Method) -> Method:
        def spoiled(observation: Observation) -> Any:
            own = read(observation)
            board.sensing._held_ticks = min(board.sensing._held_ticks, 1)
            return own

        return spoiled

    around(board.sensing, "read", spoil)


def sensors_are_believed_again_at_once(board: Board) -> None:
    def spoil(read: Method) -> Method:
        def spoiled(observation: Observation) -> Any:
            board.sensing._good_ticks += 40 * (board.sensing._good_ticks == 1)
            return read(observation)

        return spoiled

    around(board.sensing, "read", spoil)


def _stage(board: Board, at: Method, tick: int) -> State | None:
    """Of another tick; None if its own sample is not there."""
    state: State | None = at(tick)[1] if board.view.sampled(tick) else None
    return state


ALL = (
    sample_is_held_a_tick_too_long,
    sample_is_extrapolated_a_tick_too_long,
    sample_is_given_up_a_tick_too_early,
    extrapolation_goes_half_the_way,
    reckoning_forgets_what_is_above,
    delay_line_is_a_tick_off_after_a_plug,
    sample_of_another_tick_is_joined,
    one_branch_stands_for_all,
    samples_are_kept_for_ever,
    velocity_is_told_backwards,
    sample_is_named_a_tick_early,
    nonsense_is_believed_for_ever,
    sensors_are_believed_again_at_once,
)

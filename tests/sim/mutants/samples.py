"""Mutants of a board's body samples and sensor checks."""

from typing import Any

from module_agent.firmware.board import Board
from module_agent.firmware.links.frame_writer import BodyData
from module_agent.firmware.sensing.body_view import BodySample
from protocol.robot.states import State
from protocol.wire.frames import Observation
from tests.sim.mutants.mutant import Method, wrap_method


def sample_is_held_a_tick_too_long(board: Board) -> None:
    def wrap(at: Method) -> Method:
        def mutated(tick: int) -> tuple[BodySample, State]:
            sample, state = at(tick)
            if state is State.EXTRAPOLATING and _stage(board, at, tick - 1) is State.HOLDING:
                state = State.HOLDING
            return sample, state

        return mutated

    wrap_method(board.view, "sample_at", wrap)


def sample_is_extrapolated_a_tick_too_long(board: Board) -> None:
    def wrap(at: Method) -> Method:
        def mutated(tick: int) -> tuple[BodySample, State]:
            sample, state = at(tick)
            if state is State.RECKONING and _stage(board, at, tick - 1) is State.EXTRAPOLATING:
                sample, state = at(tick - 1)
            return sample, state

        return mutated

    wrap_method(board.view, "sample_at", wrap)


def sample_is_given_up_a_tick_too_early(board: Board) -> None:
    def wrap(at: Method) -> Method:
        def mutated(tick: int) -> tuple[BodySample, State]:
            sample, state = at(tick)
            if state is State.EXTRAPOLATING and _stage(board, at, tick + 1) is State.RECKONING:
                sample, state = board.view._dead_reckoned(tick), State.RECKONING
            return sample, state

        return mutated

    wrap_method(board.view, "sample_at", wrap)


def extrapolation_goes_half_the_way(board: Board) -> None:
    wrap_method(
        board.view,
        "_extrapolated",
        lambda extrapolate: lambda sample, ahead: extrapolate(sample, ahead / 2.0),
    )


def reckoning_forgets_what_is_above(board: Board) -> None:
    def wrap(reckoned: Method) -> Method:
        def mutated(tick: int) -> BodySample:
            shape, board.view._shape = board.view._shape, None
            sample: BodySample = reckoned(tick)
            board.view._shape = shape
            return sample

        return mutated

    wrap_method(board.view, "_dead_reckoned", wrap)


def delay_line_is_a_tick_off_after_a_plug(board: Board) -> None:
    view = board.view
    if board.incarnation > 1:
        wrap_method(
            view, "sample_at", lambda at: lambda tick: at(tick - view.has_measurement(tick - 1))
        )


def sample_of_another_tick_is_joined(board: Board) -> None:
    def wrap(receive: Method) -> Method:
        return lambda frame: receive(frame._replace(sample_tick=frame.sample_tick + 1))

    router = board.inbox.router
    router.handlers = {link: wrap(receive) for link, receive in router.handlers.items()}


def one_branch_stands_for_all(board: Board) -> None:
    board.view.branches = min(board.view.branches, 1)


def samples_are_kept_for_ever(board: Board) -> None:
    board.view._next_cleanup_tick = 2**31


def velocity_is_sent_negated(board: Board) -> None:
    def wrap(known_body: Method) -> Method:
        def mutated(state: State) -> BodyData:
            body: BodyData = known_body(state)
            return body._replace(supported=body.supported._replace(x_m_s=-body.supported.x_m_s))

        return mutated

    board.writer._body_getters = [wrap(known_body) for known_body in board.writer._body_getters]


def sample_is_named_a_tick_early(board: Board) -> None:
    def wrap(known_body: Method) -> Method:
        def mutated(state: State) -> BodyData:
            body: BodyData = known_body(state)
            return body._replace(sample_tick=body.sample_tick - (body.sample_tick > 0))

        return mutated

    board.writer._body_getters = [wrap(known_body) for known_body in board.writer._body_getters]


def nonsense_is_believed_for_ever(board: Board) -> None:
    def wrap(read: Method) -> Method:
        def mutated(observation: Observation) -> Any:
            result = read(observation)
            board.sensing._held_ticks = min(board.sensing._held_ticks, 1)
            return result

        return mutated

    wrap_method(board.sensing, "read", wrap)


def sensors_are_believed_again_at_once(board: Board) -> None:
    def wrap(read: Method) -> Method:
        def mutated(observation: Observation) -> Any:
            board.sensing._good_ticks += 40 * (board.sensing._good_ticks == 1)
            return read(observation)

        return mutated

    wrap_method(board.sensing, "read", wrap)


def _stage(board: Board, at: Method, tick: int) -> State | None:
    """Return the state for another tick, or None if the board has no sample of that tick."""
    state: State | None = at(tick)[1] if board.view.has_measurement(tick) else None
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
    velocity_is_sent_negated,
    sample_is_named_a_tick_early,
    nonsense_is_believed_for_ever,
    sensors_are_believed_again_at_once,
)

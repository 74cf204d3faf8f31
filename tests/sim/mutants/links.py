"""Mutants of a board's links and of the frames that it sends."""

from functools import partial
from math import nan
from typing import Any

from module_agent.firmware.board import Board
from module_agent.firmware.links.frame_writer import TickOutput
from module_agent.firmware.links.link_model import FrameDelivery
from module_agent.firmware.links.link_receiver import LinkReceiver
from protocol.robot.states import COUNTERS
from protocol.wire.frames import LinkFrame, Neighbour
from tests.sim.mutants.mutant import Method, modify_statement, wrap_method


def any_incarnation_is_accepted(board: Board) -> None:
    def wrap(receiver: LinkReceiver, take: Method) -> Method:
        def mutated(tick: int, neighbour: Neighbour) -> Any:
            for sent_tick, incarnation in receiver._waiting:
                if sent_tick == tick - 1:
                    neighbour = neighbour._replace(incarnation=incarnation)
            return take(tick, neighbour)

        return mutated

    for receiver in _receivers(board):
        wrap_method(receiver, "take", partial(wrap, receiver))


def nothing_has_come(board: Board) -> None:
    for receiver in _receivers(board):
        wrap_method(receiver, "has", lambda _has: lambda _tick, _neighbour: False)


def ticks_need_not_be_completed(board: Board) -> None:
    def wrap(take: Method) -> Method:
        return lambda tick, other: take(tick, other._replace(completed_tick=tick - 1))

    for receiver in _receivers(board):
        wrap_method(receiver, "take", wrap)


def late_frames_outlive_their_sender(board: Board) -> None:
    def wrap(receiver: LinkReceiver, take: Method) -> Method:
        def mutated(tick: int, neighbour: Neighbour) -> Any:
            late = {due: list(frames) for due, frames in receiver._late.items() if due > tick}
            previous = receiver.incarnation
            arrived = take(tick, neighbour)
            if receiver.incarnation != previous:
                receiver._late.update(late)
            return arrived

        return mutated

    for receiver in _receivers(board):
        wrap_method(receiver, "take", partial(wrap, receiver))


def late_frames_are_a_tick_later(board: Board) -> None:
    def wrap(draw_delivery: Method) -> Method:
        def mutated(sent_tick: int) -> FrameDelivery:
            delivery: FrameDelivery = draw_delivery(sent_tick)
            return delivery._replace(
                late_ticks=tuple(late + (late > 0) for late in delivery.late_ticks)
            )

        return mutated

    for receiver in _receivers(board):
        wrap_method(receiver.link, "delivery", wrap)


def damaged_frames_are_used(board: Board) -> None:
    def wrap(draw_delivery: Method) -> Method:
        def mutated(sent_tick: int) -> FrameDelivery:
            delivery: FrameDelivery = draw_delivery(sent_tick)
            return delivery if delivery.flipped_bit is None else FrameDelivery((0,))

        return mutated

    for receiver in _receivers(board):
        wrap_method(receiver.link, "delivery", wrap)


def links_stay_as_they_were(board: Board) -> None:
    for receiver in _receivers(board):
        wrap_method(receiver.link, "change", lambda _change: lambda _parameters: None)


def reference_stays_as_it_was(board: Board) -> None:
    def wrap(apply_command: Method) -> Method:
        def mutated(payload: bytes) -> None:
            before = board.reference_rad
            apply_command(payload)
            board.reference_rad = before

        return mutated

    wrap_method(board, "apply_command", wrap)


def torque_is_no_number(board: Board) -> None:
    modify_statement(board, lambda statement: statement._replace(torque_nm=nan))


def gossip_is_of_the_epoch_before(board: Board) -> None:
    def mutated(statement: TickOutput) -> TickOutput:
        epoch = statement.gossip.epoch
        return statement._replace(gossip=statement.gossip._replace(epoch=epoch - (epoch > 0)))

    modify_statement(board, mutated)


def answer_is_of_the_next_tick(board: Board) -> None:
    def wrap(to_plant: Method) -> Method:
        return lambda tick, statement, **rest: to_plant(tick + 1, statement, **rest)

    wrap_method(board.writer, "to_plant", wrap)


def counters_are_reported_under_another_name(board: Board) -> None:
    def wrap(to_plant: Method) -> Method:
        def mutated(tick: int, statement: TickOutput, *, counter: int, **rest: Any) -> Any:
            return to_plant(tick, statement, counter=(counter + 1) % len(COUNTERS), **rest)

        return mutated

    wrap_method(board.writer, "to_plant", wrap)


def newest_frame_is_not_noted(board: Board) -> None:
    def wrap(receiver: LinkReceiver, take: Method) -> Method:
        def mutated(tick: int, neighbour: Neighbour) -> list[LinkFrame]:
            before = receiver.newest_tick
            arrived: list[LinkFrame] = take(tick, neighbour)
            if len(arrived) > 1:
                receiver.newest_tick = before
            return arrived

        return mutated

    for receiver in _receivers(board):
        wrap_method(receiver, "take", partial(wrap, receiver))


def _receivers(board: Board) -> list[LinkReceiver]:
    return [receiver for receiver in board.receivers if isinstance(receiver, LinkReceiver)]


ALL = (
    any_incarnation_is_accepted,
    nothing_has_come,
    ticks_need_not_be_completed,
    late_frames_outlive_their_sender,
    late_frames_are_a_tick_later,
    damaged_frames_are_used,
    links_stay_as_they_were,
    reference_stays_as_it_was,
    torque_is_no_number,
    gossip_is_of_the_epoch_before,
    answer_is_of_the_next_tick,
    counters_are_reported_under_another_name,
    newest_frame_is_not_noted,
)

"""Bugs of the links of a board, and of what it says of itself."""

from functools import partial
from math import nan
from typing import Any

from module_agent.firmware.board import Board
from module_agent.firmware.frame_writer import Statement
from module_agent.firmware.link_model import FrameDelivery
from module_agent.firmware.link_receiver import LinkReceiver
from protocol.robot.states import COUNTERS
from protocol.wire.frames import LinkFrame, Neighbour
from tests.sim.mutants.mutant import Method, around, say


def any_incarnation_is_heard(board: Board) -> None:
    def spoil(hearing: LinkReceiver, take: Method) -> Method:
        def spoiled(tick: int, neighbour: Neighbour) -> Any:
            for said_tick, incarnation in hearing._waiting:
                if said_tick == tick - 1:
                    neighbour = neighbour._replace(incarnation=incarnation)
            return take(tick, neighbour)

        return spoiled

    for hearing in _hearings(board):
        around(hearing, "take", partial(spoil, hearing))


def nothing_has_come(board: Board) -> None:
    for hearing in _hearings(board):
        around(hearing, "has", lambda _has: lambda _tick, _neighbour: False)


def ticks_need_not_be_completed(board: Board) -> None:
    def spoil(take: Method) -> Method:
        return lambda tick, other: take(tick, other._replace(completed_tick=tick - 1))

    for hearing in _hearings(board):
        around(hearing, "take", spoil)


def late_frames_outlive_their_sender(board: Board) -> None:
    def spoil(hearing: LinkReceiver, take: Method) -> Method:
        def spoiled(tick: int, neighbour: Neighbour) -> Any:
            late = {due: list(frames) for due, frames in hearing._late.items() if due > tick}
            known = hearing.incarnation
            arrived = take(tick, neighbour)
            if hearing.incarnation != known:
                hearing._late.update(late)
            return arrived

        return spoiled

    for hearing in _hearings(board):
        around(hearing, "take", partial(spoil, hearing))


def late_frames_are_a_tick_later(board: Board) -> None:
    def spoil(fate: Method) -> Method:
        def spoiled(said_tick: int) -> FrameDelivery:
            drawn: FrameDelivery = fate(said_tick)
            return drawn._replace(late_ticks=tuple(late + (late > 0) for late in drawn.late_ticks))

        return spoiled

    for hearing in _hearings(board):
        around(hearing.link, "fate", spoil)


def damaged_frames_are_used(board: Board) -> None:
    def spoil(fate: Method) -> Method:
        def spoiled(said_tick: int) -> FrameDelivery:
            drawn: FrameDelivery = fate(said_tick)
            return drawn if drawn.flipped_bit is None else FrameDelivery((0,))

        return spoiled

    for hearing in _hearings(board):
        around(hearing.link, "fate", spoil)


def links_stay_as_they_were(board: Board) -> None:
    for hearing in _hearings(board):
        around(hearing.link, "change", lambda _change: lambda _parameters: None)


def reference_stays_as_it_was(board: Board) -> None:
    def spoil(obey: Method) -> Method:
        def spoiled(payload: bytes) -> None:
            before = board.reference_rad
            obey(payload)
            board.reference_rad = before

        return spoiled

    around(board, "obey", spoil)


def torque_is_no_number(board: Board) -> None:
    say(board, lambda now: now._replace(torque_nm=nan))


def gossip_is_of_the_epoch_before(board: Board) -> None:
    def spoiled(now: Statement) -> Statement:
        epoch = now.gossip.epoch
        return now._replace(gossip=now.gossip._replace(epoch=epoch - (epoch > 0)))

    say(board, spoiled)


def answer_is_of_the_next_tick(board: Board) -> None:
    def spoil(to_plant: Method) -> Method:
        return lambda tick, now, **rest: to_plant(tick + 1, now, **rest)

    around(board.writer, "to_plant", spoil)


def counters_are_told_under_another_name(board: Board) -> None:
    def spoil(to_plant: Method) -> Method:
        def spoiled(tick: int, now: Statement, *, counter: int, **rest: Any) -> Any:
            return to_plant(tick, now, counter=(counter + 1) % len(COUNTERS), **rest)

        return spoiled

    around(board.writer, "to_plant", spoil)


def newest_frame_is_not_noted(board: Board) -> None:
    def spoil(hearing: LinkReceiver, take: Method) -> Method:
        def spoiled(tick: int, neighbour: Neighbour) -> list[LinkFrame]:
            before = hearing.newest_tick
            arrived: list[LinkFrame] = take(tick, neighbour)
            if len(arrived) > 1:
                hearing.newest_tick = before
            return arrived

        return spoiled

    for hearing in _hearings(board):
        around(hearing, "take", partial(spoil, hearing))


def _hearings(board: Board) -> list[LinkReceiver]:
    return [hearing for hearing in board.hearings if isinstance(hearing, LinkReceiver)]


ALL = (
    any_incarnation_is_heard,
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
    counters_are_told_under_another_name,
    newest_frame_is_not_noted,
)

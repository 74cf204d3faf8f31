"""Mutants of a board on a bus."""

from module_agent.firmware.board import Board
from tests.sim.mutants.mutant import Method, around


def bus_is_ignored(board: Board) -> None:
    for hearing in board.hearings:

        def spoil(take: Method, hearing=hearing) -> Method:
            def spoiled(*arguments):
                hearing.delivered_mask = 1
                return take(*arguments)

            return spoiled

        around(hearing, "take", spoil)


def receipts_understate_the_size(board: Board) -> None:
    def spoil(to_plant: Method) -> Method:
        def spoiled(tick, now, *, payloads, **rest):
            return to_plant(tick, now, payloads=[one[40:] for one in payloads], **rest)

        return spoiled

    around(board.writer, "to_plant", spoil)


ALL = (bus_is_ignored, receipts_understate_the_size)

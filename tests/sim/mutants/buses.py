"""Mutants of a board on a bus."""

from module_agent.firmware.board import Board
from tests.sim.mutants.mutant import Method, wrap_method


def bus_is_ignored(board: Board) -> None:
    for receiver in board.receivers:

        def wrap(take: Method, receiver=receiver) -> Method:
            def mutated(*arguments):
                receiver.delivered_mask = 1
                return take(*arguments)

            return mutated

        wrap_method(receiver, "take", wrap)


def receipts_understate_the_size(board: Board) -> None:
    def wrap(to_plant: Method) -> Method:
        def mutated(tick, now, *, payloads, **rest):
            return to_plant(tick, now, payloads=[payload[40:] for payload in payloads], **rest)

        return mutated

    wrap_method(board.writer, "to_plant", wrap)


ALL = (bus_is_ignored, receipts_understate_the_size)

"""A lockstep run whose launcher decides, stage by stage, how long it lasts.

1. A stage ends at or shortly after its tick. The plant then writes its spool, sends `paused` and
   waits, as do the boards.
2. The launcher replies `continue TICK` for another stage, or `finish`, which completes the run.
3. The loss of a board completes the run too, unless it is in the first stage. So does an error of
   the disk. In both cases, further ticks would be no evidence.
"""

from contextlib import suppress
from queue import Empty, SimpleQueue

from plant_server.process.board_processes import POLL_INTERVAL_S, BoardProcesses


class Stages:
    """The end of the current stage, and the launcher's replies."""

    def __init__(self, end_tick: int) -> None:
        self._end_tick = end_tick
        self._is_first = True
        self._replies: SimpleQueue[int | None] = SimpleQueue()

    def receive(self, line: str) -> bool:
        """Take a line from the launcher, on any thread. Return whether it was a reply."""
        match line.split():
            case ["continue", tick]:
                self._replies.put(int(tick))
            case ["finish"]:
                self._replies.put(None)
            case _:
                return False
        return True

    def may_continue(self, boards: BoardProcesses) -> bool:
        """Between two ticks, return whether the run continues. At the end of a stage, wait."""
        plant = boards.driver.plant
        if plant.tick < self._end_tick:
            return self._is_first or not any(plant.lost)
        if boards.recorder is not None and not boards.recorder.flush(boards.network.reports()):
            return False
        boards.console.send(f"paused {plant.tick}")
        while self._replies.empty():
            with suppress(Empty):
                boards.handle(boards.network.events.get(timeout=POLL_INTERVAL_S))
        if (end_tick := self._replies.get()) is None:
            return False
        self._end_tick, self._is_first = end_tick, False
        return True

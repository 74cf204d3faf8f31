"""The critical path of a tick, which runs through the board that replies last.

Plant and boards timestamp their steps with a clock that all processes of a machine share. A tick
ends when the last reply arrives, so only that board's path matters: the plant sends its
observation, the board receives it, waits for its neighbours' frames, computes and replies, and the
plant receives the reply.
"""

import json
import statistics
import time
from itertools import pairwise
from typing import Any
from unittest.mock import patch

import module_agent.process.network
import plant_server.process.network
from module_agent.firmware.board import Board
from module_agent.firmware.board_in_c import BoardInC
from plant_server.session.lockstep import Lockstep
from plant_server.session.plant import Plant
from tests.bench.job import PLANT, JobSetup
from tests.bench.registry import Figures

STEPS = ("open_us", "there_us", "neighbours_us", "think_us", "say_us", "back_us", "close_us")
Mark = tuple[int, int]
"""A timestamp in ns, and the board that it refers to."""


class Marks:
    """The timestamps of one process, by step name and in chronological order."""

    def __init__(self, role: int) -> None:
        self.by_step: dict[str, list[Mark]] = {}
        if role == PLANT:
            self._watch(Plant, "begin", before="opens")
            self._watch(
                plant_server.process.network.PlantNetwork, "observe", after="put", per_board=True
            )
            self._watch(Lockstep, "receive_torque", before="came", per_board=True)
            self._watch(Lockstep, "close", after="closed")
        else:
            for kind in (Board, BoardInC):  # A process uses only one of these classes.
                self._watch(kind, "observe", before="seen")
                self._watch(kind, "run_tick", before="begun", after="thought")
            self._watch(module_agent.process.network.BoardNetwork, "send", after="said")

    def write(self, setup: JobSetup, role: int) -> None:
        """Write the timestamps for `read_critical_path` to read."""
        (setup.folder / f"marks-{role}.json").write_text(json.dumps(self.by_step))

    def _watch(
        self, owner: Any, name: str, *, before: str = "", after: str = "", per_board: bool = False
    ) -> None:
        """Patch a method so that it records a timestamp on entry and on return."""
        function, clock = getattr(owner, name), time.perf_counter_ns
        begun, done = self.by_step.setdefault(before, []), self.by_step.setdefault(after, [])

        def timed(instance: Any, *arguments: Any) -> Any:
            board = arguments[0] if per_board else 0
            begun.append((clock(), board))
            try:
                return function(instance, *arguments)
            finally:
                done.append((clock(), board))

        patch.object(owner, name, timed).start()


def read_critical_path(setup: JobSetup) -> Figures:
    """Return the mean duration of each step of the critical path over the timed ticks."""
    plant, *boards = (
        json.loads((setup.folder / f"marks-{role}.json").read_bytes())
        for role in range(setup.boards + 1)
    )
    return path(plant, boards, setup.ticks)


def path(plant: dict[str, list[Mark]], boards: list[dict[str, list[Mark]]], ticks: int) -> Figures:
    """Compute the mean step durations from the marks of the last `ticks` ticks.

    Each step has one mark per tick, except that the plant sends and receives once per board.
    """
    steps: dict[str, list[float]] = {name: [] for name in STEPS}
    count = len(boards)
    # Count from the end, where the marks of all processes are aligned.
    for back in range(1, ticks + 1):
        opens, closed = plant["opens"][-back][0], plant["closed"][-back][0]
        arrived_ns, last = max(_marks_in_tick(plant["came"], back, count))
        put = next(at for at, board in _marks_in_tick(plant["put"], back, count) if board == last)
        board_ns = {name: marks[-back][0] for name, marks in boards[last].items() if name}
        sent_ns = min(
            board_ns["said"], arrived_ns
        )  # The frame may arrive before the send call returns.
        times_ns = [
            opens,
            put,
            board_ns["seen"],
            board_ns["begun"],
            board_ns["thought"],
            sent_ns,
            arrived_ns,
            closed,
        ]
        for name, (start, end) in zip(STEPS, pairwise(times_ns), strict=True):
            steps[name].append((end - start) / 1e3)
    means = {name: statistics.fmean(durations) for name, durations in steps.items()}
    return {"tick_us": sum(means.values()), **means}


def _marks_in_tick(marks: list[Mark], back: int, count: int) -> list[Mark]:
    end = len(marks) - (back - 1) * count
    return marks[end - count : end]

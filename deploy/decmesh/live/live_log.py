"""The channel `/log` of a running robot, from the records that its recording will be made of."""

import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from itertools import takewhile
from math import inf
from typing import IO

from decmesh.live.live_timeline import elections_by_leg, local_spool
from decmesh.live.running_robot import RunningRobot
from decmesh.live.spool_tail import SpoolPart, SpoolTail
from decmesh.live.view import PROBLEM
from decmesh.recording.failed_election_text import FailedElection
from decmesh.recording.mcap.viewer_log import LogLine, ViewerLog
from decmesh.recording.mcap.viewers import ERROR, INFORMATION, WARNING
from decmesh.recording.source import INVALID
from protocol.robot.biped import SIDES
from protocol.robot.scenario import Scenario

NO_SPOOL = "failed elections and an early end are logged only on the plant's machine"
NewLines = Callable[[], Iterator[list[LogLine]]]
"""Yields batches of lines until there is no further one. A later call continues from there."""


@contextmanager
def live_log(robot: RunningRobot) -> Iterator[NewLines]:
    """Follow a robot's log. The spool stays open, because the launcher deletes it at the end."""
    spool = local_spool(robot.client.rig)
    if spool is None or not spool.is_file():
        yield _PolledLog(robot).new_lines
        return
    with spool.open("rb") as file:
        yield SpoolLog(file).new_lines


class _PolledLog:
    """The events that a plant on another machine reports."""

    def __init__(self, robot: RunningRobot) -> None:
        self._robot, self._count = robot, 0
        self._notice = [LogLine(robot.status.tick, WARNING, NO_SPOOL)]

    def new_lines(self) -> Iterator[list[LogLine]]:
        update = self._robot.wait_for_update(sys.maxsize, self._count, 0.0)
        lines, self._notice, self._count = self._notice, [], update["event_number"]
        yield lines + [
            LogLine(event.tick, WARNING if event.kind == PROBLEM else INFORMATION, event.words)
            for event in update["events"]
        ]


class SpoolLog:
    """The log in a growing spool."""

    def __init__(self, file: IO[bytes]) -> None:
        self._tail: SpoolTail | None = SpoolTail(file)
        """None once the spool has proved unreadable."""
        self._chunk_lines: _ChunkLines | None = None
        self._tick = 0

    def new_lines(self) -> Iterator[list[LogLine]]:
        """Yield the lines of each new chunk."""
        try:
            while self._tail and (part := self._tail.read()):
                assert self._tail.scenario is not None, "the first record is the scenario"
                self._chunk_lines = self._chunk_lines or _ChunkLines(self._tail.scenario)
                self._tick = max(self._tick, part.first_tick)
                yield self._chunk_lines.of(part)
        except (OSError, *INVALID) as error:
            self._tail = None
            yield [LogLine(self._tick, ERROR, f"cannot read the spool any further: {error}")]


class _ChunkLines:
    """Follows the elections through consecutive chunks, and reports each failed one once."""

    def __init__(self, scenario: Scenario) -> None:
        self._log, self._has_begun = ViewerLog(scenario), False
        sides = SIDES if scenario.has_two_legs else ("",)
        legs = elections_by_leg(scenario) if scenario.election.enabled else []
        self._legs = dict(zip(sides, legs, strict=False))
        self._reported_ticks = dict.fromkeys(sides, -inf)
        """The elections that opened before this tick have been reported."""

    def of(self, part: SpoolPart) -> list[LogLine]:
        failed = [failure for side in self._legs for failure in self._failed(side, part)]
        lines = [*self._log.events(part.events), *self._log.elections(failed)]
        if part.answers and not self._has_begun:
            lines[:0], self._has_begun = self._log.begin(part.first_tick), True
        lines.sort(key=lambda line: line.tick)
        return lines + (self._log.end(*part.end) if part.end else [])

    def _failed(self, side: str, part: SpoolPart) -> list[FailedElection]:
        elections, since_tick = self._legs[side], self._reported_ticks[side]
        elections.add(part)
        # With own timers, a late board can still change the newest elections.
        until_tick = self._reported_ticks[side] = inf if part.end else elections.settled_tick
        newest = takewhile(
            lambda each: each.ticks.start >= since_tick, reversed(elections.decisions)
        )
        return [
            decision.failure.of_leg(side)
            for decision in newest
            if decision.failure and decision.ticks.start < until_tick
        ]

"""A run with tools beside it, and the frames that each of them must receive."""

import json
import signal
from collections.abc import Iterable, Sequence
from contextlib import ExitStack, suppress
from itertools import groupby
from pathlib import Path
from typing import NamedTuple

from decmesh.launch.control_client import ControlClient, LiveError, find_rig
from decmesh.recording.trajectory import Trajectory
from protocol.robot.scenario import Scenario
from protocol.wire import keys
from protocol.wire.control_requests import PACE_MAX, RESUME, PaceOrder
from protocol.wire.signals import Signals
from tests.commands import decmesh
from tests.system.rig import Process, eventually, status_of
from tests.system.tools import PLANT, RunningTool, Tool, wait_while_progressing

STEP_WAITS_S = [0.1 * 2**step for step in range(11)]
"""The waits for a tool's first frames double, so that a slow machine needs only a few ticks."""


class Stream(NamedTuple):
    """A key with one frame per tick."""

    key: str
    sender: int
    """The number of the sender's port."""
    boards: tuple[int, ...]
    """The boards that must be present for a frame to be sent."""


def streams(scenario: Scenario, tool: Tool) -> list[Stream]:
    """Return the streams that reach a tool. A port relays those of the processes wired to it."""
    rig, joints = scenario.rig.name, scenario.joints
    found = []
    for board in set(range(len(joints))) - scenario.sockets:
        joint = joints[board]
        found.append(Stream(keys.observation(rig, joint), PLANT, (board,)))
        if tool.port == PLANT or tool.port - 1 in (board, *scenario.adjacency[board]):
            found.append(Stream(keys.torque(rig, joint), 1 + board, (board,)))
            if board in scenario.signal_boards:
                found.append(Stream(keys.report(rig, joint, Signals), 1 + board, (board,)))
            found += [
                Stream(keys.link(rig, joint, joints[other]), 1 + board, (board, other))
                for other in set(scenario.adjacency[board]) - scenario.sockets
            ]
    return found


def due_ticks(
    twin: Trajectory, running: RunningTool, first: dict[str, int]
) -> dict[str, Iterable[int]]:
    """Return the ticks whose frames a tool must have, from the `first` of each key.

    The plant's port relays everything that the plant has received, so there is no exception. On
    other ports, a board's last frames can come too late for its end. A tool that dials a plugged
    board is connected to it only from its first frame.
    """
    tool, due = running.tool, {}
    for key, sender, boards in streams(twin.scenario, tool):
        is_sent = (twin.state[:, boards] > 0).all(axis=1)
        due[key] = []
        for sends, group in groupby(range(first[key], len(is_sent)), is_sent.__getitem__):
            ticks = list(group) if sends else []
            if ticks and not (tool.is_client and tool.port == PLANT):
                ticks.pop()
            if not tool.is_client and sender != PLANT and ticks and ticks[0] > first[key]:
                connected = min(running.ticks[key].intersection(ticks), default=len(is_sent))
                ticks = [tick for tick in ticks if tick >= connected]
            due[key] += ticks
    return due


class WatchedRun:
    """The tools of a running plant, and a control client, which subscribes to nothing."""

    def __init__(
        self, process: Process, scenario: Scenario, folder: Path, rig: str, stack: ExitStack
    ) -> None:
        self.process, self.scenario, self.folder, self._stack = process, scenario, folder, stack
        self.tools: list[RunningTool] = []
        status_of(rig)
        self.rig = rig
        self.client = stack.enter_context(ControlClient(find_rig(rig)))

    def start_tools(self, tools: Sequence[Tool]) -> None:
        printed = json.loads(decmesh("status", "--zenoh-config", "--rig", self.rig).stdout)
        for number, tool in enumerate(tools):
            config = tool.config(printed, 1 + len(self.scenario.joints))
            file = self.folder.with_name(f"{self.folder.name}-tool{number}.json")
            self.tools.append(RunningTool(tool, config, file, self._stack))
        for running in self.tools:
            running.wait_until_ready()

    def pace(self, order: PaceOrder) -> None:
        """Send an order until it is confirmed. The run may end before its reply."""

        def is_confirmed() -> bool:
            with suppress(LiveError):
                return bool(self.client.set_pace(order))
            return self.process.poll() is not None

        eventually(is_confirmed)

    def are_connected(self) -> bool:
        """Return whether each recorder has a frame of every stream."""
        return all(
            running.read().ticks[stream.key]
            for running in self.tools
            if running.tool.records
            for stream in streams(self.scenario, running.tool)
        )

    def step_until_connected(self) -> None:
        for wait_s in STEP_WAITS_S:
            self.pace(PaceOrder(hold_after_ticks=1))
            if wait_while_progressing(self.are_connected, lambda: None, wait_s):
                return
        raise AssertionError("a recorder lacks a key")

    def suspend_tools(self) -> None:
        for running in self.tools:
            if running.tool.is_suspended:
                running.process.send_signal(signal.SIGSTOP)

    def release(self) -> None:
        self.pace(PaceOrder(PACE_MAX, RESUME))

    @property
    def spool(self) -> Path:
        return self.folder / "run.spool"

    def progress(self) -> int:
        return self.spool.stat().st_size

    def has_ended(self) -> bool:
        return self.process.poll() is not None

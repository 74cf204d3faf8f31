"""Start tools beside a robot, and check the frames that they have recorded.

Nothing here limits a duration. A wait fails only after `HANG_S` without any progress.
"""

import copy
import json
import os
import pty
import select
import signal
import subprocess
import sys
import time
from collections import defaultdict
from collections.abc import Callable, Iterable
from contextlib import ExitStack
from pathlib import Path
from typing import Any, NamedTuple

from protocol.wire.frames import LinkFrame, Observation, TorqueFrame, decode
from protocol.wire.signals import Signals
from tests.system import tool_process
from tests.system.background import start_decmesh
from tests.system.rig import POLL_S_MAX, TIMEOUT_S, eventually

HANG_S = 60.0
PLANT = 0
"""The number of the plant's port. That of board i is 1 + i."""
RETRY = {"period_init_ms": 50, "period_max_ms": 50}
RECEIVE_BUFFER_BYTES = 131_072
"""For a suspended tool. The kernel could otherwise grow its buffer to hold a whole run."""
KINDS = {"observation": Observation, "torque": TorqueFrame, "link": LinkFrame, "signals": Signals}


class Tool(NamedTuple):
    """A generic Zenoh tool beside a robot."""

    behaviour: str = "record"
    """A key of `tool_process.BEHAVIOURS`."""
    mode: str = "client"
    """A `client` or a `lowlatency` client dials `port`. A `peer` or a `router` dials all ports."""
    port: int = PLANT
    sessions: int = 1
    is_suspended: bool = False
    """Whether it is stopped once it is connected."""
    late_signal: signal.Signals | None = None
    """The signal that it gets near the end of the run."""

    @property
    def is_client(self) -> bool:
        return self.mode in ("client", "lowlatency")

    @property
    def records(self) -> bool:
        return self.behaviour in ("record", "slow")

    @property
    def loses_nothing(self) -> bool:
        """Whether it keeps up, or else makes the robot wait."""
        keeps_up = self.behaviour == "record" and not self.is_suspended
        return keeps_up or (self.records and self.mode == "lowlatency")

    def config(self, printed: dict[str, Any], processes: int) -> dict[str, Any]:
        """Return the output of `status --zenoh-config`, changed as the manual describes."""
        config = copy.deepcopy(printed)
        host, base_port = config["connect"]["endpoints"][0].rsplit(":", 1)
        assert (host, config["scouting"]["multicast"]["enabled"]) == ("tcp/127.0.0.1", False)
        ports = [self.port] if self.is_client else range(processes)
        endpoints = [f"{host}:{int(base_port) + port}" for port in ports]
        unicast = config["transport"]["unicast"]
        unicast["lowlatency"] = self.mode == "lowlatency"
        if self.is_suspended:
            config["transport"]["link"]["tcp"] = {"so_rcvbuf": RECEIVE_BUFFER_BYTES}
        if self.is_client:
            config["connect"] |= {"endpoints": endpoints, "timeout_ms": int(TIMEOUT_S * 1000)}
        else:
            config |= {"mode": self.mode, "connect": {"endpoints": endpoints, "retry": RETRY}}
            unicast["max_sessions"] = processes
        return config


class RunningTool:
    """The process of a tool, which `stack` kills."""

    def __init__(self, tool: Tool, config: dict[str, Any], file: Path, stack: ExitStack) -> None:
        self.tool = tool
        self.connections = self.droppable_frames = 0
        self.ticks: dict[str, set[int]] = defaultdict(set)
        """The ticks of the received frames, by key. `read` updates it."""
        self._is_ready, self._partial_line = False, ""
        file.write_text(json.dumps(config))
        argv = [sys.executable, "-P", tool_process.__file__, tool.behaviour, str(tool.sessions)]
        with file.with_suffix(".log").open("w") as log:
            self.process = subprocess.Popen([*argv, file], stdin=subprocess.DEVNULL, stdout=log)
        stack.callback(self.process.wait)
        stack.callback(self.process.kill)
        self._log = stack.enter_context(file.with_suffix(".log").open())

    def wait_until_ready(self) -> None:
        eventually(lambda: self.read()._is_ready or self.process.poll() is not None)
        assert self._is_ready, f"{self.tool} has ended"

    def read(self) -> RunningTool:
        """Take in the lines that the tool has printed since the last call."""
        *lines, self._partial_line = (self._partial_line + self._log.read()).split("\n")
        for line in lines:
            self._is_ready |= line == tool_process.READY
            self.connections += line == tool_process.CONNECTED
            self.droppable_frames += line == tool_process.DROPPABLE
            key, _, payload = line.partition(" ")
            for name in KINDS.keys() & key.split("/"):
                self.ticks[key].add(decode(KINDS[name], bytes.fromhex(payload)).tick)
        return self

    def assert_received(self, due: Callable[[], dict[str, Iterable[int]]]) -> None:
        """Wait for the ticks that are due for each key, while the tool still receives any."""

        def missing() -> dict[str, list[int]]:
            self.read()
            gaps = {key: sorted(set(ticks) - self.ticks[key]) for key, ticks in due().items()}
            return {key: ticks for key, ticks in gaps.items() if ticks}

        wait_while_progressing(lambda: not missing(), self._log.tell)
        gaps = {key: f"{len(ticks)} from tick {ticks[0]}" for key, ticks in missing().items()}
        assert not gaps, f"{self.tool} lacks frames: {gaps}"


def start_on_terminal(argv: list[str], stack: ExitStack) -> subprocess.Popen[str]:
    """Start a `decmesh` command on a terminal that is never read, and wait for its first output."""
    master, terminal = pty.openpty()
    stack.callback(os.close, master)
    with os.fdopen(terminal, "r+b", buffering=0) as file:
        environment = os.environ | {"BROWSER": "true", "TERM": "xterm"}
        process = start_decmesh(*argv, stdin=file, stdout=file, stderr=file, env=environment)
    stack.callback(process.wait)
    stack.callback(process.kill)
    assert select.select([master], [], [], TIMEOUT_S)[0], f"{argv} prints nothing"
    return process


def wait_while_progressing(
    is_done: Callable[[], object], progress: Callable[[], object], quiet_s: float = HANG_S
) -> bool:
    """Return True once `is_done`, or False once `progress` has kept its value for `quiet_s`."""
    latest, changed_s = progress(), time.monotonic()
    while not is_done():
        if (current := progress()) != latest:
            latest, changed_s = current, time.monotonic()
        elif time.monotonic() - changed_s > quiet_s:
            return False
        time.sleep(POLL_S_MAX)
    return True

"""`decmesh.connect`: the status and the commands of a running robot, for a script.

A connection executes the commands of the command line. Like `__main__`, it is therefore a layer
above `cli`, and the rest of the Python API does not load it.
"""

import os
import time
from contextlib import ExitStack
from typing import Any, Self

from decmesh.cli.control.interpreter import CommandInterpreter
from decmesh.failure import FailedError
from decmesh.launch.control_client import (
    REPLY_TIMEOUT_S,
    ControlClient,
    LiveError,
    NoRobotError,
    decode_status,
    find_rig,
)
from decmesh.launch.waiting import POLL_S, REPLY_TIMEOUT_S_MIN, not_running
from protocol.process.exit_codes import ExitCode
from protocol.wire.status import RobotStatus


class Connection:
    """A connection to a running robot, as `connect` returns it.

    Use it as a context manager. Closing it does not affect the robot. Its methods raise
    `FailedError` once the run has ended.
    """

    def __init__(self, client: ControlClient) -> None:
        self._client, self._interpreter = client, CommandInterpreter(client)
        self._is_closed = False

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._is_closed = True
        self._client.__exit__()

    def status(self) -> dict[str, Any]:
        """Return the robot's status, with the keys of `decmesh status --json`."""
        self._check_open()
        return self._client.raw_status()

    def command(self, line: str) -> str:
        """Send a command, such as `cut knee-hip --for 500ms`, and return the text that it prints.

        Raises `FailedError` if the command is invalid, or if the robot rejects it.
        """
        self._check_open()
        if not isinstance(line, str):
            raise TypeError(f"invalid command {line!r:.60}; expected one string, e.g. 'push 40N'")
        return self._interpreter(line)

    def _check_open(self) -> None:
        if self._is_closed:
            raise FailedError(ExitCode.BAD_INPUT, "the connection is closed; call connect again")


def connect(
    rig: str | int | os.PathLike[str] | None = None, *, timeout_s: float = 30.0
) -> Connection:
    """Connect to a robot that runs in real processes, and wait for it if it is yet to start.

    `rig` selects one of several robots as `--rig` does: by base port, scenario name, run folder,
    HOST:PORT or keys folder. Raises `FailedError` if several match, or if none has started after
    `timeout_s`.
    """
    if not timeout_s >= 0.0:
        raise FailedError(ExitCode.BAD_INPUT, f"invalid timeout_s {timeout_s}; expected 0 or more")
    selector = None if rig is None else str(rig) if isinstance(rig, int) else os.fspath(rig)
    deadline_s = time.monotonic() + timeout_s
    while True:
        try:
            return Connection(_client_of_started_robot(selector, deadline_s))
        except LiveError as error:
            if not isinstance(error, NoRobotError) and error.code != ExitCode.PEER_LOST:
                raise
            if time.monotonic() >= deadline_s:
                line = f"timeout after {timeout_s:g} s: {error}"
                raise FailedError(ExitCode.PEER_LOST, line) from None
        time.sleep(POLL_S)


def _client_of_started_robot(selector: str | None, deadline_s: float) -> ControlClient:
    """Open a new session, as one from before the start lacks the secret. Raises `LiveError`."""
    left_s = max(deadline_s - time.monotonic(), REPLY_TIMEOUT_S_MIN)
    with ExitStack() as on_error:
        client = on_error.enter_context(ControlClient(find_rig(selector)))
        if joints := _starting(decode_status(client.raw_status(min(left_s, REPLY_TIMEOUT_S)))):
            raise LiveError(ExitCode.PEER_LOST, f"still waiting for {', '.join(joints)}")
        on_error.pop_all()
    return client


def _starting(status: RobotStatus) -> list[str]:
    """Return the joints that the start waits for.

    Unlike `status --wait`, a script must also reach a robot that has lost a board or is blocked.
    """
    has_started = status.tick > 0 or (status.begun and (status.paused or status.late))
    return [] if has_started else not_running(status)

"""Child processes of a benchmark, with their output in log files and guaranteed cleanup."""

import os
import signal
import subprocess
import time
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Self

POLL_INTERVAL_S = 0.01
FIFO = "DECMESH_BENCH_FIFO"
"""Environment variable that makes every child run under SCHED_FIFO."""
EXIT_TIMEOUT_S = 2.0


class UnavailableError(Exception):
    """A system to be measured is not available; the message gives the reason."""


class ChildFailedError(Exception):
    """A child process failed or did not exit in time."""


class Children:
    """A context manager that terminates all started processes and their descendants on exit."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.processes: dict[str, subprocess.Popen[bytes]] = {}

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        for number in (signal.SIGTERM, signal.SIGKILL):
            for child in self.processes.values():
                with suppress(ProcessLookupError):
                    os.killpg(child.pid, number)
            deadline = time.monotonic() + EXIT_TIMEOUT_S
            for child in self.processes.values():
                with suppress(subprocess.TimeoutExpired):
                    child.wait(max(0.0, deadline - time.monotonic()))
        for child in self.processes.values():
            assert child.stdin is not None
            child.stdin.close()

    def start(
        self,
        name: str,
        command: Sequence[str],
        environment: dict[str, str] | None = None,
    ) -> subprocess.Popen[bytes]:
        """Start a process in its own process group, with its output in `NAME.log`."""
        prefix = ["chrt", "--fifo", "10"] if os.environ.get(FIFO) else []
        with (self.folder / f"{name}.log").open("wb") as log:
            child = subprocess.Popen(
                [*prefix, *command],
                stdin=subprocess.PIPE,  # Closes when this process exits, for `--lifeline`.
                stdout=log,
                stderr=subprocess.STDOUT,
                env={**os.environ, **(environment or {})},
                start_new_session=True,
            )
        self.processes[name] = child
        return child

    def wait(self, names: Sequence[str], timeout_s: float) -> None:
        """Wait for these processes to succeed. Raises `ChildFailedError` at the first failure."""
        deadline = time.monotonic() + timeout_s
        running = list(names)
        while running:
            for name in list(running):
                code = self.processes[name].poll()
                if code == 0:
                    running.remove(name)
                elif code is not None:
                    raise ChildFailedError(f"{name} ended with code {code}: {self.last_line(name)}")
            if time.monotonic() > deadline:
                last_lines = "; ".join(f"{name}: {self.last_line(name)}" for name in running)
                raise ChildFailedError(f"not done within {timeout_s:g} s: {last_lines}")
            time.sleep(POLL_INTERVAL_S)

    def last_line(self, name: str) -> str:
        """Return the last line of a process's log."""
        text = (self.folder / f"{name}.log").read_text(errors="replace").strip()
        return text.splitlines()[-1] if text else "(no output)"

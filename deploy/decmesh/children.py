"""Child processes of a launcher: what they say, when they end, and that they do.

Rule 1: a child is over when its process has ended. Whoever it has started may go on, and hold the
        pipe that it said things through; nobody waits for that pipe to close.
Rule 2: every child has a pipe from here as its standard input. When this process ends, however it
        does, the pipe closes and the child stops by itself.
Rule 3: one thread. Lines are read by whoever waits, so a stop comes between two of them.
"""

import os
import selectors
import subprocess
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from types import TracebackType
from typing import IO, Any, NamedTuple, Self

import psutil

from protocol.process.stop_signals import signals_deferred

STOP_PATIENCE_S = 1.5
"""How long children may take to go by themselves before they are killed."""
POLL_S = 0.02
PIPES = 3
"""Descriptors of each child."""
READ_BYTES = 1 << 16
LINE_BYTES_MAX = 1 << 16
"""A longer line is shown in parts."""
REST_BYTES_MAX = 1 << 20
"""Read of a child that has ended: as much as a pipe holds, and more than it ever does."""

UseLine = Callable[[str], None]


class ChildOutput:
    """What comes through one pipe of one child, line by line."""

    def __init__(self, stream: IO[bytes], use: UseLine) -> None:
        self.stream = stream
        self.ended = False
        """Nobody can write to it any more."""
        self._use = use
        self._part = b""
        os.set_blocking(stream.fileno(), False)

    def read(self) -> int:
        """Use the lines that are there; how many bytes that was."""
        try:
            content = os.read(self.stream.fileno(), READ_BYTES)
        except BlockingIOError:
            return 0
        if not content:
            self.ended = True
            self.flush()
            return 0
        *lines, self._part = (self._part + content).split(b"\n")
        for line in lines:
            self._tell(line)
        if len(self._part) > LINE_BYTES_MAX:
            self.flush()
        return len(content)

    def flush(self) -> None:
        """Use what came without an end of line."""
        part, self._part = self._part, b""
        if part:
            self._tell(part)

    def _tell(self, line: bytes) -> None:
        self._use(line.decode("utf-8", "replace").rstrip())


class Child(NamedTuple):
    """One process, and where its words come from."""

    process: subprocess.Popen[bytes]
    outputs: tuple[ChildOutput, ...]

    def helpers(self) -> list[str]:
        """Processes of its own that it has left behind, as far as they are known."""
        found = []
        with suppress(OSError, psutil.Error):
            for number in psutil.pids():
                with suppress(OSError, psutil.Error):
                    if os.getsid(number) == self.process.pid != number:
                        found.append(f"{number} ({psutil.Process(number).name()})")
        return found


class Children:
    """Processes by their names. A context: on leaving it, every one of them is gone."""

    def __init__(self, tell: UseLine) -> None:
        self.tell = tell
        self.named: dict[str, Child] = {}
        self._selector = selectors.DefaultSelector()

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        _kind: type[BaseException] | None,
        _error: BaseException | None,
        _trace: TracebackType | None,
    ) -> None:
        end([child.process for child in self.named.values()])
        for name in list(self.named):
            self.forget(name)
        self._selector.close()

    def start(
        self,
        name: str,
        command: Sequence[str],
        env: Mapping[str, str],
        *,
        on_line: UseLine,
        on_error: UseLine | None,
    ) -> int:
        """Start a process and return its PID. Without `on_error` it inherits standard error."""
        process = subprocess.Popen(
            command,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE if on_error else None,
            env=env,
            start_new_session=True,  # A Ctrl-C is for the launcher; it stops its children.
        )
        pipes = (process.stdout, on_line), (process.stderr, on_error)
        outputs = tuple(ChildOutput(stream, use) for stream, use in pipes if stream and use)
        self.named[name] = Child(process, outputs)
        for output in outputs:
            self._selector.register(output.stream, selectors.EVENT_READ, output)
        return process.pid

    def ended(self, name: str) -> int | None:
        """The exit code of a process that has ended, once all that it said is used."""
        child = self.named[name]
        code = child.process.poll()
        if code is not None:
            self._read_rest(child)
        return code

    def say(self, name: str, line: str) -> None:
        """Say a line to a process, if it still listens."""
        stdin = self.named[name].process.stdin
        assert stdin is not None
        with suppress(OSError, ValueError):
            os.write(stdin.fileno(), f"{line}\n".encode())

    def listen(self, patience_s: float = POLL_S) -> None:
        """Use what processes say; wait so long for something."""
        for key, _ in self._selector.select(patience_s):
            output: ChildOutput = key.data
            if output.stream.closed:
                continue  # What another one said has made us forget it.
            with signals_deferred:  # What has been taken from a pipe is nowhere else.
                output.read()
            if output.ended:
                self._selector.unregister(output.stream)

    def wait(self, name: str, patience_s: float) -> int | None:
        """Wait for the end of one, while all are listened to; None if it takes too long."""
        deadline_s = time.monotonic() + patience_s
        while (code := self.ended(name)) is None and time.monotonic() < deadline_s:
            self.listen()
        return code

    def forget(self, name: str) -> None:
        """Have done with a process that has ended; whom it left behind is reported."""
        child = self.named.pop(name)
        self._read_rest(child)
        if not all(output.ended for output in child.outputs):
            who = ", ".join(child.helpers()) or "a child process"
            self.tell(f"{name} exited and left {who} running; stop it manually if it is not needed")
        for output in child.outputs:
            output.flush()
            with suppress(KeyError):
                self._selector.unregister(output.stream)
            output.stream.close()
        assert child.process.stdin is not None
        child.process.stdin.close()

    @staticmethod
    def _read_rest(child: Child) -> None:
        """Use what a process said before it ended: that is in its pipes already."""
        for output in child.outputs:
            rest = REST_BYTES_MAX
            while not output.ended and rest > 0 and (count := output.read()):
                rest -= count


def end(processes: Sequence[subprocess.Popen[Any]]) -> None:
    """End processes: ask all, and kill those that take too long."""
    deadline = time.monotonic() + STOP_PATIENCE_S
    for process in processes:
        if process.poll() is None:
            process.terminate()
    for process in processes:
        try:
            process.wait(max(0.0, deadline - time.monotonic()))
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()
        assert process.stdin is not None
        process.stdin.close()

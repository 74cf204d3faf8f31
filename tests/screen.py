"""Run a command in a pseudo-terminal, and read its screen through a terminal emulator."""

import fcntl
import os
import pty
import re
import select
import signal
import struct
import subprocess
import sys
import termios
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Self

import pyte

ROWS = 200
"""Enough that no line scrolls out of view."""
TIMEOUT_S = 300.0
POLL_S = 0.05
IN_TERMINAL = (
    "import os, signal, sys; os.login_tty(0); signal.signal(signal.SIGHUP, signal.SIG_DFL);"
    " os.execv(sys.executable, sys.argv[1:])"
)
"""Starts a command as a login does. Under `nohup`, it would otherwise outlive its terminal."""
ESCAPE_AS_TEXT = re.compile(r"\\x1b\[|\\r|\[[0-9;?]+[mKAhl]")
BAR = re.compile("[━╸╺\u2800-\u28ff]")
"""The characters of progress bars and spinners."""


class _Emulator(pyte.Screen):
    """A screen that records the first part of each word that the terminal wrapped."""

    def __init__(self, columns: int) -> None:
        super().__init__(columns, ROWS)
        self.split_words: list[str] = []

    def row(self, y: int) -> str:
        cells = self.buffer[y]
        return "".join(cells[x].data for x in range(self.columns))

    def draw(self, data: str) -> None:
        for character in data:
            if self.cursor.x == self.columns and character != " ":
                row = self.row(self.cursor.y)
                if " " in row and not row.endswith(" "):
                    self.split_words.append(row.split()[-1])
            super().draw(character)


class Screen:
    """A Python process with a controlling terminal; a context that leaves no process behind."""

    def __init__(self, *arguments: str | Path, columns: int, cwd: Path) -> None:
        self._emulator = _Emulator(columns)
        self._stream = pyte.ByteStream(self._emulator)
        self.received = b""
        self._terminal, child = pty.openpty()
        fcntl.ioctl(child, termios.TIOCSWINSZ, struct.pack("HHHH", ROWS, columns, 0, 0))
        self.process = subprocess.Popen(
            [sys.executable, "-c", IN_TERMINAL, sys.executable, *map(str, arguments)],
            stdin=child,
            cwd=cwd,
            env={**os.environ, "TERM": "xterm-256color", "PYTHONIOENCODING": "utf-8"},
        )
        os.close(child)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.wait()
        self.hang_up()

    @property
    def lines(self) -> list[str]:
        """The rows up to the last one with text."""
        used = range(max(self._emulator.buffer, default=0) + 1)
        return "\n".join(self._emulator.row(y).rstrip() for y in used).rstrip().splitlines()

    @property
    def text(self) -> str:
        """The words on the screen, regardless of wrapping and alignment."""
        return " ".join(" ".join(self.lines).split())

    def press(self, keys: bytes) -> None:
        os.write(self._terminal, keys)

    def press_ctrl_c(self) -> None:
        self.press(b"\x03")

    def terminate(self) -> None:
        self.process.send_signal(signal.SIGTERM)

    def hang_up(self) -> None:
        """Close the terminal, as closing its window does."""
        if self._terminal >= 0:
            os.close(self._terminal)
            self._terminal = -1

    def wait_until(self, condition: Callable[[], object]) -> None:
        deadline = time.monotonic() + TIMEOUT_S
        while not condition():
            assert time.monotonic() < deadline, "\n".join(["timed out:", *self.lines])
            if not self._read() and self.process.poll() is not None:
                assert condition(), "\n".join(["exited:", *self.lines])

    def wait_for(self, pattern: str) -> None:
        self.wait_until(lambda: re.search(pattern, self.text))

    def finish(self) -> int:
        """Wait for the exit, check that the final screen is clean, and return the exit code."""
        self.wait_until(lambda: self.process.poll() is not None)
        while self._read():
            pass
        shown = "\n".join(self.lines)
        assert not ESCAPE_AS_TEXT.search(shown), shown
        assert not BAR.search(shown), shown
        assert "…" not in shown, shown
        assert "Traceback" not in shown, shown
        # A word longer than a row, such as a path, must wrap.
        words = self.received.decode(errors="replace").split()
        long_words = [word for word in words if len(word) > self._emulator.columns]
        for start in self._emulator.split_words:
            assert any(word.startswith(start) for word in long_words), shown
        assert not self._emulator.cursor.hidden
        return self.process.returncode

    def _read(self) -> bool:
        content = b""
        if select.select([self._terminal], [], [], POLL_S)[0]:
            with suppress(OSError):  # Linux reports the end of the output as EIO.
                content = os.read(self._terminal, 1 << 16)
        self.received += content
        self._stream.feed(content)
        return bool(content)


def decmesh_screen(command: str, *, columns: int, cwd: Path) -> Screen:
    """Start `decmesh` with the words of `command`."""
    return Screen("-m", "decmesh", *command.split(), columns=columns, cwd=cwd)

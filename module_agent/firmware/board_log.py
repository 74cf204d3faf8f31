"""The text output of a board's firmware, as a bounded sequence of printable lines.

A token bucket bounds the number of lines. Once it is empty, all output is dropped until it has
partly refilled, so that a flood leaves runs of consecutive lines, each after a note of the loss.
"""

import codecs
from typing import NamedTuple

from protocol.process.streams import printable
from protocol.wire.frames import TEXT_BYTES_MAX
from protocol.wire.log import LINES_PER_TICK_MAX

BURST_LINES = 500
LINES_PER_TICK = 4
RESUME_LINES = 100
"""The number of tokens at which an empty bucket accepts output again."""


class PrintedLine(NamedTuple):
    """A complete line, and the time of its first character since the start of the tick."""

    offset_ns: int
    text: str


class BoardLog:
    """The log of one incarnation. A runtime calls `take` after every tick, or never."""

    def __init__(self, tick_s: float) -> None:
        self._tick_ns = round(tick_s * 1e9)
        self._decoder = codecs.getincrementaldecoder("utf-8")("backslashreplace")
        self._lines: list[PrintedLine] = []
        self._open_text, self._open_ns = "", 0
        self._taken_tick: int | None = None
        self._taken_lines = 0
        self._tokens = BURST_LINES
        self._dropping = False
        self._dropped_bytes = 0

    def write(self, data: bytes, offset_ns: int = 0) -> None:
        """Add output, written `offset_ns` after the start of the tick in progress."""
        if self._dropping:
            self._dropped_bytes += len(data)
            return
        *terminated, rest = self._decoder.decode(data).split("\n")
        for text in terminated:
            self._extend(text, offset_ns)
            self._add(self._open_text)
            self._open_text = ""
        self._extend(rest, offset_ns)

    def drop(self, size: int) -> None:
        """Count bytes that were lost before they reached the log."""
        self._dropped_bytes += size

    def note(self, text: str, offset_ns: int = 0) -> None:
        """Add a short message from decmesh."""
        self._lines.append(PrintedLine(offset_ns, f"decmesh: {text}"))

    def pending(self) -> list[PrintedLine]:
        """Return the lines of the tick in progress so far."""
        self._collect()
        return self._lines

    def last_output(self) -> str:
        """Return a clause with the last line, to append to an error; empty if there is none."""
        texts = [*(line.text for line in self.pending()), self._open_text]
        last = next(filter(None, map(str.strip, reversed(texts))), None)
        return "" if last is None else f"; its last output was {last!r}"

    def take(self, tick: int, *, final: bool) -> list[tuple[int, int, int, str]]:
        """End a tick and return its lines, each with the fields of `Log` from `tick` on.

        With `final`, an unterminated line is included. That call may repeat the last tick.
        """
        self._collect()
        repeated, self._taken_tick = tick == self._taken_tick, tick
        if final and self._open_text:
            self._add(self._open_text)
            self._open_text = ""
        if not repeated:
            self._tokens = min(BURST_LINES, self._tokens + LINES_PER_TICK)
            self._open_ns -= self._tick_ns
            self._taken_lines = 0
        self._dropping &= self._tokens < RESUME_LINES
        if self._dropped_bytes and (final or not self._dropping):
            self._note_loss(0 if repeated else self._tick_ns - 1)
        if not self._lines:
            return []
        lines, self._lines, start_ns = self._lines, [], (tick + repeated) * self._tick_ns
        numbered = zip(range(self._taken_lines, LINES_PER_TICK_MAX), lines, strict=False)
        self._taken_lines += len(lines)
        return [(tick, number, start_ns + line.offset_ns, line.text) for number, line in numbered]

    @property
    def can_skip(self) -> bool:
        """Whether `take` would return nothing until there is new output, or is never called."""
        return self._taken_tick is None or not (
            self._dropping or self._dropped_bytes or self._lines
        )

    def skip(self, ticks: int) -> None:
        """End ticks without output, in place of calling `take` for each. Requires `can_skip`."""
        if self._taken_tick is not None:
            self._taken_tick += ticks
            self._tokens = min(BURST_LINES, self._tokens + ticks * LINES_PER_TICK)
            self._open_ns -= ticks * self._tick_ns
            self._taken_lines = 0

    def _collect(self) -> None:
        """Fetch the output of a source that does not call `write` by itself."""

    def _extend(self, text: str, offset_ns: int) -> None:
        """Append to the unterminated line, and wrap it so that each part fits into a frame."""
        if not self._open_text:
            self._open_ns = offset_ns
        encoded = (self._open_text + printable(text.replace("\r", ""))).encode()
        while len(encoded) > TEXT_BYTES_MAX and not self._dropping:
            head = encoded[:TEXT_BYTES_MAX].decode(errors="ignore")
            self._add(head)
            encoded, self._open_ns = encoded[len(head.encode()) :], offset_ns
        if self._dropping:
            self._dropped_bytes += len(encoded)
        self._open_text = "" if self._dropping else encoded.decode()

    def _add(self, text: str) -> None:
        self._dropping |= self._tokens <= 0
        if self._dropping:
            self._dropped_bytes += len(text.encode()) + 1
        else:
            self._tokens -= 1
            self._lines.append(PrintedLine(self._open_ns, text))

    def _note_loss(self, offset_ns: int) -> None:
        self.note(f"{self._dropped_bytes:,} bytes of output were dropped; print less", offset_ns)
        self._dropped_bytes = 0

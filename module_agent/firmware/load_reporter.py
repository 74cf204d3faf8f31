"""Batches the instruction counts of an emulated board into `Mcu` frames."""

from collections import deque
from collections.abc import Callable, Mapping
from typing import NamedTuple

from protocol.wire.frames import encode
from protocol.wire.mcu import COUNT_MAX, NAME_LENGTH_MAX, SHARE_WHOLE, FunctionShare, Mcu

TICKS_PER_FRAME = 20
FUNCTIONS_PER_FRAME = 2
"""With `NAME_LENGTH_MAX`, these limits keep a frame within 256 bytes."""
PROFILE_LINES = 8


class MemoryUse(NamedTuple):
    """The memory fields of an `Mcu` frame."""

    flash_bytes: int
    ram_bytes: int
    stack_bytes: int


class LoadReporter:
    """A buffer for one frame's ticks. The profile is spread over consecutive frames."""

    def __init__(self, run_id: int, incarnation: int) -> None:
        self._run_id, self._incarnation = run_id, incarnation
        self._first_tick = 0
        self._ticks: deque[int] = deque(maxlen=TICKS_PER_FRAME)
        self._lines: deque[FunctionShare] = deque()

    def add(self, tick: int, instructions: int) -> None:
        """Count the next tick. If a due frame was not taken, its oldest tick is dropped."""
        self._ticks.append(min(instructions, COUNT_MAX))
        self._first_tick = tick + 1 - len(self._ticks)

    def is_due(self, *, final: bool) -> bool:
        """Return whether a frame is full or, if `final`, has any tick."""
        return len(self._ticks) >= (1 if final else TICKS_PER_FRAME)

    def frame(self, memory: MemoryUse, profile: Callable[[], Mapping[str, int]]) -> bytes:
        """Encode and clear the counted ticks. `profile` returns the instructions by function."""
        if not self._lines:
            self._lines.extend(_most_expensive(profile()))
        lines = [self._lines.popleft() for _ in range(min(FUNCTIONS_PER_FRAME, len(self._lines)))]
        report = Mcu(
            run_id=self._run_id,
            incarnation=self._incarnation,
            tick=self._first_tick,
            flash_bytes=memory.flash_bytes,
            ram_bytes=memory.ram_bytes,
            stack_bytes=memory.stack_bytes,
            functions=tuple(lines),
            ticks=tuple(self._ticks),
        )
        self._ticks.clear()
        return encode(report)


def _most_expensive(profile: Mapping[str, int]) -> list[FunctionShare]:
    total = max(1, sum(profile.values()))
    names = sorted(profile, key=lambda name: (-profile[name], name))[:PROFILE_LINES]
    return [
        FunctionShare(rank, _printable(name), SHARE_WHOLE * profile[name] // total)
        for rank, name in enumerate(names)
    ]


def _printable(name: str) -> str:
    return "".join(char if " " <= char <= "~" else "?" for char in name[:NAME_LENGTH_MAX])

"""Describe where in its source a firmware is."""

import re
import struct
from collections import Counter
from collections.abc import Callable, Iterator
from itertools import pairwise
from typing import NamedTuple

from module_agent.mcu.image import FirmwareImage, FunctionSymbol

LIBRARY_NAME = re.compile(r"_(?!Z)|mem|str|(exit|abort|raise)$")
"""Routines of libgcc and libc, for which errors also name the caller. `_Z` starts a C++ name."""
STACK_WORDS_MAX = 256
"""The depth to which the stack is searched for that caller."""

MemoryReader = Callable[[int, int], bytes | None]


class Position(NamedTuple):
    """The registers that locate an instruction and its caller."""

    pc: int
    lr: int
    sp: int


def location(image: FirmwareImage, position: Position, read: MemoryReader) -> str:
    """Name the function and line at `position`."""
    if _in_library(image, position.pc):
        calls = (address - 3 for address in _saved_words(position, read) if address & 1)
        for call in calls:  # Bit 0 marks the address of Thumb code.
            if 0 <= call - image.flash_start < len(image.flash) and not _in_library(image, call):
                return f"in {image.function_at(position.pc)}, called from {_source(image, call)}"
    return f"in {_source(image, position.pc)}"


def loop_position(image: FirmwareImage, samples: list[tuple[int, Position]]) -> Position:
    """Find the function that loops, among samples with the number of their active exception.

    It has the shallowest stack in the thread or handler that takes the most time.
    """
    ((busiest, _),) = Counter(exception for exception, _ in samples).most_common(1)
    return max(
        (position for exception, position in samples if exception == busiest),
        key=lambda position: (not _in_library(image, position.pc), position.sp, position.pc),
    )


def function_ranges(image: FirmwareImage) -> list[FunctionSymbol]:
    """Split the address space by function. Code without a symbol is named after its address."""
    bounds = {0, image.flash_start, *(start for start, _ in image.ram), 0xFFFFFFFF}
    bounds.update(bound for start, end, _ in image.functions for bound in (start, end))
    return [
        FunctionSymbol(start, end, image.function_at(start))
        for start, end in pairwise(sorted(bounds))
    ]


def _in_library(image: FirmwareImage, address: int) -> bool:
    return LIBRARY_NAME.match(image.symbol_at(address)) is not None


def _saved_words(position: Position, read: MemoryReader) -> Iterator[int]:
    """Yield the candidates for a return address, innermost first."""
    yield position.lr
    for index in range(STACK_WORDS_MAX):
        word = read((position.sp & ~3) + 4 * index, 4)
        if word is None:
            return
        yield from struct.unpack("<I", word)


def _source(image: FirmwareImage, address: int) -> str:
    line = image.source_line(address)
    return image.function_at(address) + (f" at {line}" if line else "")

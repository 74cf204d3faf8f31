"""Two torque frames compared, value by value and to the bit.

Rule: one thing is not compared, how many frames a board refused. That counts what a real network
brought, and a board does the same whatever that was.
"""

from collections.abc import Iterator
from itertools import zip_longest
from typing import Any

from protocol.robot.states import COUNTERS
from protocol.wire.frames import CRC_BYTES, ProtocolError, TorqueFrame, decode

REFUSED = frozenset(i for i, name in enumerate(COUNTERS) if name.startswith("refused_"))
"""Counters of what the network brought, as `TorqueFrame.counter`."""
NOTHING = "nothing"
"""In place of a value that one side does not have."""
Pair = tuple[str, Any, Any]
"""What, as recorded, as replayed."""


def first_pair(pairs: Iterator[Pair]) -> Pair | None:
    """The first that differs. To the bit: -0.0 is not 0.0, and NaN is NaN."""
    return next((pair for pair in pairs if _differ(*pair[1:])), None)


def answer_values(joint: str, recorded: bytes, played: bytes) -> Iterator[Pair]:
    """Every value of a torque frame; an empty one was not said."""
    yield f"torque frame of {joint}", _said(recorded), _said(played)
    if not recorded or recorded == played:
        return
    try:
        past = decode(TorqueFrame, recorded)
    except ProtocolError as error:
        yield f"torque frame of {joint} ({error})", recorded.hex(), played.hex()
        return
    now = decode(TorqueFrame, played)
    for name in TorqueFrame._fields:
        if name != "links" and (name != "counted" or past.counter not in REFUSED):
            yield f"{name} of the torque frame of {joint}", getattr(past, name), getattr(now, name)
    for i, (use, used) in enumerate(zip_longest(past.links, now.links)):
        yield f"links[{i}] of the torque frame of {joint}", use, used


def _differ(recorded: Any, played: Any) -> bool:
    return repr(recorded) != repr(played)  # `repr` of a float gives it back exactly.


def _said(frame: bytes) -> str:
    return "sent" if frame else NOTHING


def crc_of(payload: bytes) -> int:
    """The CRC-32 that a frame ends with, as the receipt in an answer names it."""
    return int.from_bytes(payload[-CRC_BYTES:], "little")

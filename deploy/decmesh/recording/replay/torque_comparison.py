"""Bit-exact comparison of two torque frames, field by field.

Counts of rejected frames are not compared. They depend on the real network and do not affect a
board's behaviour.
"""

from collections.abc import Iterator
from itertools import zip_longest
from typing import Any

from protocol.robot.states import COUNTERS
from protocol.wire.frames import CRC_BYTES, ProtocolError, TorqueFrame, decode

REJECTION_COUNTERS = frozenset(i for i, name in enumerate(COUNTERS) if name.startswith("refused_"))
"""The values of `TorqueFrame.counter` that count rejected frames."""
NOTHING = "nothing"
"""Placeholder for a value that one side lacks."""
Pair = tuple[str, Any, Any]
"""Description, recorded value and replayed value."""


def first_pair(pairs: Iterator[Pair]) -> Pair | None:
    """Return the first pair that differs. -0.0 differs from 0.0, and NaN equals NaN."""
    return next((pair for pair in pairs if _differ(*pair[1:])), None)


def answer_values(joint: str, recorded: bytes, replayed: bytes) -> Iterator[Pair]:
    """Yield the values to compare of two torque frames. An empty frame was not sent."""
    yield f"torque frame of {joint}", _presence(recorded), _presence(replayed)
    if not recorded or recorded == replayed:
        return
    try:
        expected = decode(TorqueFrame, recorded)
    except ProtocolError as error:
        yield f"torque frame of {joint} ({error})", recorded.hex(), replayed.hex()
        return
    actual = decode(TorqueFrame, replayed)
    for name in TorqueFrame._fields:
        if name != "links" and (name != "counted" or expected.counter not in REJECTION_COUNTERS):
            yield (
                f"{name} of the torque frame of {joint}",
                getattr(expected, name),
                getattr(actual, name),
            )
    for i, (recorded_use, replayed_use) in enumerate(zip_longest(expected.links, actual.links)):
        yield f"links[{i}] of the torque frame of {joint}", recorded_use, replayed_use


def has_same_state(recorded: TorqueFrame | None, replayed: bytes) -> bool:
    """Return whether a board agrees in all that determines the sizes of its link frames."""
    if recorded is None or not replayed:
        return recorded is None and not replayed
    return _state(recorded) == _state(decode(TorqueFrame, replayed))


def _state(frame: TorqueFrame) -> tuple[object, ...]:
    vote = frame.epoch, frame.round, frame.candidate, frame.silent, len(frame.payload)
    return frame.state, vote, [receipt._replace(sent_crc=0) for receipt in frame.links]


def _differ(recorded: Any, replayed: Any) -> bool:
    return repr(recorded) != repr(replayed)  # `repr` represents a float exactly.


def _presence(frame: bytes) -> str:
    return "sent" if frame else NOTHING


def crc_of(payload: bytes) -> int:
    """Return the CRC-32 at the end of a frame, in the form that a receipt reports it."""
    return int.from_bytes(payload[-CRC_BYTES:], "little")

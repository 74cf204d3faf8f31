"""Frames as the bodies of messages: ten of the twelve messages of a tick.

They are structs, which are made in a tenth of the time of a dictionary, with the fields that the
wire declares. All have been through a replay, which has checked them.
"""

from functools import cache
from itertools import starmap
from types import GenericAlias
from typing import Any

import msgspec

from deploy.recording.frame_fate import FrameFate, FrameOutcome
from protocol.robot.sensors import Readings
from protocol.robot.states import COUNTERS
from protocol.wire.fields import fields
from protocol.wire.frames import (
    CRC_BYTES,
    LinkFrame,
    LinkUse,
    Neighbour,
    Observation,
    TorqueFrame,
)


@cache
def struct_of(names: tuple[str, ...], *, optional: tuple[str, ...] = ()) -> Any:
    """A kind of body; what is `optional` is left out where it is None."""
    parts: list[Any] = [*names, *((name, Any, None) for name in optional)]
    return msgspec.defstruct("FrameBody", parts, gc=False, omit_defaults=True)


_OF_FATE = "fate", "heard_tick", "frame_bytes"
_OF_LINK = ["echo_tick" if name == "heard_tick" else name for name in LinkFrame._fields]
_observation = struct_of((*Observation._fields[:3], "neighbours", *Readings._fields, "command_hex"))
_neighbour = struct_of(Neighbour._fields)
_torque = struct_of(TorqueFrame._fields, optional=("frame_hex",))
_use = struct_of(LinkUse._fields)
_link = struct_of((*_OF_LINK, *_OF_FATE, "sent_crc"))
_unknown_link = struct_of(("tick", *_OF_FATE), optional=("sent_crc",))
_FATES = [fate.name.lower() for fate in FrameFate]
_unpack = msgspec.msgpack.Decoder().decode
_pack = msgspec.msgpack.Encoder().encode
_OF_TORQUE = GenericAlias(
    tuple, tuple(float if of.type is float else Any for of in fields(TorqueFrame))
)
_unpack_torque = msgspec.msgpack.Decoder(GenericAlias(tuple, (int, int, _OF_TORQUE))).decode


def of_observation(payload: bytes) -> Any:
    """What a board received."""
    _, _, (run_id, incarnation, tick, readings, command, near) = _unpack(payload[:-CRC_BYTES])
    neighbours = [*starmap(_neighbour, near)]
    return _observation(run_id, incarnation, tick, neighbours, *readings, command.hex())


def of_torque(payload: bytes) -> Any:
    """What a board answered."""
    packed = payload[:-CRC_BYTES]
    _, _, values = frame = _unpack_torque(packed)
    body = _torque(*values)
    body.counter = COUNTERS[body.counter]
    body.links = [*starmap(_use, body.links)]
    if _pack(frame) != packed:  # Foreign, but right: numbers have several encodings.
        body.frame_hex = payload.hex()
    return body


def of_link(settled: FrameOutcome, sent_crc: int | None, payload: bytes | None, size: int) -> Any:
    """What was said to a neighbour, as far as it is known, and what became of it.

    Without a receipt of its sender, `sent_crc`, it is not known to have been said.
    """
    fate = _FATES[settled.fate]
    if payload is None:
        return _unknown_link(settled.said_tick, fate, settled.heard_tick, 0, sent_crc)
    _, _, values = _unpack(payload[:-CRC_BYTES])
    return _link(*values, fate, settled.heard_tick, size, sent_crc)

"""Modules: a joint, its board and its segment, attached to a free socket of a running robot.

A socket is a board entry of the scenario, so it has a joint index, a port and recorded columns from
the start. While empty it is a locked joint that carries `PLACEHOLDER`.

A module travels as one line of canonical JSON: in the `attach` event, with its enrolment request
and on the command line of its process. Two modules are the same if their lines are equal.
"""

from collections.abc import Iterable
from typing import Annotated, Literal

import msgspec
from msgspec import Meta, Struct

from protocol.robot.canonical_json import canonical_json
from protocol.robot.decode_errors import json_problem
from protocol.robot.hardware import (
    BOARDS_MAX,
    IDEAL,
    LUMPED_DELAY_TICKS_MAX,
    MotorSpec,
    Segment,
    ServoGains,
)
from protocol.robot.sensors import EXACT, SensorSpec

PLACEHOLDER = Segment(mass_kg=1e-6, length_m=1e-4, com_m=1e-4, inertia_kg_m2=1e-6)
"""The segment of an empty socket. Its mass keeps the mass matrix invertible."""
MODULE_BYTES_MAX = 1600
"""A module with every key set is shorter; a request with this much fits into one Zenoh batch."""
PAPER_SEGMENTS = ((10.0, 0.5), (10.0, 0.5), (30.0, 0.5))
"""The mass in kg and the length in m of each segment of the paper's body."""


def module_advice(segments: Iterable[Segment]) -> str:
    """Advise a module for a body. The built-in one can make any but the paper's chatter."""
    sizes = tuple((each.mass_kg, each.length_m) for each in segments if each != PLACEHOLDER)
    if sizes == PAPER_SEGMENTS:
        return 'e.g. the built-in one with --module head (in an event: module = "head")'
    return (
        'with --module FILE (in an event: module = "FILE"); the guide your-robot.md has one for'
        ' a chain, under "Any number of modules"'
    )


class ModuleError(ValueError):
    """A module is invalid or cannot work in a socket; the message gives the reason."""


class Module(Struct, frozen=True, kw_only=True, forbid_unknown_fields=True, omit_defaults=True):
    """A resolved module file, in SI units and ticks. Every module carries an IMU."""

    name: Annotated[str, Meta(pattern=r"^[a-z][a-z0-9_]{0,15}\Z")]
    controls: Literal["body-sway", "joint-angle", "link-orientation"]
    reference_rad: Annotated[float, Meta(ge=-3.2, le=3.2)]
    lumped_delay_ticks: Annotated[int, Meta(ge=0, le=LUMPED_DELAY_TICKS_MAX)]
    link: Segment
    servo: ServoGains
    sensors: SensorSpec = EXACT
    actuator: MotorSpec = IDEAL

    def __post_init__(self) -> None:
        """Reject a segment that the `refit` event cannot describe."""
        if self.link.com_forward_m != 0.0:
            raise ValueError("link.com_forward_m: a module's centre of mass must be on its axis")


def encode_module(module: Module) -> str:
    """Return the module's line."""
    return canonical_json(msgspec.to_builtins(module)).decode()


_decoder = msgspec.json.Decoder(Module)


def decode_module(line: str | bytes) -> Module:
    """Parse and validate a module's line. Raises `ModuleError`."""
    if len(line) > MODULE_BYTES_MAX:
        raise ModuleError(f"invalid module: {len(line)} bytes exceed {MODULE_BYTES_MAX}")
    try:
        return _decoder.decode(line)
    except (msgspec.DecodeError, UnicodeError) as error:
        raise ModuleError(f"invalid module: {json_problem(error, line)[:150]}") from error


Socket = Annotated[int, Meta(ge=0, lt=BOARDS_MAX, description="board index of the socket")]


class Attach(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag="attach"):
    """A module is attached to an empty socket, and its board is started."""

    board: Socket
    module: Annotated[str, Meta(description="resolved module as JSON (`protocol.robot.modules`)")]

    def __post_init__(self) -> None:
        """Reject an invalid module. Raises `ModuleError`."""
        decode_module(self.module)


class ModuleRejection(
    Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag="module_rejected"
):
    """A scheduled module could not be attached when its tick came."""

    board: Socket
    text: Annotated[str, Meta(description="reason for the rejection")]

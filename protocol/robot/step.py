"""The firmware of a step board: custom C code with its own CAN protocol (`decmesh.h`)."""

from collections.abc import Iterator, Mapping
from struct import pack, unpack
from typing import Annotated, Literal

from msgspec import Meta, Struct

from protocol.robot.added_keys import ADDED

STEP_PARAMS_MAX = 16
STEP_PARAM_NAME_MAX = 31
EXACT_INTEGER_MAX = 2**24
"""Up to this magnitude, a `float` holds every integer."""
BUILD_ENTRIES_MAX = 2000
MACRO_NAME = r"^[A-Za-z_][A-Za-z0-9_]{0,254}\Z"
BuildPath = Annotated[str, Meta(max_length=4096, pattern=r"^[^\x00]+\Z")]
COMPILED_SUFFIXES = (".c", ".cpp", ".cc", ".cxx")
"""The files that can contain a control law."""
MacroValue = Annotated[str, Meta(max_length=4096, pattern=r"^[^\x00-\x1f]*\Z")]


class StepBuild(Struct, frozen=True, forbid_unknown_fields=True):
    """The inputs of a build besides its first source, whose folder the paths start at."""

    sources: Annotated[tuple[BuildPath, ...], Meta(max_length=BUILD_ENTRIES_MAX)] = ()
    include_dirs: Annotated[tuple[BuildPath, ...], Meta(max_length=BUILD_ENTRIES_MAX)] = ()
    defines: tuple[tuple[Annotated[str, Meta(pattern=MACRO_NAME)], MacroValue], ...] = ()
    """Each macro's name and replacement text, sorted by name."""
    servo: Annotated[Annotated[str, Meta(pattern=MACRO_NAME)] | None, ADDED] = None
    """The function of a control law (`decmesh_servo.h`); None for the firmware of a step board."""


class StepSpec(Struct, frozen=True, forbid_unknown_fields=True):
    """Identifies a board's firmware by its content. The path is in `rig.firmware`."""

    kind: Literal["source", "elf"]
    sha256: Annotated[str, Meta(pattern=r"^[0-9a-f]{64}\Z")]
    """Hash of the ELF file, or of the C sources and the user's files that they include."""
    build: Annotated[StepBuild | None, ADDED] = None
    """None for an ELF file, and for a single source without include folders and macros."""


def step_param_problems(joint: str, params: Mapping[str, object]) -> Iterator[str]:
    """Yield why parameters do not fit into a `decmesh_config`, as `path: reason`."""
    key = f"board.{joint}.params"
    if len(params) > STEP_PARAMS_MAX:
        yield f"{key}: {len(params)} parameters exceed the limit of {STEP_PARAMS_MAX} for C code"
    for name, value in params.items():
        if len(name) > STEP_PARAM_NAME_MAX:
            yield (
                f"{key}.{name}: the name {name} is too long; use at most {STEP_PARAM_NAME_MAX}"
                " characters"
            )
        if not isinstance(value, int | float):
            yield f"{key}.{name}: {name} = {value!r:.40} cannot be passed to C code; use a number"


def rounded_param_problems(joint: str, params: Mapping[str, object]) -> Iterator[str]:
    """Yield an error for each integer that `decmesh_param` would return with another value.

    This applies to new runs only: a replay must accept every recorded value.
    """
    for name, value in params.items():
        if isinstance(value, int) and (arrives := int(unpack("f", pack("f", value))[0])) != value:
            yield (
                f"board.{joint}.params.{name}: {name} = {value} would arrive as {arrives}, because"
                " the parameters of C code are 32-bit floats; split it into parts of at most"
                f" {EXACT_INTEGER_MAX}, or write {value}.0 to accept the rounding"
            )

"""The `[board.mcu]` table: a board whose firmware runs on an emulated microcontroller."""

import hashlib
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Annotated

from pydantic import Field, field_validator

from decmesh.scenario.problems import KeysError
from decmesh.scenario.schema.strict_table import StrictTable
from protocol.robot.mcu import (
    CLOCK_MHZ_MAX,
    CLOCK_MHZ_MIN,
    CYCLES_MAX,
    CYCLES_MIN,
    REGISTERS_MAX,
    WORD_MAX,
    CoreName,
    McuSpec,
)

ELF_BYTES_MAX = 64 << 20
ADDRESS = re.compile(r"0[xX](_?[0-9a-fA-F]){1,8}")


class McuTable(StrictTable):
    """An emulated microcontroller that runs the board's firmware. Lockstep only."""

    core: CoreName = "cortex-m4f"
    """Processor core. The Cortex-M7 has a double-precision FPU."""
    clock_mhz: Annotated[float, Field(ge=CLOCK_MHZ_MIN, le=CLOCK_MHZ_MAX)] = 170.0
    """Clock rate of the core."""
    cycles_per_instruction: Annotated[float, Field(ge=CYCLES_MIN, le=CYCLES_MAX)] = 1.5
    """Assumed mean cost of an instruction, including wait states."""
    elf: Annotated[str, Field(min_length=1, max_length=4096)] | None = None
    """Firmware file, relative to this file. Default: the built-in firmware, built on demand."""
    registers: dict[str, int] = Field(default={}, max_length=REGISTERS_MAX)
    """Values that vendor registers always read, by address, e.g. `0x40021000 = 0x03030500`."""

    @field_validator("registers")
    @classmethod
    def _check_registers(cls, registers: dict[str, int]) -> dict[str, int]:
        """Return the table in one spelling, sorted by address."""
        checked = {}
        for key, value in registers.items():
            if not ADDRESS.fullmatch(key) or int(key, 16) % 4:
                raise KeysError(
                    f"{key!r:.40} is not a valid address; expected a hexadecimal multiple of 4, "
                    "e.g. 0x40021000",
                    key,
                )
            if not 0 <= value <= WORD_MAX:
                raise KeysError(f"the value of {key} is out of range; use 0 to {WORD_MAX:#x}", key)
            if (address := _address_key(int(key, 16))) in checked:
                raise KeysError(f"{address} is listed twice; remove one entry", key)
            checked[address] = value
        return dict(sorted(checked.items()))


def register_table(spec: McuSpec) -> dict[str, int]:
    """Return the key `registers` of a resolved table."""
    return {_address_key(address): value for address, value in spec.registers}


def _address_key(address: int) -> str:
    return f"{address:#010x}"


def mcu_spec(table: McuTable | None) -> McuSpec | None:
    """Resolve a table that has no conflicts."""
    if table is None:
        return None
    sha256 = None
    if table.elf is not None:
        sha256 = hashlib.sha256(Path(table.elf).read_bytes()).hexdigest()
    registers = tuple((int(key, 16), value) for key, value in table.registers.items())
    return McuSpec(table.core, table.clock_mhz, table.cycles_per_instruction, sha256, registers)


def mcu_conflicts(joint: str, table: McuTable | None) -> Iterator[str]:
    """Yield an error if a board's firmware file is unreadable or too large."""
    if table is None or table.elf is None:
        return
    key, path = f"board.{joint}.mcu.elf", Path(table.elf)
    try:
        if not path.is_file():
            yield f"{key}: {path} is not a file; build the firmware or correct the path"
        elif path.stat().st_size > ELF_BYTES_MAX:
            yield f"{key}: {path} exceeds the limit of {ELF_BYTES_MAX >> 20} MiB"
        else:
            path.open("rb").close()
    except OSError as error:
        yield f"{key}: cannot read {path}: {error.strerror}"

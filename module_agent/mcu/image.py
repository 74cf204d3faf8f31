"""Read and validate a firmware ELF. Nothing here executes it."""

import hashlib
import io
import struct
from bisect import bisect_right
from dataclasses import dataclass, field
from functools import lru_cache
from itertools import pairwise
from pathlib import Path, PurePosixPath
from typing import Any, NamedTuple

from module_agent.mcu.cores import CORE_FLAGS, CoreName, McuError, require_extra
from module_agent.mcu.mailbox import MAILBOX_BYTES_MIN, MAILBOX_SYMBOL

FILE_BYTES_MAX = 32 << 20
"""Debug information makes up most of an ELF."""
MEMORY_BYTES_MAX = 4 << 20
"""Limit of flash and of RAM: twice the flash of the largest STM32H7."""
STACK_LIMIT_SYMBOLS = ("__stack_limit", "__StackLimit")
"""Symbols for the stack's lowest address, in the built-in linker script and in CMSIS."""
FEATURES_SYMBOL = "decmesh_features"
ALLOCATORS = frozenset({"malloc", "_malloc_r", "sbrk", "_sbrk", "_sbrk_r"})

ELF_MAGIC = b"\x7fELF"
WRITABLE = 2
DWARF_5 = 5
ARMV7E_M = 13
FPV5 = (7, 8)
"""Values of the build attributes Tag_CPU_arch and Tag_FP_arch (Addenda to the Arm ABI, 3.3.5)."""


class MemoryRange(NamedTuple):
    """The addresses from `start` up to, but excluding, `end`."""

    start: int
    end: int


class FunctionSymbol(NamedTuple):
    """A function's address range and name."""

    start: int
    end: int
    name: str


@dataclass(frozen=True, kw_only=True)
class FirmwareImage:
    """A validated ELF. All boards that run it can share one."""

    sha256: str
    core: CoreName
    flash_bytes: int
    """Code, constants and the initial values of variables."""
    ram_bytes: int
    """Variables, the mailbox and the stack that the linker script reserves."""
    uses_heap: bool
    features: int = 0
    """The mask of the optional features that the firmware declares."""
    flash_start: int
    """Address of the vector table."""
    flash: bytes = field(repr=False)
    ram: tuple[MemoryRange, ...]
    stack: MemoryRange
    mailbox: MemoryRange
    reset_handler: int
    functions: tuple[FunctionSymbol, ...] = field(repr=False)
    """Sorted by address."""
    elf: bytes = field(repr=False)

    def function_at(self, address: int) -> str:
        """Return the name of the function that contains `address`, or the address in hex."""
        place = bisect_right(self.functions, address, key=lambda function: function.start) - 1
        for function in reversed(self.functions[: place + 1]):  # Assembly routines can nest.
            if address < function.end:
                return function.name
        return f"{address:#010x}"

    def source_line(self, address: int) -> str | None:
        """Return `file.c:line` for `address`, or None if the ELF has no line for it."""
        try:
            return _source_line(_parse(self.elf).get_dwarf_info(), address)
        except Exception:  # noqa: BLE001 - pyelftools raises many types on damaged input.
            return None


def load_image(path: Path | str, core: CoreName | None = None) -> FirmwareImage:
    """Read an ELF and check that it can run on `core` (None: on the core it was built for).

    Raises `McuError`.
    """
    require_extra()
    try:
        image = parse_image(_read(Path(path)))
    except McuError as error:
        raise McuError(f"{path}: {error}") from None
    if core is not None and core != image.core:
        raise McuError(
            f"{path}: built for {image.core}, not {core}; "
            f"change the core, or compile with {' '.join(CORE_FLAGS[core])}"
        )
    return image


@lru_cache(maxsize=4)
def parse_image(elf: bytes) -> FirmwareImage:
    """Validate the content of an ELF file. Raises `McuError`."""
    if not elf.startswith(ELF_MAGIC):
        raise McuError("not an ELF file; give the linker's output, not a .bin or .hex file")
    try:
        return _image(elf)
    except McuError:
        raise
    except Exception:  # noqa: BLE001 - pyelftools raises many types on damaged input.
        raise McuError("the ELF is truncated or damaged; build or copy it again") from None


def _read(path: Path) -> bytes:
    try:
        if not path.is_file():
            raise McuError("no such file; `decmesh firmware FOLDER` builds an ELF")
        if (size := path.stat().st_size) > FILE_BYTES_MAX:
            raise McuError(f"{size} bytes exceed the limit of {FILE_BYTES_MAX}; compile with -g1")
        return path.read_bytes()
    except OSError as error:
        raise McuError(f"cannot be read: {error.strerror}") from None


def _parse(elf: bytes) -> Any:
    from elftools.elf.elffile import ELFFile  # noqa: PLC0415 - optional dependency

    return ELFFile(io.BytesIO(elf))


def _image(elf: bytes) -> FirmwareImage:
    file = _parse(elf)
    if file["e_shoff"] + file["e_shnum"] * file["e_shentsize"] > len(elf):
        raise EOFError
    core = _core(file)
    segments = [segment for segment in file.iter_segments("PT_LOAD") if segment["p_memsz"]]
    flash_start, flash = _flash(elf, segments)
    symbols = [
        symbol for table in file.iter_sections("SHT_SYMTAB") for symbol in table.iter_symbols()
    ]
    by_name = {symbol.name: symbol for symbol in symbols if symbol["st_shndx"] != "SHN_UNDEF"}
    variables = sorted(
        MemoryRange(segment["p_vaddr"], segment["p_vaddr"] + segment["p_memsz"])
        for segment in segments
        if segment["p_flags"] & WRITABLE and not 0 <= segment["p_vaddr"] - flash_start < len(flash)
    )
    mailbox = _mailbox(by_name, variables)
    stack_top, reset_handler = struct.unpack_from("<II", flash[:8].ljust(8))
    if not reset_handler & 1 or not 0 <= reset_handler - flash_start < len(flash):
        raise McuError(f"no vector table at {flash_start:#010x}; link it at the start of flash")
    stack = _stack(stack_top, by_name, variables)
    ram = coalesced([*variables, stack])
    if (size := sum(end - start for start, end in ram)) > MEMORY_BYTES_MAX:
        raise McuError(f"{size} bytes of RAM exceed the limit of {MEMORY_BYTES_MAX}")
    reserved = any(name in by_name for name in STACK_LIMIT_SYMBOLS)
    return FirmwareImage(
        sha256=hashlib.sha256(elf).hexdigest(),
        core=core,
        flash_bytes=sum(segment["p_filesz"] for segment in segments),
        ram_bytes=sum(end - start for start, end in (ram if reserved else variables)),
        uses_heap=not ALLOCATORS.isdisjoint(by_name),
        features=_features(by_name, flash_start, flash),
        flash_start=flash_start,
        flash=flash,
        ram=ram,
        stack=stack,
        mailbox=mailbox,
        reset_handler=reset_handler,
        functions=_functions(symbols),
        elf=elf,
    )


def _core(file: Any) -> CoreName:
    fix = f"compile with arm-none-eabi-gcc {' '.join(CORE_FLAGS['cortex-m4f'])}"
    if file["e_machine"] != "EM_ARM" or not file.little_endian:
        raise McuError(f"built for {file.get_machine_arch()}, not a little-endian Cortex-M; {fix}")
    if file["e_type"] != "ET_EXEC":
        raise McuError("an object file or library; link it into an executable")
    tags = {
        attribute.tag: attribute.value
        for section in file.iter_sections("SHT_ARM_ATTRIBUTES")
        for vendor in section.iter_subsections("aeabi")
        for scope in vendor.iter_subsubsections()
        for attribute in scope.iter_attributes()
    }
    if tags.get("TAG_CPU_ARCH") != ARMV7E_M:
        name = tags.get("TAG_CPU_NAME", "unknown")
        raise McuError(f"built for the Arm core {name!r}, not {' or '.join(CORE_FLAGS)}; {fix}")
    return "cortex-m7" if tags.get("TAG_FP_ARCH") in FPV5 else "cortex-m4f"


def _flash(elf: bytes, segments: list[Any]) -> tuple[int, bytes]:
    """Return the start address and the content of flash, as a programmer would write it."""
    stored = [segment for segment in segments if segment["p_filesz"]]
    start = min(segment["p_paddr"] for segment in stored)
    size = max(segment["p_paddr"] + segment["p_filesz"] for segment in stored) - start
    if size > MEMORY_BYTES_MAX:
        raise McuError(
            f"code and initial values span {size} bytes, more than {MEMORY_BYTES_MAX}; "
            "link them into one flash region"
        )
    flash = bytearray(size)
    for segment in stored:
        offset, length = segment["p_offset"], segment["p_filesz"]
        if offset + length > len(elf):
            raise EOFError
        place = segment["p_paddr"] - start
        flash[place : place + length] = elf[offset : offset + length]
    return start, bytes(flash)


def _mailbox(symbols: dict[str, Any], variables: list[MemoryRange]) -> MemoryRange:
    if MAILBOX_SYMBOL not in symbols:
        raise McuError(
            f"no symbol {MAILBOX_SYMBOL}; link mailbox.c from `decmesh firmware FOLDER`, "
            "and do not strip the ELF"
        )
    start, size = symbols[MAILBOX_SYMBOL]["st_value"], symbols[MAILBOX_SYMBOL]["st_size"]
    in_ram = any(part.start <= start and start + size <= part.end for part in variables)
    if size < MAILBOX_BYTES_MIN or not in_ram:
        raise McuError(
            f"{MAILBOX_SYMBOL} ({size} bytes at {start:#010x}) is not a valid mailbox; "
            f"it must be in RAM and have at least {MAILBOX_BYTES_MIN} bytes"
        )
    return MemoryRange(start, start + size)


def _features(symbols: dict[str, Any], flash_start: int, flash: bytes) -> int:
    if FEATURES_SYMBOL not in symbols:
        return 0
    offset, size = symbols[FEATURES_SYMBOL]["st_value"] - flash_start, struct.calcsize("<I")
    if symbols[FEATURES_SYMBOL]["st_size"] != size or not 0 <= offset <= len(flash) - size:
        raise McuError(f"{FEATURES_SYMBOL} is not a constant in flash; define it as const uint32_t")
    return int.from_bytes(flash[offset : offset + size], "little")


def _stack(top: int, symbols: dict[str, Any], variables: list[MemoryRange]) -> MemoryRange:
    """Return the stack's range. Without a limit symbol, it extends down to the variables."""
    limits = [symbols[name]["st_value"] for name in STACK_LIMIT_SYMBOLS if name in symbols]
    limit = limits[0] if limits else max((end for _, end in variables if end < top), default=top)
    if not 0 < top - limit <= MEMORY_BYTES_MAX:
        raise McuError(
            f"no stack below the initial stack pointer {top:#010x}; "
            f"define {STACK_LIMIT_SYMBOLS[0]} in the linker script"
        )
    return MemoryRange(limit, top)


def _functions(symbols: list[Any]) -> tuple[FunctionSymbol, ...]:
    """Return the sorted function symbols, without the Thumb bit (bit 0) in their addresses."""
    functions = {
        FunctionSymbol(start := symbol["st_value"] & ~1, start + symbol["st_size"], symbol.name)
        for symbol in symbols
        if symbol["st_info"]["type"] == "STT_FUNC" and symbol["st_size"]
    }
    return tuple(sorted(functions))


def coalesced(ranges: list[MemoryRange]) -> tuple[MemoryRange, ...]:
    """Sort address ranges and join those that touch or overlap."""
    joined: list[MemoryRange] = []
    for part in sorted(ranges):
        if joined and part.start <= joined[-1].end:
            joined[-1] = MemoryRange(joined[-1].start, max(joined[-1].end, part.end))
        else:
            joined.append(part)
    return tuple(joined)


def _source_line(dwarf: Any, address: int) -> str | None:
    for unit in dwarf.iter_CUs():
        program = dwarf.line_program_for_CU(unit)
        rows = [entry.state for entry in program.get_entries() if entry.state] if program else []
        for row, following in pairwise(rows):
            if not row.end_sequence and row.address <= address < following.address:
                first_index = 0 if program["version"] >= DWARF_5 else 1
                path = program["file_entry"][row.file - first_index].name.decode(errors="replace")
                return f"{PurePosixPath(path).name}:{row.line}"
    return None

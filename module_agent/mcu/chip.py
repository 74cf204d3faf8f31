"""A Cortex-M core with flash and RAM in Unicorn. There are no peripherals and no interrupts.

The firmware runs until it executes WFI. A hook in C counts the instructions of each basic block
(`block_counter.c`). The stack is filled with a pattern at reset, to measure its high-water mark.
"""

import ctypes
import struct
from collections import Counter
from typing import Any

from module_agent.mcu.cores import McuError, require_extra
from module_agent.mcu.image import FirmwareImage, MemoryRange, coalesced
from module_agent.mcu.mailbox import (
    FIRMWARE,
    HEADER,
    HOST,
    MAILBOX_VERSION,
    MailboxRecord,
    RecordKind,
    pack_records,
    unpack_records,
)

INSTRUCTIONS_MAX = 20_000_000
"""A request that takes more is an endless loop: this is over 0.1 s at 170 MHz."""
LOOP_SAMPLES = 500
LOOP_SAMPLE_INSTRUCTIONS = 200
LIBRARY_PREFIXES = ("__", "mem", "str")
"""Name prefixes of libgcc and libc routines, for which errors also name the caller."""
PAGE_BYTES = 1024
SYSTEM_CONTROL = MemoryRange(0xE000E000, 0xE000F000)
"""Mapped as plain memory, because start-up code writes to it to enable the FPU."""
PERIPHERALS = MemoryRange(0x40000000, 0x60000000)
STACK_PATTERN = b"\xa5"
STACK_GUARD = STACK_PATTERN * 8
"""The lowest bytes of the stack. Writing to them is an overflow."""
NEVER = 0xFFFFFFFE
"""Unicorn requires an address to stop at."""
ERROR_CHARACTERS_MAX = 200
EXCEPTIONS = {
    1: "undefined instruction",
    2: "supervisor call",
    3: "invalid instruction fetch",
    4: "invalid or unaligned memory access",
    7: "breakpoint",
}
"""Fault descriptions by QEMU's exception number."""


class ChipFaultError(Exception):
    """The firmware crashed, hung or reported an error. The message is one deterministic line."""


class Chip:
    """One emulated microcontroller."""

    def __init__(self, image: FirmwareImage, *, counting: bool = True) -> None:
        """Load `image`. Raises `McuError`.

        Without `counting`, which is for benchmarks, an endless loop never ends.
        """
        require_extra()
        import unicorn  # noqa: PLC0415 - optional dependency
        from unicorn import arm_const  # noqa: PLC0415

        self.image = image
        self.instructions = 0
        """Instructions executed for the last request."""
        self._unicorn: Any = unicorn
        self._arm: Any = arm_const
        self._resume_at = image.reset_handler
        self._counter = _block_counter(image)
        # UC_MODE_MCLASS would select a Cortex-M33, whatever the model.
        self._engine = self._unicorn.Uc(unicorn.UC_ARCH_ARM, unicorn.UC_MODE_THUMB)
        m7 = image.core == "cortex-m7"
        model = arm_const.UC_CPU_ARM_CORTEX_M7 if m7 else arm_const.UC_CPU_ARM_CORTEX_M4
        self._engine.ctl_set_cpu_model(model)
        self._engine.ctl_set_tcg_buffer_size(32 << 20)  # The default reserves 1 GiB.
        self._map_memory()
        self._causes: list[str] = []
        _record_faults(self._engine, unicorn, self._causes)
        if counting:
            self._add_counter()

    def reset(self) -> None:
        """Run the start-up code until the firmware waits. Raises `ChipFaultError`."""
        stack = self.image.stack
        self._engine.mem_write(stack.start, STACK_PATTERN * (stack.end - stack.start))
        self._engine.reg_write(self._arm.UC_ARM_REG_SP, stack.end)
        self._resume_at = self.image.reset_handler
        self._run()
        version, _, _ = self._header()
        if version != MAILBOX_VERSION:
            raise ChipFaultError(f"its mailbox has version {version}, expected {MAILBOX_VERSION}")

    def exchange(self, request: list[MailboxRecord]) -> list[MailboxRecord]:
        """Pass a request to the firmware and return its reply. Raises `ChipFaultError`."""
        start, end = self.image.mailbox
        data, capacity = pack_records(request), end - start - HEADER.size
        if len(data) > capacity:
            raise ChipFaultError(
                f"a request of {len(data)} bytes exceeds the mailbox; increase MAILBOX_BYTES"
            )
        self._engine.mem_write(start, HEADER.pack(MAILBOX_VERSION, FIRMWARE, len(data)) + data)
        self._run()
        _, owner, size = self._header()
        if owner != HOST or size > capacity:
            raise ChipFaultError(f"sleeps without a valid reply {self._location()}")
        reply = unpack_records(bytes(self._engine.mem_read(start + HEADER.size, size)))
        for record in reply:
            if record.kind == RecordKind.ERROR:
                text = record.payload[:ERROR_CHARACTERS_MAX].decode("ascii", "replace")
                raise ChipFaultError(f"it reports {text!a}")
        return reply

    def stack_bytes(self) -> int:
        """Return the stack's high-water mark since reset."""
        start, end = self.image.stack
        return len(self._engine.mem_read(start, end - start).lstrip(STACK_PATTERN))

    def clear_counts(self) -> None:
        """Restart the counts of `instructions_by_function`."""
        self._counter.clear()

    def instructions_by_function(self) -> Counter[str]:
        """Count the executed instructions by the function in which their block starts."""
        counts: Counter[str] = Counter()
        for address, instructions in self._counter.blocks().items():
            counts[self.image.function_at(address)] += instructions
        return counts

    def _map_memory(self) -> None:
        image, unicorn = self.image, self._unicorn
        flash = _pages(MemoryRange(image.flash_start, image.flash_start + len(image.flash)))
        try:
            code = unicorn.UC_PROT_READ | unicorn.UC_PROT_EXEC
            self._engine.mem_map(flash.start, flash.end - flash.start, code)
            for start, end in coalesced([*map(_pages, image.ram), SYSTEM_CONTROL]):
                data = unicorn.UC_PROT_READ | unicorn.UC_PROT_WRITE
                self._engine.mem_map(start, end - start, data)
        except unicorn.UcError:
            raise McuError("flash and RAM of the firmware overlap; fix its linker script") from None
        self._engine.mem_write(image.flash_start, image.flash)

    def _add_counter(self) -> None:
        """Install the C hook directly. Unicorn's API takes only Python hooks, 15 times slower."""
        from unicorn.unicorn_py3.unicorn import uclib  # noqa: PLC0415 - optional dependency

        hook, context = self._counter.attach(ctypes.cast(uclib.uc_emu_stop, ctypes.c_void_p).value)
        engine, handle = self._engine._uch, ctypes.c_size_t()  # noqa: SLF001
        kind, everywhere = self._unicorn.UC_HOOK_BLOCK, (1, 0)
        status = uclib.uc_hook_add(engine, ctypes.byref(handle), kind, hook, context, *everywhere)
        assert status == self._unicorn.UC_ERR_OK

    def _header(self) -> tuple[int, ...]:
        return HEADER.unpack(self._engine.mem_read(self.image.mailbox.start, HEADER.size))

    def _resume(self, instructions_max: int) -> int:
        """Run until the firmware sleeps, faults or exceeds the limit. Return the stack pointer."""
        self._counter.start(instructions_max)
        try:
            self._engine.emu_start(self._resume_at | 1, NEVER)
        except self._unicorn.UcError as error:
            invalid = error.errno == self._unicorn.UC_ERR_INSN_INVALID
            self._causes.append(EXCEPTIONS[1] if invalid else str(error))
        self._resume_at = self._engine.reg_read(self._arm.UC_ARM_REG_PC)
        return int(self._engine.reg_read(self._arm.UC_ARM_REG_SP))

    def _run(self) -> None:
        stack_pointer = self._resume(INSTRUCTIONS_MAX)
        self.instructions = self._counter.instructions()
        start, end = self.image.stack
        if stack_pointer < start or self._engine.mem_read(start, len(STACK_GUARD)) != STACK_GUARD:
            raise ChipFaultError(f"stack overflow (over {end - start} bytes) {self._location()}")
        if self._causes:
            raise ChipFaultError(f"hard fault ({self._causes[0]}) {self._location()}")
        if self.instructions > INSTRUCTIONS_MAX:
            self._find_loop()
            raise ChipFaultError(
                f"endless loop (over {INSTRUCTIONS_MAX} instructions) {self._location()}"
            )

    def _find_loop(self) -> None:
        """Move to the function that loops, which may have been stopped in one that it calls.

        Of the positions sampled, this is the one with the shallowest stack.
        """
        samples = []
        for number in range(LOOP_SAMPLES):
            stack_pointer = self._resume(LOOP_SAMPLE_INSTRUCTIONS + number)
            samples.append((not self._in_library(self._resume_at), stack_pointer, self._resume_at))
        self._resume_at = max(samples)[-1]

    def _in_library(self, address: int) -> bool:
        return self.image.function_at(address).startswith(LIBRARY_PREFIXES)

    def _location(self) -> str:
        """Name the function and line of the current instruction, or of the jump out of flash."""
        address = self._resume_at
        if not self._in_flash(address):
            address = self._counter.last_instruction()
        if self._in_library(address) and (caller := self._library_caller()):
            return f"in {self.image.function_at(address)}, called from {self._source(caller)}"
        return f"in {self._source(address)}"

    def _library_caller(self) -> int | None:
        """Find the innermost call from outside the libraries: in LR, or else on the stack."""
        start, end = self.image.stack
        top = min(max(self._engine.reg_read(self._arm.UC_ARM_REG_SP) & ~3, start), end)
        stack = self._engine.mem_read(top, end - top)
        words = struct.unpack_from(f"<{len(stack) // 4}I", stack)
        returns = [self._engine.reg_read(self._arm.UC_ARM_REG_LR), *words]
        calls = (address - 3 for address in returns if address & 1)  # Bit 0 marks Thumb code.
        return next((at for at in calls if self._in_flash(at) and not self._in_library(at)), None)

    def _in_flash(self, address: int) -> bool:
        return 0 <= address - self.image.flash_start < len(self.image.flash)

    def _source(self, address: int) -> str:
        line = self.image.source_line(address)
        return self.image.function_at(address) + (f" at {line}" if line else "")


def _block_counter(image: FirmwareImage) -> Any:
    try:
        from module_agent.mcu.block_counter import BlockCounter  # noqa: PLC0415
    except ImportError:
        raise McuError(
            "firmware emulation needs decmesh's C extensions; "
            "install a C compiler, then reinstall decmesh"
        ) from None
    return BlockCounter(image.flash_start, image.flash)


def _pages(part: MemoryRange) -> MemoryRange:
    return MemoryRange(part.start - part.start % PAGE_BYTES, part.end + -part.end % PAGE_BYTES)


def _record_faults(engine: Any, unicorn: Any, causes: list[str]) -> None:
    """Append the cause of each fault to `causes`."""
    writes = (unicorn.UC_MEM_WRITE_UNMAPPED, unicorn.UC_MEM_WRITE_PROT)
    fetches = (unicorn.UC_MEM_FETCH_UNMAPPED, unicorn.UC_MEM_FETCH_PROT)

    def invalid_access(_engine: Any, access: int, address: int, *_: Any) -> bool:
        verb = "write to" if access in writes else "jump to" if access in fetches else "read from"
        peripheral = PERIPHERALS.start <= address < PERIPHERALS.end
        causes.append(f"{verb} {address:#010x}" + "; peripherals are not emulated" * peripheral)
        return False

    def exception(running: Any, number: int, _: Any) -> None:
        causes.append(EXCEPTIONS.get(number, f"exception {number}"))
        running.emu_stop()

    engine.hook_add(unicorn.UC_HOOK_MEM_INVALID, invalid_access)
    engine.hook_add(unicorn.UC_HOOK_INTR, exception)

"""An emulated microcontroller in simulated time, with its log, debug interface and errors.

`c/processor.h` describes the processor. `MailboxChip` and `StepChip` drive it tick by tick.
"""

import math
from array import array
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from enum import IntEnum
from functools import cached_property

from module_agent.mcu.diagnosis import Position, function_ranges, location, loop_position
from module_agent.mcu.emulator import ChipSettings, build_processor, register_id
from module_agent.mcu.image import FirmwareImage, FunctionSymbol
from module_agent.mcu.stack import Stack
from protocol.robot.mcu import WORD_MAX

INSTRUCTIONS_MAX = 20_000_000
"""A request that takes more is an endless loop: this is over 0.1 s at 170 MHz."""
BOOT_S = 3.0
BOOT_SLICES_MIN, BOOT_SLICES_MAX = 2, 20
"""At extreme clock rates, the boot is limited to these multiples of `INSTRUCTIONS_MAX`."""
LOOP_SAMPLES = 500
LOOP_SAMPLE_INSTRUCTIONS = 200
BREAKPOINTS_MAX = 64
DEFAULT_SETTINGS = ChipSettings()


class Stop(IntEnum):
    """The reason why the processor returns, as `stop_t` in c/processor.h."""

    DEADLINE = 1
    ASLEEP = 2
    STARTED = 3
    SEMIHOSTING = 4
    FAILED = 5


class ChipFaultError(Exception):
    """The firmware cannot go on. The message is one deterministic line."""


class MissingValueError(ChipFaultError):
    """The firmware reads what is not emulated. The message asks for an entry in `mcu.registers`."""


class Chip:
    """One emulated microcontroller."""

    def __init__(self, image: FirmwareImage, settings: ChipSettings = DEFAULT_SETTINGS) -> None:
        """Load `image` without running it. Raises `McuError`."""
        self.image, self.settings = image, settings
        self.instructions = 0
        """Instructions executed in the last tick."""
        self.tick_cycle = 0
        """The first cycle of the current or last tick."""
        self.semihosting: Callable[[Chip], None] = _reject_call
        """Executes the semihosting call in r0 and r1, and sets r0."""
        self._processor = build_processor(image, settings)
        self._stack = Stack(image, self._processor)
        self._msp = register_id("msp")
        self._cycles_per_tick = settings.clock_hz * settings.tick_s
        self._ticks = self._first_cycle = 0
        self._on_halt: Callable[[bool], None] | None = None

    @property
    def cycle(self) -> int:
        """The cycles since reset, including sleep."""
        return self._processor.cycle()

    def read(self, address: int, size: int) -> bytes | None:
        """Read memory or registers without side effects. None if the firmware cannot read them."""
        return self._processor.read(address, size)

    def write(self, address: int, data: bytes) -> bool:
        """Write to RAM. Return False for any other address."""
        return self._processor.write(address, data)

    def register(self, name: str) -> int:
        """Return a processor register, such as `r0`, `pc`, `xpsr`, `psp` or `s0`."""
        return self._processor.register(register_id(name))

    def set_register(self, name: str, value: int) -> None:
        """Change a register other than `pc`."""
        self._processor.set_register(register_id(name), value & WORD_MAX)

    def stack_bytes(self) -> int:
        """Return the main stack's high-water mark since reset."""
        return self._stack.high_water_bytes()

    def clear_counts(self) -> None:
        """Restart the counts of `instructions_by_function`."""
        self._processor.clear_counts()

    def instructions_by_function(self) -> Counter[str]:
        """Count the executed instructions by function."""
        counts: Counter[str] = Counter()
        for start, end, name in self._function_ranges:
            if instructions := self._processor.instructions_between(start, end):
                counts[name] += instructions
        return counts

    def take_log(self) -> list[tuple[int, bytes]]:
        """Return the output since the last call, split after each newline, with its cycles."""
        return self._processor.take_log()

    def write_log(self, data: bytes) -> None:
        """Append to the log at the current cycle."""
        self._processor.write_log(data)

    @property
    def lost_log_bytes(self) -> int:
        """The output that has not fitted into the 16 KiB between two calls of `take_log`."""
        return self._processor.lost_log_bytes()

    def debug(self, on_halt: Callable[[bool], None] | None) -> None:
        """Attach or detach a debugger. No cycle passes while `on_halt` runs.

        It is called before an instruction at a breakpoint or in a step, and with True at a fault.
        """
        self._on_halt = on_halt
        self._processor.debug(on_halt)

    def set_breakpoints(self, addresses: Iterable[int], *, step: bool) -> None:
        """Replace the breakpoints, at most `BREAKPOINTS_MAX`. With `step`, halt at any address."""
        self._processor.set_breakpoints(array("I", addresses).tobytes(), step)

    def error(self, problem: str) -> ChipFaultError:
        """Return the error for a problem at the current instruction."""
        self._halt_debugger()
        return self._error(problem, self._position())

    def stalled(self, problem: str) -> ChipFaultError:
        """Return the error for firmware that makes no progress. This runs the firmware further."""
        if self._processor.incident() is not None or self._processor.is_asleep():
            return self.error(problem)
        self._halt_debugger()
        last_read = self._processor.take_polled_register()
        position = loop_position(self.image, self._sample_positions())
        if polled := self._processor.take_polled_register():
            problem = (
                f"peripherals are not emulated (it waits for {polled:#010x}; "
                "set the read value in mcu.registers)"
            )
        elif last_read and self._ticks == 0:  # Vendor libraries time out into an error handler.
            problem += f" after a read of {last_read:#010x}, which is not emulated,"
        return self._error(problem, position, asks_for_value=bool(polled))

    def _run(self, deadline: int, *, until_asleep: bool = False) -> int:
        """Run up to the cycle `deadline`, and return a `Stop`. Raises `ChipFaultError`."""
        while (stop := self._processor.run(deadline, until_asleep)) == Stop.SEMIHOSTING:
            self.semihosting(self)
            self.set_register("pc", self.register("pc") + 2 | 1)
        if stop == Stop.FAILED or self._stack.overflow(self._processor.register(self._msp)):
            raise self.error("")
        return stop

    def _boot_deadlines(self) -> Iterator[int]:
        """Divide the time for the boot into slices, between which Python handles signals."""
        cycles = self._cycles_for(INSTRUCTIONS_MAX)
        slices = math.ceil(BOOT_S * self.settings.clock_hz / cycles)
        for _ in range(min(max(slices, BOOT_SLICES_MIN), BOOT_SLICES_MAX)):
            yield self.cycle + cycles

    def _next_tick(self) -> int:
        """Advance `tick_cycle`, and return the cycle at which that tick ends."""
        if self._ticks == 0:
            self._first_cycle = self.cycle
        self.tick_cycle = self._first_cycle + round(self._ticks * self._cycles_per_tick)
        self._ticks += 1
        return self._first_cycle + round(self._ticks * self._cycles_per_tick)

    def _cycles_for(self, instructions: int) -> int:
        return math.ceil(instructions * self.settings.cycles_per_instruction)

    @cached_property
    def _function_ranges(self) -> list[FunctionSymbol]:
        return function_ranges(self.image)

    def _halt_debugger(self) -> None:
        """Show an error to the debugger, unless the processor has halted it for an incident."""
        if self._on_halt is not None and self._processor.incident() is None:
            self._on_halt(True)

    def _position(self) -> Position:
        return Position(*map(self.register, Position._fields))

    def _sample_positions(self) -> list[tuple[int, Position]]:
        self._processor.debug(None)
        samples = []
        for number in range(LOOP_SAMPLES):
            cycles = self._cycles_for(LOOP_SAMPLE_INSTRUCTIONS + number)
            self._processor.run(self.cycle + cycles, False)
            samples.append((self.register("ipsr"), self._position()))
        return samples

    def _error(
        self, problem: str, position: Position, *, asks_for_value: bool = False
    ) -> ChipFaultError:
        """A stack overflow or a fault takes precedence, as it causes the other problems."""
        main_stack = self.register("msp")
        if incident := self._processor.incident():
            problem, asks_for_value, *registers, main_stack = incident
            position = Position(*registers)
        overflow = self._stack.overflow(main_stack)
        kind = MissingValueError if asks_for_value and not overflow else ChipFaultError
        return kind(f"{overflow or problem} {location(self.image, position, self.read)}")


def _reject_call(chip: Chip) -> None:
    chip.set_register("r0", -1)

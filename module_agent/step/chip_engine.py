"""The engine of a step board whose firmware runs on an emulated chip.

The chip runs for one tick of simulated time per step, whatever the firmware does, so slow firmware
is simply late. A tick in which it neither sleeps nor writes a torque is reported as an overrun.
"""

from module_agent.firmware.config import BoardConfig
from module_agent.firmware.controller import FaultError
from module_agent.firmware.load_reporter import LoadReporter, MemoryUse
from module_agent.mcu.board import chip_settings, start_error
from module_agent.mcu.chip import ChipFaultError
from module_agent.mcu.image import FirmwareImage
from module_agent.mcu.probe import connect_probe
from module_agent.mcu.step_chip import StepChip, StepResult
from module_agent.step.engine import StepInputs, StepOutputs
from module_agent.step.layout import (
    PRESET_STATUS,
    pack_config,
    pack_readings,
    pack_roll,
    unpack_outputs,
)
from protocol.robot.states import FaultCode
from protocol.wire.user_frames import UserFrame

WATCHDOG_TICKS = 100
"""Firmware that writes no torque for this long after the warm-up has hung."""


class ChipEngine:
    """A `StepEngine` that also reports the chip's load."""

    def __init__(
        self, config: BoardConfig, image: FirmwareImage, run_id: int, incarnation: int
    ) -> None:
        """Boot `image`. Raises `McuError` if it cannot start."""
        assert config.mcu is not None
        self._config = config
        self._budget = int(config.mcu.budget(config.tick_s))
        self._reporter = LoadReporter(run_id, incarnation)
        self._ticks_without_torque = 0
        self._is_first_tick, self._has_faulted = True, False
        self._chip = StepChip(image, chip_settings(config))
        self.log = connect_probe(self._chip)
        try:
            self._chip.reset(pack_config(config), PRESET_STATUS)
        except ChipFaultError as error:
            raise start_error(config, error, self.log) from None
        self._chip.clear_counts()

    def step(self, inputs: StepInputs) -> StepOutputs:
        """Run the chip for one tick. Raises `FaultError`."""
        if inputs.config is not self._config:
            self._config = inputs.config
            self._chip.configure(pack_config(inputs.config))
        try:
            result = self._chip.step(pack_readings(inputs) + pack_roll(inputs), inputs.frames)
            if inputs.tick >= 0:
                self._check_watchdog(result)
        except ChipFaultError as error:
            self._has_faulted = True
            text = str(error)
            raise FaultError(FaultCode.CONTROLLER_RAISED, summary=text, trace=text) from None
        if inputs.tick >= 0 and not self._is_first_tick:
            self._reporter.add(inputs.tick, self._reported_instructions(result))
        self._is_first_tick = False
        return unpack_outputs(result.status, [UserFrame(*frame) for frame in result.frames])

    def load_report(self, *, final: bool) -> bytes | None:
        """Return an `Mcu` frame if one is full, or if no more ticks will be counted."""
        if not self._reporter.is_due(final=final or self._has_faulted):
            return None
        chip = self._chip
        memory = MemoryUse(chip.image.flash_bytes, chip.image.ram_bytes, chip.stack_bytes())
        return self._reporter.frame(memory, chip.instructions_by_function)

    def _check_watchdog(self, result: StepResult) -> None:
        self._ticks_without_torque = 0 if result.torque_written else self._ticks_without_torque + 1
        if self._ticks_without_torque == WATCHDOG_TICKS:
            raise self._chip.stalled(f"no torque written for {WATCHDOG_TICKS} ticks; it stays")

    def _reported_instructions(self, result: StepResult) -> int:
        """Return a count that exceeds the budget exactly if the tick is an overrun."""
        if result.slept or result.torque_written:
            return min(self._chip.instructions, self._budget)
        return self._budget + 1

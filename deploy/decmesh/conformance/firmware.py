"""Conformance tests of a Cortex-M firmware, run on the emulated board in this process.

The board under test is the ELF together with the emulator's host side, which handles enrolment,
retransmission and the validation of link frames.
"""

import shutil
from contextlib import suppress
from pathlib import Path

from decmesh.conformance.clauses import Clause
from decmesh.conformance.comparison import ScriptRun, Verdict
from decmesh.conformance.declaration import in_declared_mode
from decmesh.conformance.script import Reaction, Reply, Script, ScriptRunner
from decmesh.conformance.script_builders import ScriptedRobot
from decmesh.conformance.suite import ConformanceSuite
from decmesh.failure import FailedError
from module_agent.firmware.board import Board
from module_agent.mcu.board import EmulatedBoard
from module_agent.mcu.cores import McuError
from module_agent.mcu.image import FirmwareImage, load_image
from protocol.process.exit_codes import ExitCode
from protocol.robot.scenario import Scenario

PORTABLE = 'run.arithmetic="portable"'
HOST_SECTIONS = (9, 10)
"""Sections of the wire specification on enrolment and the process life cycle."""
ARM_ELF_PREFIX = b"\x7fELF\x01\x01"
ARM_MACHINE = b"\x28\x00"
MACHINE_OFFSET = 18


def is_firmware(command: str) -> bool:
    """Return whether `command` names firmware rather than a host program.

    Firmware is an Arm ELF without a dynamic loader, or a *.elf that is not executable. An invalid
    *.elf counts as firmware so that the user gets an error that describes its defect.
    """
    head = b""
    with suppress(OSError, ValueError):
        if Path(command).is_file():
            with Path(command).open("rb") as file:
                head = file.read(1024)
    if head.startswith(ARM_ELF_PREFIX) and head.startswith(ARM_MACHINE, MACHINE_OFFSET):
        return b"/ld-" not in head
    is_one_file = bool(head) or " " not in command
    return command.endswith(".elf") and is_one_file and shutil.which(command) is None


class EmulatedRunner(ScriptRunner):
    """An in-memory board that boots the firmware on each admission."""

    def __init__(self, scenario: Scenario, joint: str, image: FirmwareImage) -> None:
        super().__init__(scenario, joint)
        self._image = image

    def boot(self, run_id: int, incarnation: int) -> Board:
        """Boot the firmware in the emulator. Raises `McuError` if it cannot start."""
        return EmulatedBoard(super().boot(run_id, incarnation), self._image)


class FirmwareSuite(ConformanceSuite):
    """The conformance suite for an ELF file."""

    def __init__(self, robot: ScriptedRobot, elf: Path, *, tolerance: float = 0.0) -> None:
        """Raise `FailedError` if the ELF is invalid or cannot drive the robot's joint."""
        try:
            self._image = load_image(elf)
            robot = in_declared_mode(robot, lambda: self._image.features)
            EmulatedRunner(robot.full_scenario, robot.joint, self._image).boot(2**31, 1)
        except McuError as error:
            raise FailedError(ExitCode.BAD_INPUT, str(error)) from None
        super().__init__(robot, self._run_emulated, tolerance=tolerance)

    def _check(self, clause: Clause, skip_reason: str) -> Verdict:
        """Skip the host's clauses, and scenarios that exceed the firmware's buffers."""
        if clause.section in HOST_SECTIONS:
            skip_reason = "the emulator does this for the firmware"
        try:
            return super()._check(clause, skip_reason)
        except McuError as error:
            return super()._check(clause, str(error))

    def _run_emulated(self, script: Script) -> ScriptRun:
        runner = EmulatedRunner(script.scenario, script.joint, self._image)
        replies: list[Reply] = []
        for given, expected in script.steps:
            reply = runner.feed(given)
            if runner.board is not None and (fault := runner.board.fault):
                return ScriptRun((*replies, Reply(Reaction.EXITS)), last_output=fault.summary)
            replies.append(reply)
            if reply.reaction is not expected.reaction:
                break
        return ScriptRun(tuple(replies))

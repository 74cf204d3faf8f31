"""Conformance of a Cortex-M firmware: scripts are played to the emulated board in memory.

The board under test is the ELF together with the emulator's host side, which handles enrolment,
retransmission and the validation of link frames.
"""

import shutil
from contextlib import suppress
from pathlib import Path

from decmesh.conformance.clauses import Clause
from decmesh.conformance.comparison import Performance, Verdict
from decmesh.conformance.script import Reaction, Rehearsal, Reply, Script
from decmesh.conformance.script_builders import ScriptedRobot
from decmesh.conformance.suite import Examination
from decmesh.failure import FailedError
from module_agent.firmware.board import Board
from module_agent.mcu.board import EmulatedBoard
from module_agent.mcu.cores import McuError
from module_agent.mcu.image import FirmwareImage, load_image
from protocol.process.exit_codes import ExitCode
from protocol.robot.scenario import Scenario

PORTABLE = 'run.arithmetic="portable"'
HOST_SECTIONS = (9, 10)
"""Of the wire specification: enrolment and the life of the process."""
ARM_ELF_PREFIX = b"\x7fELF\x01\x01"
ARM_MACHINE = b"\x28\x00"
MACHINE_OFFSET = 18


def is_firmware(command: str) -> bool:
    """Whether `command` names an Arm ELF without a dynamic loader, or a *.elf that is no program.

    An invalid *.elf counts as firmware so that the error explains what is wrong with it.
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


class EmulatedRehearsal(Rehearsal):
    """A rehearsal in which each admission boots the firmware."""

    def __init__(self, scenario: Scenario, joint: str, image: FirmwareImage) -> None:
        super().__init__(scenario, joint)
        self._image = image

    def boot(self, run_id: int, incarnation: int) -> Board:
        """Raises `McuError` if the firmware cannot start."""
        return EmulatedBoard(super().boot(run_id, incarnation), self._image)


class FirmwareExamination(Examination):
    """The examination of an ELF."""

    def __init__(self, robot: ScriptedRobot, elf: Path, *, tolerance: float = 0.0) -> None:
        """Raise `FailedError` if the ELF is invalid or cannot drive the robot's joint."""
        super().__init__(robot, self._perform, tolerance=tolerance)
        try:
            self._image = load_image(elf)
            EmulatedRehearsal(robot.whole, robot.joint, self._image).boot(2**31, 1)
        except McuError as error:
            raise FailedError(ExitCode.BAD_INPUT, str(error)) from None

    def _tried(self, clause: Clause, why_not: str) -> Verdict:
        """Skip the host's clauses, and scenarios that exceed the firmware's buffers."""
        if clause.section in HOST_SECTIONS:
            why_not = "the emulator does this for the firmware"
        try:
            return super()._tried(clause, why_not)
        except McuError as error:
            return super()._tried(clause, str(error))

    def _perform(self, script: Script) -> Performance:
        rehearsal = EmulatedRehearsal(script.scenario, script.joint, self._image)
        replies: list[Reply] = []
        for given, due in script.steps:
            reply = rehearsal.give(given)
            if rehearsal.board is not None and (fault := rehearsal.board.fault):
                return Performance((*replies, Reply(Reaction.LEAVES)), last_words=fault.summary)
            replies.append(reply)
            if reply.reaction is not due.reaction:
                break
        return Performance(tuple(replies))

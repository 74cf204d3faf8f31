"""A lockstep board whose ticks are computed by firmware on an emulated chip.

The host acts as the network interface: it validates and buffers link frames, and applies the
modelled link faults. Once per tick the chip gets the observation and the frames that arrive in that
tick. Its instruction count therefore depends neither on the order in which the real network
delivered them nor on retransmissions, and includes no simulation.

If the chip faults, the host board takes over in the fault state, as after a failed controller.
"""

import struct
from collections import Counter

from module_agent.firmware.board import Board
from module_agent.firmware.board_log import BoardLog
from module_agent.firmware.config import BoardConfig
from module_agent.firmware.controller import FaultError
from module_agent.firmware.firmware import Actuation
from module_agent.mcu.chip import ChipFaultError, MissingValueError
from module_agent.mcu.cores import McuError
from module_agent.mcu.emulator import ChipSettings
from module_agent.mcu.image import FirmwareImage
from module_agent.mcu.mailbox import MAILBOX_SYMBOL, MailboxRecord, RecordKind
from module_agent.mcu.mailbox_chip import MailboxChip
from module_agent.mcu.probe import connect_probe
from protocol.robot.states import FaultCode, State
from protocol.wire.compact import is_compact
from protocol.wire.frames import (
    LinkFrame,
    Observation,
    ProtocolError,
    Reason,
    TorqueFrame,
    decode,
    encode,
    encode_link,
)

ADMISSION = struct.Struct("<qq")
REJECTED = struct.Struct(f"<{len(Reason)}q")


def chip_settings(config: BoardConfig) -> ChipSettings:
    """Return the settings of a board's chip; the default ones if it has no `mcu` table."""
    if (mcu := config.mcu) is None:
        return ChipSettings(tick_s=config.tick_s)
    clock_hz = mcu.clock_mhz * 1e6
    return ChipSettings(clock_hz, mcu.cycles_per_instruction, config.tick_s, mcu.registers)


def start_error(config: BoardConfig, fault: ChipFaultError, log: BoardLog | None) -> McuError:
    """Return the error for a fault during the boot, whose log is not shown elsewhere."""
    output = "" if log is None else log.last_output()
    if config.mcu is not None and config.mcu.registers and not isinstance(fault, MissingValueError):
        output += "; if it rejects a peripheral's state, correct the values in mcu.registers"
    return McuError(f"the firmware of {config.joint} cannot start: {fault}{output}")


class EmulatedBoard(Board):
    """One incarnation of a board, on a chip that has just been reset."""

    def __init__(self, host: Board, image: FirmwareImage) -> None:
        """Boot `image` and admit it. `host` is the unused result of `assemble` for this board.

        Raises `McuError` if the firmware cannot start or rejects the board's configuration.
        """
        if image.mailbox is None:
            raise McuError(
                f"{image.path}: no symbol {MAILBOX_SYMBOL}, so it is step firmware with its own "
                "protocol; run it with mcu.elf on every board, or link mailbox.c"
            )
        super().__init__(host.config, host.parts, run_id=host.run_id, incarnation=host.incarnation)
        self.image = image
        self.instructions = 0
        """Instructions executed in the last tick; 0 once the chip has faulted."""
        self._chip = MailboxChip(image, chip_settings(host.config))
        self.log = connect_probe(self._chip)
        self._start()

    @property
    def stack_bytes(self) -> int:
        """The stack's high-water mark since reset."""
        return self._chip.stack_bytes()

    def instructions_by_function(self) -> Counter[str]:
        """Count the instructions of all ticks so far. Inlined code counts for its caller."""
        return self._chip.instructions_by_function()

    def tick(self, observation: Observation) -> Actuation:
        """Run one tick on the chip."""
        self.instructions = 0
        if self.fault is not None:
            return super().tick(observation)
        tick = observation.tick
        self._begin_tick(tick, observation)  # The host needs the commands for its link models.
        try:
            reply = self._chip.exchange(self._request(observation))
            actuation = self._actuation(tick, reply)
        except ChipFaultError as error:
            return self._take_over(tick, str(error))
        self.instructions = self._chip.instructions
        return actuation

    def _start(self) -> None:
        request = [
            MailboxRecord(RecordKind.BOARD_FILE, 0, self._board_file() + b"\0"),
            MailboxRecord(RecordKind.ADMISSION, 0, ADMISSION.pack(self.run_id, self.incarnation)),
        ]
        try:
            self._chip.reset()
            self._chip.admit(request)
        except ChipFaultError as error:
            raise start_error(self.config, error, self.log) from None
        self._chip.clear_counts()

    def _board_file(self) -> bytes:
        """Return the configuration, with the key `failsafe_revised` for an ELF that knows it.

        Without it, firmware up to 0.16.0 would silently follow version 1 of the fail-operational
        rules. It cannot be rejected, because it declares the same constant bits as that of 0.17.0.
        """
        mode, key = b'"fail_operational":1', b"failsafe_revised"
        if key not in self.image.flash:
            return self.config.file
        return self.config.file.replace(mode, b'%b,"%b":1' % (mode, key))

    def _request(self, observation: Observation) -> list[MailboxRecord]:
        records = [MailboxRecord(RecordKind.OBSERVATION, 0, encode(observation))]
        for link, neighbour in enumerate(observation.neighbours):
            frames = self.receivers[link].take(observation.tick, neighbour)
            sent = (encode_link(frame, compact=self.config.compact_frames) for frame in frames)
            records += [MailboxRecord(RecordKind.LINK_FRAME, link, payload) for payload in sent]
        totals = [self.inbox.rejections(reason) for reason in Reason]
        return [*records, MailboxRecord(RecordKind.REJECTED, 0, REJECTED.pack(*totals))]

    def _actuation(self, tick: int, reply: list[MailboxRecord]) -> Actuation:
        """Check the reply, because the plant and the neighbours wait for valid frames."""
        payloads = {(kind, link): payload for kind, link, payload in reply}
        torque = payloads.get((RecordKind.TORQUE, 0), b"")
        links = [payloads.get((RecordKind.LINK_FRAME, i), b"") for i in range(len(self.receivers))]
        try:
            torque_frame = decode(TorqueFrame, torque)
            frames = [decode(LinkFrame, payload) for payload in links]
        except ProtocolError as error:
            raise ChipFaultError(f"invalid or missing frame in the reply: {error}") from None
        expected = self.run_id, self.incarnation, tick
        if torque_frame[: len(expected)] != expected or any(
            frame[: len(expected)] != expected for frame in frames
        ):
            raise ChipFaultError("the reply has a frame of another run, incarnation or tick")
        if any(is_compact(frame) != self.config.compact_frames for frame in links):
            raise ChipFaultError("the encoding of a link frame differs from run.link_frame")
        self.state = State(torque_frame.state)
        return Actuation(torque, tuple(links))

    def _take_over(self, tick: int, summary: str) -> Actuation:
        self.state = State.SAFE  # A chip can fail in any state, unlike a controller.
        self._fail(tick, FaultError(FaultCode.CONTROLLER_RAISED, summary=summary, trace=summary))
        return self._send(tick, 0.0, 0.0, ())

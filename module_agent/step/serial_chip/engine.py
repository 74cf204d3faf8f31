"""The `StepEngine` of a board with a `serial` table.

- The port is opened in the first step, so building a board never touches it.
- Each incarnation has its own session, which starts from a reset of the chip.
- Only the reply with this session and this step's number counts. Nothing is retransmitted, so a
  step never runs twice, and every failure faults the board.
"""

from contextlib import closing
from struct import Struct
from struct import error as struct_error

from module_agent.firmware.board_log import BoardLog
from module_agent.firmware.config import BoardConfig
from module_agent.firmware.controller import FaultError
from module_agent.step.engine import StepInputs, StepOutputs
from module_agent.step.layout import FRAME, STATUS, pack_config, pack_readings, unpack_outputs
from module_agent.step.serial_chip.handshake import SOURCE_MACRO, source_id, start_session
from module_agent.step.serial_chip.line import Line, LineError
from module_agent.step.serial_chip.packets import Kind, Packet
from protocol.process.streams import one_line
from protocol.robot.scenario import ScenarioError
from protocol.robot.serial_port import SerialSpec
from protocol.robot.states import FaultCode
from protocol.wire.user_frames import SENT_MAX, USER_DATA_BYTES_MAX, UserFrame

COUNT = Struct("<I")
FRAME_HEAD = Struct("<II")
REPLY_BYTES_MAX = 2 * (STATUS.size + COUNT.size + SENT_MAX * FRAME.size)
"""The largest outputs, with every byte escaped."""
CHECK_LINE = "check the cable and serial.baud, and close any serial monitor"


def check_chip(joint: str, spec: SerialSpec, sha256: str) -> None:
    """Verify that a board's chip answers and has its source. Raises `ScenarioError`."""
    try:
        with closing(Line(spec)) as line:
            start_session(line, sha256, spec.timeout_s)
    except LineError as error:
        raise ScenarioError(one_line(f"board.{joint}.serial: {spec.port}: {error}")) from None


class SerialChip:
    """One incarnation of a board on a real chip."""

    def __init__(self, config: BoardConfig, spec: SerialSpec) -> None:
        assert config.step is not None
        self.log = BoardLog(config.tick_s)
        self._spec, self._sha256 = spec, config.step.spec.sha256
        self._ready_ns = 0 if config.bus is None else round(config.bus.ready_s * 1e9)
        self._line: Line | None = None
        self._sent_config: BoardConfig | None = None
        self._session = self._sequence = self._config_bytes = 0

    def step(self, inputs: StepInputs) -> StepOutputs:
        """Let the chip call `decmesh_step`. Raises `FaultError`."""
        try:
            line = self._line or self._connect()
            line.request(self._request(inputs), self._spec.timeout_s, REPLY_BYTES_MAX)
            return self._unpack(self._await_outputs(line))
        except LineError as error:
            summary = str(error)
        if self._line is not None:
            self._line.close()
        raise FaultError(FaultCode.CONTROLLER_RAISED, summary=summary, trace=summary)

    def load_report(self, *, final: bool) -> None:
        """Return no report, because the chip's timing is not measured."""

    def _connect(self) -> Line:
        self._line = Line(self._spec)
        session = start_session(self._line, self._sha256, self._spec.timeout_s)
        self._session, verified, self._config_bytes = session
        self.log.note("runs on a chip at a serial port")
        if not verified:
            self.log.note(
                "cannot verify that the chip has the scenario's source; compile serial.c with"
                f" -D{SOURCE_MACRO}={source_id(self._sha256):#010x}"
            )
        return self._line

    def _request(self, inputs: StepInputs) -> Packet:
        kind, parts = Kind.STEP, [pack_readings(inputs), COUNT.pack(len(inputs.frames))]
        if inputs.config is not self._sent_config:
            kind, self._sent_config = Kind.CONFIGURED_STEP, inputs.config
            parts.insert(0, pack_config(inputs.config)[: self._config_bytes])
        for identifier, data, _queued_ns in inputs.frames:
            parts += FRAME_HEAD.pack(identifier, len(data)), data
        self._sequence = self._sequence % 0xFFFF_FFFF + 1
        return Packet(kind, self._session, self._sequence, b"".join(parts))

    def _await_outputs(self, line: Line) -> bytes:
        while (reply := line.receive()) is not None:
            is_current = (reply.session, reply.sequence) == (self._session, self._sequence)
            if reply.kind == Kind.OUTPUTS and is_current:
                return reply.body
            if reply.kind != Kind.TEXT or not is_current:
                raise LineError(_problem(reply))
            self.log.write(reply.body)
        if line.received_bytes:
            raise line.transmission_error(
                f"the chip's reply was corrupt or incomplete; {CHECK_LINE}"
            )
        raise line.transmission_error(
            f"the chip did not reply within {self._spec.timeout_s:g} s; check the cable, close any"
            " serial monitor, look for an endless loop, or raise serial.timeout_s"
        )

    def _unpack(self, outputs: bytes) -> StepOutputs:
        frames, offset = [], STATUS.size + COUNT.size
        try:
            (count,) = COUNT.unpack_from(outputs, STATUS.size)
            for _ in range(min(count, SENT_MAX)):
                identifier, size = FRAME_HEAD.unpack_from(outputs, offset)
                if size > USER_DATA_BYTES_MAX:
                    raise LineError(
                        f"the frame {identifier:#x} has {size} bytes; send at most"
                        f" {USER_DATA_BYTES_MAX}"
                    )
                offset += FRAME_HEAD.size + size
                frames.append(
                    UserFrame(identifier, outputs[offset - size : offset], self._ready_ns)
                )
        except struct_error:
            offset = -1
        if offset != len(outputs):
            raise LineError("the chip's outputs are malformed; take serial.c from a new template")
        if count > SENT_MAX:
            note = f"decmesh: {count} frames in one tick; only the first {SENT_MAX} are sent\n"
            self.log.write(note.encode())
        return unpack_outputs(outputs, frames)


def _problem(reply: Packet) -> str:
    """Describe a packet that is not part of the awaited reply."""
    match reply.kind:
        case Kind.BOOTED:
            return "the chip was reset and has lost its state; check its power supply and watchdog"
        case Kind.CORRUPT:
            return f"the chip received a corrupt request; {CHECK_LINE}"
        case Kind.CRASHED:
            address = int.from_bytes(reply.body[:4], "little")
            return (
                f"the chip crashed at {address:#010x}; find the line with arm-none-eabi-addr2line"
            )
        case _:
            return "the chip sent a packet out of sequence; check that nothing else uses the port"

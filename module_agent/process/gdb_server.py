"""Serves GDB on loopback for the chip of one joint.

1. A halt blocks the board's only computing thread, inside the emulator or between two ticks. The
   robot is in lockstep, so it waits, and no simulated time passes.
2. The first incarnation waits at reset for GDB. Later, GDB can connect between any two ticks.
3. If GDB detaches or its connection ends, its breakpoints are removed and the run continues.
"""

import socket
import sys
from contextlib import suppress
from pathlib import Path
from typing import Self

from module_agent.assembly import SANDBOXED, CustomParts, build_board
from module_agent.firmware.board_log import BoardLog
from module_agent.firmware.config import BoardConfig
from module_agent.firmware.enrolment import FinishedError
from module_agent.firmware.firmware import Firmware
from module_agent.mcu.build import ROOT
from module_agent.mcu.chip import Chip
from module_agent.mcu.gdb_stub import FAULTED, INTERRUPTED, OK, TRAPPED, GdbStub, Resume
from module_agent.mcu.probe import ATTACH_DEBUGGER
from module_agent.process.gdb_connection import GdbConnection, is_readable
from module_agent.process.log_display import LogDisplay
from protocol.process.exit_codes import ExitCode
from protocol.process.shell import command_line, quote_path

HOST = "127.0.0.1"
EXITED, EXITED_WITH_ERROR = "W00", "W01"


class GdbServer:
    """A context manager that owns the port. Raises `FinishedError` if it cannot have it."""

    _stub: GdbStub

    def __init__(self, joint: str, port: int) -> None:
        self.joint, self.port = joint, port
        self.display = LogDisplay(joint)
        """The terminal output of the joint's log, which is also updated at each halt."""
        self._listener = socket.socket()
        self._connection: GdbConnection | None = None
        self._awaits_stop = False
        """Whether GDB has resumed the chip and waits for a stop reply."""
        self._listens = self._waits_at_reset = False
        self._tick: int | None = None
        try:
            self._listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            self._listener.bind((HOST, port))
        except OSError as error:
            raise self._port_error(error) from None
        self.port = self._listener.getsockname()[1]

    def __enter__(self) -> Self:
        return self

    def __exit__(self, _kind: object, error: object, _trace: object) -> None:
        failed = (
            error.code != ExitCode.OK if isinstance(error, FinishedError) else error is not None
        )
        if self._connection is not None:
            with suppress(OSError):
                if self._awaits_stop:
                    self._connection.send(EXITED_WITH_ERROR if failed else EXITED)
            self._connection.close()
        self._listener.close()

    def build_board(
        self, config: BoardConfig, run_id: int, incarnation: int, *, custom: CustomParts = SANDBOXED
    ) -> Firmware:
        """Build any board of the run. That of the debugged joint boots under the debugger."""
        if config.joint != self.joint:
            return build_board(config, run_id, incarnation, custom=custom)
        self._tick, self._waits_at_reset = None, incarnation == 1 and not self._listens
        with ATTACH_DEBUGGER.set(self._attach):
            return build_board(config, run_id, incarnation, custom=custom)

    def before_tick(self, tick: int) -> None:
        """Halt if a GDB is connecting, or if the connected one interrupts."""
        self._tick = tick
        if self._connection is None:
            if is_readable(self._listener) and self._accept():
                self._halt(TRAPPED)
            return
        try:
            interrupted = self._connection.interrupted()
        except OSError:
            self._disconnect()
        else:
            if interrupted:
                self._halt(INTERRUPTED)

    def _attach(self, chip: Chip, log: BoardLog) -> None:
        if self._connection is None:
            self._stub = GdbStub(chip, log, self._position)
        else:  # The session outlasts a hot-plug in an in-process run.
            self._stub.chip, self._stub.log = chip, log
        if self._connection is not None or self._waits_at_reset:
            chip.debug(self._on_instruction)
            self._stub.arm(step=self._waits_at_reset)
        if not self._listens:
            self._listen(chip)

    def _listen(self, chip: Chip) -> None:
        """Listen only once the chip exists, because GDB repeats a packet after 2 s."""
        try:
            self._listener.listen()
        except OSError as error:
            raise self._port_error(error) from None
        self._listens = True
        state = "waiting for GDB at reset" if self._waits_at_reset else "GDB can connect again"
        self._print(f"{state}: {_gdb_command(Path(chip.image.path), self.port)}")

    def _on_instruction(self, faulted: bool) -> None:
        if self._waits_at_reset:
            while not self._accept():
                pass
            self._waits_at_reset = False
        if reason := FAULTED if faulted else self._stub.stop_reason():
            self._halt(reason)

    def _accept(self) -> bool:
        self._connection = GdbConnection.accept(self._listener)
        if self._connection is not None:
            self._print("GDB connected; the robot waits while the chip is halted")
            self._stub.chip.debug(self._on_instruction)
        return self._connection is not None

    def _halt(self, reason: str) -> None:
        """Serve GDB until it resumes the chip or leaves."""
        stub, connection = self._stub, self._connection
        assert connection is not None
        tick_start_s = None if self._tick is None else self._tick * stub.chip.settings.tick_s
        self.display.preview(stub.log.pending(), tick_start_s)
        stub.stop_reply = reason
        try:
            if self._awaits_stop:
                self._awaits_stop = False
                connection.send(reason)
            while isinstance(answer := stub.answer(connection.receive()), str):
                connection.send(answer)
            if answer is Resume.DETACH:
                connection.send(OK)
        except OSError:
            answer = Resume.DETACH
        if answer is Resume.DETACH:
            self._disconnect()
        else:
            self._awaits_stop = True
            stub.arm(step=answer is Resume.STEP)

    def _disconnect(self) -> None:
        assert self._connection is not None
        self._connection.close()
        self._connection, self._awaits_stop = None, False
        self._stub = GdbStub(self._stub.chip, self._stub.log, self._position)
        self._stub.arm(step=False)
        self._stub.chip.debug(None)
        self._print(f"GDB disconnected; the run continues, and port {self.port} stays open")

    def _position(self) -> str:
        chip = self._stub.chip
        if self._tick is None:
            return f"boot, cycle {chip.cycle:,}"
        start_s = self._tick * chip.settings.tick_s
        return f"tick {self._tick} (from {start_s:.6f} s), cycle {chip.cycle:,} since reset"

    def _port_error(self, error: OSError) -> FinishedError:
        self._listener.close()
        line = f"cannot serve GDB at {HOST}:{self.port}: {error.strerror}"
        return FinishedError(ExitCode.NO_NETWORK, f"{line}; choose another port with --gdb")

    def _print(self, line: str) -> None:
        print(f"{self.joint}: {line}", file=sys.stderr, flush=True)


def _gdb_command(elf: Path, port: int) -> str:
    """Return a command that connects. Reproducible builds name their sources by relative paths."""
    sources = elf.absolute().parent.parent if elf.absolute().parent.name == "build" else ROOT
    connect = f"target remote {HOST}:{port}"
    return f"gdb-multiarch {quote_path(elf)} {command_line(['-d', str(sources), '-ex', connect])}"

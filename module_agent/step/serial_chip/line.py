"""A serial port that carries packets. Only this module uses pyserial."""

import errno
import os
import termios
import weakref
from collections import deque
from pathlib import Path

from module_agent.step.serial_chip.packets import Decoder, Packet, encode
from protocol.process.device_users import other_programs
from protocol.process.timed_stream import TimedStream
from protocol.robot.serial_port import SerialSpec

REQUIREMENT = "pyserial>=3.5"
BITS_PER_BYTE = 10
PROGRAMS_SHOWN = 3
OPEN_PROBLEMS = {
    errno.ENOENT: "does not exist; connect the chip, or correct serial.port",
    errno.EACCES: "is not accessible; join the group that owns it, often dialout",
    **dict.fromkeys(
        (errno.EAGAIN, errno.EBUSY), "is in use; end the other run or program that has it open"
    ),
}
DISCONNECTED = "the serial port was disconnected; reconnect the cable"

_open_lines: weakref.WeakValueDictionary[Path, Line] = weakref.WeakValueDictionary()


class LineError(Exception):
    """The port or the chip has failed. The message omits the path, because it is recorded."""


class Line:
    """An open port, which other runs cannot use meanwhile. Methods raise `LineError`.

    Within a process, the newest line takes the port over, since an abandoned run may still hold it.
    """

    def __init__(self, spec: SerialSpec) -> None:
        try:
            import serial  # noqa: PLC0415 - an optional dependency

            open_port = serial.Serial
        except ImportError, AttributeError:  # An unrelated package is also called `serial`.
            raise LineError(
                f"a serial port needs the extra [serial]; install it with: pip install"
                f" '{REQUIREMENT}'"
            ) from None
        self._device = device = Path(os.path.realpath(spec.port))
        if (previous := _open_lines.get(device)) is not None:
            previous.close()
        try:
            self._port = open_port(spec.port, spec.baud, exclusive=True)
        except (OSError, termios.error) as error:
            other = "is not a serial device; correct serial.port"
            raise LineError(f"the port {OPEN_PROBLEMS.get(error.args[0], other)}") from None
        except ValueError, NotImplementedError:
            raise LineError(f"the port rejects {spec.baud} baud; correct serial.baud") from None
        _open_lines[device] = self
        self._release = weakref.finalize(self, self._port.close)
        self.received_bytes = 0
        """The bytes since the last request or valid packet."""
        self._byte_s = BITS_PER_BYTE / spec.baud
        self._stream = TimedStream(self._port.fileno())
        self._decoder = Decoder()
        self._packets: deque[Packet] = deque()

    def request(self, packet: Packet, timeout_s: float, reply_bytes: int) -> None:
        """Send a packet, and start a timeout that excludes the transmission of it and its reply."""
        if not self._release.alive:
            raise LineError("a newer run in this process has taken the serial port")
        data, self.received_bytes = encode(packet), 0
        self._stream.start_timeout(timeout_s + (len(data) + reply_bytes) * self._byte_s)
        try:
            self._stream.write(data)
        except OSError:
            raise self.transmission_error(DISCONNECTED) from None

    def receive(self) -> Packet | None:
        """Return the next valid packet, or None after the timeout of the last request."""
        while not self._packets:
            try:
                data = self._stream.read()
            except OSError:
                raise self.transmission_error(DISCONNECTED) from None
            if data is None:
                return None
            self._packets += self._decoder.feed(data)
            self.received_bytes = 0 if self._packets else self.received_bytes + len(data)
        return self._packets.popleft()

    def transmission_error(self, problem: str) -> LineError:
        """Return the error for lost or damaged bytes, with any program that may have taken them.

        The port's lock is advisory, so a serial monitor can ignore it. An open port alone is no
        error, because a bridge such as socat keeps its pseudo-terminal open without reading it.
        """
        if not (programs := other_programs(self._device)):
            return LineError(problem)
        names = ", ".join(map(ascii, programs[:PROGRAMS_SHOWN]))
        return LineError(
            f"the port is in use by another program ({names}); close it. Otherwise, {problem}"
        )

    def close(self) -> None:
        """Release the port. Discarding the line does so too."""
        self._release()

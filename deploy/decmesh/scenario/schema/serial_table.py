"""The `[board.serial]` table: a step board whose code runs on a real chip."""

from typing import Annotated

from pydantic import Field

from decmesh.scenario.schema.strict_table import StrictTable
from protocol.robot.serial_port import (
    BAUD_DEFAULT,
    BAUD_MAX,
    BAUD_MIN,
    TIMEOUT_S_DEFAULT,
    TIMEOUT_S_MAX,
    SerialSpec,
)

PORT_PATTERN = r"^[^\x00]*$"


class SerialTable(StrictTable):
    """A [real chip](firmware.md#real-chips) that runs the board's `source`.

    It is not part of the scenario digest.
    """

    port: Annotated[str, Field(min_length=1, max_length=4096, pattern=PORT_PATTERN)]
    """Serial device, e.g. /dev/ttyUSB0. A relative path starts at this file."""
    baud: Annotated[int, Field(ge=BAUD_MIN, le=BAUD_MAX)] = BAUD_DEFAULT
    """Baud rate of the firmware's UART; 8 data bits, no parity, 1 stop bit."""
    timeout_s: Annotated[float, Field(gt=0, le=TIMEOUT_S_MAX)] = TIMEOUT_S_DEFAULT
    """Wall time for one step, without the transmission. A later reply faults the board."""

    def spec(self) -> SerialSpec:
        """Return the resolved table."""
        return SerialSpec(self.port, self.baud, self.timeout_s)

"""The serial port of a step board whose code runs on a real chip."""

from typing import Annotated

from msgspec import Meta, Struct

BAUD_MIN, BAUD_DEFAULT, BAUD_MAX = 1200, 115_200, 100_000_000
TIMEOUT_S_DEFAULT, TIMEOUT_S_MAX = 2.0, 3600.0


class SerialSpec(Struct, frozen=True, forbid_unknown_fields=True):
    """The `[board.serial]` table. It depends on the host, so it is outside the digest."""

    port: Annotated[str, Meta(min_length=1, max_length=4096)]
    baud: Annotated[int, Meta(ge=BAUD_MIN, le=BAUD_MAX)] = BAUD_DEFAULT
    timeout_s: Annotated[float, Meta(gt=0, le=TIMEOUT_S_MAX)] = TIMEOUT_S_DEFAULT
    """The limit on one step, without the transmission time."""

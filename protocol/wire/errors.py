"""The error for an invalid frame, and the reasons by which receivers count it."""

from enum import StrEnum


class Reason(StrEnum):
    """The reasons for rejecting a frame, in the order in which a receiver checks them."""

    SIZE = "size"
    CORRUPT = "corrupt"
    VERSION = "version"
    MALFORMED = "malformed"
    RUN = "run"
    INCARNATION = "incarnation"
    EPOCH = "epoch"
    TICK = "tick"
    RANGE = "range"


class ProtocolError(Exception):
    """A peer sent an invalid message."""

    def __init__(self, reason: Reason, detail: str) -> None:
        super().__init__(f"{reason}: {detail}")
        self.reason = reason
        self.detail = detail

"""The parameter that each kind of fault takes: its key and its default."""

from typing import NamedTuple, assert_never

from protocol.robot.sensors import FaultKind

WEAK_SHARE = 0.5
"""The default share of the torque limit that a weak motor keeps."""


class Amount(NamedTuple):
    """The key and the default value of a fault's parameter."""

    key: str
    default: float

    @property
    def in_ms(self) -> bool:
        """Whether the parameter is a time, which is converted to ticks."""
        return self.key.endswith("_ms")


def amount_of(fault: FaultKind) -> Amount | None:
    """Return the parameter of a kind of fault, or None if it has none."""
    match fault:
        case "slow":
            return Amount("period_ms", 20.0)
        case "delayed":
            return Amount("delay_ms", 100.0)
        case "intermittent":
            return Amount("probability", 0.5)
        case "ok" | "off" | "stuck" | "garbage":
            return None
        case _:
            assert_never(fault)

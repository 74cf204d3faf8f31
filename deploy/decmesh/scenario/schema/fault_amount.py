"""The parameter that each kind of fault takes: its key and its default."""

from typing import NamedTuple, assert_never

from protocol.robot.sensors import ALL, Faultable, FaultKind, SensorName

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

    @property
    def in_degrees(self) -> bool:
        """Whether the parameter is in degrees, which are converted to radians."""
        return "_deg" in self.key


_ANGLE = Amount("offset_deg", 5.0), Amount("drift_deg_s", 1.0)
_SHIFTS: dict[SensorName, tuple[Amount, Amount]] = {
    "encoder": _ANGLE,
    "gyroscope": (Amount("offset_deg_s", 5.0), Amount("drift_deg_s2", 1.0)),
    "torque": (Amount("offset_nm", 5.0), Amount("drift_nm_s", 1.0)),
    "imu": _ANGLE,
    "roll": _ANGLE,
    "foot": (Amount("offset_m", 0.02), Amount("drift_m_s", 0.01)),
}
"""The parameters of each sensor's offset and drift."""


def amount_of(fault: FaultKind, sensor: Faultable = "encoder") -> Amount | None:
    """Return the parameter of a kind of fault, or None if it has none."""
    match fault:
        case "slow":
            return Amount("period_ms", 20.0)
        case "delayed":
            return Amount("delay_ms", 100.0)
        case "intermittent":
            return Amount("probability", 0.5)
        case "offset" | "drift":
            offset, drift = _ANGLE if sensor == ALL else _SHIFTS[sensor]
            return offset if fault == "offset" else drift
        case "ok" | "off" | "stuck" | "garbage":
            return None
        case _:
            assert_never(fault)

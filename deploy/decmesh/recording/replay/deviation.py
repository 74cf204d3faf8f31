"""The largest numerical deviation of a replay from its recording."""

from collections.abc import Sequence
from dataclasses import dataclass
from math import isfinite

from decmesh.recording.replay.recorded_motion import RecordedMotion
from plant_server.session.record import TickRecord

ROUNDING_RAD_MAX = 1e-9
"""Tolerance for rounding. A different libm changes an angle by about 1e-15 rad."""


@dataclass(slots=True)
class Deviation:
    """Largest absolute differences over all joints and ticks. Non-finite values are ignored."""

    angle_rad: float = 0.0
    rate_rad_s: float = 0.0
    torque_nm: float = 0.0

    def add(self, recorded: TickRecord, replayed: TickRecord) -> None:
        """Include one tick."""
        self.angle_rad = _largest(self.angle_rad, recorded.angles_rad, replayed.angles_rad)
        self.rate_rad_s = _largest(self.rate_rad_s, recorded.rates_rad_s, replayed.rates_rad_s)
        self.add_torques(recorded.torques_nm, replayed.torques_nm)

    def add_torques(self, recorded: Sequence[float], replayed: Sequence[float]) -> None:
        """Include commanded or applied torques."""
        self.torque_nm = _largest(self.torque_nm, recorded, replayed)

    def __str__(self) -> str:
        return f"{self.angle_rad:.2g} rad, {self.rate_rad_s:.2g} rad/s, {self.torque_nm:.2g} N m"


def on_track(recorded: TickRecord, replayed: TickRecord, motion: RecordedMotion | None) -> bool:
    """Return whether a replay is in the recorded posture, so that its observations are valid."""
    if motion and motion.is_estimated:
        return False
    recorded_rad, replayed_rad = recorded.angles_rad, replayed.angles_rad
    return (
        recorded_rad == replayed_rad
        or _largest(0.0, recorded_rad, replayed_rad) <= ROUNDING_RAD_MAX
    )


def _largest(largest: float, recorded: Sequence[float], replayed: Sequence[float]) -> float:
    gaps = (abs(expected - actual) for expected, actual in zip(recorded, replayed, strict=False))
    return max([largest, *filter(isfinite, gaps)])

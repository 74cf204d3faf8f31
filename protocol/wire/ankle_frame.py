"""The content of the link between the two ankles of a robot with two legs (S35).

Its frames are ordinary link frames without a vote. `sample_tick` is the tick of the report, whose
two numbers take the place of the first two body values. Both encodings therefore carry it.

An ankle can also ask the boards of its leg to pause. That request is in the upward frames, whose
`mass_kg` is otherwise 0.
"""

from typing import NamedTuple

from protocol.wire.link_frame import LinkFrame

PAUSE_REQUEST = 1.0
"""The value of `mass_kg` in an upward frame that requests a pause."""


class AnkleReport(NamedTuple):
    """One ankle's message to the other."""

    tick: int
    """The tick in which the torque was computed."""
    torque_nm: float
    healthy: bool
    """Whether the sender's torque rests on measurements of all boards of its leg."""

    @property
    def lower_segment(self) -> tuple[float, float]:
        """The link frame's `lower_link_rad` and `lower_link_rad_s`. Its other body values are 0."""
        return self.torque_nm, float(self.healthy)


def ankle_report(frame: LinkFrame) -> AnkleReport:
    """Return the report in a frame of the ankle link."""
    return AnkleReport(frame.sample_tick, frame.lower_link_rad, frame.lower_link_rad_s == 1.0)

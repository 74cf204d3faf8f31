"""An ankle's use of the other ankle's reports (S35).

1. A degraded leg cannot estimate the sway, because its observer knows only one of the two ankle
   torques, and the other leg keeps moving the body. Its ankle therefore follows the other one's
   torque, as long as that leg is healthy and its report is recent.
2. Two healthy legs measure one body with different sensors. Each ankle slowly trims its measured
   lean until the torques agree. The trims are opposite, so the body sees the mean of both errors.
"""

from module_agent.firmware.sensing.body_view import BodySample
from protocol.robot.hardware import GRAVITY_M_S2
from protocol.wire.ankle_frame import AnkleReport, ankle_report
from protocol.wire.frames import NO_TICK, LinkFrame

FOLLOW_FADE_S = 0.05
"""The time in which an ankle changes between its own torque and the other one's."""
TRIM_PER_S = 0.1
"""The trim's rate, as a multiple of the lean at which the load needs the torque difference."""
TRIM_RAD_MAX = 0.02


class AnkleLink:
    """The newest report of the other ankle, and the blend and the trim that follow from it."""

    def __init__(self, tick_s: float, timeout_ticks: int) -> None:
        self._tick_s, self._timeout_ticks = tick_s, timeout_ticks
        self._report = AnkleReport(NO_TICK, 0.0, healthy=False)
        self._followed_nm = 0.0
        """The last torque of a healthy leg."""
        self._follows = False
        self.healthy = False
        """The health of this ankle's own leg."""
        self.share = 0.0
        """The share of the other ankle's torque in this one's."""
        self.trim_rad = 0.0

    def receive(self, frame: LinkFrame) -> None:
        """Consume a frame of the other ankle, unless a newer one has overtaken it."""
        if frame.sample_tick > self._report.tick:
            self._report = ankle_report(frame)
            if self._report.healthy:
                self._followed_nm = self._report.torque_nm

    def pause(self) -> None:
        """Take note that the board does not drive its joint in this tick."""
        self.healthy, self.share = False, 0.0

    def trimmed(
        self, tick: int, body: BodySample, previous_nm: float, *, healthy: bool
    ) -> BodySample:
        """Start a tick in which the board drives. Return its sample, turned by the trim."""
        usable = self._report.healthy and tick - self._report.tick <= self._timeout_ticks
        self.healthy, self._follows = healthy, usable and not healthy
        mass = body.supported
        load_nm_rad = GRAVITY_M_S2 * mass.mass_kg * mass.y_m
        if usable and healthy and load_nm_rad > 0.0:
            change_rad = TRIM_PER_S * self._tick_s * (previous_nm - self._followed_nm) / load_nm_rad
            self.trim_rad = min(max(self.trim_rad + change_rad, -TRIM_RAD_MAX), TRIM_RAD_MAX)
        return body._replace(
            link=body.link._replace(rad=body.link.rad + self.trim_rad),
            supported=mass._replace(x_m=mass.x_m + self.trim_rad * mass.y_m),
        )

    def blended_nm(self, own_nm: float) -> float:
        """Advance the change between the two torques by one tick, and return their blend."""
        step = self._tick_s / FOLLOW_FADE_S
        self.share = min(self.share + step, 1.0) if self._follows else max(self.share - step, 0.0)
        return own_nm + self.share * (self._followed_nm - own_nm)

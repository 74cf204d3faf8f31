"""End stops that limit the range of joints.

Rule 1: a joint that hits its stop loses its rate in a plastic impact (restitution 0), with the same
        impulse and energy loss as `Body.brake`.
Rule 2: the joint is held while it is pressed against the stop, and released as soon as the stop
        would have to pull. The stop therefore does no work.
Rule 3: an integration step is split at the instant of the impact.
"""

from collections.abc import Mapping, Sequence
from math import inf
from typing import NamedTuple

from plant_server.body.body import Body, Spring
from plant_server.body.linkage import Linkage
from plant_server.body.support import LEVEL, Support

CONTACT_RAD = 1e-9
"""A joint within this distance of its stop is in contact."""
ITERATIONS_MAX = 60
"""Iteration limit of the search for the instant of impact."""


class Stops(NamedTuple):
    """The range of a joint's angle."""

    low_rad: float = -inf
    high_rad: float = inf

    def beyond_rad(self, angle_rad: float) -> float:
        """Return the distance beyond the nearer stop, which is negative within the range."""
        return max(angle_rad - self.high_rad, self.low_rad - angle_rad)

    def side(self, angle_rad: float) -> float:
        """Return 1.0 if the high stop is nearer, or -1.0 for the low stop."""
        return 1.0 if angle_rad - self.high_rad >= self.low_rad - angle_rad else -1.0


class StepStart(NamedTuple):
    """The state at the start of an integration step."""

    angles_rad: list[float]
    rates_rad_s: list[float]
    support: Support
    support_j: float


class StoppedBody(Body):
    """A body whose joints may have stops. Without stops it is bit-identical to `Body`."""

    def __init__(
        self,
        chain: Linkage,
        *,
        stops: Sequence[Stops | None],
        initial_angles_rad: Sequence[float],
        tick_s: float,
        substeps: int,
        fallen_below: float = 0.5,
        initial_rates_rad_s: Sequence[float] | None = None,
        passive: Sequence[Spring | None] = (),
        support: Support = LEVEL,
    ) -> None:
        super().__init__(
            chain,
            initial_angles_rad=initial_angles_rad,
            tick_s=tick_s,
            substeps=substeps,
            fallen_below=fallen_below,
            initial_rates_rad_s=initial_rates_rad_s,
            passive=passive,
            support=support,
        )
        self._stops = {joint: limits for joint, limits in enumerate(stops) if limits is not None}
        self._pressed: dict[int, float] = {}
        """The joints resting on a stop, and the side: 1.0 for high, -1.0 for low."""

    def release(self, joint: int) -> None:
        """Release a joint. If it is still pressed against its stop, the next step holds it."""
        self._pressed.pop(joint, None)
        super().release(joint)

    def step(self, torques_nm: Sequence[float]) -> None:
        """Integrate one tick and collect the impacts on stops in `impacts`."""
        self.impacts = []
        super().step(torques_nm)

    def _sensed_nm(self, torques_nm: Sequence[float]) -> list[float]:
        """Report the motor torque of joints at a stop too, because their motors still act."""
        sensed = super()._sensed_nm(torques_nm)
        for joint in self._pressed:
            if joint not in self._springs:
                sensed[joint] = torques_nm[joint]
        return sensed

    def _runge_kutta(self, step_s: float) -> None:
        """Take a step, split at each impact on a stop."""
        self._release_pulled()
        # An impact can drive another joint off its stop, which may then hit it again.
        for _ in range(2 * len(self._stops)):
            joint, taken_s = self._until_arrival(step_s)
            if joint is None:
                return
            self._arrive(joint)
            step_s -= taken_s
        super()._runge_kutta(step_s)

    def _release_pulled(self) -> None:
        """Release the joints whose stops would have to pull."""
        if not self._pressed:
            return
        through_nm = self._through_joints_nm()
        for joint, side in list(self._pressed.items()):
            stop_nm = through_nm[joint] - self.torques_nm[joint] - self.passive_nm(joint)
            if side * stop_nm > 0.0:
                self._free(joint)

    def _free(self, joint: int) -> None:
        del self._pressed[joint]
        self._braked[joint] = False

    def _arrive(self, joint: int) -> None:
        self._motors_only = False
        self.impacts = [*self.impacts, (joint, self._hold(joint))]
        self._pressed[joint] = self._stops[joint].side(self.angles_rad[joint])

    def _solve_impact(self) -> tuple[list[float], list[float]]:
        """Solve the impact, releasing each joint whose stop would have to pull."""
        while True:
            after, impulses = super()._solve_impact()
            pulled = [
                joint for joint, side in self._pressed.items() if side * impulses[joint] > 0.0
            ]
            if not pulled:
                return after, impulses
            for joint in pulled:
                self._free(joint)

    def _until_arrival(self, step_s: float) -> tuple[int | None, float]:
        """Integrate up to the first impact; return its joint (or None) and the elapsed time."""
        start = StepStart(self.angles_rad, self.rates_rad_s, self.support, self._support_j)
        allowed_rad = {
            joint: max(0.0, stops.beyond_rad(self.angles_rad[joint]))
            for joint, stops in self._stops.items()
            if not self._braked[joint]
        }
        """The tolerated penetration: rounding can leave a joint slightly beyond its stop."""
        super()._runge_kutta(step_s)
        arriving = [
            joint for joint in allowed_rad if self._penetration(allowed_rad, [joint])[0] > 0.0
        ]
        if not arriving:
            return None, step_s
        before_s, after_s, after_rad = 0.0, step_s, self._penetration(allowed_rad, arriving)[0]
        self._integrate_from(start, before_s)
        before_rad, joint = self._penetration(allowed_rad, arriving)
        for iteration in range(ITERATIONS_MAX):
            if before_rad >= -CONTACT_RAD:
                break
            # Regula falsi, aimed just short of the stop, with a bisection every third iteration.
            fraction = (before_rad + 0.5 * CONTACT_RAD) / (before_rad - after_rad)
            middle_s = before_s + (fraction if iteration % 3 else 0.5) * (after_s - before_s)
            self._integrate_from(start, middle_s)
            middle_rad, nearest = self._penetration(allowed_rad, arriving)
            if middle_rad > 0.0:
                after_s, after_rad = middle_s, middle_rad
            else:
                before_s, before_rad, joint = middle_s, middle_rad, nearest
        self._integrate_from(start, before_s)
        return joint, before_s

    def _penetration(
        self, allowed_rad: Mapping[int, float], joints: Sequence[int]
    ) -> tuple[float, int]:
        """Return the largest penetration beyond the tolerated one, and its joint."""
        return max(
            (self._stops[joint].beyond_rad(self.angles_rad[joint]) - allowed_rad[joint], joint)
            for joint in joints
        )

    def _integrate_from(self, start: StepStart, time_s: float) -> None:
        """Restore the state `start` and integrate from it for `time_s`."""
        self.angles_rad, self.rates_rad_s, self.support, self._support_j = start
        if time_s > 0.0:
            super()._runge_kutta(time_s)

"""Joints with stops: a body whose joints turn so far and no further.

Rule 1: at its stop a joint loses its rate at once, and nothing bounces (restitution 0). That is the
        blow of a brake: the same impulse, the same energy lost (`Body.brake`).
Rule 2: it is held there for as long as something presses it on, and is free as soon as the stop
        would have to pull. So the stop does no work.
Rule 3: the step of the integration in which a joint arrives ends when it does, and another goes on
        from there.
"""

from collections.abc import Mapping, Sequence
from math import inf
from typing import NamedTuple

from plant_server.body.body import Body, Spring
from plant_server.body.linkage import Linkage
from plant_server.body.support import LEVEL, Support

CLOSE_RAD = 1e-9
"""A joint has arrived that is no further from its stop."""
TRIES_MAX = 60
"""To find when it arrives: halving a step so often leaves nothing of it."""


class Stops(NamedTuple):
    """Between which angles a joint turns."""

    low_rad: float = -inf
    high_rad: float = inf

    def beyond_rad(self, angle_rad: float) -> float:
        """How far an angle is beyond the nearer stop; negative: how far it is from it."""
        return max(angle_rad - self.high_rad, self.low_rad - angle_rad)

    def side(self, angle_rad: float) -> float:
        """Which stop is the nearer one: 1.0 the high, -1.0 the low."""
        return 1.0 if angle_rad - self.high_rad >= self.low_rad - angle_rad else -1.0


class StepStart(NamedTuple):
    """The state from which a step of the integration begins."""

    angles_rad: list[float]
    rates_rad_s: list[float]
    support: Support
    support_j: float


class StoppedBody(Body):
    """A body whose joints may have stops; without any it moves as `Body` does, to the bit."""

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
        self._stops = {joint: found for joint, found in enumerate(stops) if found is not None}
        self._pressed: dict[int, float] = {}
        """Joints that lie at a stop, and at which: 1.0 the high one, -1.0 the low one."""

    def release(self, joint: int) -> None:
        """As `Body.release`; what is still pressed on its stop is held again at once."""
        self._pressed.pop(joint, None)
        super().release(joint)

    def step(self, torques_nm: Sequence[float]) -> None:
        """As `Body.step`."""
        self.blows = []
        super().step(torques_nm)

    def _sensed_nm(self, torques_nm: Sequence[float]) -> list[float]:
        """A motor goes on beside a stop."""
        sensed = super()._sensed_nm(torques_nm)
        for joint in self._pressed:
            if joint not in self._springs:
                sensed[joint] = torques_nm[joint]
        return sensed

    def _runge_kutta(self, step_s: float) -> None:
        """A step, in as many parts as joints arrive at their stops in it."""
        self._let_go()
        # The blow of one may drive another off, which arrives again: most often not at once.
        for _ in range(2 * len(self._stops)):
            joint, taken_s = self._until_arrival(step_s)
            if joint is None:
                return
            self._arrive(joint)
            step_s -= taken_s
        super()._runge_kutta(step_s)

    def _let_go(self) -> None:
        """Free the joints that their stops would have to pull."""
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
        self._plain = False
        self.blows = [*self.blows, (joint, self._hold(joint))]
        self._pressed[joint] = self._stops[joint].side(self.angles_rad[joint])

    def _after_blow(self) -> tuple[list[float], list[float]]:
        """As `Body._after_blow`; who would have to be pulled for it leaves its stop."""
        while True:
            after, impulses = super()._after_blow()
            pulled = [
                joint for joint, side in self._pressed.items() if side * impulses[joint] > 0.0
            ]
            if not pulled:
                return after, impulses
            for joint in pulled:
                self._free(joint)

    def _until_arrival(self, step_s: float) -> tuple[int | None, float]:
        """Go on until a joint arrives, and say which and after what time; None: none does."""
        start = StepStart(self.angles_rad, self.rates_rad_s, self.support, self._support_j)
        allowed_rad = {
            joint: max(0.0, stops.beyond_rad(self.angles_rad[joint]))
            for joint, stops in self._stops.items()
            if not self._braked[joint]
        }
        """How far beyond a stop a joint may be: rounding may have it begin there."""
        super()._runge_kutta(step_s)
        arriving = [joint for joint in allowed_rad if self._beyond(allowed_rad, [joint])[0] > 0.0]
        if not arriving:
            return None, step_s
        before_s, after_s, after_rad = 0.0, step_s, self._beyond(allowed_rad, arriving)[0]
        self._go_on(start, before_s)
        before_rad, joint = self._beyond(allowed_rad, arriving)
        for turn in range(TRIES_MAX):
            if before_rad >= -CLOSE_RAD:
                break
            # Where a straight line would be close enough, and halfway now and then.
            straight = (before_rad + 0.5 * CLOSE_RAD) / (before_rad - after_rad)
            middle_s = before_s + (straight if turn % 3 else 0.5) * (after_s - before_s)
            self._go_on(start, middle_s)
            middle_rad, nearest = self._beyond(allowed_rad, arriving)
            if middle_rad > 0.0:
                after_s, after_rad = middle_s, middle_rad
            else:
                before_s, before_rad, joint = middle_s, middle_rad, nearest
        self._go_on(start, before_s)
        return joint, before_s

    def _beyond(self, allowed_rad: Mapping[int, float], joints: Sequence[int]) -> tuple[float, int]:
        """Which of some joints is the furthest beyond what it may be, and how far."""
        return max(
            (self._stops[joint].beyond_rad(self.angles_rad[joint]) - allowed_rad[joint], joint)
            for joint in joints
        )

    def _go_on(self, start: StepStart, time_s: float) -> None:
        """Be where a step of that length leads from a moment."""
        self.angles_rad, self.rates_rad_s, self.support, self._support_j = start
        if time_s > 0.0:
            super()._runge_kutta(time_s)

"""Dry (Coulomb) friction in the joints, with one torque for sticking and sliding.

Rule 1: a sliding joint has a constant friction torque against its rate.
Rule 2: an integration step is split where a sliding joint comes to rest. The joint is then held
        like a braked one, so it neither creeps nor chatters, however light its segment is.
Rule 3: it breaks away at the start of a step or part in which holding it takes more than the
        friction torque. At an end stop, the same applies in the direction away from the stop.
Rule 4: friction transmits no impulse, so the impact of a stop or brake frees all stuck joints.

Friction only removes energy, as the energy balance requires.
"""

from collections.abc import Collection, Mapping, Sequence
from math import fabs, inf
from typing import Any

from plant_server.body.body import Body
from plant_server.body.linkage import Linkage
from plant_server.body.spring import NO_SPRING
from plant_server.body.stops import StoppedBody

REST_RAD_S = 1e-9
"""A slower joint has come to rest."""
ITERATIONS_PER_JOINT = 16
"""Bounds the parts of a step and the pivots of `_settle`. Both usually need one or two in all."""


class FrictionBody(StoppedBody):
    """A body whose joints may have dry friction and end stops."""

    def __init__(self, chain: Linkage, *, friction_nm: Sequence[float], **kwargs: Any) -> None:
        """Take the friction torque of each joint, and the arguments of `StoppedBody`."""
        super().__init__(chain, **kwargs)
        self._friction_nm = {joint: limit for joint, limit in enumerate(friction_nm) if limit}
        self._stuck: set[int] = set()
        self._iterations_max = ITERATIONS_PER_JOINT * chain.size
        self._oppose_rates()

    def release(self, joint: int) -> None:
        """As `Body.release`; the next step decides whether the joint sticks."""
        self._stuck.discard(joint)
        super().release(joint)

    def _hold(self, joint: int) -> float:
        if self.rates_rad_s[joint] != 0.0:
            for other in self._stuck:
                self._braked[other] = False
            self._stuck.clear()
        lost_j = super()._hold(joint)
        self._oppose_rates()
        return lost_j

    def _sensed_nm(self, torques_nm: Sequence[float]) -> list[float]:
        """Report the motor torque of stuck joints too, because their motors still act."""
        sensed = super()._sensed_nm(torques_nm)
        for joint in self._stuck.difference(self._springs):
            sensed[joint] = torques_nm[joint]
        return sensed

    def _through_ankle_nm(self) -> float:
        """Settle first: the torque through a resting ankle depends on which joints break away."""
        if self.rates_rad_s[0] == 0.0:
            self._settle(())
        return super()._through_ankle_nm()

    def _runge_kutta(self, step_s: float) -> None:
        """Take a step in parts, each of which ends when a joint comes to rest or to a stop."""
        arrived: set[int] = set()  # These stay at their stops, so that time advances.
        for _ in range(self._iterations_max):
            part_s = min(step_s, self._time_to_rest_s(self._settle(arrived)))
            joint, taken_s = self._until_arrival(part_s)
            self._stick(but=joint)
            if joint is not None:
                self._arrive(joint)
                arrived.add(joint)
            step_s -= taken_s
            if step_s <= 0.0:
                return
        Body._runge_kutta(self, step_s)  # noqa: SLF001 - the rest of the step has no events
        self._stick(but=None)

    def _time_to_rest_s(self, accelerations_rad_s2: Sequence[float]) -> float:
        """Extrapolate to the first zero of a rate. Successive parts are Newton's iteration."""
        motions = ((self.rates_rad_s[i], accelerations_rad_s2[i]) for i in self._friction_nm)
        return min((-v / a for v, a in motions if v * a < 0.0), default=inf)

    def _stick(self, *, but: int | None) -> None:
        """Hold the joints that have come to rest. A plastic impact removes the residual rates."""
        resting = [
            joint
            for joint, limit_nm in self._friction_nm.items()
            if not self._braked[joint]
            and joint != but
            and self._joint_springs[joint].sliding_nm * self.rates_rad_s[joint]
            <= limit_nm * REST_RAD_S
        ]
        if not resting:
            return
        for joint in resting:
            self._stuck.add(joint)
            self._braked[joint] = True
        angles_rad = self._angles_in_space_rad()
        self.rates_rad_s = self.chain.braked_rates_rad_s(angles_rad, self.rates_rad_s, self._braked)
        self._oppose_rates()

    def _oppose_rates(self) -> None:
        for joint in self._friction_nm:
            rate_rad_s = self.rates_rad_s[joint]
            self._slide(joint, (rate_rad_s > 0.0) - (rate_rad_s < 0.0))

    def _slide(self, joint: int, direction: int) -> None:
        if joint in self._friction_nm:
            spring = self._joint_springs.get(joint, NO_SPRING)
            self._joint_springs[joint] = spring._replace(
                sliding_nm=direction * self._friction_nm[joint]
            )

    def _settle(self, kept: Collection[int]) -> list[float]:
        """Decide which resting joints start to move, except `kept`; return the accelerations.

        Freeing one joint changes the torques in the others. This is a linear complementarity
        problem with a positive definite matrix, which Murty's least-index pivoting solves.
        """
        for joint in self._friction_nm:
            if self.rates_rad_s[joint] == 0.0 and not self._braked[joint]:
                self._stuck.add(joint)
                self._braked[joint] = True
                self._slide(joint, 0)
        directions = dict.fromkeys(sorted(self._stuck.union(self._pressed).difference(kept)), 0)
        for _ in range(self._iterations_max):
            accelerations = self.accelerations_rad_s2(self.torques_nm)
            if (pivot := self._pivot(directions, accelerations)) is None:
                break
            joint, direction = pivot
            directions[joint], self._braked[joint] = direction, not direction
            self._slide(joint, direction)
        for joint, direction in directions.items():
            if direction:
                self._stuck.discard(joint)
                self._pressed.pop(joint, None)
        return accelerations

    def _pivot(
        self, directions: Mapping[int, int], accelerations_rad_s2: Sequence[float]
    ) -> tuple[int, int] | None:
        """Return the first joint whose assumed direction (0: held) is wrong, and another one."""
        if not directions:
            return None
        through_nm = self._transmitted_nm(
            *self._state_in_space(), accelerations_rad_s2, self.support
        )
        for joint, direction in directions.items():
            if direction:
                if direction * accelerations_rad_s2[joint] < 0.0:
                    return joint, 0
                continue
            spring = self._springs.get(joint)
            drive_nm = self._spring_nm(joint, spring) if spring else self.torques_nm[joint]
            excess_nm = drive_nm + self.passive_nm(joint) - through_nm[joint]
            is_pressed = excess_nm * self._pressed.get(joint, 0.0) > 0.0
            if fabs(excess_nm) > self._friction_nm.get(joint, 0.0) and not is_pressed:
                return joint, 1 if excess_nm > 0.0 else -1
        return None

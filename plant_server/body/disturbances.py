"""External loads on the body: pushes and wrenches of limited duration.

A push is a horizontal force at a segment's centre of mass. A wrench is a force and a moment at any
point of a segment, scaled by a stimulus that is sampled in the middle of each tick. The body only
needs the equivalent joint torques, so it does not depend on the kinds of disturbance. For the
motion of the support, see `plant_server.body.support`.
"""

from collections.abc import Sequence
from typing import NamedTuple, assert_never

from plant_server.body.linkage import Linkage
from protocol.arithmetic.functions import LIBM, Arithmetic, ordered_sum
from protocol.robot.events import Disturbance, Push, SidewaysPush, Wrench


class Contact(NamedTuple):
    """A force and a moment at a point of a segment, constant during a tick."""

    segment: int
    at_m: float
    """Distance from the segment's joint."""
    forward_n: float
    up_n: float
    moment_nm: float
    """Forward positive."""

    def torques_nm(self, chain: Linkage, angles_rad: Sequence[float]) -> list[float]:
        """Return the equivalent joint torques, J^T (force, moment), shape (n,)."""
        sin, cos = chain.arithmetic.sin, chain.arithmetic.cos
        torque_nm, torques_nm = self.moment_nm, [0.0] * chain.size
        thetas = list(chain.in_space(angles_rad))
        for i in chain.structure.path_to_ground(self.segment):
            theta = thetas[i]
            lever_m = self.at_m if i == self.segment else chain.segments[i].length_m
            torque_nm += lever_m * (self.forward_n * cos(theta) - self.up_n * sin(theta))
            torques_nm[i] = torque_nm
        return torques_nm

    def work_j(
        self, chain: Linkage, before_rad: Sequence[float], after_rad: Sequence[float]
    ) -> float:
        """Return the work done between two postures."""
        sin, cos = chain.arithmetic.sin, chain.arithmetic.cos
        work_j = theta = theta_after = 0.0
        for i in reversed(chain.structure.path_to_ground(self.segment)):
            theta += before_rad[i]
            theta_after += after_rad[i]
            lever_m = self.at_m if i == self.segment else chain.segments[i].length_m
            swing, rise = sin(theta_after) - sin(theta), cos(theta_after) - cos(theta)
            work_j += lever_m * (self.forward_n * swing + self.up_n * rise)
        return work_j + self.moment_nm * (theta_after - theta)


class ExternalLoads:
    """The external loads on a body of n segments, constant during a tick."""

    def __init__(
        self,
        forces_n: Sequence[float],
        contacts: Sequence[Contact] = (),
        left_forces_n: Sequence[float] = (),
    ) -> None:
        self.forces_n = list(forces_n)
        """Horizontal force at each segment's centre of mass, shape (n,), forward positive."""
        self.left_forces_n = list(left_forces_n) or [0.0] * len(self.forces_n)
        """The same to the left. Only a body with two legs can have these."""
        self.contacts = tuple(contacts)
        self.acting = any(self.forces_n) or any(left_forces_n) or len(self.contacts) > 0
        """Whether there is a non-zero push or any contact."""

    @property
    def forward_n(self) -> float:
        """Sum of the horizontal forces."""
        total_n = ordered_sum(self.forces_n)
        for contact in self.contacts:
            total_n += contact.forward_n
        return total_n

    @property
    def up_n(self) -> float:
        """Sum of the vertical forces."""
        total_n = 0.0
        for contact in self.contacts:
            total_n += contact.up_n
        return total_n

    def torques_nm(self, chain: Linkage, angles_rad: Sequence[float]) -> list[float]:
        """Return the equivalent joint torques, shape (n,). The ankle's angle is in space."""
        if not self.acting:
            return [0.0] * chain.size
        torques_nm = chain.push_torques_nm(angles_rad, self.forces_n)
        for contact in self.contacts:
            contact_nm = contact.torques_nm(chain, angles_rad)
            torques_nm = [a + b for a, b in zip(torques_nm, contact_nm, strict=True)]
        return torques_nm

    def work_j(
        self, chain: Linkage, before_rad: Sequence[float], after_rad: Sequence[float]
    ) -> float:
        """Return the work done between two postures, in the ankle's frame."""
        work_j = chain.push_work_j(before_rad, after_rad, self.forces_n)
        for contact in self.contacts:
            work_j += contact.work_j(chain, before_rad, after_rad)
        return work_j


class Disturbances:
    """The active pushes and wrenches. Loads on the same segment add up."""

    def __init__(self, segments: int, tick_s: float, arithmetic: Arithmetic = LIBM) -> None:
        self._arithmetic = arithmetic
        self._no_loads = ExternalLoads([0.0] * segments)
        self._tick_s = tick_s
        self._pushes: list[tuple[int, float, int, float]] = []
        """Segment, forward force in N, remaining ticks and force to the left in N."""
        self._wrenches: list[tuple[Wrench, int]] = []
        """Wrench and elapsed ticks."""

    def begin(self, disturbance: Disturbance) -> None:
        """Apply a disturbance from the next call of `next_loads`."""
        match disturbance:
            case Push(segment, force_n, ticks):
                left_n = disturbance.left_n if isinstance(disturbance, SidewaysPush) else 0.0
                self._pushes.append((segment, force_n, ticks, left_n))
            case Wrench():
                self._wrenches.append((disturbance, 0))
            case _:
                assert_never(disturbance)

    def next_loads(self) -> ExternalLoads:
        """Return the loads for one tick and advance by that tick."""
        if not (self._pushes or self._wrenches):
            return self._no_loads
        forces_n = [0.0] * len(self._no_loads.forces_n)
        left_forces_n = forces_n.copy()
        for segment, force_n, _ticks, left_n in self._pushes:
            forces_n[segment] += force_n
            left_forces_n[segment] += left_n
        self._pushes = [
            (segment, force_n, ticks - 1, left_n)
            for segment, force_n, ticks, left_n in self._pushes
            if ticks > 1
        ]
        contacts = self._next_contacts() if self._wrenches else ()
        return ExternalLoads(forces_n, contacts, left_forces_n)

    def _next_contacts(self) -> list[Contact]:
        """Return the wrenches' contacts for one tick and advance by that tick."""
        contacts, active = [], []
        for wrench, ticks in self._wrenches:
            stimulus = wrench.stimulus
            scale = stimulus.at((ticks + 0.5) * self._tick_s, self._arithmetic).value
            contacts.append(
                Contact(
                    wrench.link,
                    wrench.at_m,
                    scale * wrench.forward_n,
                    scale * wrench.up_n,
                    scale * wrench.moment_nm,
                )
            )
            end_s = stimulus.duration_s
            if (ticks + 1) * self._tick_s < end_s or stimulus.at(
                end_s, self._arithmetic
            ).value != 0.0:
                active.append((wrench, ticks + 1))
        self._wrenches = active
        return contacts

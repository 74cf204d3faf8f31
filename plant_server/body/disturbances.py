"""Disturbances: what acts on the body from outside, tick by tick: pushes and wrenches for a while.

A push is a horizontal force at a link's centre of mass. A wrench is a force and a moment at any
point of a link, times a stimulus: in each tick that is its value in the middle of the tick. What
the body stands on, and how that moves, is `plant_server.body.support`. The body asks for joint
torques alone, so it need not know what kinds of disturbance there are.
"""

from collections.abc import Sequence
from typing import NamedTuple, assert_never

from plant_server.body.linkage import Linkage
from protocol.arithmetic.functions import LIBM, Arithmetic, ordered_sum
from protocol.robot.events import Disturbance, Push, Wrench


class Contact(NamedTuple):
    """A force and a moment on a point of a link, the same throughout a tick."""

    link: int
    at_m: float
    """From the link's joint."""
    forward_n: float
    up_n: float
    moment_nm: float
    """Forward positive."""

    def torques_nm(self, chain: Linkage, angles_rad: Sequence[float]) -> list[float]:
        """Joint torques that would do the same, (n,): J^T of force and moment."""
        sin, cos = chain.arithmetic.sin, chain.arithmetic.cos
        torque_nm, torques_nm = self.moment_nm, [0.0] * chain.size
        thetas = list(chain.in_space(angles_rad))
        for i in chain.structure.way_down(self.link):
            theta = thetas[i]
            lever_m = self.at_m if i == self.link else chain.links[i].length_m
            torque_nm += lever_m * (self.forward_n * cos(theta) - self.up_n * sin(theta))
            torques_nm[i] = torque_nm
        return torques_nm

    def work_j(
        self, chain: Linkage, before_rad: Sequence[float], after_rad: Sequence[float]
    ) -> float:
        """Force times way, and moment times turn."""
        sin, cos = chain.arithmetic.sin, chain.arithmetic.cos
        work_j = theta = later = 0.0
        for i in reversed(chain.structure.way_down(self.link)):
            theta += before_rad[i]
            later += after_rad[i]
            lever_m = self.at_m if i == self.link else chain.links[i].length_m
            swing, rise = sin(later) - sin(theta), cos(later) - cos(theta)
            work_j += lever_m * (self.forward_n * swing + self.up_n * rise)
        return work_j + self.moment_nm * (later - theta)


class ExternalLoads:
    """What acts on a body of n links from outside, the same throughout a tick."""

    def __init__(self, forces_n: Sequence[float], contacts: Sequence[Contact] = ()) -> None:
        self.forces_n = list(forces_n)
        """Horizontal force on each link at its centre of mass, (n,), forward positive."""
        self.contacts = tuple(contacts)
        self.acting = any(self.forces_n) or len(self.contacts) > 0
        """Whether there is anything."""

    @property
    def forward_n(self) -> float:
        """All horizontal forces together."""
        total_n = ordered_sum(self.forces_n)
        for contact in self.contacts:
            total_n += contact.forward_n
        return total_n

    @property
    def up_n(self) -> float:
        """All vertical forces together."""
        total_n = 0.0
        for contact in self.contacts:
            total_n += contact.up_n
        return total_n

    def torques_nm(self, chain: Linkage, angles_rad: Sequence[float]) -> list[float]:
        """Joint torques that would do the same, (n,); the angles are those from the vertical."""
        torques_nm = chain.push_torques_nm(angles_rad, self.forces_n)
        for contact in self.contacts:
            more_nm = contact.torques_nm(chain, angles_rad)
            torques_nm = [a + b for a, b in zip(torques_nm, more_nm, strict=True)]
        return torques_nm

    def work_j(
        self, chain: Linkage, before_rad: Sequence[float], after_rad: Sequence[float]
    ) -> float:
        """What they do on the way from one posture to another, as seen from the ankle."""
        work_j = chain.push_work_j(before_rad, after_rad, self.forces_n)
        for contact in self.contacts:
            work_j += contact.work_j(chain, before_rad, after_rad)
        return work_j


class Disturbances:
    """Those under way on a body of some links; several on one link add up."""

    def __init__(self, links: int, tick_s: float, arithmetic: Arithmetic = LIBM) -> None:
        self._arithmetic = arithmetic
        self._none = ExternalLoads([0.0] * links)
        self._tick_s = tick_s
        self._pushes: list[tuple[int, float, int]] = []
        """Link, force in N, and how many ticks are left."""
        self._wrenches: list[tuple[Wrench, int]] = []
        """Each with how many ticks have passed."""

    def begin(self, disturbance: Disturbance) -> None:
        """Let one act from the next tick that passes."""
        match disturbance:
            case Push():
                self._pushes.append((disturbance.link, disturbance.force_n, disturbance.ticks))
            case Wrench():
                self._wrenches.append((disturbance, 0))
            case _:
                assert_never(disturbance)

    def next_loads(self) -> ExternalLoads:
        """Return what acts during a tick, which thereby has passed."""
        if not (self._pushes or self._wrenches):
            return self._none
        forces_n = [0.0] * len(self._none.forces_n)
        for link, force_n, _ticks in self._pushes:
            forces_n[link] += force_n
        self._pushes = [
            (link, force_n, ticks - 1) for link, force_n, ticks in self._pushes if ticks > 1
        ]
        if not self._wrenches:
            return ExternalLoads(forces_n)
        return ExternalLoads(forces_n, self._next_contacts())

    def _next_contacts(self) -> list[Contact]:
        """What wrenches do during a tick, which thereby has passed."""
        contacts, under_way = [], []
        for wrench, ticks in self._wrenches:
            stimulus = wrench.stimulus
            share = stimulus.at((ticks + 0.5) * self._tick_s, self._arithmetic).value
            contacts.append(
                Contact(
                    wrench.link,
                    wrench.at_m,
                    share * wrench.forward_n,
                    share * wrench.up_n,
                    share * wrench.moment_nm,
                )
            )
            end_s = stimulus.duration_s
            if (ticks + 1) * self._tick_s < end_s or stimulus.at(
                end_s, self._arithmetic
            ).value != 0.0:
                under_way.append((wrench, ticks + 1))
        self._wrenches = under_way
        return contacts

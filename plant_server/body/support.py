"""The support: what the foot stands on. It may tilt about the ankle, and move forward.

Joint angles count from the links, the ankle's from the support. In the frame of a support that is
tilted by phi and carried forward with the acceleration a, the equations of `Chain` hold with

    orientations   theta_0 = phi + q_0          rates   omega_0 = phi' + q'_0
    torques        tau + J^T (-m a) - M(q) (phi'', 0, ..., 0)

and give the joint accelerations q''; so no writing of the dynamics knows of a support. A foot that
is braked to the support turns with it, as q'_0 = 0.

The body has energy as seen from the ankle. Of that the support gives, in a second,

    P = tau_ankle phi' - p a        p: forward momentum of the body as seen from the ankle

tau_ankle is all that passes from the foot to the shank: motor, spring, damper, brake. (Who stands
beside sees the energy p V + m V^2 / 2 more, V the speed of the ankle, and the power F V for p a,
F what pulls at the ankle. It is the same account.)

Rule 1: a support that is `LEVEL` costs nothing, and adds nothing to any number.
Rule 2: at every tick the support is where its stimuli have it, with their rate. In between its
        angle and its way are the cubics that this leaves, so that a step of the integration sees
        polynomials, and whatever a stimulus does no acceleration is infinite.
"""

from collections.abc import Sequence
from operator import sub
from typing import NamedTuple

from plant_server.body.linkage import Linkage


class Support(NamedTuple):
    """How the support lies and moves at one moment, and by which cubics it goes on."""

    tilt_rad: float = 0.0
    """From the horizontal, forward (toes down) positive."""
    tilt_rad_s: float = 0.0
    tilt_rad_s2: float = 0.0
    tilt_rad_s3: float = 0.0
    translation_m: float = 0.0
    """Of the ankle, from where it was at first, forward positive."""
    translation_m_s: float = 0.0
    translation_m_s2: float = 0.0
    translation_m_s3: float = 0.0

    def ahead(self, time_s: float) -> "Support":
        """The support that much later."""
        tilt, translation = self[:4], self[4:]
        return Support(*_carried_on(*tilt, time_s), *_carried_on(*translation, time_s))

    def on_the_way_to(self, other: "Support", time_s: float) -> "Support":
        """This support, going on such that after a time it lies and moves as another does."""
        return Support(
            self.tilt_rad,
            self.tilt_rad_s,
            *_bent(self.tilt_rad, self.tilt_rad_s, other.tilt_rad, other.tilt_rad_s, time_s),
            self.translation_m,
            self.translation_m_s,
            *_bent(
                self.translation_m,
                self.translation_m_s,
                other.translation_m,
                other.translation_m_s,
                time_s,
            ),
        )

    def placed_as(self, other: "Support") -> "Support":
        """Where another is and as fast, with the accelerations of this one."""
        return Support(*other[:2], *self[2:4], *other[4:6], *self[6:])

    def angles_rad(self, joints_rad: Sequence[float]) -> list[float]:
        """Joint angles with that of the ankle from the vertical."""
        return [self.tilt_rad + joints_rad[0], *joints_rad[1:]]

    def rates_rad_s(self, joints_rad_s: Sequence[float]) -> list[float]:
        """Joint rates with that of the ankle in space."""
        return [self.tilt_rad_s + joints_rad_s[0], *joints_rad_s[1:]]

    def torques_nm(self, chain: Linkage, angles_rad: Sequence[float]) -> list[float]:
        """Joint torques of the inertia of a body that its support accelerates.

        The angles are those from the vertical.
        """
        forces_n = [-link.mass_kg * self.translation_m_s2 for link in chain.links]
        carried_nm = chain.push_torques_nm(angles_rad, forces_n)
        turned_nm = chain.impulses_nms(angles_rad, [self.tilt_rad_s2] + [0.0] * (chain.size - 1))
        return list(map(sub, carried_nm, turned_nm))

    def power_w(
        self,
        chain: Linkage,
        angles_rad: Sequence[float],
        rates_rad_s: Sequence[float],
        ankle_nm: float,
    ) -> float:
        """What it gives the body in a second; angle and rate of the ankle are those in space."""
        momentum = chain.momentum_kg_m_s(angles_rad, rates_rad_s)
        return ankle_nm * self.tilt_rad_s - momentum * self.translation_m_s2


LEVEL = Support()
"""Level and at rest, for good."""


def _carried_on(
    place: float, rate: float, acceleration: float, jerk: float, time_s: float
) -> tuple[float, float, float, float]:
    """A cubic that much later."""
    return (
        place + time_s * (rate + time_s * (0.5 * acceleration + time_s * jerk / 6.0)),
        rate + time_s * (acceleration + 0.5 * time_s * jerk),
        acceleration + time_s * jerk,
        jerk,
    )


def _bent(
    place: float, rate: float, to_place: float, to_rate: float, time_s: float
) -> tuple[float, float]:
    """Acceleration and jerk of the cubic that leads to another place and rate."""
    moved = (to_place - place) / time_s
    jerk = (6.0 * (rate + to_rate) - 12.0 * moved) / (time_s * time_s)
    return (to_rate - rate) / time_s - 0.5 * time_s * jerk, jerk

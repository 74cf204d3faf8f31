"""The support under the foot, which can tilt about the ankle and translate forward.

Joint angles are relative to the parent segment, and the ankle's to the support. In the frame of a
support with tilt phi and forward acceleration a, the equations of `Chain` hold with

    orientations   theta_0 = phi + q_0          rates   omega_0 = phi' + q'_0
    torques        tau + J^T (-m a) - M(q) (phi'', 0, ..., 0)

and give the joint accelerations q'', so the solvers do not depend on the support. M excludes the
ankle's rotor here, which a tilt does not turn. With a braked ankle, q'_0 = 0 and the first segment
turns with the support.

The body's energy is measured in the ankle's frame, in which the support delivers the power

    P = tau_ankle phi' - p a        p: forward momentum of the body relative to the ankle

tau_ankle is the total torque from the foot to the shank: motor, spring, damper and brake, less the
torque that accelerates the rotor. (The balance in a fixed frame is equivalent: the energy is larger
by p V + m V^2 / 2, and F V replaces -p a, where V is the ankle's velocity and F the force on it.)

Rule 1: the support `LEVEL` costs no time and changes no result.
Rule 2: at each tick the support has the position and rate given by its stimuli. Between ticks, tilt
        and translation follow the cubics that these define, so each integration step sees
        polynomials and no stimulus can cause an infinite acceleration.
"""

from collections.abc import Sequence
from operator import sub
from typing import NamedTuple

from plant_server.body.linkage import Linkage


class Support(NamedTuple):
    """The support's state at one instant, as the coefficients of two cubics in time."""

    tilt_rad: float = 0.0
    """Angle from the horizontal, forward (toes down) positive."""
    tilt_rad_s: float = 0.0
    tilt_rad_s2: float = 0.0
    tilt_rad_s3: float = 0.0
    translation_m: float = 0.0
    """Displacement of the ankle from its initial position, forward positive."""
    translation_m_s: float = 0.0
    translation_m_s2: float = 0.0
    translation_m_s3: float = 0.0

    def ahead(self, time_s: float) -> Support:
        """Return the state after `time_s`."""
        tilt, translation = self[:4], self[4:]
        return Support(*_advance_cubic(*tilt, time_s), *_advance_cubic(*translation, time_s))

    def towards(self, other: Support, time_s: float) -> Support:
        """Return this state with the cubics that reach the position and rate of `other`."""
        return Support(
            self.tilt_rad,
            self.tilt_rad_s,
            *_fit_cubic(self.tilt_rad, self.tilt_rad_s, other.tilt_rad, other.tilt_rad_s, time_s),
            self.translation_m,
            self.translation_m_s,
            *_fit_cubic(
                self.translation_m,
                self.translation_m_s,
                other.translation_m,
                other.translation_m_s,
                time_s,
            ),
        )

    def with_state_of(self, other: Support) -> Support:
        """Return the position and rate of `other` with this state's higher derivatives."""
        return Support(*other[:2], *self[2:4], *other[4:6], *self[6:])

    def angles_rad(self, joints_rad: Sequence[float]) -> list[float]:
        """Return the joint angles, with the ankle's measured from the vertical."""
        return [self.tilt_rad + joints_rad[0], *joints_rad[1:]]

    def rates_rad_s(self, joints_rad_s: Sequence[float]) -> list[float]:
        """Return the joint rates, with the ankle's measured in space."""
        return [self.tilt_rad_s + joints_rad_s[0], *joints_rad_s[1:]]

    def torques_nm(self, chain: Linkage, angles_rad: Sequence[float]) -> list[float]:
        """Return the inertial joint torques caused by the support's acceleration.

        The ankle's angle must be measured from the vertical.
        """
        forces_n = [-segment.mass_kg * self.translation_m_s2 for segment in chain.segments]
        translation_nm = chain.push_torques_nm(angles_rad, forces_n)
        tilt_nm = chain.impulses_nms(angles_rad, [self.tilt_rad_s2] + [0.0] * (chain.size - 1))
        if 0 in chain.rotors:
            tilt_nm[0] -= chain.rotors[0] * self.tilt_rad_s2
        return list(map(sub, translation_nm, tilt_nm))

    def power_w(
        self,
        chain: Linkage,
        angles_rad: Sequence[float],
        rates_rad_s: Sequence[float],
        ankle_nm: float,
    ) -> float:
        """Return the power delivered to the body. The ankle's angle and rate are in space."""
        momentum = chain.momentum_kg_m_s(angles_rad, rates_rad_s)
        return ankle_nm * self.tilt_rad_s - momentum * self.translation_m_s2


LEVEL = Support()
"""A support that stays level and at rest."""


def _advance_cubic(
    position: float, rate: float, acceleration: float, jerk: float, time_s: float
) -> tuple[float, float, float, float]:
    """Return a cubic's value and derivatives after `time_s`."""
    return (
        position + time_s * (rate + time_s * (0.5 * acceleration + time_s * jerk / 6.0)),
        rate + time_s * (acceleration + 0.5 * time_s * jerk),
        acceleration + time_s * jerk,
        jerk,
    )


def _fit_cubic(
    position: float, rate: float, to_position: float, to_rate: float, time_s: float
) -> tuple[float, float]:
    """Return the acceleration and jerk of the cubic that reaches a position and rate."""
    mean_rate = (to_position - position) / time_s
    jerk = (6.0 * (rate + to_rate) - 12.0 * mean_rate) / (time_s * time_s)
    return (to_rate - rate) / time_s - 0.5 * time_s * jerk, jerk

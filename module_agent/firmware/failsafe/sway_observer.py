"""The lowest board's estimate of the body's sway while data from above is missing (S29).

Dead reckoning mistakes every motion of the board's own segment for sway. That segment is light and
fast, and the servo's gains are too high for it. The observer therefore follows the body as one
linear inverted pendulum, with its mass m at (x, y), under the ankle torque tau. The ankle's rotor r
slows it to the pace of a pendulum of length l:

    x'' = (g x + tau / m) / l        l = y + r / (m y)

It also runs while the samples are complete. Its rate then follows the body's momentum, which is a
better start than the last measured rate. When the data ends, it first only predicts, because the
boards above are still coming to rest. Then the dead-reckoned position corrects it, slowly enough to
leave out the segment's own mode. A share of the dead-reckoned rate passes directly and damps that.
"""

from math import sqrt

from module_agent.firmware.sensing.kinematics import CarriedMass
from protocol.robot.hardware import GRAVITY_M_S2

PREDICTION_S = 0.15
BANDWIDTH = 2.0
"""The observer's double pole, as a multiple of the pendulum's own rate, sqrt(g / l)."""


class SwayObserver:
    """A Luenberger observer of the centre of mass, which must be above the joint."""

    def __init__(self, start: CarriedMass, tick_s: float, armature_kg_m2: float) -> None:
        self._x_m, self._x_m_s = start.x_m, start.x_m_s
        self._tick_s, self._armature_kg_m2 = tick_s, armature_kg_m2
        self.reckoned_s = 0.0
        """The time for which the samples have been dead-reckoned."""
        self.measured_x_m = start.x_m
        """The estimated position after the last sample that was not."""

    @property
    def predicting(self) -> bool:
        """Whether dead reckoning has begun, but does not correct the estimate yet."""
        return 0.0 < self.reckoned_s <= PREDICTION_S

    def end_prediction(self) -> None:
        """Let dead reckoning correct the estimate, because late data keeps its load up to date."""
        if self.predicting:
            self.reckoned_s = PREDICTION_S

    def update(self, supported: CarriedMass, torque_nm: float, *, reckoned: bool) -> None:
        """Advance by one tick, with a measured or a dead-reckoned sample."""
        tick_s, mass_kg = self._tick_s, supported.mass_kg
        length_m = supported.y_m + self._armature_kg_m2 / (mass_kg * supported.y_m)
        self.reckoned_s = self.reckoned_s + tick_s if reckoned else 0.0
        error_m = 0.0 if self.predicting else supported.x_m - self._x_m
        toppling_per_s2 = GRAVITY_M_S2 / length_m
        pole_per_s = BANDWIDTH * sqrt(toppling_per_s2)
        modelled_m_s2 = toppling_per_s2 * self._x_m + torque_nm / (mass_kg * length_m)
        correction_m_s2 = (pole_per_s * pole_per_s + toppling_per_s2) * error_m
        self._x_m_s += tick_s * (modelled_m_s2 + correction_m_s2)
        self._x_m += tick_s * (self._x_m_s + 2.0 * pole_per_s * error_m)
        if not reckoned:
            self.measured_x_m = self._x_m

    def capture_point_m(self, supported: CarriedMass) -> float:
        """Return the position over which the body would come to rest, after an `update`.

        The model lacks external forces, so a lasting one biases its rate. The correction by
        measured samples cancels that bias.
        """
        error_m = 0.0 if self.reckoned_s else supported.x_m - self._x_m
        moving_m = self._x_m_s * sqrt(supported.y_m / GRAVITY_M_S2)
        return self._x_m + moving_m + 2.0 * BANDWIDTH * error_m

    def corrected(self, reckoned: CarriedMass, rate_share: float) -> CarriedMass:
        """Move a dead-reckoned mass to the estimate, keeping a share of its own velocity."""
        x_m_s = self._x_m_s + rate_share * (reckoned.x_m_s - self._x_m_s)
        return reckoned._replace(x_m=self._x_m, x_m_s=x_m_s, y_m_s=0.0)

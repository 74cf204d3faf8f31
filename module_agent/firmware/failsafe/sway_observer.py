"""The lowest board's estimate of the body's sway while data from above is missing (S29).

Dead reckoning mistakes every motion of the board's own segment for sway. That segment is light and
fast, and the servo's gains are too high for it. The observer therefore follows the body as one
inverted pendulum of mass m and height h under the ankle torque tau:

    sway'' = (g / h) sway + tau / (m h^2)

It starts from the last sample. At first it only predicts, because the boards above are still coming
to rest. Then the dead-reckoned sway corrects it, slowly enough to leave out the segment's own mode.
A share of the dead-reckoned rate passes directly and damps that mode.
"""

from math import sqrt

from module_agent.firmware.body_view import AngleAndRate
from module_agent.firmware.kinematics import CarriedMass
from protocol.robot.hardware import GRAVITY_M_S2

PREDICTION_S = 0.15
BANDWIDTH = 1.5
"""The observer's double pole, as a multiple of the pendulum's own rate, sqrt(g / h)."""


class SwayObserver:
    """A Luenberger observer of the sway, which runs without corrections at first."""

    def __init__(self, start: AngleAndRate, tick_s: float) -> None:
        self._rad, self._rad_s = start
        self._tick_s = tick_s
        self._elapsed_s = 0.0

    @property
    def predicting(self) -> bool:
        """Whether the observer still ignores the dead-reckoned sway."""
        return self._elapsed_s <= PREDICTION_S

    def update(self, reckoned: CarriedMass, torque_nm: float, rate_share: float) -> CarriedMass:
        """Advance by one tick. Return the dead-reckoned mass, moved to the estimated sway."""
        mass_kg, x_m, y_m, _, _ = reckoned
        squared_m2 = x_m * x_m + y_m * y_m
        if squared_m2 == 0.0:
            return reckoned
        tick_s, reckoned_rad = self._tick_s, reckoned.sway_rad()
        self._elapsed_s += tick_s
        toppling_per_s2 = GRAVITY_M_S2 / sqrt(squared_m2)
        pole_per_s = BANDWIDTH * sqrt(toppling_per_s2)
        error_rad = 0.0 if self.predicting else reckoned_rad - self._rad
        modelled_rad_s2 = toppling_per_s2 * self._rad + torque_nm / (mass_kg * squared_m2)
        correction_rad_s2 = (pole_per_s * pole_per_s + toppling_per_s2) * error_rad
        self._rad_s += tick_s * (modelled_rad_s2 + correction_rad_s2)
        self._rad += tick_s * (self._rad_s + 2.0 * pole_per_s * error_rad)

        turn_rad = self._rad - reckoned_rad  # Small, so a first-order rotation suffices.
        x_m, y_m = x_m + y_m * turn_rad, y_m - x_m * turn_rad
        rad_s = self._rad_s + rate_share * (reckoned.sway_rad_s() - self._rad_s)
        return type(reckoned)(mass_kg, x_m, y_m, y_m * rad_s, -x_m * rad_s)

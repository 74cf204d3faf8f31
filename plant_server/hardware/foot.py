"""The built-in foot, which limits the ankle torque to the range in which it does not tip.

The foot is flat, massless and at the height of the ankle. An ankle torque tau and a vertical force
F put the centre of pressure -tau / F forward of the ankle. It must lie under the sole, between
`behind_m` behind the ankle and `ahead_m` ahead of it, so

    -F ahead  <=  tau  <=  F behind

Beyond these limits a real foot would rotate about its toes or heel. This one stays flat: the
motor's torque is clipped, and the plant records the interval as *tipping*. F is the force plate's
reading, the mean over the previous tick.
"""

from typing import NamedTuple

from plant_server.body.interface import SimulatedBody
from protocol.robot.hardware import FootSpec


class SoleState(NamedTuple):
    """The foot, for the native tick loop. By default it bears any torque."""

    limits: bool = False
    ahead_m: float = 0.0
    behind_m: float = 0.0
    tipping: bool = False


class Foot:
    """A sole that stays flat on the ground."""

    def __init__(self, spec: FootSpec) -> None:
        self._spec = spec
        self.tipping = False

    def export_state(self) -> SoleState:
        """Return the sole and whether it is tipping."""
        spec = self._spec
        return SoleState(
            limits=True, ahead_m=spec.ahead_m, behind_m=spec.behind_m, tipping=self.tipping
        )

    def limit_torque(self, motor_nm: float, body: SimulatedBody) -> float:
        """Clip the motor's torque so that its sum with the passive torque is within limits."""
        passive_nm = body.passive_nm(0)
        weight_n = max(body.force_plate(0)[0], 0.0)  # An unloaded foot transmits no torque.
        total_nm = motor_nm + passive_nm
        low_nm, high_nm = -weight_n * self._spec.ahead_m, weight_n * self._spec.behind_m
        self.tipping = not low_nm <= total_nm <= high_nm
        if not self.tipping:
            return motor_nm
        return min(max(total_nm, low_nm), high_nm) - passive_nm

    def idle(self) -> float:
        """Clear `tipping` and return the motor torque of an undriven ankle, 0."""
        self.tipping = False
        return 0.0

"""The paper's movement does not depend on the integration method."""

import numpy as np
import pytest
from numpy.typing import NDArray
from scipy.integrate import solve_ivp

from decmesh.launch.twin import Twin
from decmesh.scenario.load import load
from plant_server.body.body import Body


class AccurateBody(Body):
    """A body that is integrated over each step by an adaptive eighth-order method."""

    def _runge_kutta(self, step_s: float) -> None:
        size, torques = self.chain.size, self.torques_nm

        def slope(_: float, state: NDArray[np.float64]) -> list[float]:
            angles, rates = state[:size].tolist(), state[size:].tolist()
            return [*rates, *self.chain.accelerations_rad_s2(angles, rates, torques)]

        start = [*self.angles_rad, *self.rates_rad_s]
        solution = solve_ivp(
            slope, (0.0, step_s), start, method="DOP853", rtol=1e-13, atol=1e-15, first_step=step_s
        )
        end = solution.y[:, -1].tolist()
        self.angles_rad, self.rates_rad_s = end[:size], end[size:]


@pytest.mark.quick_cases(0)
@pytest.mark.slow
@pytest.mark.parametrize("elections", ["true", "false"])
def test_fixed_step_matches_an_adaptive_integrator(elections: str) -> None:
    """After 1 s and ten elections, every angle is accurate to 1e-9 rad.

    Two robots each close their own loop. Both hold torques over a tick, so only the integration
    within the tick differs. RK4's local error at 1 ms is about (20 rad/s h)^5 = 3e-9 of the change
    within a tick, and the controller damps the accumulated error. 1e-9 rad is a ten thousandth of
    the smallest value in the paper's table II, and a changed election result would be far larger.
    """
    scenario = load("paper", ["run.duration_s=1", f"election.enabled={elections}"])
    fixed, accurate = Twin(scenario), Twin(scenario)
    config = accurate.lockstep.plant.config
    accurate.lockstep.plant.body = AccurateBody(
        accurate.lockstep.plant.body.chain,
        initial_angles_rad=config.initial_angles_rad,
        tick_s=config.run.tick_s,
        substeps=1,
    )
    errors_rad = []
    for actual, reference in zip(fixed.run(), accurate.run(), strict=True):
        assert _enabled(fixed) == _enabled(accurate)
        differences = np.subtract(actual.angles_rad, reference.angles_rad)
        errors_rad.append(float(np.abs(differences).max()))
    ends = np.subtract(
        fixed.lockstep.plant.body.angles_rad, accurate.lockstep.plant.body.angles_rad
    )
    assert fixed.lockstep.plant.tick == accurate.lockstep.plant.tick == 1000
    assert max(errors_rad) > 0.0  # The two integrators do differ.
    assert max(*errors_rad, float(np.abs(ends).max())) < 1e-9


def _enabled(twin: Twin) -> list[bool]:
    return [board.enabled for board in twin.boards if board is not None]

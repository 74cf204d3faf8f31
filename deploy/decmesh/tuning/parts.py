"""The penalty for gains that work with a scenario's own parts, but not with ideal or typical ones.

It is a factor on the cost, so it does not change the ranking of the candidates that work with all.
"""

from math import inf, log1p

from decmesh.prediction.loop.cuts import fallback_stability
from decmesh.prediction.loop.parts import PARTS, with_parts
from decmesh.tuning.cost import PENALTY, loop_growth_per_s, screening_loop, simulate, trial_s
from decmesh.tuning.problems import run_problems
from protocol.robot.scenario import Scenario


def parts_penalty(scenario: Scenario) -> float:
    """Return the factor, which is 1 if the gains pass every check."""
    factor = 1.0
    for robot in (with_parts(scenario, parts) for parts in PARTS):
        if (growth_per_s := _growth_per_s(robot)) >= 0.0:
            # Squared, so that less growth outweighs a slower response.
            factor += PENALTY * (1.0 + log1p(growth_per_s)) ** 2
        elif robot != scenario and run_problems(simulate(robot, trial_s(robot))):
            factor += PENALTY
    return factor


def _growth_per_s(robot: Scenario) -> float:
    """Return the fastest growth within the gain margin or with a cut link."""
    if (loop := screening_loop(robot)) is None:
        return -inf
    if (nominal_per_s := loop_growth_per_s(loop)) >= 0.0:
        return nominal_per_s
    at_margin_per_s = loop_growth_per_s(loop, at_margin=True)
    cuts = fallback_stability(robot) if at_margin_per_s < 0.0 else ()
    rates_per_s = [cut.growth_per_s for cut in cuts if cut.growth_per_s is not None]
    return max([at_margin_per_s, *rates_per_s])

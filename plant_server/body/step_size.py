"""How many steps a tick needs, so that the integration follows the fastest motion of a body.

Near a posture the body obeys  M q'' + D q' + K q = tau  with springs and gravity in K and dampers
in D. A motion e^(lambda t) of it is multiplied, in a step h of the classical Runge-Kutta method, by

    R(x) = 1 + x + x^2/2 + x^3/6 + x^4/24        x = lambda h

where it should be by e^x: a share of x^5/120 is missing. After a time t the motion is wrong by
|lambda| t |x|^4 / 120 of itself. Three kinds of motion are looked at:

    of springs      for as long as the run, or until dampers have taken it away
    of gravity      until the body lies, or its boards have caught it
    damped down     |x| <= 1, well within the region of stability, which ends at 2.78

What is damped down is over after a few steps, and as the method keeps linear invariants, here
lambda q + q', the angle that is left of it is right however long they are.

No eigenvalue is computed. For each motion, with its shape as v, v*(lambda^2 M + lambda D + K)v = 0,
so the largest quotients v*Dv / v*Mv and v*Kv / v*Mv bound all of them (Rayleigh). Joints that are
braked together take shapes away and add none, so the bound holds for them too. Joints move each
other most when the body is straight, which it is at upright; the posture at the start is looked at
besides. The foot and the motors hold their torques through a tick, and so have no part in this.
"""

from collections.abc import Callable, Iterator, Sequence
from math import ceil, e, inf, sqrt
from operator import mul
from typing import Literal, NamedTuple

from plant_server.body.articulated import chain_of
from plant_server.body.linkage import Linkage
from protocol.arithmetic.functions import LIBM, Arithmetic, ordered_sum
from protocol.robot.hardware import GRAVITY_M_S2, Segment
from protocol.robot.structure import Structure

ERROR_MAX = 2e-5
"""Of a motion's largest excursion. The result of a run keeps within 1e-4 of the exact one: what the
boards make of an error of the body may be larger than it is."""
DAMPED_MAX = 1.0
"""|x| of what is damped down: R(-1) is 0.375, and e^-1 is 0.368."""
FALL_RAD = 10.0
"""How far the phase of a motion under gravity goes before it lies or is caught."""
ITERATIONS_MAX = 60
"""Of the power method, whose quotients grow towards the largest."""
CLOSE = 5e-3
"""It ends where they hardly grow any more: the fourth root of what is left counts."""

Cause = Literal["stiffness", "damping", "gravity"]
Resistance = Callable[[Sequence[float]], list[float]]
"""From joint angles, or rates, to the joint torques that act against them."""


class Element(NamedTuple):
    """A spring and a damper in a joint. What comes second in a joint acts beside the first or not.

    So a joint's own are first, and then those that stand in for a board.
    """

    joint: int
    stiffness_nm_rad: float
    damping_nm_s_rad: float


class Fastest(NamedTuple):
    """The largest quotient v*Kv / v*Mv of any shape v, and the joint that has most part in it."""

    quotient: float
    joint: int


class StepDemand(NamedTuple):
    """What the most demanding motion asks of the steps."""

    steps_per_s: float
    cause: Cause
    joint: int
    """Which joint takes the greatest part in it."""
    rate_rad_s: float
    """How fast it is: |lambda|."""

    def substeps(self, tick_s: float) -> int:
        """How many steps a tick needs."""
        return max(1, ceil(self.steps_per_s * tick_s))


def step_demand(
    links: Sequence[Segment],
    elements: Sequence[Element],
    *,
    initial_angles_rad: Sequence[float],
    duration_s: float,
    structure: Structure | None = None,
    arithmetic: Arithmetic = LIBM,
) -> StepDemand:
    """Say how short a step the body needs, whichever of the elements act."""
    chain = chain_of(links, 0.0, structure, arithmetic)  # Its accelerations are M^-1 tau.
    upright = [0.0] * chain.size
    postures = [upright] if list(initial_angles_rad) == upright else [upright, initial_angles_rad]
    demands = [
        demand
        for angles_rad in postures
        for demand in _demands(chain, angles_rad, elements, duration_s)
    ]
    return max(demands, key=lambda demand: demand.steps_per_s)


def _demands(
    chain: Linkage, angles_rad: Sequence[float], elements: Sequence[Element], duration_s: float
) -> Iterator[StepDemand]:
    """What motions near one posture ask for, each of its kind."""
    size = chain.size
    stiffness, damping = [0.0] * size, [0.0] * size
    for joint, stiffness_nm_rad, damping_nm_s_rad in elements:
        stiffness[joint] += stiffness_nm_rad
        damping[joint] += damping_nm_s_rad
    falling = _fastest(chain, angles_rad, _weight(chain))
    sprung = _fastest(chain, angles_rad, lambda shape: list(map(mul, stiffness, shape)))
    damped = _fastest(chain, angles_rad, lambda shape: list(map(mul, damping, shape)))
    rate = sqrt(falling.quotient)
    yield _demand(chain, "gravity", falling.joint, rate, FALL_RAD)
    rate = sqrt(sprung.quotient)
    yield _demand(
        chain, "stiffness", sprung.joint, rate, min(rate * duration_s, _turns(elements, rate))
    )
    half = 0.5 * damped.quotient
    rate = half + sqrt(half * half + sprung.quotient) if half else 0.0
    yield StepDemand(rate / DAMPED_MAX, "damping", damped.joint, rate)


def _demand(
    chain: Linkage, cause: Cause, joint: int, rate_rad_s: float, phase_rad: float
) -> StepDemand:
    """Steps such that the phase, when it has gone so far, is wrong by `ERROR_MAX` at most."""
    steps_per_s = rate_rad_s * chain.arithmetic.fourth_root(phase_rad / (120.0 * ERROR_MAX))
    return StepDemand(steps_per_s, cause, joint, rate_rad_s)


def _turns(elements: Sequence[Element], rate_rad_s: float) -> float:
    """Phase of a motion of springs times what the dampers have left of it, at its greatest.

    Where each joint has k <= r d, v*Dv >= v*Kv / r, and so Re lambda <= -|lambda|^2 / 2r.
    """
    together: dict[int, list[tuple[float, float]]] = {}
    for joint, stiffness, damping in elements:
        ways = together.setdefault(joint, [])
        ways += [(k + stiffness, d + damping) for k, d in ways or [(0.0, 0.0)]]
    ratios = [k / d if d else inf for ways in together.values() for k, d in ways if k]
    return 2.0 * max(ratios, default=0.0) / (e * rate_rad_s) if rate_rad_s else 0.0


def _fastest(chain: Linkage, angles_rad: Sequence[float], resistance: Resistance) -> Fastest:
    """Find the shape that K moves most, as M^-1 K turns any other into it (the power method)."""
    still = [0.0] * chain.size
    shape = [(1.0 + i / chain.size) * (-1.0 if i % 2 else 1.0) for i in range(chain.size)]
    quotient = 0.0
    for _ in range(ITERATIONS_MAX):
        torques = resistance(shape)
        scale = ordered_sum(map(mul, shape, torques))
        if scale <= 0.0:
            break
        moved = chain.accelerations_rad_s2(angles_rad, still, torques)
        before, quotient = quotient, ordered_sum(map(mul, moved, torques)) / scale
        largest = max(map(abs, moved))
        shape = [part / largest for part in moved]
        if quotient - before <= CLOSE * quotient:
            break
    parts = list(map(mul, shape, resistance(shape)))
    return Fastest(quotient, parts.index(max(parts)))


def _weight(chain: Linkage) -> Resistance:
    """What gravity does near upright, where it does most, as if it drew the links back."""
    weights = [
        GRAVITY_M_S2 * (chain.arithmetic.hypot(moment, ahead) if ahead else moment)
        for moment, ahead in zip(chain.moments_kg_m, chain.ahead_kg_m, strict=True)
    ]

    def torques_nm(shape: Sequence[float]) -> list[float]:
        return chain.structure.gathered(list(map(mul, weights, chain.in_space(shape))))

    return torques_nm

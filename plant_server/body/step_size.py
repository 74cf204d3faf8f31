"""The number of integration steps per tick needed to resolve a body's fastest mode.

Near a posture the body obeys  M q'' + D q' + K q = tau,  with springs and gravity in K and dampers
in D. A step h of the classical Runge-Kutta method multiplies a mode e^(lambda t) by

    R(x) = 1 + x + x^2/2 + x^3/6 + x^4/24        x = lambda h

instead of e^x, a relative error of x^5/120. After a time t the relative error of the mode is
|lambda| t |x|^4 / 120. Three kinds of mode limit the step:

    spring modes      accurate for the whole run, or until damping has removed them
    gravity modes     accurate until the body has fallen or the boards have caught it
    overdamped modes  |x| <= 1, well within the stability region, which ends at 2.78

An overdamped mode decays within a few steps. The method preserves linear invariants, here
lambda q + q', so the remaining angle is correct for any such step.

No eigenvalues are computed. Each mode with shape v satisfies v*(lambda^2 M + lambda D + K)v = 0, so
the largest Rayleigh quotients v*Dv / v*Mv and v*Kv / v*Mv bound all modes. Braking a joint only
removes shapes, so the bounds still hold. The joints are most strongly coupled when the body is
straight, so the upright posture is examined, as well as the initial one. The foot and the motors
hold their torques constant during a tick and do not affect the step.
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
"""The allowed error, relative to a mode's amplitude.

The boards can amplify an error of the body; this keeps a run within 1e-4 of the exact result.
"""
DAMPED_MAX = 1.0
"""The largest |x| for overdamped modes: R(-1) is 0.375, and e^-1 is 0.368."""
FALL_RAD = 10.0
"""The phase |lambda| t that a gravity mode reaches before the body falls or is caught."""
ITERATIONS_MAX = 60
"""Iteration limit of the power method, whose quotients rise towards the largest."""
TOLERANCE = 5e-3
"""Relative growth at which the power method stops. Step counts need little precision."""

Cause = Literal["stiffness", "damping", "gravity"]
Resistance = Callable[[Sequence[float]], list[float]]
"""A map from joint angles or rates to the opposing joint torques."""


class Element(NamedTuple):
    """A spring and a damper in a joint.

    The first element of a joint always acts; later ones may act in parallel with it. So list the
    built-in elements before those that replace a motor.
    """

    joint: int
    stiffness_nm_rad: float
    damping_nm_s_rad: float


class FastestMode(NamedTuple):
    """The largest quotient v*Kv / v*Mv of any shape v, and the joint that contributes most."""

    quotient: float
    joint: int


class StepDemand(NamedTuple):
    """The step rate that a mode requires."""

    steps_per_s: float
    cause: Cause
    joint: int
    """The joint that contributes most to the mode."""
    rate_rad_s: float
    """The mode's |lambda|."""

    def substeps(self, tick_s: float) -> int:
        """Return the number of steps that a tick needs."""
        return max(1, ceil(self.steps_per_s * tick_s))


def step_demand(
    segments: Sequence[Segment],
    elements: Sequence[Element],
    *,
    initial_angles_rad: Sequence[float],
    duration_s: float,
    structure: Structure | None = None,
    arithmetic: Arithmetic = LIBM,
) -> StepDemand:
    """Return the step rate that the body needs, for any combination of active elements."""
    chain = chain_of(segments, 0.0, structure, arithmetic)  # Accelerations are M^-1 tau.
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
    """Yield the step rate required by each kind of mode near one posture."""
    size = chain.size
    stiffness, damping = [0.0] * size, [0.0] * size
    for joint, stiffness_nm_rad, damping_nm_s_rad in elements:
        stiffness[joint] += stiffness_nm_rad
        damping[joint] += damping_nm_s_rad
    gravity_mode = _fastest_mode(chain, angles_rad, _gravity_stiffness(chain))
    spring_mode = _fastest_mode(chain, angles_rad, lambda shape: list(map(mul, stiffness, shape)))
    damped_mode = _fastest_mode(chain, angles_rad, lambda shape: list(map(mul, damping, shape)))
    rate = sqrt(gravity_mode.quotient)
    yield _demand(chain, "gravity", gravity_mode.joint, rate, FALL_RAD)
    rate = sqrt(spring_mode.quotient)
    yield _demand(
        chain,
        "stiffness",
        spring_mode.joint,
        rate,
        min(rate * duration_s, _damped_phase_rad(elements, rate)),
    )
    half = 0.5 * damped_mode.quotient
    rate = half + sqrt(half * half + spring_mode.quotient) if half else 0.0
    yield StepDemand(rate / DAMPED_MAX, "damping", damped_mode.joint, rate)


def _demand(
    chain: Linkage, cause: Cause, joint: int, rate_rad_s: float, phase_rad: float
) -> StepDemand:
    """Return the step rate that keeps the error within `ERROR_MAX` up to `phase_rad`."""
    steps_per_s = rate_rad_s * chain.arithmetic.fourth_root(phase_rad / (120.0 * ERROR_MAX))
    return StepDemand(steps_per_s, cause, joint, rate_rad_s)


def _damped_phase_rad(elements: Sequence[Element], rate_rad_s: float) -> float:
    """Return the maximum over time of a spring mode's phase times its remaining amplitude.

    If every joint has k <= r d, then v*Dv >= v*Kv / r, and so Re lambda <= -|lambda|^2 / 2r.
    """
    by_joint: dict[int, list[tuple[float, float]]] = {}
    for joint, stiffness, damping in elements:
        combinations = by_joint.setdefault(joint, [])
        combinations += [(k + stiffness, d + damping) for k, d in combinations or [(0.0, 0.0)]]
    ratios = [
        k / d if d else inf for combinations in by_joint.values() for k, d in combinations if k
    ]
    return 2.0 * max(ratios, default=0.0) / (e * rate_rad_s) if rate_rad_s else 0.0


def _fastest_mode(
    chain: Linkage, angles_rad: Sequence[float], resistance: Resistance
) -> FastestMode:
    """Find the fastest mode by the power method on M^-1 K."""
    zeros = [0.0] * chain.size
    shape = [(1.0 + i / chain.size) * (-1.0 if i % 2 else 1.0) for i in range(chain.size)]
    quotient = 0.0
    for _ in range(ITERATIONS_MAX):
        torques = resistance(shape)
        scale = ordered_sum(map(mul, shape, torques))
        if scale <= 0.0:
            break
        response = chain.accelerations_rad_s2(angles_rad, zeros, torques)
        previous, quotient = quotient, ordered_sum(map(mul, response, torques)) / scale
        largest = max(map(abs, response))
        if not largest:  # The resistance is so weak that its effect underflows.
            break
        shape = [part / largest for part in response]
        if quotient - previous <= TOLERANCE * quotient:
            break
    contributions = list(map(mul, shape, resistance(shape)))
    return FastestMode(quotient, contributions.index(max(contributions)))


def _gravity_stiffness(chain: Linkage) -> Resistance:
    """Return gravity's stiffness near upright, its maximum, with the sign of a spring."""
    weights = [
        GRAVITY_M_S2 * (chain.arithmetic.hypot(moment, ahead) if ahead else moment)
        for moment, ahead in zip(chain.moments_kg_m, chain.ahead_kg_m, strict=True)
    ]

    def torques_nm(shape: Sequence[float]) -> list[float]:
        return chain.structure.subtree_sums(list(map(mul, weights, chain.in_space(shape))))

    return torques_nm

"""The lumped delay and the damping of an imported robot, from its linear model.

A joint needs about K_d > K_p * delay to be damped at all, and K_d < inertia / delay to avoid
chatter. Light segments under a heavy trunk therefore need a short delay. The longest of
`DELAYS_MS` that works is chosen, because it demands least of the hardware.

A mode of angular frequency w must decay at DECAY / T + DAMPING_RATIO * w, at both ends of the gain
margin. T is the body's time scale, sqrt(inertia about the lowest joint / (m g h)). The *reserve* of
a mode is its decay rate divided by this requirement. For each delay, a pattern search over the
joints' K_d maximises a soft minimum of the reserves, so that the slow sway of the whole body does
not hide the fast modes. The integrals are left out, because their modes do not depend on K_d.

A joint's own damper D adds a slow mode with a time constant of about D / K_p, which no K_d can
shorten. The result is therefore accepted against the longest of these, if that exceeds T.
"""

from collections.abc import Callable, Sequence
from math import sqrt
from typing import NamedTuple

import numpy as np
from msgspec import structs
from scipy.special import logsumexp

from decmesh.stability.closed_loop import ClosedLoop
from decmesh.stability.damping import MARGIN
from decmesh.stability.gains import load_stiffness_nm_rad, with_upright_gains
from decmesh.stability.switched import switched_stability
from decmesh.tabular.columns import Floats
from protocol.robot.scenario import Scenario

DELAYS_MS = (10.0, 5.0, 4.0, 3.0, 2.0, 1.0)
DAMPING_MAX = 0.9
"""The largest K_d/K_p, in units of the body's time scale."""
DECAY, DAMPING_RATIO = 0.1, 0.03
CROSSOVERS_RAD = (0.1, 0.2, 0.4, 0.8)
"""Starting points: the crossover frequency of each joint's rate loop times the delay."""
STEPS = (2.0, 1.4, 1.15)
"""Factors by which the search changes one K_d, from coarse to fine."""
IMPROVEMENT_MIN = 0.005
WORK_MAX = 1.5e6
"""Limit for one delay, in squared states per candidate. It bounds the time for long chains."""


class Servos(NamedTuple):
    """The settings that the search chooses."""

    delay_ms: float
    damping_s: tuple[float, ...]
    """K_d/K_p of each joint."""


class ServoChoice(NamedTuple):
    """The best settings found, and their quality."""

    servos: Servos
    reserve: float
    """The smallest reserve of any mode; negative if one grows within the gain margin."""
    accepted: bool
    """Whether the reserve is at least 1 and the loop is not unstable with elections."""


def choose_servos(
    body: Scenario, build: Callable[[Servos], Scenario], delays_ms: Sequence[float]
) -> ServoChoice:
    """Return the first delay that is accepted, with its damping, or else the best attempt.

    `build` returns the scenario `body` with other servos.
    """
    scale_s = _time_scale_s(body)
    max_damping_s, attempts = DAMPING_MAX * scale_s, []
    loads = zip(body.boards, load_stiffness_nm_rad(body.boards), strict=True)
    slowest_s = max(
        scale_s, *(board.passive.damping_nm_s_rad / load for board, load in loads if load)
    )
    for delay_ms in delays_ms:
        start = Servos(delay_ms, (max_damping_s,) * len(body.boards))
        loop = ClosedLoop(_without_integrals(build(start)))
        factors = _best_factors(loop, scale_s)
        reserve = float(_reserves(loop, factors, slowest_s).min())
        servos = Servos(
            delay_ms, tuple(float(f"{max_damping_s * factor:.3g}") for factor in factors)
        )
        if reserve >= 1.0 and switched_stability(build(servos)).stable is not False:
            return ServoChoice(servos, reserve, accepted=True)
        attempts.append(ServoChoice(servos, reserve, accepted=False))
    # A negligible gain does not justify a shorter delay.
    return max(attempts, key=lambda attempt: round(min(attempt.reserve, 1.0), 1))


def _time_scale_s(body: Scenario) -> float:
    inertia_kg_m2 = height_m = 0.0
    for segment in (board.link for board in body.boards):
        inertia_kg_m2 += segment.inertia_kg_m2 + segment.mass_kg * (height_m + segment.com_m) ** 2
        height_m += segment.length_m
    return sqrt(inertia_kg_m2 / load_stiffness_nm_rad(body.boards)[0])


def _without_integrals(scenario: Scenario) -> Scenario:
    upright = with_upright_gains(scenario)
    boards = tuple(
        structs.replace(board, servo=structs.replace(board.servo, ki_nm_rad_s=0.0))
        for board in upright.boards
    )
    return structs.replace(upright, boards=boards)


def _best_factors(loop: ClosedLoop, scale_s: float) -> Floats:
    """Return a factor of at most 1 for each joint's K_d, (n,)."""

    def cost(factors: Floats) -> float:
        return float(logsumexp(-_reserves(loop, factors, scale_s)))

    per_tick = np.diag(loop.servo_rows(loop.modes[0]).damping @ loop.plant.torques)
    crossovers_rad = np.abs(per_tick) * loop.tuning.delay_ticks
    best = min(
        (target_rad / np.maximum(crossovers_rad, target_rad) for target_rad in CROSSOVERS_RAD),
        key=cost,
    )
    best_cost, candidates, unit = cost(best), WORK_MAX / loop.states**2, np.eye(len(best))
    for step in STEPS:
        improved = True
        while improved:
            improved = False
            for direction in (*unit, *-unit):
                tried = np.minimum(best * step**direction, 1.0)
                if candidates <= 0 or np.array_equal(tried, best):
                    continue
                candidates -= 1
                if (tried_cost := cost(tried)) < best_cost - IMPROVEMENT_MIN:
                    best, best_cost, improved = tried, tried_cost, True
    return best


def _reserves(loop: ClosedLoop, factors: Floats, scale_s: float) -> Floats:
    """Return the reserve of every mode at both ends of the gain margin."""
    nominal = loop.tuning._replace(dampings=factors)
    ends = [nominal._replace(gains=gain * nominal.gains) for gain in (MARGIN, 1.0 / MARGIN)]
    values = np.linalg.eigvals([loop.step(loop.modes[0], end) for end in ends]).ravel()
    poles_per_s = np.log(values[values != 0.0].astype(complex)) / loop.scenario.run.tick_s
    needed_per_s = DECAY / scale_s + DAMPING_RATIO * np.abs(poles_per_s.imag)
    reserves: Floats = -poles_per_s.real / needed_per_s
    return reserves

"""Choose each joint's K_d, and if necessary its K_p, from the linear model.

A mode of angular frequency w must decay at DECAY / T + DAMPING_RATIO * w, at both ends of the gain
margin, with ideal and with typical parts. T is the body's time scale, sqrt(inertia about the lowest
joint / (m g h)). The *reserve* of a mode is its decay rate divided by this requirement. A pattern
search maximises a soft minimum of the reserves, so that the slow sway of the whole body does not
hide the fast modes. The integrals are left out, because their modes do not depend on K_d.

A joint's own damper D adds a slow mode with a time constant of about D / K_p, which no K_d can
shorten, and a heavy rotor slows its joint. The result is therefore rated against the longest of
these times, if that exceeds T.

With a cut link, the modes only have to decay, at the nominal gains.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from math import inf, sqrt

import numpy as np
from msgspec import structs

from decmesh.prediction.loop.closed_loop import ClosedLoop, Tuning
from decmesh.prediction.loop.cuts import cut_loops
from decmesh.prediction.loop.linear_plant import LinearPlant, linear_plant
from decmesh.prediction.loop.parts import PARTS, Parts, with_parts
from decmesh.tabular.columns import Floats
from protocol.robot.gains import load_stiffness_nm_rad, with_upright_gains
from protocol.robot.scenario import Scenario

MARGIN = 1.25
"""The loop must stay stable with all gains multiplied or divided by this factor."""
DECAY, DAMPING_RATIO = 0.1, 0.03
DAMPING_MAX = 0.9
"""The largest K_d/(m g h), in units of the body's time scale, or of the joint's if longer."""
STIFFNESS_RANGE = (0.4, 2.0)
"""The range of K_p/(m g h)."""
PREFERENCE = 0.1
"""Reserve that justifies a factor of e less K_d, or between K_p and m g h.

A joint with little K_d relies on the damping of other joints, which it loses when they saturate.
"""
CROSSOVERS_RAD = (0.05, 0.1, 0.2, 0.4, 0.8)
"""Starting points: the crossover frequency of each joint's rate loop times the delay."""
STEPS = (2.0, 1.4, 1.15)
"""Factors by which the search changes a gain, from coarse to fine."""
IMPROVEMENT_MIN = 0.005
HOPELESS_COST = 5.0
"""Finer steps do not stabilise a loop whose reserve is this far below zero."""
VARIATIONS, VARIATION_FACTOR = 24, 2.5
WORK_MAX = 5e6
"""Limit for one search, in squared states per loop solved. It bounds the time for long chains."""


def growth_at_margin_per_s(loop: ClosedLoop, tuning: Tuning) -> float:
    """Return the largest growth rate at the nominal gains and at both ends of the gain margin."""
    ends = [tuning._replace(gains=gain * tuning.gains) for gain in (1.0 / MARGIN, 1.0, MARGIN)]
    return max(loop.worst(end).growth_per_s for end in ends)


def _time_scales_s(chain: Scenario) -> Floats:
    """Return the time scale of each joint with its rotor and the rigid body above it, (n,)."""
    segments, scales_s = [board.link for board in chain.boards], []
    for i, load_nm_rad in enumerate(load_stiffness_nm_rad(chain.boards)):
        inertia_kg_m2, height_m = segments[i].armature_kg_m2, 0.0
        for part in segments[i:]:
            inertia_kg_m2 += part.inertia_kg_m2 + part.mass_kg * (height_m + part.com_m) ** 2
            height_m += part.length_m
        scales_s.append(sqrt(inertia_kg_m2 / load_nm_rad))
    return np.array(scales_s)


@dataclass(frozen=True)
class _KnownLoop(ClosedLoop):
    """A loop whose plant is linearised once for all gains."""

    connected: LinearPlant

    @cached_property
    def plant(self) -> LinearPlant:
        """The linearised robot without its servos."""
        return self.connected


class DampingSearch:
    """The search for one chain and one delay.

    Gains are arrays of shape (2, n): each joint's K_d in seconds and its K_p, both over m g h.
    """

    def __init__(self, chain: Scenario, parts: Sequence[Parts] = PARTS) -> None:
        # Most candidates fail with typical parts, so these are tried first.
        robots = [with_parts(chain, each) for each in reversed(parts)]
        self._loops = [_KnownLoop(with_upright_gains(r), linear_plant(r)) for r in robots]
        self._cuts = [loop for robot in robots for loop in cut_loops(robot, robot)]
        self._loads_nm_rad = np.array(load_stiffness_nm_rad(chain.boards))
        scales_s = _time_scales_s(chain)
        dampers = np.array([board.passive.damping_nm_s_rad for board in chain.boards])
        self._scale_s, self._work = float(scales_s[0]), 0
        self._slowest_s = float(max(*scales_s, *(dampers / self._loads_nm_rad)))
        self._damping_max_s: Floats = DAMPING_MAX * np.maximum(scales_s, self._scale_s)

    def reserve(self, gains: Floats) -> float:
        """Return the smallest reserve of the connected robot; 1 meets the requirement."""
        return min(float(each.min()) for each in self._reserves(gains, self._slowest_s, cuts=False))

    def initial(self) -> Floats:
        """Return the best starting point, with K_p = m g h."""
        ones = np.ones(len(self._loads_nm_rad))
        best, best_cost = np.array([self._damping_max_s, ones]), inf
        loop = self._with_gains(self._loops[-1], best)
        per_tick = np.diag(loop.servo_rows(loop.modes[0]).damping @ loop.plant.torques)
        crossovers_rad = np.abs(per_tick) * loop.tuning.delay_ticks
        for target_rad in CROSSOVERS_RAD:
            damping_s = self._damping_max_s * target_rad / np.maximum(crossovers_rad, target_rad)
            gains = np.array([damping_s, ones])
            if (cost := self._cost(gains, best_cost, cuts=False)) < best_cost:
                best, best_cost = gains, cost
        return best

    def improved(self, start: Floats, *, stiffness: bool, cuts: bool) -> Floats:
        """Search from `start`. The flags let K_p vary too, and include every cut link."""
        self._work, best = 0, self._bounded(start)
        best_cost, directions = self._cost(best, inf, cuts=cuts), _directions(start, stiffness)
        for step in STEPS:
            improved = True
            while improved:
                improved = False
                for direction in directions:
                    tried = self._bounded(best * step**direction)
                    if self._work >= WORK_MAX or np.array_equal(tried, best):
                        continue
                    to_beat = best_cost - IMPROVEMENT_MIN
                    if (cost := self._cost(tried, to_beat, cuts=cuts)) < to_beat:
                        best, best_cost, improved = tried, cost, True
            if best_cost > HOPELESS_COST:
                break
        return best

    def variations(self, gains: Floats) -> Iterator[Floats]:
        """Yield seeded random changes of the K_d that still meet the requirement.

        K_d amplifies sensor noise, so those with the least come first.
        """
        shape = (VARIATIONS, *gains.shape)
        exponents = np.random.default_rng(0).uniform(-1.0, 1.0, shape) * [[1.0], [0.0]]
        changed = map(self._bounded, gains * VARIATION_FACTOR**exponents)
        for varied in sorted(changed, key=lambda each: float(each[0] @ self._loads_nm_rad)):
            if self.reserve(varied) >= 1.0:
                yield varied

    def _bounded(self, gains: Floats) -> Floats:
        return np.array(
            [np.minimum(gains[0], self._damping_max_s), gains[1].clip(*STIFFNESS_RANGE)]
        )

    def _cost(self, gains: Floats, to_beat: float, *, cuts: bool) -> float:
        """Return the negative soft minimum of the reserves, or stop once it exceeds `to_beat`."""
        preferred = np.array([self._damping_max_s, np.ones(gains.shape[1])])
        cost, changes = -inf, PREFERENCE * float(np.abs(np.log(gains / preferred)).sum())
        for reserves in self._reserves(gains, self._scale_s, cuts=cuts):
            cost = float(np.logaddexp.reduce(-reserves, initial=cost))
            if cost + changes >= to_beat:
                break
        return cost + changes

    def _reserves(self, gains: Floats, scale_s: float, *, cuts: bool) -> Iterator[Floats]:
        """Yield the reserves of all modes, loop by loop."""
        for connected in self._loops:
            loop = self._with_gains(connected, gains)
            for factor in (MARGIN, 1.0 / MARGIN):
                yield self._loop_reserves(loop, factor, scale_s)
        for cut in self._cuts if cuts else ():
            yield 1.0 + self._loop_reserves(self._with_gains(cut, gains), 1.0, scale_s)

    def _loop_reserves(self, loop: ClosedLoop, factor: float, scale_s: float) -> Floats:
        tuning = loop.tuning._replace(gains=factor * loop.tuning.gains)
        values = np.linalg.eigvals(loop.step(loop.modes[0], tuning))
        self._work += len(values) ** 2
        poles_per_s = np.log(values[values != 0.0].astype(complex)) / loop.scenario.run.tick_s
        needed_per_s = DECAY / scale_s + DAMPING_RATIO * np.abs(poles_per_s.imag)
        reserves: Floats = -poles_per_s.real / needed_per_s
        return reserves

    def _with_gains(self, loop: ClosedLoop, gains: Floats) -> ClosedLoop:
        """Return the loop with these gains and without integrals."""
        boards, (kds, kps) = [], (gains * self._loads_nm_rad).tolist()
        for board, kd, kp in zip(loop.scenario.boards, kds, kps, strict=True):
            servo = structs.replace(
                board.servo, kp_nm_rad=kp, kd_nm_s_rad=kd, ki_nm_rad_s=0.0, g_servo=1.0
            )
            boards.append(structs.replace(board, servo=servo))
        return replace(loop, scenario=structs.replace(loop.scenario, boards=tuple(boards)))


def _directions(gains: Floats, stiffness: bool) -> list[Floats]:
    """Return the exponents that change one K_d, all K_d or one K_p, in both directions."""
    joints = gains.shape[1]
    single = np.eye(gains.size).reshape(-1, *gains.shape)
    up = [*single[: gains.size if stiffness else joints], single[:joints].sum(axis=0)]
    return [*up, *(-direction for direction in up)]

"""Search for overrides that make an unstable scenario stable.

Advice is a list of `--set` overrides. It is given only after exactly these overrides have passed
the validator and both stability verdicts. Smaller changes are tried first: one joint, all dampings,
gains derived from the body, shorter delays, a shorter tick. Each candidate that is stable without
switching is then combined with changes that help the elections. Next come heavier rotors, which
change the hardware. Disabling the elections is the last resort.
"""

from collections.abc import Callable, Iterator, Sequence
from functools import partial
from math import inf, sqrt
from typing import NamedTuple

import numpy as np

from decmesh.check.cut_advice import with_cut_fixes
from decmesh.check.overrides import (
    NO_ELECTIONS,
    Apply,
    Overrides,
    damping_overrides,
    merged,
    stiffness_overrides,
)
from decmesh.check.rotor_advice import BODY_SWAY, FULL_GRAVITY, body_sway_dampings, rotor_overrides
from decmesh.prediction.agreement import agreement
from decmesh.prediction.loop.closed_loop import ClosedLoop, if_computable, unsupported
from decmesh.prediction.loop.frequency_response import stable
from decmesh.prediction.loop.switched import LARGE_STATES, switched_stability
from decmesh.prediction.network.bus import (
    delay_overrides,
    is_overloaded,
    model_robot,
    starved_control_link,
)
from decmesh.prediction.network.planar_robots import BOTH_LEGS, fault_free_robots, planar_robot
from decmesh.prediction.redundancy import redundancy
from decmesh.prediction.stability import Bounds, Stability, is_unstable, stability
from protocol.robot.gains import upright_gains, with_upright_gains
from protocol.robot.scenario import Scenario, ScenarioError

RATIOS_S = np.geomspace(0.004, 1.0, 17).tolist()
"""The ratios K_d/K_p to try."""
TICK_DIVISORS = (2, 5, 10)
ELECTION_REMEDIES: tuple[Overrides, ...] = (
    (),
    ("board.*.servo.gravity_weight=0.8",),
    ("board.*.servo.gravity_weight=1",),
    ("board.*.servo.gravity_weight=1", "board.*.servo.ki_per_s=0.2"),
    ("board.*.servo.g_servo=2",),
)
WORK_MAX = 1000.0
"""Work limit of each stage of the search. A unit is roughly 5 ms."""
TRIAL_WORK = 300.0
"""The work of asking the caller to accept a candidate, which takes a trial run."""


class LegStability(NamedTuple):
    """The analysis of a planar robot that stands for one leg of two, or for both."""

    legs: str
    """Its name in `planar_robots`."""
    robot: Scenario
    result: Stability
    leg: int = 0


def least_stable_leg(scenario: Scenario, apply: Apply | None = None) -> LegStability:
    """Analyse each of two legs as a planar robot, and return the one with the worse verdicts.

    The result has no advice. With `apply`, it has fixes for unstable cuts.
    """
    if scenario.has_two_legs and (hindrance := starved_control_link(scenario)) is not None:
        unknown = Stability(None, hindrance, elections_basis=hindrance)
        return LegStability(BOTH_LEGS, planar_robot(scenario, 0), unknown)

    def analysed(leg: int, name: str, robot: Scenario) -> LegStability:
        result = stability(robot)
        if apply is not None:
            result = with_cut_fixes(robot, result, partial(_of_leg, apply, leg))
        return LegStability(name, robot, result, leg)

    def rank(leg: LegStability) -> list[int]:
        result = leg.result
        cuts = [cut.stable for cut in result.cuts]
        agrees = result.agreement is None or not result.agreement.fails
        groups: list[list[bool | None]] = [[result.stable], [result.stable_with_elections]]
        groups += [[agrees], cuts]
        return [group.count(verdict) for verdict in (False, None) for group in groups]

    robots = fault_free_robots(scenario).items()
    worst = max((analysed(leg, *entry) for leg, entry in enumerate(robots)), key=rank)
    return worst._replace(result=worst.result._replace(redundancy=redundancy(scenario)))


def stabilising_overrides(
    scenario: Scenario,
    leg: LegStability,
    apply: Apply,
    accepts: Callable[[Overrides], bool] | None = None,
) -> Overrides:
    """Search the linear model of an unstable robot, for overrides that the caller `accepts` too.

    There are none for an overloaded bus, which no gain or motor cures.
    """

    def to_robot(overrides: Sequence[str]) -> Scenario:
        return model_robot(_of_leg(apply, leg.leg, overrides))

    result = leg.result
    if is_overloaded(scenario):
        return ()
    if not is_unstable(result) and _stable_once_fixed(result, to_robot) is not False:
        return ()

    def whole(advice: Overrides) -> Overrides:
        """Add the delays that the bus needs, which the verdicts assume."""
        return (
            merged(advice, delay_overrides(apply(advice))) if advice and leg.robot.bus else advice
        )

    robot = model_robot(leg.robot)
    search = _Search(robot, to_robot, lambda advice: accepts is None or accepts(whole(advice)))
    with np.errstate(all="ignore"):
        # A rotor that is sized on one leg could be smaller than that of the other.
        return whole(search.run(result, rotors=not scenario.has_two_legs))


def _of_leg(apply: Apply, leg: int, overrides: Sequence[str]) -> Scenario:
    changed = apply(overrides)
    return planar_robot(changed, leg) if changed.has_two_legs else changed


def _stable_once_fixed(result: Stability, apply: Apply) -> bool | None:
    """Return the verdict with elections after the agreement fix, or None if there is no fix.

    Several winners can hide an instability, which then appears when the elections work.
    """
    if result.agreement is None or not result.agreement.fix:
        return None
    try:
        return switched_stability(apply(result.agreement.fix)).stable
    except ScenarioError:  # A resolved scenario accepts no overrides.
        return None


class _Search:
    def __init__(
        self, scenario: Scenario, apply: Apply, accepts: Callable[[Overrides], bool]
    ) -> None:
        self._scenario, self._apply, self._accepts, self._work = scenario, apply, accepts, 0.0

    def run(self, result: Stability, *, rotors: bool) -> Overrides:
        fallback: Overrides = ()
        for candidate in self._candidates(result):
            if not self._stable_loop(candidate):
                continue
            fallback = fallback or (*candidate, NO_ELECTIONS)
            fix = self._agreement_fix(candidate)
            for remedy in ELECTION_REMEDIES:
                overrides = (*candidate, *fix, *remedy)
                if self._stable_loop(overrides) and self._stable_with_elections(overrides):
                    return overrides
        if rotors and (overrides := self._with_rotors()):
            return overrides
        self._work = 0.0
        is_usable = fallback and self._stable_loop(fallback) and self._accepts(fallback)
        return fallback if is_usable else ()

    def _agreement_fix(self, overrides: Overrides) -> Overrides:
        elections = agreement(self._apply(overrides))
        return () if elections is None else elections.fix

    def _with_rotors(self) -> Overrides:
        """Return the smallest stabilising rotors with their gains, or nothing."""
        self._work = 0.0
        for gains, scenario in self._gains_for_rotors():
            self._work = 0.0
            for rotors in rotor_overrides(scenario):
                candidate = (*rotors, *gains)
                if not self._stable_loop(candidate):
                    continue
                overrides = (*candidate, *self._agreement_fix(candidate))
                if self._loaded(overrides) and self._stable_with_elections(overrides):
                    return overrides
        return ()

    def _gains_for_rotors(self) -> list[tuple[Overrides, Scenario]]:
        """Return full gravity compensation, then body sway, each with the scenario it gives."""
        candidates, sway = [FULL_GRAVITY], (*BODY_SWAY, *stiffness_overrides(self._scenario))
        if (swaying := self._loaded(sway)) is not None:
            forms = [(*sway, *form) for form in body_sway_dampings(swaying)]
            candidates += [form for form in forms if self._loaded(form)][:1]
        return [(gains, loaded) for gains in candidates if (loaded := self._loaded(gains))]

    def _candidates(self, result: Stability) -> Iterator[Overrides]:
        yield ()
        yield from _single_joint_changes(self._scenario, result)
        if result.kd_factor is not None:
            dampings = [gains.kd_nm_s_rad for gains in upright_gains(self._scenario.boards)]
            for margin in (0.5, 0.8, 1.0):
                values = [margin * result.kd_factor * kd for kd in dampings]
                yield from damping_overrides(self._scenario, dict(enumerate(values)))
        for timing in _timings(self._scenario):
            if timing:
                yield timing
            for stiffness in dict.fromkeys([(), stiffness_overrides(self._scenario)]):
                yield from self._with_common_ratio((*timing, *stiffness))

    def _with_common_ratio(self, overrides: Overrides) -> Iterator[Overrides]:
        """Yield `overrides` with the median stabilising ratio K_d/K_p, if there is one."""
        scenario = self._loaded(overrides)
        if scenario is None:
            return
        kps = [gains.kp_nm_rad for gains in upright_gains(scenario.boards)]
        stabilising = []
        for ratio_s in RATIOS_S:
            forms = damping_overrides(scenario, {i: ratio_s * kp for i, kp in enumerate(kps)})
            valid = next((form for form in forms if self._loaded((*overrides, *form))), None)
            if valid is not None and self._stable_loop((*overrides, *valid)):
                stabilising.append((*overrides, *valid))
            elif stabilising:
                break
        if stabilising:
            yield stabilising[len(stabilising) // 2]

    def _loaded(self, overrides: Overrides) -> Scenario | None:
        """Load the scenario; None if it is invalid or unsupported, or the work limit is reached."""
        if self._work > WORK_MAX:
            return None
        self._work += len(self._scenario.boards) / 20
        try:
            scenario = self._apply(overrides)
        except ScenarioError:
            return None
        return None if unsupported(scenario) else scenario

    def _stable_loop(self, overrides: Overrides) -> bool:
        scenario = self._loaded(overrides)
        if scenario is None:
            return False
        loop = ClosedLoop(with_upright_gains(scenario))
        with if_computable():
            if loop.states > LARGE_STATES:
                self._work += len(loop.modes) * (1 + len(scenario.boards) ** 2 / 20)
                return stable(loop, loop.tuning)
            self._work += loop.work
            return loop.worst(loop.tuning).stable
        return False

    def _stable_with_elections(self, overrides: Overrides) -> bool:
        scenario = self._apply(overrides)
        self._work += 20 + ClosedLoop(scenario).states
        if not switched_stability(scenario).stable:
            return False
        self._work += TRIAL_WORK
        return self._accepts(overrides)


def _single_joint_changes(scenario: Scenario, result: Stability) -> Iterator[Overrides]:
    if result.stable:
        return
    gains = upright_gains(scenario.boards)
    for i, joint in sorted(
        enumerate(result.joints), key=lambda entry: entry[1].joint != result.culprit
    ):
        if joint.kd_nm_s_rad is not None:
            yield from damping_overrides(
                scenario, {i: _inside(joint.kd_nm_s_rad, gains[i].kd_nm_s_rad)}
            )
        if joint.delay_s_max is not None:
            min_ticks = scenario.structure.heights[i]
            ticks = max(min_ticks, round(joint.delay_s_max / scenario.run.tick_s) // 2)
            delay_ms = 1e3 * ticks * scenario.run.tick_s
            yield (f"board.{joint.joint}.lumped_delay_ms={delay_ms:.12g}",)


def _inside(bounds: Bounds, current: float) -> float:
    """Return the value nearest to `current` with a margin of a factor 2, or else the middle."""
    low, high = bounds
    if high < inf and 4.0 * low > high:
        return sqrt(low * high)
    return min(max(current, 2.0 * low), high / 2.0)


def _timings(scenario: Scenario) -> Iterator[Overrides]:
    """Yield the current timing, shorter delays down to one tick per hop, and shorter ticks."""
    hops, tick_ms = scenario.structure.heights, 1e3 * scenario.run.tick_s
    longest = max(board.lumped_delay_ticks for board in scenario.boards)
    yield ()
    for ticks in dict.fromkeys(max(longest // divisor, hops[0]) for divisor in (2, 5, 20)):
        if ticks < longest:
            yield (f"board.*.lumped_delay_ms={ticks * tick_ms:.12g}",)
    if any(
        board.lumped_delay_ticks > board_hops
        for board, board_hops in zip(scenario.boards, hops, strict=True)
    ):
        yield tuple(
            f"board.{scenario.joints[i]}.lumped_delay_ms={board_hops * tick_ms:.12g}"
            for i, board_hops in enumerate(hops)
        )
    for divisor in TICK_DIVISORS:
        delay_ms = hops[0] * tick_ms / divisor
        yield (f"run.tick_ms={tick_ms / divisor:.12g}", f"board.*.lumped_delay_ms={delay_ms:.12g}")

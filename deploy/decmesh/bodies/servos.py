"""The lumped delay and the gains of a new or imported robot, for ideal and for typical parts.

A joint needs about K_d > K_p * delay to be damped at all, and K_d < inertia / delay to avoid
chatter. Light segments under a heavy trunk therefore need a short delay. The longest delay that
works is chosen, because it demands least of the hardware. K_p stays at m g h unless no delay works
with it.

The linear model proposes the gains (`decmesh.prediction.loop.damping`). It omits quantisation,
noise and limits, so a proposal is accepted only if it also passes a simulation with each set of
parts.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import chain, islice, product
from typing import NamedTuple

import numpy as np
from msgspec import structs

from decmesh.evaluation.evaluate import evaluate
from decmesh.evaluation.policy import Policy
from decmesh.prediction.loop.cuts import fallback_stability
from decmesh.prediction.loop.damping import DampingSearch
from decmesh.prediction.loop.parts import PARTS, with_parts
from decmesh.prediction.loop.switched import switched_stability
from decmesh.tabular.columns import Floats
from decmesh.verdict.records import gates
from protocol.robot.scenario import Scenario

DELAYS_MS = (10.0, 5.0, 4.0, 3.0, 2.0, 1.0)
RETRIES, RETRY_SEEDS = 12, 4
"""Variations tried at one delay if only typical parts cause a warning, and the seeds that each must
pass. With one seed, the search would select a lucky run."""
DAMPED_MAX, FAILURES_MAX = 30, 3
"""The search ends after this many well damped attempts, or fewer if all fail with ideal parts."""
FINALISTS = 3
"""If no attempt is accepted, this many of the best damped are compared by simulation."""


class Servos(NamedTuple):
    """The settings that the search chooses."""

    delay_ms: float
    damping_s: tuple[float, ...]
    """K_d/K_p of each joint."""
    g_servo: tuple[float, ...]
    """K_p/(m g h) of each joint."""

    @classmethod
    def undamped(cls, delay_ms: float, joints: int) -> Servos:
        """Return placeholder gains, with which a body can be resolved."""
        return cls(delay_ms, (0.0,) * joints, (1.0,) * joints)


Build = Callable[[Servos], Scenario]
"""A function that returns the robot with the given servos."""


@dataclass(frozen=True)
class Attempt:
    """Proposed servos and their quality. The costly checks run on first use."""

    servos: Servos
    robot: Scenario
    reserve: float
    """The smallest reserve of any mode; negative if one grows within the gain margin."""
    seeds: int = 1
    """The number of runs with typical parts."""

    @cached_property
    def stands_ideal(self) -> bool:
        """Whether the robot stands with ideal parts."""
        return _stands(with_parts(self.robot, "ideal"))

    @cached_property
    def stands_typical(self) -> bool:
        """Whether the robot stands with typical parts."""
        return _stands(with_parts(self.robot, "typical"), self.seeds)

    @cached_property
    def holds_cuts(self) -> bool:
        """Whether no single cut is unstable, with either set of parts."""
        robots = (with_parts(self.robot, parts) for parts in PARTS)
        cuts = (cut for robot in robots for cut in fallback_stability(robot))
        return all(cut.stable is not False for cut in cuts)

    @property
    def stands(self) -> bool:
        """Whether the robot stands with both sets of parts."""
        return self.stands_typical and self.stands_ideal

    @property
    def damped(self) -> bool:
        """Whether every mode has the required decay within the gain margin."""
        return self.reserve >= 1.0

    @property
    def accepted(self) -> bool:
        """Whether the servos meet every requirement."""
        return self.damped and self.holds_cuts and self.stands


def choose_servos(build: Build, joints: int, delays_ms: Sequence[float]) -> Attempt:
    """Return the first attempt that is accepted, or else the best one."""
    starts = [Servos.undamped(delay_ms, joints) for delay_ms in delays_ms]
    attempts = []
    for attempt in chain.from_iterable(
        _attempts(build, start, stiffness=stiffness)
        for stiffness, start in product((False, True), starts)
    ):
        if attempt.accepted:
            return attempt
        attempts.append(attempt)
        damped = [each for each in attempts if each.damped]
        is_hopeless = len(damped) >= FAILURES_MAX and not any(each.stands_ideal for each in damped)
        if is_hopeless or len(damped) >= DAMPED_MAX:
            break
    best = _best(attempts)
    if best.damped or best.stands:
        return best
    return next(_for_ideal_parts(build, starts), best)


def rated(build: Build, servos: Servos) -> Attempt:
    """Return the attempt with given servos."""
    robot, g_servo = build(servos), np.array(servos.g_servo)
    gains = np.array([g_servo * servos.damping_s, g_servo])
    return Attempt(servos, robot, DampingSearch(robot).reserve(gains))


def _attempts(build: Build, start: Servos, *, stiffness: bool) -> Iterator[Attempt]:
    """Yield the best damped gains for one delay, then remedies for the checks that they fail."""
    search = DampingSearch(build(start))
    gains = search.improved(search.initial(), stiffness=stiffness, cuts=False)
    yield (attempt := rated(build, _servos(start.delay_ms, gains)))
    if attempt.damped and not attempt.holds_cuts:
        gains = search.improved(gains, stiffness=stiffness, cuts=True)
        yield (attempt := rated(build, _servos(start.delay_ms, gains)))
    if attempt.damped and attempt.holds_cuts and attempt.stands_ideal:
        for varied in islice(search.variations(gains), RETRIES):
            yield replace(rated(build, _servos(start.delay_ms, varied)), seeds=RETRY_SEEDS)


def _for_ideal_parts(build: Build, starts: Sequence[Servos]) -> Iterator[Attempt]:
    """Yield attempts that meet the requirements with ideal parts, whatever typical ones need."""
    for start in starts:
        search = DampingSearch(build(start), ["ideal"])
        gains = search.improved(search.initial(), stiffness=False, cuts=False)
        attempt = rated(build, _servos(start.delay_ms, gains))
        if search.reserve(gains) >= 1.0 and attempt.stands_ideal:
            yield attempt


def _servos(delay_ms: float, gains: Floats) -> Servos:
    damping_s, g_servo = gains
    return Servos(delay_ms, _rounded(damping_s / g_servo), _rounded(g_servo))


def _rounded(values: Floats) -> tuple[float, ...]:
    return tuple(float(f"{value:.3g}") for value in values)


def _best(attempts: Sequence[Attempt]) -> Attempt:
    """Return the best damped among the attempts that pass the most checks."""
    # A negligible gain does not justify a shorter delay.
    ranked = sorted(attempts, key=lambda attempt: -round(min(attempt.reserve, 1.0), 1))
    finalists = [each for i, each in enumerate(ranked) if each.damped or i < FINALISTS]
    passing = chain(
        (each for each in finalists if each.holds_cuts and each.stands),
        (each for each in finalists if each.stands),
        (each for each in finalists if each.stands_ideal),
    )
    return next(passing, ranked[0])


def _stands(robot: Scenario, seeds: int = 1) -> bool:
    for seed in range(robot.run.seed, robot.run.seed + seeds):
        seeded = structs.replace(robot, run=structs.replace(robot.run, seed=seed))
        if evaluate(seeded, Policy(raises=True)).counted(gates.SERVO_CHOICE):
            return False
    return switched_stability(robot).stable is not False

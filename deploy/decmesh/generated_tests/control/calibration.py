"""The sizes of a test's stimuli, from runs of the built-in boards. No custom code runs.

1. The built-in law without its integrator must pass each step at `Theme.margin` times its size.
2. With its integrator, with softer and stiffer gains, and with a limited torque rate, it must pass
   at `VARIANT_MARGIN` times the size. Without these variants, large moves fail a correct law with a
   rate limit. A variant with which the robot cannot even rise does not count.
3. Each step gets the largest of the `SIZES` that passes alone, or else is dropped. The whole test
   must then pass too, with a follow-up for the scenario's own gains. Otherwise its steps shrink,
   and at last some are dropped.
4. The runs of all these laws at the final size give the `limits`. So do two that rest in other
   postures: one compensates all of the gravity, as most custom laws do, and a soft one sags.
"""

from bisect import bisect_left
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from math import ceil, inf
from typing import Any, NamedTuple, Self

from decmesh.evaluation.evaluate import Measure, evaluate
from decmesh.evaluation.policy import Policy
from decmesh.generated_tests.control.limits import Motion, limits, motion_of
from decmesh.generated_tests.control.robot import Robot
from decmesh.generated_tests.control.steps import Step, Theme, timeline, whole_ticks_s
from decmesh.generated_tests.plan import GeneratedFile, Omission, Settings
from decmesh.generated_tests.promises import TORQUE_STEP, promised
from decmesh.scenario.reading import WrittenScenario
from decmesh.scenario.schema.units import Table
from decmesh.verdict.records.allow_lists import WITHOUT_FOLLOW_UP
from decmesh.verdict.records.follow_up_policy import FollowUpPolicy
from decmesh.verdict.records.gates import verdict_gate

SIZES = (1.0, 0.7, 0.5, 0.35, 0.25, 0.18, 0.12, 0.06)
SHRINKING = (0.7, 0.5, 0.25)
VARIANT_MARGIN = 1.2
GAINS = (0.6, 0.8), (1.5, 1.25, 1.1)
"""The factors of a softer and of a stiffer correct law. Of each, the first usable one counts."""
TORQUE_RATES_PER_S = (8.0, 16.0, 32.0)
"""Limits of the torque rate, in multiples of a joint's m g h. The lowest usable one counts."""
REST_S = 1.5
"""The further time after a step that runs alone, and so without a follow-up."""
NO_INTEGRAL: Table = {"board.*.servo.ki_per_s": 0.0}
FULL_GRAVITY = NO_INTEGRAL | {"board.*.servo.gravity_weight": 1.0}
NO_MARGIN = "the built-in boards do not pass it with a margin"


class Trial(NamedTuple):
    """A run of the built-in boards."""

    motion: Motion | None
    """None if the scenario is invalid, or the robot fell."""
    problem: str | None
    """The reason why a test would not pass."""


@dataclass(frozen=True)
class Calibration:
    """The laws that stand in for correct code on a robot."""

    robot: Robot
    variants: tuple[Table, ...] = ()
    """The keys of the rate-limited, the softer and the stiffer law."""
    gains: tuple[float, ...] = (1.0, 1.0)
    """The factors of the last two; 1 if the robot has no such law."""

    def with_variants(self, rising: Theme) -> Self:
        """Add the other laws of rule 2, as far as they pass the test in which the robot rises."""

        def usable(values: Iterable[float], keys_of: Callable[[float], Table]) -> float | None:
            passed = (
                x for x in values if not self.trial(rising, keys_of(x), follows=False).problem
            )
            return next(passed, None)

        rate_per_s = usable(TORQUE_RATES_PER_S, self._rate_limited)
        gains = tuple(usable(shares, self._with_gains) or 1.0 for shares in GAINS)
        slow = [self._rate_limited(rate_per_s)] if rate_per_s else []
        scaled = [self._with_gains(share) for share in gains if share != 1.0]
        return type(self)(self.robot, (*slow, *scaled), gains)

    def test(self, theme: Theme) -> GeneratedFile | Omission:
        """Return the largest form of a test that leaves the margins."""
        steps = [self.largest(theme, step) if step.events else step for step in theme.steps]
        theme, problem = theme._replace(steps=steps), None
        for fitted in self._ever_smaller(theme):
            if not any(step.events for step in fitted.steps):
                break
            if problem := self.first_problem(fitted, follows=True):
                continue
            # A smaller stimulus is not always easier, so the final size must pass too.
            laws = NO_INTEGRAL, {}, *self.variants
            trials = [self.trial(fitted, keys, follows=False) for keys in laws]
            if not (problem := next(filter(None, (trial.problem for trial in trials)), None)):
                return self._with_limits(fitted, trials)
        return Omission(theme.name, f"{NO_MARGIN} ({problem})" if problem else NO_MARGIN)

    def _ever_smaller(self, theme: Theme) -> Iterator[Theme]:
        """Yield a test, its shrunken forms, and at last only the steps that pass together."""
        yield theme
        if any(step.has_size for step in theme.steps):
            yield from map(theme.scaled, SHRINKING)
        if sum(bool(step.events) for step in theme.steps) > 1:
            kept: list[Step] = []
            for step in theme.scaled(SHRINKING[1]).steps:
                longer = theme._replace(steps=[*kept, step])
                fails = step.events and self.first_problem(longer, follows=True)
                kept.append(step.scaled(0.0) if fails else step)
            yield theme._replace(steps=kept)

    def largest(self, theme: Theme, step: Step) -> Step:
        """Return a step at the largest size that passes alone. Most pass at their full size."""

        def passes(size: float) -> bool:
            alone = step.scaled(size)._replace(length_s=step.length_s + REST_S)
            return self.first_problem(theme._replace(steps=[alone]), follows=False) is None

        if passes(SIZES[0]):
            return step
        sizes = (*SIZES[1:], 0.0) if step.has_size else (0.0,)
        return step.scaled(sizes[bisect_left(sizes, 1, hi=len(sizes) - 1, key=passes)])

    def first_problem(self, theme: Theme, *, follows: bool) -> str | None:
        """Apply rules 1 and 2, and stop at the first law that fails."""
        cases = [(theme.margin, NO_INTEGRAL), *((VARIANT_MARGIN, keys) for keys in self.variants)]
        cases += [(VARIANT_MARGIN, {})] if follows or not self.variants else []
        trials = (
            self.trial(theme.scaled(size), keys, follows=follows and not keys)
            for size, keys in cases
        )
        return next(filter(None, (trial.problem for trial in trials)), None)

    def trial(self, theme: Theme, changes: Table | None = None, *, follows: bool = True) -> Trial:
        """Judge the built-in boards as a test does."""
        file = self.file(theme, with_code=False)
        keys = _keys(*file.settings) | (changes or {})
        numbers, problem = judged_by_built_in(
            file._replace(settings=[Settings("", keys)]),
            self.robot.built_in,
            lambda analysis: {"motion": motion_of(analysis)},
            follows=follows,
        )
        return Trial(numbers and numbers["motion"], problem)

    def file(self, theme: Theme, *, with_code: bool) -> GeneratedFile:
        """Return a test without limits."""
        robot = self.robot
        tick_s = _keys(*theme.settings).get("run.tick_ms", 1e3 * robot.scenario.run.tick_s) / 1e3
        length_s = whole_ticks_s(ceil(sum(step.length_s for step in theme.steps) + 1), tick_s)
        allowed = sorted({*robot.allowed, *map(str, theme.allow)})
        start = [] if theme.start_sign is None else [robot.start(theme.posture, theme.start_sign)]
        return GeneratedFile(
            theme.name,
            theme.description,
            [Settings("", {"run.duration_s": length_s, "allow": allowed}), *start, *theme.settings],
            events=list(timeline(robot, theme, tick_s)),
            base=robot.base(with_code=with_code),
        )

    def _with_gains(self, share: float) -> Table:
        boards = self.robot.boards.items()
        return {
            f"board.{joint}.servo.g_servo": share * each.servo.g_servo for joint, each in boards
        }

    def _rate_limited(self, rate_per_s: float) -> Table:
        return {
            f"board.{joint}.actuator.torque_rate_nm_s": min(
                rate_per_s * self.robot.gravity_nm(joint),
                each.actuator.torque_rate_nm_s or inf,
                promised(self.robot.promises, joint, TORQUE_STEP) / self.robot.scenario.run.tick_s,
            )
            for joint, each in self.robot.boards.items()
            if joint in self.robot.targets
        }

    def _with_limits(self, theme: Theme, trials: list[Trial]) -> GeneratedFile:
        sagging = NO_INTEGRAL | self._with_gains(self.gains[0])
        others = (self.trial(theme, keys, follows=False) for keys in (FULL_GRAVITY, sagging))
        motions = [
            trial.motion for trial in (*trials, *others) if trial.motion and not trial.problem
        ]
        largest = self.trial(theme.scaled(theme.margin), NO_INTEGRAL, follows=False).motion
        dropped = (step.comment for step in theme.steps if step.comment and not step.events)
        return self.file(theme, with_code=True)._replace(
            limits=list(limits(self.robot, theme, motions, largest)),
            left_out=list(dropped),
        )


def judged_by_built_in(
    file: GeneratedFile, robot: WrittenScenario, measure: Measure, *, follows: bool
) -> tuple[Any, str | None]:
    """Return the numbers of a complete run or None, and the reason why a test would not pass."""
    if isinstance(scenario := file.scenario_or_problem(robot), str):
        return None, scenario  # For example, a posture beyond an end stop.
    allow = frozenset([*scenario.rig.allow, *(() if follows else WITHOUT_FOLLOW_UP)])
    policy = Policy(FollowUpPolicy.TEST if follows else FollowUpPolicy.NEVER, allow, raises=True)
    run = evaluate(scenario, policy, measure=measure)
    reasons = (each.kind or each.message for each in run.counted(verdict_gate(allow=allow)))
    return run.numbers if run.complete else None, next(reasons, None)


def _keys(*settings: Settings) -> Table:
    return {key: value for each in settings for key, value in each.keys.items()}

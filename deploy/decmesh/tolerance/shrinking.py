"""Reduction of a failing plan until no event can be dropped, shortened or weakened.

Failure is not monotonic, so every reduction is run, and passes repeat until one changes nothing.
"""

from collections.abc import Callable, Iterator
from functools import partial

from decmesh.tolerance.budget import Budget, BudgetSpentError, Search
from decmesh.tolerance.faults import Fault, Plan

FORCE_STEPS_MAX = 64
"""A push is weakened in steps of no less than this fraction of its first force, and 0.1 N."""


class Shrinker:
    """The smallest failing form of one plan that is known so far."""

    def __init__(self, plan: Plan, budget: Budget) -> None:
        self.plan = plan
        self.minimal = False
        """Whether shrinking finished before the budget was spent."""
        self._budget = budget
        forces_n = (abs(_force_n(fault)) for fault in plan.faults)
        self._force_step_n = max(round(max(forces_n) / FORCE_STEPS_MAX, 1), 0.1)

    def run(self) -> Search[None]:
        """Shrink the plan."""
        try:
            previous = None
            while self.plan != previous:
                previous = self.plan
                yield from self._drop_events()
                for index in range(len(self.plan.faults)):
                    yield from self._reduce_event(index)
        except BudgetSpentError:
            return
        self.minimal = True

    def _drop_events(self) -> Search[None]:
        for index in reversed(range(len(self.plan.faults))):
            if rest := self.plan.faults[:index] + self.plan.faults[index + 1 :]:
                yield from self._adopt(Plan(rest))

    def _reduce_event(self, index: int) -> Search[None]:
        force_steps = round(abs(_force_n(self.plan.faults[index])) / self._force_step_n)
        yield from self._reduce(index, force_steps, partial(_weakened, self._force_step_n))
        yield from self._reduce(index, self.plan.faults[index].ticks, _ended_earlier)
        # Most events need their start, which one run shows.
        if self.plan.faults[index].ticks > 1 and (yield from self._try(index, _started_later, 1)):
            yield from self._reduce(index, self.plan.faults[index].ticks, _started_later)

    def _reduce(
        self, index: int, size: int, reduced: Callable[[Fault, int], Fault]
    ) -> Search[None]:
        """Reduce an event by a half of its `size`, a quarter, and so on down to one step."""
        for steps in _halves(size):
            yield from self._try(index, reduced, steps)

    def _try(self, index: int, reduced: Callable[[Fault, int], Fault], steps: int) -> Search[bool]:
        faults = list(self.plan.faults)
        faults[index] = reduced(faults[index], steps)
        return (yield from self._adopt(Plan(tuple(faults))))

    def _adopt(self, plan: Plan) -> Search[bool]:
        fails = bool((yield from self._budget.failing([plan])))
        if fails:
            self.plan = plan
        return fails


def _halves(size: int) -> Iterator[int]:
    """Yield steps that add up to less than `size`: half of it, half of the rest, and so on."""
    while size > 1:
        yield size // 2
        size -= size // 2


def _force_n(fault: Fault) -> float:
    is_push = fault.target.kind == "push" and isinstance(fault.value, float)
    return float(fault.value or 0.0) if is_push else 0.0


def _weakened(step_n: float, fault: Fault, steps: int) -> Fault:
    force_n = _force_n(fault)
    return fault._replace(value=round(force_n - steps * (step_n if force_n > 0 else -step_n), 1))


def _ended_earlier(fault: Fault, ticks: int) -> Fault:
    return fault._replace(ticks=fault.ticks - ticks)


def _started_later(fault: Fault, ticks: int) -> Fault:
    return fault._replace(start_tick=fault.start_tick + ticks, ticks=fault.ticks - ticks)

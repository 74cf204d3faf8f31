"""The comparison of runs by their distance to the limits that depend on the fault.

Limits have different units, and can be zero or negative. The *closeness* of a run to a limit is
therefore scaled by the runs themselves: 0 for the one with the widest margin, and 1 at the limit.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping
from itertools import pairwise
from math import isclose

from decmesh.tolerance.plans.faults import Plan
from decmesh.tolerance.trials.loads import SOLE, Load
from decmesh.tolerance.trials.trial import TrialResult


class Margins:
    """The margins of some runs with added faults."""

    def __init__(self, outcomes: Mapping[Plan, TrialResult], fault_free: TrialResult) -> None:
        self._outcomes, self._fault_free = outcomes, fault_free
        self._loads = defaultdict[str, list[tuple[Plan, Load]]](list)
        for plan, outcome in outcomes.items():
            for load in outcome.loads:
                self._loads[load.name].append((plan, load))
        self._widest = {
            name: max(load.margin for _, load in loads) for name, loads in self._loads.items()
        }
        self.varying = list(filter(self._varies, self._loads))
        """The names of the limits whose loads depend on the fault."""

    def closeness(self, plan: Plan, name: str) -> float:
        """Return how close a run came to a limit. Any failure counts as reaching it."""
        outcome = self._outcomes[plan]
        scaled = (self._scaled(load) for load in outcome.loads if load.name == name)
        return 1.0 if outcome.failed else max(scaled, default=0.0)

    def closest(self) -> tuple[Plan, Load] | None:
        """Return the run with the largest share of a varying limit, or else of the sole.

        A load without a share competes by its closeness. The result is None without any loads.
        """

        def rank(run: tuple[Plan, Load]) -> float:
            _, load = run
            return self._scaled(load) if load.name in signed else load.value / load.limit

        names = self.varying or ([SOLE] if SOLE in self._loads else list(self._loads))
        runs = [run for name in names for run in self._loads[name]]
        signed = {load.name for _, load in runs if load.share is None}
        return max(runs, key=rank, default=None)

    def _scaled(self, load: Load) -> float:
        return 1.0 - load.margin / self._widest[load.name] if load.margin else 1.0

    def _varies(self, name: str) -> bool:
        """Compare only runs of one duration, because a longer run has other values anyway."""
        first: dict[str, float] = {}
        is_equal = all(
            isclose(load.value, first.setdefault(load.length, load.value))
            for _, load in self._loads[name]
        )
        return not (is_equal or (name == SOLE and self._sole_is_fault_free()))

    def _sole_is_fault_free(self) -> bool:
        """Return whether the sole's loads differ only because each is measured from its fault on.

        Faults that never reach the body leave the peak of the remaining fault-free motion. That
        begins at the fault-free load, and never rises with the start, whatever a fault's size.
        """
        peak = max(load.value for _, load in self._loads[SOLE])
        peaks = (load.value for load in self._fault_free.loads if load.name == SOLE)
        return any(isclose(peak, each) for each in peaks) and all(
            later <= earlier or isclose(later, earlier)
            for (_, earlier), (_, later) in pairwise(sorted(self._sole_by_start()))
        )

    def _sole_by_start(self) -> Iterator[tuple[int, float]]:
        for plan, load in self._loads[SOLE]:
            if load.length == "own":
                yield plan.first_tick or 0, load.value

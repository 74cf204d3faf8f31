"""Compares benchmark results with those of an earlier run.

A figure has changed if its median moved by more than `CHANGE`, the two ranges do not overlap, and
both runs have at least `REPEATS_MIN` repeats. Between different machines, only ratios are compared.
"""

from collections.abc import Iterator
from typing import NamedTuple

from tests.bench.registry import kind_of
from tests.bench.results import Results
from tests.bench.spread import Spread

CHANGE = 0.05
REPEATS_MIN = 3
SAME_MACHINE = ("processor", "cores", "system")


class Change(NamedTuple):
    """One figure in the earlier and in the current run."""

    group: str
    name: str
    figure: str
    previous: Spread
    current: Spread
    verdict: str
    """`better`, `worse` or `same`."""

    @property
    def factor(self) -> float:
        """The current median divided by the earlier one."""
        return self.current.median / self.previous.median if self.previous.median else 1.0


def compare(previous: Results, current: Results) -> list[Change]:
    """Compare every figure that both runs have, in the order of the current run."""
    absolute = all(previous.machine.get(key) == current.machine.get(key) for key in SAME_MACHINE)
    return list(_changes(previous, current, absolute=absolute))


def _changes(previous: Results, current: Results, *, absolute: bool) -> Iterator[Change]:
    for group_name, group in current.groups.items():
        before = previous.groups.get(group_name)
        if before is None:
            continue
        for name, entry in group.entries.items() if absolute else ():
            old = before.entries.get(name)
            for figure in entry.figures:
                if old is not None and old.values(figure):
                    yield _change(
                        group_name, name, figure, old.spread(figure), entry.spread(figure)
                    )
        for name, ratio in group.ratios.items():
            if name in before.ratios:
                yield _change(
                    group_name,
                    f"ratio: {name}",
                    ratio.figure,
                    before.ratios[name].spread(),
                    ratio.spread(),
                )


def _change(group: str, name: str, figure: str, previous: Spread, current: Spread) -> Change:
    verdict = "same"
    moved = abs(current.median - previous.median) > CHANGE * abs(previous.median)
    enough = min(previous.repeats, current.repeats) >= REPEATS_MIN
    if moved and enough and previous.is_disjoint(current):
        better = (current.median > previous.median) == kind_of(figure).more_is_better
        verdict = "better" if better else "worse"
    return Change(group, name, figure, previous, current, verdict)

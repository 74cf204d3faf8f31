"""The loads of a run: its values for the sole and for the upper limits of the requirements.

They are derived from a stored run, so they need no entry of their own in the journal.
"""

from collections.abc import Iterator
from math import isfinite
from typing import NamedTuple

from decmesh.evaluation.policy import Stage
from decmesh.scenario.requirements import parse_requirement
from decmesh.verdict.records.kinds import WarningKind
from decmesh.verdict.rules.durations import Length

SOLE = "sole"
"""The name of the sole's limit. With two legs, it stands for all limits of `stance_load`."""
STANCE = "stance"
"""The name that results give it in that case."""


class Load(NamedTuple):
    """A value and its upper limit, in one duration of a trial."""

    name: str
    """`SOLE`, or the text of a requirement."""
    value: float
    limit: float = 1.0
    length: Length = "own"

    @property
    def margin(self) -> float:
        """The distance that is left to the limit."""
        return max(self.limit - self.value, 0.0)

    @property
    def share(self) -> float | None:
        """The used share of the limit; None if a sign makes that ratio meaningless."""
        return self.value / self.limit if self.limit > 0.0 and self.value >= 0.0 else None


def is_upper_limit(requirement: str) -> bool:
    """Return whether a requirement has a load. Equalities and lower limits have none."""
    return parse_requirement(requirement).operator in ("<", "<=")


def loads_of(stage: Stage, allow: frozenset[str], *, has_two_legs: bool) -> Iterator[Load]:
    """Yield the loads of those limits that can fail this run."""
    run = stage.run
    ignored = allow | {reason.kind or reason.subject for reason in stage.reference.known}
    # The stored load of two legs includes the shift of a foot, which cannot be separated from it.
    may_slip = has_two_legs and WarningKind.FOOT_SLIP in ignored
    sole_counts = WarningKind.SOLE_EXCEEDED not in ignored and not may_slip
    if sole_counts and "load" in run.numbers and isfinite(run.numbers["load"]):
        yield Load(SOLE, run.numbers["load"], length=stage.length)
    for text, (_, _, value, limit) in run.requirements.items():
        if value is not None and isfinite(value) and text not in ignored and is_upper_limit(text):
            yield Load(text, value, limit, stage.length)

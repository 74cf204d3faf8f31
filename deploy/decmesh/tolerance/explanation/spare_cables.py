"""A repeat with spare links, if a cut is part of a cause."""

from collections.abc import Iterator
from itertools import filterfalse
from typing import Any, NamedTuple

from decmesh.prediction.redundancy import Suggestion, pasted_lines, suggest_spare_links
from decmesh.scenario.messages.remedies import extends_line
from decmesh.tolerance.explanation.factors import LINK_FAULTS, Factor, link_values
from decmesh.tolerance.explanation.failed_run import FailedRun
from decmesh.tolerance.explanation.search import CauseSearch
from decmesh.verdict.records.judgement import Status


class SpareCables(NamedTuple):
    """Spare links with which a repeat passed."""

    suggestion: Suggestion
    all_events: bool
    """False if it passed only with the events of the first cause that contains a cut."""

    def sentences(self, built_in: str | None) -> Iterator[str]:
        """Yield the lines for a terminal."""
        _, links, settings = self.suggestion
        cables = "a spare cable" if len(links) == 1 else f"{len(links)} spare cables"
        scope = "" if self.all_events else " with the cut, but not with all events"
        yield f"With {cables}, the robot passes{scope}. Set this table in the robot's file:"
        yield from pasted_lines(links, settings)
        if built_in:
            yield f"If you ran the built-in scenario, start a file with {extends_line(built_in)}"

    def as_json(self) -> dict[str, Any]:
        """Return the changes and the scope of the run."""
        _, links, settings = self.suggestion
        return {"links": links, "settings": settings, "all_events": self.all_events}


def try_spare_cables(failed: FailedRun, search: CauseSearch, runs: int) -> SpareCables | None:
    """Return the spare links that `check` suggests, if one of at most `runs` repeats passes."""
    if search.is_brief and failed.scenario.election.rule:
        return None  # So many faults test the rule, and a cable would only hide its mistake.
    causes = [cause for cause in search.causes if any(_is_cut(failed, f) for f in cause.factors)]
    if not causes or (suggestion := suggest_spare_links(failed.scenario)) is None:
        return None
    changed = failed.with_spare_links(suggestion)
    events = tuple(filterfalse(failed.factors.error, causes[0].factors))
    for selection in (failed.factors.all, events + failed.factors.errors)[:runs]:
        outcome = changed.repeat(selection)
        if outcome is not None and outcome.status is Status.PASS:
            return SpareCables(suggestion, selection == failed.factors.all)
    return None


def _is_cut(failed: FailedRun, factor: Factor) -> bool:
    table = failed.factors.table(factor)
    is_link_fault = table.get("do", "faults") in LINK_FAULTS
    return is_link_fault and table.get("link", "all") != "all" and "cut" in link_values(table)

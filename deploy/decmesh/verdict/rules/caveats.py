"""Caveats: the reasons why a run may not confirm a requirement although its value meets it.

For example, a run that is stopped after 2 of its 10 s meets `fell == 0`, but does not show that the
robot would have stood to the end. The requirement gets the caveat `no-end`, and is inconclusive.

The caveats of a run do not depend on its requirements. A study can therefore store their names, and
apply them to requirements that are added later.
"""

from collections.abc import Collection, Iterable
from typing import NamedTuple

from decmesh.metrics.measures.names import with_side
from decmesh.metrics.measures.outage_epochs import outage_epochs
from decmesh.metrics.measures.record import Kind
from decmesh.metrics.measures.signals import is_signal_measure
from decmesh.metrics.measures.table import MEASURES
from decmesh.metrics.measures.values import LONGEST_GAP, LONGEST_OVERLAP
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.time_range import EXCERPT
from decmesh.recording.trajectory import Trajectory
from decmesh.verdict.records.judgement import UNFINISHED_ENDINGS
from decmesh.verdict.records.kinds import Category, RunWarning, WarningKind
from decmesh.verdict.records.requirement_result import RequirementResult
from plant_server.session.record import NATURAL_ENDINGS
from protocol.counts import counted
from protocol.robot.biped import SIDES


class Caveat(NamedTuple):
    """An objection to the requirements on some measures, or on all."""

    category: Category
    objection: str
    measures: tuple[str, ...] = ()
    voids_value: bool = False
    """Whether the value cannot show a violation either."""


NO_OUTAGE = "a requested outage never happened"


def _no_outage(side: str | None) -> Caveat:
    names = (with_side(side, name) for name, entry in MEASURES.items() if entry.needs_outage)
    return Caveat(Category.UNCONFIRMED, NO_OUTAGE, tuple(names))


def _time_loss(side: str | None) -> Caveat:
    names = (with_side(side, name) for name, entry in MEASURES.items() if entry.reads_epochs)
    objection = "some elections cannot be judged with clock.counts_from_boot"
    return Caveat(Category.UNCONFIRMED, objection, tuple(names), voids_value=True)


def _empty_epochs(side: str | None) -> Caveat:
    names = (with_side(side, name) for name, one in MEASURES.items() if one.kind is Kind.FAILURES)
    objection = "an outage left no board to hold some elections; limit leader_max_ms instead"
    return Caveat(Category.UNCONFIRMED, objection, tuple(names))


_LATER_FALL = Caveat(
    Category.UNCONFIRMED,
    "the body falls after the end of the run",
    tuple(name for name, entry in MEASURES.items() if entry.kind is Kind.FALL),
)
_OPEN_REMEDY = "increase run.duration_s until that ends or exceeds the limit, or lower the limit"
OPEN_STRETCHES = {
    f"open-{name}": Caveat(
        Category.UNCONFIRMED, f"the simulation ended with {state}; {_OPEN_REMEDY}", (name,)
    )
    for planar, state in ((LONGEST_GAP, "no leader"), (LONGEST_OVERLAP, "several leaders"))
    for name in (with_side(side, planar) for side in (None, *SIDES))
}
"""The caveats of `open_stretches`. They concern only upper limits."""
RANGE_CAVEATS = frozenset({"early-range-end", "no-start"})
"""A run with one of these is a time range."""
LATER_FALLS = "later-fall", "allowed-later-fall"
"""The two names of the caveat on a fall in the follow-up. Only the first fails a gate."""
CAVEATS = {
    "time-loss": _time_loss(None),
    "left-time-loss": _time_loss("left"),
    "right-time-loss": _time_loss("right"),
    "substituted-board": Caveat(Category.UNCONFIRMED, "the scenario's own code did not run"),
    "board-death": Caveat(Category.UNCONFIRMED, "a board died"),
    "controller-fault": Caveat(Category.UNCONFIRMED, "a board's code failed"),
    "ignored-fault": Caveat(Category.UNCONFIRMED, "a program did not inject its link faults"),
    "no-outage": _no_outage(None),
    "no-left-outage": _no_outage("left"),
    "no-right-outage": _no_outage("right"),
    "empty-epochs": _empty_epochs(None),
    "left-empty-epochs": _empty_epochs("left"),
    "right-empty-epochs": _empty_epochs("right"),
    **OPEN_STRETCHES,
    "early-range-end": Caveat(Category.UNFINISHED, UNFINISHED_ENDINGS[EXCERPT]),
    "no-end": Caveat(Category.UNFINISHED, "the run did not reach its end"),
    "no-start": Caveat(Category.UNFINISHED, "the time range omits the start of the run"),
    "later-fall": _LATER_FALL,
    "allowed-later-fall": _LATER_FALL._replace(category=Category.LATER_FAILURE),
}
"""The caveats by their stored names, the most serious first."""


def run_caveats(
    run: RunMetrics,
    warnings: Iterable[RunWarning],
    *,
    falls_later: bool = False,
    allow: Collection[str] = (),
    open_measures: Iterable[str] = (),
) -> list[str]:
    """Name the caveats of a run, given its warnings and the outcome of its follow-up."""
    kinds = {warning.kind for warning in warnings}
    applies = {
        "time-loss": run.time_loss is not None,
        **{f"{side}-time-loss": leg.time_loss is not None for side, leg in run.legs.items()},
        "substituted-board": WarningKind.SUBSTITUTED_BOARD in kinds.difference(allow),
        "board-death": WarningKind.BOARD_DEATH in kinds,
        "controller-fault": WarningKind.CONTROLLER_FAULT in kinds,
        "ignored-fault": bool(run.trajectory.ignored_faults)
        and WarningKind.LOST_EVENT not in allow,
        "no-outage": bool(run.fault_log.missed_outages),
        **{
            f"no-{side}-outage": bool(leg.fault_log.missed_outages)
            for side, leg in run.legs.items()
        },
        "empty-epochs": any(map(outage_epochs, run.legs.values() or [run])),
        **{f"{side}-empty-epochs": outage_epochs(leg) > 0 for side, leg in run.legs.items()},
        **dict.fromkeys(open_caveats(open_measures), True),
        "early-range-end": run.trajectory.ending == EXCERPT,
        "no-end": run.trajectory.ending not in NATURAL_ENDINGS,
        "no-start": run.trajectory.start_tick > 0,
        "later-fall": falls_later,
    }
    names = (name for name, is_found in applies.items() if is_found)
    return with_later_fall(names, is_allowed=WarningKind.LATE_FAULT in allow)


def open_caveats(measures: Iterable[str]) -> list[str]:
    """Name the caveats on measures whose last stretch has no end."""
    return [f"open-{name}" for name in measures]


def with_later_fall(names: Iterable[str], *, is_allowed: bool) -> list[str]:
    """Rename the caveat of a fall in the follow-up, which fails no gate if it is allowed."""
    return [LATER_FALLS[is_allowed] if name in LATER_FALLS else name for name in names]


def with_caveats(result: RequirementResult, names: Collection[str]) -> RequirementResult:
    """Add the most serious caveat that concerns a result, if there is one."""
    # A violation gets a caveat only if the run is unfinished, because its rest could have changed
    # the value. A time range needs none, because its message names the range already.
    doubts_violation = RANGE_CAVEATS.isdisjoint(names)
    for name, (category, objection, measures, voids_value) in CAVEATS.items():
        if voids_value and name in names and result.measure in measures:
            return result.without_value(category, objection)
        is_open = result.met or (doubts_violation and category is Category.UNFINISHED)
        if name in names and is_open and (not measures or result.measure in measures):
            return result.with_caveat(category, objection)
    return result


def with_dropped_signals(result: RequirementResult, run: Trajectory) -> RequirementResult:
    """Add a caveat to a result on a recorded signal if the recording lacks some of its reports.

    An in-process run drops no reports. A result that fails its gate already stays as it is.
    """
    joint = result.measure.partition(".")[0]
    dropped = run.dropped_signals.get(joint) if is_signal_measure(result.measure) else None
    if not dropped or result.fails_gate:
        return result
    objection = f"the recording lacks {counted(dropped, 'signal report')} of {joint}"
    return result.with_caveat(Category.UNCONFIRMED, objection)

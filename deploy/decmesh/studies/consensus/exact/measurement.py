"""The searches of one exact measurement. All options are checked before the first one starts."""

from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from decmesh.failure import FailedError
from decmesh.option_names import spelled
from decmesh.studies.consensus.case import ConsensusCase
from decmesh.studies.consensus.exact.budget import check_size
from decmesh.studies.consensus.exact.other_values import with_other_values
from decmesh.studies.consensus.exact.results import ExactResult
from decmesh.studies.consensus.exact.search import search
from decmesh.studies.consensus.exact.series_sample import with_series
from decmesh.studies.consensus.request import (
    RANGES,
    WEAKEST,
    ConsensusRequest,
    case_notes,
    cases_of,
    check_searchable_boards,
    most_family_boards,
)
from decmesh.studies.consensus.rule_network import ProtocolFailedError
from decmesh.studies.consensus.variants import checked_tick_ns
from protocol.process.exit_codes import ExitCode

BURST_NS_MAX = 3600e9


class ExactPlan(NamedTuple):
    """One search for each case, which serves all losses."""

    cases: Sequence[ConsensusCase]
    losses: Sequence[float]
    burst_ticks: float | None
    notes: Sequence[str]


def plan_of(request: ConsensusRequest) -> ExactPlan:
    """Return the searches that a request needs. Raises ValueError."""
    _check_options(request)
    with_losses = cases_of(request)
    losses = list(dict.fromkeys(case.loss for case in with_losses))
    cases = list(dict.fromkeys(case._replace(loss=0.0) for case in with_losses))
    for case in cases:
        check_searchable_boards(request, case.boards, case.network)
        check_size(case, bursts=request.burst is not None)
    burst_ticks = _burst_ticks(request, max(losses))
    return ExactPlan(cases, losses, burst_ticks, list(_notes(request, cases)))


def search_case(
    plan: ExactPlan, case: ConsensusCase, advance: Callable[[float], None]
) -> ExactResult:
    """Search one case. Raises `FailedError` if its rule fails or cannot be searched."""
    try:
        result = search(case, plan.losses, burst_ticks=plan.burst_ticks, advance=advance)
        return with_series(with_other_values(result))
    except ProtocolFailedError as error:
        raise FailedError(ExitCode.FAULTED, str(error)) from error
    except ValueError as error:
        raise FailedError(ExitCode.BAD_INPUT, str(error)) from error


def sample_notes(results: Sequence[ExactResult]) -> Iterator[str]:
    """Yield a note for each rule that failed in a sampled series, which leaves the search valid."""
    errors = (result.sample.error for result in results if result.sample)
    for error in dict.fromkeys(filter(None, errors)):
        yield f"in a sampled series with faults, {error}; the rest of such a series is not checked"


def _check_options(request: ConsensusRequest) -> None:
    """Raise ValueError for an option that a search would ignore, or for too many boards."""
    given = {
        "--processes": request.processes,
        f"{spelled('--channel')} superposition": request.wireless,
        spelled("--range"): request.ranges != RANGES,
        spelled("--weakest"): request.weakest != WEAKEST,
        spelled("--noise"): request.noise != 0.0,
        spelled("--epochs"): request.epochs is not None,
        spelled("--frame"): request.frame is not None,
        spelled("--scheduler"): request.scheduler is not None,
        spelled("--workers", request.workers): request.workers not in (None, 1),
    }
    for option in filter(given.get, given):
        raise ValueError(f"{spelled('--exact')} cannot be combined with {option}; omit one of them")
    check_searchable_boards(request, most_family_boards(request))


def _burst_ticks(request: ConsensusRequest, loss: float) -> float | None:
    """Return the mean length of a burst. Raises ValueError if it cannot give the mean loss."""
    if request.burst is None:
        return None
    tick_ns = checked_tick_ns(request.tick)
    burst_ns = round(request.burst.ns, 0)
    option = spelled("--burst", f"{burst_ns / 1e6:g}ms")
    if not tick_ns <= burst_ns <= BURST_NS_MAX:
        fix = f"use one tick ({tick_ns / 1e6:g}ms) to one hour"
        raise ValueError(f"{option} is out of range; {fix}")
    # A pause between two bursts lasts for at least one tick.
    if burst_ns < (least_ns := round(tick_ns * loss / (1.0 - loss))):
        raise ValueError(
            f"{option} is too short for a mean loss of {loss:g}; use at least"
            f" {least_ns / 1e6:.12g}ms"
        )
    return burst_ns / tick_ns


def _notes(request: ConsensusRequest, cases: Sequence[ConsensusCase]) -> Iterator[str]:
    if request.boards and all(case.topology.arcs for case in cases):
        yield f"{spelled('--boards')} is not used, because a graph file defines its boards"
    yield from case_notes(cases)

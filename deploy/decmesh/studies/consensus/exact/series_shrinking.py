"""Shrink a failing series to the elections and faults that it needs.

A change is kept if the series still has several winners. Each change removes something, or replaces
it by something that is simpler to read and to inject, so the process ends. It is first tried on the
whole series, and then on ever shorter spans, which keeps a lasting fault in one piece.
"""

from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import cache, partial

from decmesh.studies.consensus.exact.results import Conditions, LostFrame, Series
from decmesh.studies.consensus.exact.series import SeriesNetwork
from decmesh.studies.consensus.rule_network import ProtocolFailedError

VOTES_MAX = 300_000
"""The budget. A series that needs hundreds of elections can keep unnecessary faults."""
_SLIDING_SPAN_MAX = 3
"""Shorter spans are tried at every position, because a rule can repeat its states in a cycle."""

Change = Callable[[Conditions], Conditions | None]
"""Returns the simpler election, or None to remove it."""


def shrunk(network: SeriesNetwork, series: Series) -> Series:
    """Return a failing series that no change simplifies further, or the best within the budget."""
    case = network.case
    limit = network.elections_run + VOTES_MAX // (case.boards * (case.rounds + 1))
    previous = None

    @cache  # Different changes often give the same series.
    def failure(elections: tuple[Conditions, ...]) -> Series | None:
        with suppress(ProtocolFailedError):
            return network.failure(elections)
        return None

    while series != previous:
        previous = series
        for span in _spans(len(series.elections)):
            for change in _changes(network, series):
                step = 1 if span <= _SLIDING_SPAN_MAX else span
                for start in reversed(range(0, len(series.elections), step)):
                    if network.elections_run > limit:
                        return series
                    if _is_inside_a_run(series, start, span):
                        continue
                    elections = _changed(series, change, slice(start, start + span))
                    if elections != series.elections:
                        series = failure(elections) or series
    return series


def _spans(length: int) -> Iterator[int]:
    while length > 1:
        yield length
        length = (length + 1) // 2
    yield 1


def _is_inside_a_run(series: Series, start: int, span: int) -> bool:
    """Equal elections are changed only from their ends, or a timeout would take quadratic time."""
    if start == 0 or start + span >= len(series.elections):
        return False
    return len(set(series.elections[start - 1 : start + span + 1])) == 1


def _changed(series: Series, change: Change, span: slice) -> tuple[Conditions, ...]:
    elections = list(series.elections)
    elections[span] = filter(None, map(change, elections[span]))
    if elections:
        elections[0] = elections[0].with_all_boards()
    return tuple(elections)


def _changes(network: SeriesNetwork, series: Series) -> Iterator[Change]:
    yield lambda _: None
    yield lambda each: Conditions(each.urgencies)
    for board in range(network.case.boards):
        yield partial(_keep_running, board)
        yield partial(_restart_instead, board)
    for arc in network.frames:
        yield partial(_heal, network, arc)
        yield partial(_cut_instead, network, arc)
    yield lambda each: each._replace(urgencies=series.elections[-1].urgencies)
    for frame in sorted({frame for each in series.elections for frame in each.lost}):
        yield partial(_deliver, network, frame)


def _keep_running(board: int, each: Conditions) -> Conditions:
    return each._replace(absent=each.absent - {board}, restarted=each.restarted - {board})


def _restart_instead(board: int, each: Conditions) -> Conditions:
    """Replace an absence, in which a joint of the robot is limp, by a restart."""
    if board not in each.absent:
        return each
    return each._replace(absent=each.absent - {board}, restarted=each.restarted | {board})


def _heal(network: SeriesNetwork, arc: tuple[int, int], each: Conditions) -> Conditions:
    late = frozenset(other for other in each.late if other[:2] != arc)
    return each._replace(lost=each.lost - network.frames[arc], late=late)


def _cut_instead(network: SeriesNetwork, arc: tuple[int, int], each: Conditions) -> Conditions:
    """Replace a delay, or the loss of single frames, by a cut."""
    healed = _heal(network, arc, each)
    return each if healed == each else healed._replace(lost=each.lost | network.frames[arc])


def _deliver(network: SeriesNetwork, frame: LostFrame, each: Conditions) -> Conditions:
    """Deliver a lost frame, unless it is part of a cut."""
    is_cut = network.frames[frame.sender, frame.receiver] <= each.lost
    return each if is_cut else each._replace(lost=each.lost - {frame})

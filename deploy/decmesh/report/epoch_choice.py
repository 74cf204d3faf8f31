"""The elections that a report draws in detail (`--epoch`).

With own timers, epoch numbers can skip, and they repeat after a reboot. A number then selects each
election that has it.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

import numpy as np

from decmesh.failure import FailedError
from decmesh.report.charts.spacetime import Scene, first_lossy_epoch
from decmesh.report.runs import ReportedRun
from decmesh.tabular.columns import Integers
from protocol.process.exit_codes import ExitCode

REPEATS_DRAWN, RANGES_LISTED = 4, 6


class Occurrence(NamedTuple):
    """The first, second or a later election with the chosen number, in the runs that have one."""

    scenes: dict[ReportedRun, Scene]
    file_suffix: str
    title_suffix: str


def chosen_elections(run: ReportedRun, number: int | None) -> list[Scene]:
    """Select the elections of an epoch, or the first with a missed frame. Raises `FailedError`."""
    epochs = run.epochs
    if epochs is None or not len(epochs.number):
        return []
    if number is None:
        return [Scene(run.recording, epochs, first_lossy_epoch(run.recording, epochs))]
    if not len(rows := np.flatnonzero(epochs.number == number)):
        available = number_ranges(epochs.number)
        message = f"{run.label} has no epoch {number}; choose --epoch from {available}"
        raise FailedError(ExitCode.BAD_INPUT, message)
    return [Scene(run.recording, epochs, row) for row in rows.tolist()]


def occurrences(chosen: Mapping[ReportedRun, Sequence[Scene]]) -> Iterator[Occurrence]:
    """Group the chosen elections into figures. The first keeps the plain file name."""
    count = max(map(len, chosen.values()), default=0)
    for index in range(min(count, REPEATS_DRAWN)):
        yield Occurrence(
            {run: scenes[index] for run, scenes in chosen.items() if index < len(scenes)},
            f"-repeat-{index}" if index else "",
            f" (occurrence {index + 1} of {count})" if count > 1 else "",
        )


def omitted_text(scenes: Sequence[Scene]) -> str:
    """Explain how to draw the elections after the first `REPEATS_DRAWN`."""
    omitted = scenes[REPEATS_DRAWN]
    start_s = (omitted.first_tick - 1) * omitted.recording.trajectory.tick_s
    return (
        f"{len(scenes)} elections have this number, and the first {REPEATS_DRAWN} are drawn. For"
        f" the next ones, use --start {start_s:.10g}s."
    )


def number_ranges(numbers: Integers) -> str:
    """List the numbers that occur, as in `0 to 3, 5, 8 to 9`."""
    distinct = np.unique(numbers)
    groups = np.split(distinct, np.flatnonzero(np.diff(distinct) > 1) + 1)
    texts = [f"{group[0]} to {group[-1]}" if len(group) > 1 else f"{group[0]}" for group in groups]
    if len(texts) > RANGES_LISTED:
        texts[RANGES_LISTED - 1 : -1] = ["..."]
    return ", ".join(texts)

"""The overruns that a scenario lists in `clock.overrun_at_s`."""

from collections.abc import Iterator
from itertools import groupby

from decmesh.scenario.messages.remedies import LONGER_RUN, duration_with_event
from protocol.robot.hardware import ClockSpec
from protocol.robot.scenario import Scenario


def overrun_series(clock: ClockSpec) -> Iterator[range]:
    """Yield the ticks of each series of consecutive overruns, in chronological order."""
    numbered = enumerate(sorted(set(clock.overrun_ticks)))
    for _, series in groupby(numbered, key=lambda entry: entry[1] - entry[0]):
        ticks = [tick for _, tick in series]
        yield range(ticks[0], ticks[-1] + 1)


def late_overrun_notes(scenario: Scenario) -> Iterator[str]:
    """Yield one line if overruns are not before the end of the run."""
    run = scenario.run
    late = [
        (tick, board.joint)
        for board in scenario.boards
        for tick in board.clock.overrun_ticks
        if tick >= run.ticks
    ]
    if late:
        tick, joint = min(late)
        duration_s = duration_with_event(max(late)[0], run.tick_s)
        subject = f"and {len(late) - 1:,} more are" if len(late) > 1 else "is"
        yield (
            f"the overrun of {joint} at {tick * run.tick_s:.10g} s {subject} not before the end of"
            f" the run ({run.ticks * run.tick_s:.10g} s); use an earlier time in"
            f" clock.overrun_at_s, which is in seconds, or {LONGER_RUN} to {duration_s}"
        )

"""A body as it was at each time of a run: loads may have come and gone, and links been exchanged.

The links of a tick are those with which the plant has integrated it.
"""

from collections.abc import Callable, Iterator, Sequence

from msgspec.structs import replace

from deploy.columns import Floats, Integers
from deploy.recording.trajectory import Trajectory
from protocol.robot.body_changes import Refit, heard_of
from protocol.robot.scenario import BoardSettings

Boards = Sequence[BoardSettings]
Measure = Callable[[Boards, Floats], Floats]
"""Of boards, and of orientations of their links in some states, (P, N): a value of each, (P, ...).
"""


def bodies(run: Trajectory) -> Iterator[tuple[int, Boards]]:
    """The boards with the links that they had, and from which tick on; the first from tick 0."""
    since, boards = 0, list(run.scenario.boards)
    for tick, event in run.events:
        if isinstance(event, Refit):
            if tick > since:
                yield since, tuple(boards)
                since = tick
            link = heard_of(event.sheet, run.scenario.boards[event.link].link)
            boards[event.link] = replace(boards[event.link], link=link)
    yield since, tuple(boards)


def as_it_was(
    run: Trajectory,
    states: Integers,
    orientations_rad: Floats,
    measure: Measure,
) -> Floats:
    """Measure a body in some states of a run, (S,), in their order, with the links of each."""
    (_, first), *later = bodies(run)
    values = measure(first, orientations_rad)
    for since, boards in later:
        then = states >= since
        values[then] = measure(boards, orientations_rad[then])
    return values

"""Termination reasons, lost boards and the resulting exit codes.

Rule 1: plant, in-process run and launcher take their exit codes from `RUN_ENDS`, from which the
        manual's table is also generated.
Rule 2: a fall or divergence takes precedence over lost boards, and a death over a fault.
Rule 3: a board that a scenario or a control client unplugs does not count as dead. With
        `--hot-plug`, neither does one whose process ends.
"""

from collections.abc import Iterable, Iterator, Sequence
from itertools import islice
from typing import Literal, NamedTuple

from plant_server.session.record import COMPLETE, CUT_OFF, DIVERGED, FELL, STOPPED
from protocol.process.exit_codes import ExitCode
from protocol.robot.events import AnyDeparture, BoardFault, Departure, DepartureCause, Event

Boards = Literal["any", "died", "failed", "well"]
LINES_MAX = 8
"""Limits the output when the network of a large robot breaks down."""


class RunEnd(NamedTuple):
    """One way in which a run can end, and its exit code."""

    ending: str
    boards: Boards
    """The state of the boards that this row requires."""
    code: ExitCode
    meaning: str


RUN_ENDS = (
    RunEnd(
        STOPPED,
        "any",
        ExitCode.STOPPED,
        "Ended by `decmesh stop`, Ctrl-C or SIGTERM. The files contain the run up to that point.",
    ),
    RunEnd(
        CUT_OFF,
        "any",
        ExitCode.PEER_LOST,
        "The plant or the in-process run crashed. The files contain the ticks recorded before "
        "the crash.",
    ),
    RunEnd(
        DIVERGED,
        "any",
        ExitCode.DIVERGED,
        "The integration diverged: the body gained spurious energy, turned by more than a radian "
        "in one step, or reached a non-finite state. The last ticks are not physical; increase "
        "`run.substeps`.",
    ),
    RunEnd(
        FELL, "any", ExitCode.FELL, "The body fell or collapsed, with or without all of its boards."
    ),
    RunEnd(
        COMPLETE,
        "died",
        ExitCode.PEER_LOST,
        "All ticks ran, but the boards listed in `deaths` exited or timed out without being "
        "unplugged. The files are complete.",
    ),
    RunEnd(
        COMPLETE,
        "failed",
        ExitCode.FAULTED,
        "All ticks ran, but the controller or election rule failed on the boards listed in "
        "`faults`. The files are complete.",
    ),
    RunEnd(COMPLETE, "well", ExitCode.OK, "All ticks ran, and no board died or failed."),
)
"""All ways in which a run can end. The first matching row applies."""


class Death(NamedTuple):
    """A board that left without being unplugged."""

    joint: str
    tick: int
    why: str


class Failed(NamedTuple):
    """A board whose controller or election failed."""

    joint: str
    tick: int
    code: int
    text: str


class BoardLosses(NamedTuple):
    """The boards that a run lost, in chronological order."""

    deaths: Sequence[Death] = ()
    faults: Sequence[Failed] = ()

    def lines(self, tick_s: float) -> Iterator[str]:
        """Yield a line for each lost board, up to `LINES_MAX`, then the number of the others."""
        sentences = [*self._sentences(tick_s)]
        yield from islice(sentences, LINES_MAX)
        if len(sentences) > LINES_MAX:
            yield f"and {len(sentences) - LINES_MAX} more; see summary.json"

    def _sentences(self, tick_s: float) -> Iterator[str]:
        for joint, tick, why in self.deaths:
            cause = "died" if why == DIED else "was silent for too long"
            yield f"{joint} {cause} at {tick * tick_s:.3f} s, in tick {tick}"
        for joint, tick, code, text in self.faults:
            cause, *_ = text.splitlines() or [""]
            yield f"{joint} failed at {tick * tick_s:.3f} s, in tick {tick}: fault {code}, {cause}"


DIED = "died"


def late_death(board: int, why: DepartureCause) -> list[Event]:
    """Return the events for removing an absent board: its death, if it has failed to restart."""
    return [Departure(board, why)] if why == DIED else []


def is_loss(event: Event) -> bool:
    """Return whether an event is the death or fault of a board."""
    if isinstance(event, AnyDeparture):
        return event.why != "unplugged"
    return isinstance(event, BoardFault)


def losses(events: Iterable[tuple[int, Event]], joints: Sequence[str]) -> BoardLosses:
    """Collect the lost boards from (tick, event) pairs."""
    deaths, faults = [], []
    for tick, event in events:
        if isinstance(event, BoardFault):
            faults.append(Failed(joints[event.board], tick, int(event.code), event.text))
        elif isinstance(event, AnyDeparture) and is_loss(event):
            deaths.append(Death(joints[event.board], tick, event.why))
    return BoardLosses(deaths, faults)


def exit_code(ending: str, lost: BoardLosses) -> ExitCode:
    """Return the exit code for a termination reason and the lost boards."""
    boards = "died" if lost.deaths else "failed" if lost.faults else "well"
    for row in RUN_ENDS:
        if row.ending == ending and row.boards in ("any", boards):
            return row.code
    return ExitCode.PEER_LOST  # An unknown reason, from an external recording.

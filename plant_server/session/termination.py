"""How a run can end, which boards it lost on the way, and the exit code that says so.

Rule 1: one table. Plant, twin and launcher end with what it says, and a document shows it.
Rule 2: what became of the body goes before what became of its boards, and a board that died before
        one that failed.
Rule 3: a board that a scenario or a terminal unplugs has not died.
"""

from collections.abc import Iterable, Iterator, Sequence
from itertools import islice
from typing import Literal, NamedTuple

from plant_server.session.record import COMPLETE, CUT_OFF, DIVERGED, FELL, STOPPED
from protocol.process.exit_codes import ExitCode
from protocol.robot.events import BoardFault, Departure, Event, MidwayDeparture

Boards = Literal["any", "died", "failed", "well"]
LINES_MAX = 8
"""A robot of a thousand boards whose network breaks down has enough to say."""


class RunEnd(NamedTuple):
    """One way for a run to end."""

    ending: str
    boards: Boards
    """What has happened to boards meanwhile: the first row that fits counts."""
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
    RunEnd(FELL, "any", ExitCode.FELL, "The body fell, with or without all of its boards."),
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
"""Every way to end, the first that fits."""


class Death(NamedTuple):
    """A board that went although nobody had sent it away."""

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
    """The boards that a run lost, in the order in which it did."""

    deaths: Sequence[Death] = ()
    faults: Sequence[Failed] = ()

    def lines(self, tick_s: float) -> Iterator[str]:
        """What there is to say of them, one line for each."""
        sentences = [*self._sentences(tick_s)]
        yield from islice(sentences, LINES_MAX)
        if len(sentences) > LINES_MAX:
            yield f"and {len(sentences) - LINES_MAX} more; see summary.json"

    def _sentences(self, tick_s: float) -> Iterator[str]:
        for joint, tick, why in self.deaths:
            what = "died" if why == DIED else "was silent for too long"
            yield f"{joint} {what} at {tick * tick_s:.3f} s, in tick {tick}"
        for joint, tick, code, text in self.faults:
            what, *_ = text.splitlines() or [""]
            yield f"{joint} failed at {tick * tick_s:.3f} s, in tick {tick}: fault {code}, {what}"


DIED = "died"


def is_loss(event: Event) -> bool:
    """Whether a run has lost a board by this."""
    if isinstance(event, Departure | MidwayDeparture):
        return event.why != "unplugged"
    return isinstance(event, BoardFault)


def losses(events: Iterable[tuple[int, Event]], joints: Sequence[str]) -> BoardLosses:
    """The boards that were lost by events, each with its tick."""
    deaths, faults = [], []
    for tick, event in events:
        if isinstance(event, BoardFault):
            faults.append(Failed(joints[event.board], tick, int(event.code), event.text))
        elif isinstance(event, Departure | MidwayDeparture) and is_loss(event):
            deaths.append(Death(joints[event.board], tick, event.why))
    return BoardLosses(deaths, faults)


def exit_code(ending: str, lost: BoardLosses) -> ExitCode:
    """The exit code of a run that has ended so."""
    boards = "died" if lost.deaths else "failed" if lost.faults else "well"
    for row in RUN_ENDS:
        if row.ending == ending and row.boards in ("any", boards):
            return row.code
    return ExitCode.PEER_LOST  # A recording from elsewhere, with a word of its own.

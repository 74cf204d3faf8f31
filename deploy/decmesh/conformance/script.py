"""Scripts: what a board is given, in order, and what it has to make of it.

Rule 1: what is due is what our own firmware says, to the bit, for a script is played to it first.
Rule 2: a script has no clock and no network. It can be played to a board in memory, to one in C
        through a pipe, or to a process over Zenoh.

`protocol/README.md` says how scripts are written as JSON, for those who have no Python.
"""

from collections.abc import Iterable
from enum import StrEnum
from typing import Any, NamedTuple

from decmesh.launch.twin import Twin, no_collector
from module_agent.assembly import assemble
from module_agent.firmware.board import Board
from module_agent.firmware.config import board_config, board_file
from module_agent.firmware.enrolment import Enrolling, FinishedError
from module_agent.firmware.firmware import Actuation, AnsweredError, ReplacedError
from protocol.robot.scenario import Scenario
from protocol.wire.enrolment import EnrolmentReply, EnrolmentVerdict, encode_enrolment
from protocol.wire.frames import (
    VERSION,
    LinkFrame,
    Observation,
    ProtocolError,
    StallReport,
    encode,
    encode_link,
    receive,
)
from protocol.wire.wiring import rig_of

BOOT = 0x1122334455667788
"""Stands for the number that each start of a board draws for itself."""


class Cue(StrEnum):
    """What a board is given."""

    ENROL = "enrol"
    HEAR = "hear"
    OBSERVE = "observe"
    END = "end"
    """The end of the run."""
    FREEZE = "freeze"
    """Its process is stopped until what follows has come."""
    PLANT_GOES = "plant goes"
    """The plant's token is gone; the next answer is another plant's."""


class Reaction(StrEnum):
    """What it makes of that."""

    WAITS = "waits"
    """Nothing that anybody could see."""
    ASKS = "asks"
    SAYS = "says"
    STALLS = "stalls"
    SAYS_AGAIN = "says again"
    IGNORES = "ignores"
    LEAVES = "leaves"
    BEGINS_ANEW = "begins anew"


class Input(NamedTuple):
    """One thing that a board is given."""

    cue: Cue
    frame: bytes = b""
    link: int = 0
    """Of the neighbour whose frame it is."""


class Reply(NamedTuple):
    """What a board makes of it."""

    reaction: Reaction = Reaction.WAITS
    links: tuple[bytes, ...] = ()
    """A frame for each neighbour."""
    frame: bytes = b""
    """For the plant: the torque, a request or a report."""


class Step(NamedTuple):
    """What a board is given, and what is due."""

    given: Input
    due: Reply


class Script(NamedTuple):
    """All that a board is given, from its enrolment on."""

    scenario: Scenario
    joint: str
    steps: tuple[Step, ...]

    @property
    def inputs(self) -> tuple[Input, ...]:
        """What it is given."""
        return tuple(step.given for step in self.steps)


class Rehearsal:
    """Our own firmware in memory, given one thing after the other."""

    def __init__(self, scenario: Scenario, joint: str) -> None:
        self.config = board_config(scenario, joint)
        self.board: Board | None = None
        self._enrolling = Enrolling(self.config, rig=rig_of(scenario).name)
        self._pending: Observation | None = None
        self._early = b""
        """An observation that has overtaken the answer that lets the board in."""

    def boot(self, run_id: int, incarnation: int) -> Board:
        """Make the board that has been let in."""
        return assemble(self.config, run_id=run_id, incarnation=incarnation)

    def give(self, one: Input) -> Reply:
        """Give it something; what it makes of that."""
        if one.cue is Cue.ENROL:
            return self._enrol(one.frame)
        if one.cue is Cue.END:
            return Reply(Reaction.LEAVES)
        board = self.board
        if board is None:
            self._early = one.frame if one.cue is Cue.OBSERVE else self._early
            return Reply()
        if one.cue is Cue.OBSERVE:
            return self._observe(board, one.frame)
        if one.cue is Cue.HEAR:
            board.hear(one.link, one.frame)
            if self._pending is not None and board.missing(self._pending) is None:
                return self._tick(board, self._pending)
        return Reply()

    def _enrol(self, answer: bytes) -> Reply:
        if self.board is not None and self.board.next_tick is not None:
            self._enrolling.former_run = self.board.run_id
        links_up = [True] * len(self.config.neighbours)
        request = self._enrolling.request(0, boot=BOOT, links_up=links_up, now_s=0.0)
        try:
            granted = self._enrolling.answer(answer)
        except FinishedError:
            return Reply(Reaction.LEAVES)
        self.board, self._pending = self.boot(granted.run_id, granted.incarnation), None
        early, self._early = self._early, b""
        return self._observe(self.board, early) if early else Reply(Reaction.ASKS, (), request)

    def _observe(self, board: Board, payload: bytes) -> Reply:
        try:
            self._pending = board.read(payload)
        except AnsweredError:
            return Reply(Reaction.SAYS_AGAIN)
        except ReplacedError as replaced:
            gone = replaced.incarnation == 0
            return Reply(Reaction.BEGINS_ANEW if gone else Reaction.LEAVES)
        except ProtocolError as error:
            board.refused[error.reason] += 1
            return Reply(Reaction.IGNORES)
        missing = board.missing(self._pending)
        if missing is None:
            return self._tick(board, self._pending)
        sender = self.config.neighbours[missing]
        report = StallReport(board.run_id, board.incarnation, self._pending.tick, sender)
        return Reply(Reaction.STALLS, (), encode(report))

    def _tick(self, board: Board, observation: Observation) -> Reply:
        said: Actuation = board.tick(observation)
        self._pending = None
        return Reply(Reaction.SAYS, said.links, said.torque)


def answered(
    run_id: int, incarnation: int, verdict: EnrolmentVerdict = EnrolmentVerdict.ACCEPTED
) -> Input:
    """Let a board in, or refuse it; a plant of another version says so in that version."""
    reason = "" if verdict is EnrolmentVerdict.ACCEPTED else verdict.name.lower().replace("_", " ")
    version = VERSION + (verdict is EnrolmentVerdict.WRONG_VERSION)
    reply = EnrolmentReply(version, verdict, reason, run_id, incarnation)
    return Input(Cue.ENROL, encode_enrolment(reply))


def written(scenario: Scenario, joint: str, inputs: Iterable[Input]) -> Script:
    """Write a script down: our firmware says what is due. It ends where the board leaves."""
    rehearsal = Rehearsal(scenario, joint)
    steps: list[Step] = []
    for given in inputs:
        one = _compact(given) if rehearsal.config.compact_frames else given
        steps.append(Step(one, rehearsal.give(one)))
        if steps[-1].due.reaction is Reaction.LEAVES:
            break
    return Script(scenario, joint, tuple(steps))


def _compact(one: Input) -> Input:
    """Convert a link frame that a recipe has edited, unless that would hide its error."""
    if one.cue is not Cue.HEAR:
        return one
    try:
        frame, out_of_range = receive(LinkFrame, one.frame)
    except ProtocolError:
        return one
    converted = encode_link(frame, compact=True)
    if out_of_range and not receive(LinkFrame, converted)[1]:
        return one
    return one._replace(frame=converted)


def overheard(scenario: Scenario, *, ticks: int = 2**31) -> dict[tuple[str, int], Script]:
    """What each board is given and says in a run in the twin, by joint and incarnation.

    `ticks`: how many of the run, warm-up included.
    """
    twin = Twin(scenario, assemble)
    steps: dict[tuple[str, int], list[Step]] = {}

    def heard_by(board: Board) -> list[Step]:
        who = board.config.joint, board.incarnation
        if who not in steps:
            let_in = answered(board.run_id, board.incarnation)
            steps[who] = [*written(scenario, board.config.joint, [let_in]).steps]
        return steps[who]

    with no_collector():
        while ticks > 0 and not twin.lockstep.plant.over:
            ticks -= 1
            twin.boundary(twin.plug)
            for number, observation in twin.lockstep.open():
                board = twin.boards[number]
                assert board is not None
                said = twin.answer(board, board.read(observation))
                due = Reply(Reaction.SAYS, said.links, said.torque)
                heard_by(board).append(Step(Input(Cue.OBSERVE, observation), due))
                for receiver, frame in zip(board.config.neighbours, said.links, strict=True):
                    twin.deliver(number, receiver, frame)
                    if other := twin.boards[receiver]:
                        link = other.config.neighbours.index(number)
                        heard_by(other).append(Step(Input(Cue.HEAR, frame, link), Reply()))
            twin.lockstep.close()
    return {who: Script(scenario, who[0], tuple(lived)) for who, lived in steps.items()}


def to_json(script: Script) -> dict[str, Any]:
    """A script for those who have no Python."""
    board = board_file(script.scenario, script.joint)._asdict()
    return {"board": board, "steps": [_step(*step) for step in script.steps]}


def _step(given: Input, due: Reply) -> list[Any]:
    link = [given.link] if given.cue is Cue.HEAR else []
    step: list[Any] = [given.cue.value, *link, given.frame.hex()]
    if due.reaction is Reaction.WAITS:
        return step
    step.append(due.reaction.value)
    if due.reaction is Reaction.SAYS:
        step.append([frame.hex() for frame in due.links])
    return [*step, due.frame.hex()] if due.frame else step

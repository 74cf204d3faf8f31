"""A board's membership in a run: it asks to be let in, hears of the end, and begins anew.

What a board does in between is up to a loop (`MemberLoop`): one that waits for each tick's
observation, or one that wakes up by its own clock.
"""

import math
import sys
import time
from typing import Protocol

import zenoh

from module_agent.firmware.config import BoardConfig
from module_agent.firmware.enrolment import Enrolling, FinishedError
from module_agent.firmware.firmware import Actuation, Firmware
from module_agent.process.network import END, MATCHING, REPLY, BoardNetwork, Event
from protocol.process.addresses import Reach, reach
from protocol.process.credentials import likely_cause
from protocol.process.exit_codes import ExitCode
from protocol.robot.states import State, entered
from protocol.wire.datagrams import HANDSHAKE_MS
from protocol.wire.enrolment import EnrolmentReply
from protocol.wire.floods import FloodDetector, Refused
from protocol.wire.frames import End, ProtocolError, StallReport, decode, encode
from protocol.wire.wiring import Rig

ASK_EVERY_S = 0.1
"""How often a board that is not ticking yet asks the plant to be let in."""
REPLY_WITHIN_S = 5.0
"""Zenoh discards a later reply, so this must exceed the round-trip time."""
PLANT_BACK_WITHIN_S = 5.0
VERDICT_WITHIN_S = 15.0
"""The plant probes a joint's holder before it rejects another board."""
TELL_AFTER_S = 2.0
"""A wait shorter than this is not worth a line."""


class MemberLoop(Protocol):
    """What drives a board while it is a member."""

    def begins_anew(self, board: Firmware, answer: EnrolmentReply) -> bool:
        """Whether the plant means another part in a run than the one that this board plays."""
        ...

    def make_board(self, run_id: int, incarnation: int) -> Firmware:
        """Make the board that has been let in."""
        ...

    def begin(self, board: Firmware, /) -> None:
        """Take up what has come already for the board that was made."""
        ...

    def leave(self) -> None:
        """Forget all that was seen: the board is to begin anew."""
        ...

    def end(self) -> None:
        """Send the reports that are left: the run is over."""
        ...


class Membership:
    """One board process as the plant knows it, from its place on the network to the end of the run.

    With `trouble`, no neighbour can reach it: it asks the plant once, to learn why.
    """

    def __init__(
        self,
        loop: MemberLoop,
        network: BoardNetwork,
        config: BoardConfig,
        rig: Rig,
        *,
        trouble: str | None = None,
    ) -> None:
        self.loop = loop
        self.network = network
        self.config = config
        self.rig = rig
        self.trouble = trouble
        handshake_s = 1e-3 * HANDSHAKE_MS if rig.datagram else 0.0
        self.enrolling = Enrolling(config, rig=rig.name, handshake_s=handshake_s)
        self.board: Firmware | None = None
        self.last: Actuation | None = None
        """What was said in the last tick."""
        self._before: Actuation | None = None
        """And in the one before."""
        self.waiting_since_s = time.monotonic()
        self._give_up_s = math.inf
        self._reach: Reach | None = None
        """The state of the plant's port when the last wait for its return expired."""
        self._last_line = ""
        self.storms = FloodDetector()
        self._waiting_state = State.BOOT

    @property
    def state(self) -> State:
        """The firmware state, also while there is no board yet."""
        return self._waiting_state if self.board is None else self.board.state

    @property
    def ticking(self) -> bool:
        """Whether the board has begun."""
        return self.board is not None and self.board.next_tick is not None

    def move(self, network: BoardNetwork, trouble: str | None) -> None:
        """Go on from another place on the network."""
        self.network, self.trouble = network, trouble
        self.enrolling.sees_plant = False
        self.waiting_since_s = time.monotonic()

    def enrol(self) -> None:
        """Ask to be let in for the first time."""
        if self.state is State.BOOT:
            self._waiting_state = entered(self.state, State.ENROLLING)
        self.ask()

    def ask(self) -> None:
        """Ask to be let in, or tell the plant that another link has come up.

        Raises `UnansweredError` when there has been no answer for long.
        """
        self.enrolling.round_trip_s = self.network.round_trip_s
        request = self.enrolling.request(
            0 if self.board is None else self.board.incarnation,
            boot=self.network.boot,
            links_up=self.network.links_up(),
            now_s=time.monotonic(),
        )
        self.network.ask(request, REPLY_WITHIN_S)

    def say(self, actuation: Actuation) -> None:
        """Send what a tick says."""
        self._before, self.last = self.last, actuation
        self.network.say(actuation)

    def say_again(self) -> None:
        """Whoever is back may have missed it; to say it twice is harmless."""
        if self.last is not None:
            self.network.say(self.last)

    def handle(self, event: Event) -> None:
        """Take what the network brings besides observations and link frames."""
        kind, content = event
        if kind == END:
            self._end(content.payload.to_bytes())
        elif kind == REPLY:
            self._take_reply(content)
        elif kind == MATCHING:
            self.ask()
            if self._before is not None and self.config.cadence is None:
                # Who waits for a frame that was lost on this link is one tick behind.
                self.network.say_to_neighbours(self._before.links)
            self.say_again()
        elif content.kind == zenoh.SampleKind.PUT:
            self.enrolling.sees_plant = True
        else:
            self.enrolling.sees_plant = False
            self.enrol_again(f"the plant is gone; waiting {PLANT_BACK_WITHIN_S:g} s for another")
            self._give_up_s, self._reach = time.monotonic() + PLANT_BACK_WITHIN_S, None

    def enrol_again(self, why: str) -> None:
        """Begin anew: what this board has seen so far means nothing any more."""
        self.tell(why)
        if self.last is not None and self.board is not None:
            self.enrolling.former_run = self.board.run_id
        if self.state is not State.ENROLLING:
            self._waiting_state = entered(self.state, State.ENROLLING)
        self.loop.leave()
        self.board = self.last = self._before = None
        self.network.forget()
        self.ask()

    def waited(self) -> None:
        """Nothing came for a while: ask again if not let in yet, and say once what is missing."""
        if not self.ticking:
            self.ask()
        now_s = time.monotonic()
        if self.board is None and now_s > self._give_up_s:
            self._wait_longer_or_exit()
        probing = self.trouble is not None and self.enrolling.sees_plant
        if now_s - self.waiting_since_s < (VERDICT_WITHIN_S if probing else TELL_AFTER_S):
            return
        if self.trouble is not None:
            raise FinishedError(ExitCode.NO_NETWORK, self.trouble)
        if self.board is None and self._give_up_s == math.inf:
            line = f"waiting for the plant of rig {self.rig.name!r} at {self.rig.endpoint(0)}"
            line += " (over UDP on that port)" if self.rig.datagram else ""
            cause = likely_cause(self.rig.security)
            if cause is not None and not self.enrolling.sees_plant:
                line += f"; if it is running and reachable, {cause}"
            self.tell(line)
        elif self.board is not None and not self.ticking:
            others = ", ".join(self.network.links_down()) or "the other boards"
            self.tell(f"enrolled; waiting for {others}")

    def _wait_longer_or_exit(self) -> None:
        """Outlast a network outage, but not the plant. Raises `FinishedError`."""
        plant = self.rig.address(0)
        before, self._reach = self._reach, reach(plant.host, plant.port)
        # An open port gets one more period: the outage may have ended a moment ago.
        if self._reach is Reach.CLOSED or self._reach is before is Reach.OPEN:
            raise FinishedError(ExitCode.PEER_LOST, "the plant did not come back")
        if self._reach is Reach.UNREACHABLE:
            self.tell(f"the plant's host {plant.host} is unreachable; waiting for the network")
        self._give_up_s = time.monotonic() + PLANT_BACK_WITHIN_S

    def report_stall(self, board: Firmware, tick: int, sender: int) -> None:
        """Tell the plant whose frame is not there; it decides what to do about it (S6)."""
        self.network.report_stall(
            encode(StallReport(board.run_id, board.incarnation, tick, sender))
        )

    def report_stuck(self, where: str, pending_tick: int | None) -> None:
        """Say, from another thread, that this board does not come back from something."""
        board = self.board
        tick = "" if pending_tick is None else f" in tick {pending_tick}"
        self.tell(f"stuck{tick}, in {where}")
        if board is not None and pending_tick is not None:
            self.report_stall(board, pending_tick, self.config.index)

    def look_for_storms(self, board: Firmware, now_s: float) -> None:
        """Name, seldom, what brings frames by the thousand that are of no use."""
        refused: Refused = {
            "observations": board.refusals(),
            **{
                f"frames of {joint}": board.refusals(link)
                for link, joint in enumerate(self.config.neighbour_joints)
            },
        }
        for storm in self.storms.look(now_s, board.next_tick or 0, refused):
            self.tell(str(storm))

    def tell(self, line: str) -> None:
        """Say a line to the user, once."""
        if line != self._last_line:
            self._last_line = line
            print(f"{self.config.joint}: {line}", file=sys.stderr, flush=True)

    def _take_reply(self, reply: zenoh.Reply) -> None:
        """Read the plant's answer to `ask`; a query that found no plant has none."""
        if reply.ok is None:
            return
        try:
            answer = self.enrolling.answer(reply.ok.payload.to_bytes())
        except ProtocolError as error:
            self.tell(f"invalid reply from the plant: {error}")
            return
        if self.trouble is not None:
            raise FinishedError(ExitCode.NO_NETWORK, self.trouble)
        self._give_up_s = math.inf
        if self.board is None or self.loop.begins_anew(self.board, answer):
            self.board = self.loop.make_board(answer.run_id, answer.incarnation)
            self.loop.begin(self.board)

    def _end(self, payload: bytes) -> None:
        try:
            end = decode(End, payload)
        except ProtocolError:
            return
        if self.board is not None and end.run_id == self.board.run_id:
            self.loop.end()
            raise FinishedError(ExitCode.OK, f"run over: {end.reason}")

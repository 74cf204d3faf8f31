"""Drives one board with Zenoh on its own clock: its loop wakes up by that, and by nothing else.

Rule 1: between two turns this thread sleeps. What the network brings is left for the next turn:
        observations with the time at which they came, frames of neighbours in a bounded queue.
Rule 2: what a turn says goes out before anything else is done: accounts, traces, complaints.
Rule 3: a board that hears nothing of the plant for a while goes on by itself, and asks whether it
        is still in. If the plant has given it up, it begins anew.

The sleep ends about 0.1 ms late, which is in the account. To spin for the rest would take a core
from the others: four processes share two.
"""

import gc
import time
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import suppress
from queue import Empty
from typing import NoReturn

import zenoh

from module_agent.assembly import assemble_on_own_time
from module_agent.firmware.board import Board
from module_agent.firmware.config import BoardConfig
from module_agent.firmware.enrolment import FinishedError
from module_agent.firmware.firmware import AnsweredError, Firmware, ReplacedError
from module_agent.firmware.realtime.cycle import Cycle
from module_agent.process.membership import ASK_EVERY_S, Membership
from module_agent.process.network import REPLY, BoardNetwork, Event
from module_agent.process.watchdog import Watchdog
from protocol.process.exit_codes import ExitCode
from protocol.process.receive_queue import ReceiveQueue
from protocol.wire.enrolment import EnrolmentReply
from protocol.wire.frames import ProtocolError
from protocol.wire.wiring import Rig

IDLE_S = 0.005
"""How often a board that has no loop yet looks for its first observation."""
SILENT_NS = 1_000_000_000
"""After so long without an observation a board asks whether it is still in."""
OBSERVATIONS_MAX = 1024
DELIVERY_S = 3.0
"""How long a board waits for the plant to receive its last trace."""
PPM = 1e-6
FRAMES_MAX = 16
"""Per link and turn: more is a storm, and the newest count."""


class RealtimeInbox:
    """An inbox that wakes nobody, and has the board's own clock."""

    def __init__(self, config: BoardConfig) -> None:
        self.events = ReceiveQueue(lambda _sample: None)
        self.arrived: deque[tuple[int, zenoh.Sample]] = deque(maxlen=OBSERVATIONS_MAX)
        """Observations, each with its time on the board's own clock, in ns."""
        self.rate = 1.0 + config.clock.skew_ppm * PPM
        """Of the board's own clock, as its scenario wants it."""
        self._frames: list[deque[zenoh.Sample]] = [
            deque(maxlen=FRAMES_MAX) for _ in config.neighbours
        ]

    def now_ns(self) -> int:
        """The time on the board's own clock."""
        return int(time.monotonic_ns() * self.rate)

    def observation_handler(self) -> "zenoh.handlers.Callback[zenoh.Sample]":
        """What leaves an observation, with its time of arrival."""

        def left(sample: zenoh.Sample) -> None:
            self.arrived.append((self.now_ns(), sample))

        return zenoh.handlers.Callback(left, indirect=False)

    def frame_handler(self, link: int) -> "zenoh.handlers.Callback[zenoh.Sample]":
        """What leaves a frame of a neighbour; when it arrived does not matter."""
        return zenoh.handlers.Callback(self._frames[link].append, indirect=False)

    def heard(self) -> Iterator[tuple[int, bytes]]:
        """What neighbours have said since the last turn: link, frame."""
        for link, frames in enumerate(self._frames):
            while frames:
                yield link, frames.popleft().payload.to_bytes()

    def forget(self) -> None:
        """Throw away what has come and was not looked at."""
        while not self.events.empty():
            self.events.get()
        for frames in self._frames:
            frames.clear()
        self.arrived.clear()


class BoardRealtimeLoop:
    """One board process in realtime, from its place on the network to the end of the run."""

    def __init__(
        self,
        network: BoardNetwork,
        inbox: RealtimeInbox,
        config: BoardConfig,
        rig: Rig,
        *,
        trouble: str | None = None,
    ) -> None:
        self.config = config
        self.inbox = inbox
        self.member = Membership(self, network, config, rig, trouble=trouble)
        self.cycle: Cycle | None = None
        self._asked_ns = self._observed_ns = inbox.now_ns()
        self._rounds = 0

    def move(self, network: BoardNetwork, inbox: RealtimeInbox, trouble: str | None) -> None:
        """Go on from another place on the network."""
        self.inbox = inbox
        self.member.move(network, trouble)

    def run(self) -> NoReturn:
        """Enrol, then turn by turn until the run is over. Raises as `LockstepLoop.run` does."""
        self.member.enrol()
        gc.freeze()  # What is there now stays: no need to look through it again and again.
        with Watchdog(lambda: self._rounds, self._report_stuck):
            try:
                self._loop()
            finally:
                self._report_rest()

    def begins_anew(self, board: Firmware, answer: EnrolmentReply) -> bool:
        """Also a board that the plant has given up begins anew: it waits for nobody's word."""
        return (board.run_id, board.incarnation) != (answer.run_id, answer.incarnation)

    def make_board(self, run_id: int, incarnation: int) -> Board:
        """Make the board that has been let in, and its loop."""
        if self.cycle is not None:
            self._report_rest()
            self.member.tell("evicted by the plant; restarting")
        board = assemble_on_own_time(self.config, run_id=run_id, incarnation=incarnation)
        self.cycle = Cycle(board, self.config)
        return self.cycle.board.board

    def begin(self, _board: Firmware) -> None:
        """Discard earlier observations: they may be addressed to this joint's previous board."""
        self.inbox.arrived.clear()

    def leave(self) -> None:
        """Tell the rest of what was played, and forget the loop."""
        self._report_rest()
        self.cycle = None

    def end(self) -> None:
        """Deliver the rest of the trace before the session closes.

        Closing a QUIC connection discards unacknowledged data, whereas TCP keeps sending it. The
        reply to a request on the same stream proves that the plant has everything before it.
        """
        if not self.member.rig.datagram:
            return
        self._report_rest()
        self.inbox.forget()
        self.member.ask()
        deadline_s = time.monotonic() + DELIVERY_S
        while (wait_s := deadline_s - time.monotonic()) > 0.0:
            with suppress(Empty):
                event = self.inbox.events.get(timeout=wait_s)
                if isinstance(event, tuple) and event[0] == REPLY:
                    return

    def _loop(self) -> NoReturn:
        while True:
            self._rounds += 1
            self._wait()
            self._take_in()
            if self.cycle is not None:
                self._turn(self.cycle)

    def _report_rest(self) -> None:
        if self.cycle is not None:
            self.member.network.report_trace(self.cycle.rest())

    def _wait(self) -> None:
        """Sleep until the next turn; without a loop, until something happens."""
        next_ns = None if self.cycle is None else self.cycle.next_ns
        if next_ns is None:
            with suppress(Empty):
                self._handle(self.inbox.events.get(timeout=IDLE_S))
            self._ask_again(self.member.waited)
            return
        if (wait_ns := next_ns - self.inbox.now_ns()) > 0:
            time.sleep(wait_ns * 1e-9 / self.inbox.rate)
        if self.inbox.now_ns() - self._observed_ns > SILENT_NS:
            self._ask_again(self.member.ask)

    def _ask_again(self, ask: Callable[[], None]) -> None:
        now_ns = self.inbox.now_ns()
        if now_ns - self._asked_ns > ASK_EVERY_S * 1e9:
            self._asked_ns = now_ns
            ask()

    def _handle(self, event: "zenoh.Sample | Event") -> None:
        assert isinstance(event, tuple), "observations use a separate queue"
        self.member.handle(event)

    def _take_in(self) -> None:
        """Look at all that has come since the last turn."""
        while not self.inbox.events.empty():
            self._handle(self.inbox.events.get())
        cycle = self.cycle
        if cycle is None:
            return
        for link, payload in self.inbox.heard():
            cycle.board.hear(link, payload)
        while self.inbox.arrived:
            arrived_ns, sample = self.inbox.arrived.popleft()
            try:
                with suppress(AnsweredError):
                    cycle.observed(sample.payload.to_bytes(), arrived_ns)
                self._observed_ns = arrived_ns
            except ProtocolError as error:  # Not a word of the plant, whoever has said it.
                cycle.board.board.refused[error.reason] += 1
            except ReplacedError:
                line = "the plant has given this joint to another process"
                raise FinishedError(ExitCode.REPLACED, line) from None

    def _turn(self, cycle: Cycle) -> None:
        started_ns = time.thread_time_ns()
        turn = cycle.wake(self.inbox.now_ns())
        if turn is None:
            return
        member = self.member
        for slot in turn.slots:
            member.say(cycle.board.play(slot))
            member.network.report_trace(cycle.said(slot, self.inbox.now_ns()))
        for word in cycle.heard_frames():
            member.network.report_trace(word)
        for report in cycle.link_reports():
            member.tell(report)
        line = cycle.turned(self.inbox.now_ns(), time.thread_time_ns() - started_ns)
        if line is not None:
            member.tell(line)
        now_s = time.monotonic()
        if now_s > member.storms.due_s:
            member.look_for_storms(cycle.board.board, now_s)

    def _report_stuck(self, where: str) -> None:
        self.member.report_stuck(where, None)

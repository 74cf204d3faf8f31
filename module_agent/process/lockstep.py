"""The lockstep loop of a board process over Zenoh.

Zenoh's threads only enqueue incoming data, and the main thread does all the processing. It waits
for enrolment, then in each tick for the observation and for the neighbours' frames of the previous
tick, and then runs the tick.
"""

import time
from queue import Empty
from typing import NoReturn

import zenoh

from module_agent.assembly import build_board
from module_agent.firmware.config import BoardConfig
from module_agent.firmware.enrolment import FinishedError
from module_agent.firmware.firmware import AnsweredError, Firmware, ReplacedError
from module_agent.firmware.stalls import Stalls
from module_agent.firmware.timing import BoardTiming
from module_agent.process.membership import ASK_EVERY_S, TELL_AFTER_S, Membership
from module_agent.process.network import BoardNetwork, LockstepInbox
from module_agent.process.watchdog import Watchdog
from protocol.process.exit_codes import ExitCode
from protocol.process.machine import EffortMeter, clock_id
from protocol.wire.enrolment import EnrolmentReply
from protocol.wire.frames import ProtocolError, Reason, encode
from protocol.wire.mcu import Mcu
from protocol.wire.timing import Timing
from protocol.wire.wiring import Rig

LOOK_EVERY_S = 0.1
"""Interval of the check for missing frames, regardless of other traffic."""
LOOK_AGAIN_S = 20e-6
LOOK_AGAIN_S_MAX = 5e-3
"""Bounds of the polling interval while a neighbour's frame for the pending tick is missing."""


class BoardLockstepLoop:
    """The main loop of a lockstep board, from its first session to the end of the run."""

    def __init__(
        self,
        network: BoardNetwork,
        inbox: LockstepInbox,
        config: BoardConfig,
        rig: Rig,
        *,
        trouble: str | None = None,
    ) -> None:
        self.config = config
        self._foreign_links = config.foreign_links
        self._emulated = config.mcu is not None
        self._take_up(inbox)
        self.member = Membership(self, network, config, rig, trouble=trouble)
        self.pending_tick: int | None = None
        """The tick whose observation has arrived, but which has not run yet."""
        self.timing = BoardTiming(clock=clock_id(), links=len(config.neighbours))
        self.effort = EffortMeter()
        self.stalls = Stalls()
        self._taken_up_ns = 0
        self._look_s = time.monotonic() + LOOK_EVERY_S
        self._early: bytes | None = None
        self._rounds = 0

    def move(self, network: BoardNetwork, inbox: LockstepInbox, problem: str | None) -> None:
        """Continue in a new Zenoh session."""
        self._take_up(inbox)
        self.member.move(network, problem)

    def _take_up(self, inbox: LockstepInbox) -> None:
        self.inbox = inbox
        inbox.events.could_use, inbox.could_hear = self._could_observe, self._could_hear
        inbox.on_dropped = self._dropped

    def run(self) -> NoReturn:
        """Enrol, then tick until the run ends. Raises `FinishedError` or `UnansweredError`."""
        self.member.enrol()
        with Watchdog(lambda: self._rounds, self._report_stuck, on_quiet=self._relieve):
            self._loop()

    def _relieve(self) -> bool:
        """Bound the backlog while the main thread hangs. Runs on the watchdog's thread."""
        return self.inbox.relieve()

    def _could_observe(self, sample: zenoh.Sample) -> int | None:
        board = self.member.board
        return None if board and not board.could_observe(sample.payload.to_bytes()) else 0

    def _dropped(self, link: int, count: int) -> None:
        """Count dropped backlog as corrupt, because nearly all of it is not from any board."""
        if self.member.board is not None:
            self.member.board.refuse(Reason.CORRUPT, link=link, frames=count)

    def _could_hear(self, payload: bytes) -> bool:
        board = self.member.board
        return board is not None and board.could_hear(payload)

    def begins_anew(self, board: Firmware, reply: EnrolmentReply) -> bool:
        """Return whether the reply is for another run, and this board has not ticked yet."""
        return self.member.last is None and board.run_id != reply.run_id

    def make_board(self, run_id: int, incarnation: int) -> Firmware:
        """Build the firmware for a newly admitted incarnation."""
        self.timing.begin(run_id, incarnation)
        return build_board(self.config, run_id=run_id, incarnation=incarnation)

    def begin(self, _board: Firmware) -> None:
        """Process an observation that arrived before the enrolment reply."""
        if self._early is not None:
            self._observe(self._early)

    def leave(self) -> None:
        """Discard the pending tick."""
        self.pending_tick = self._early = None
        self.stalls = Stalls()

    def end(self) -> None:
        """Send the remaining timing and load reports."""
        while self.timing.ticks:
            self._report_timing()
        self._report_load(final=True)

    def _loop(self) -> NoReturn:
        while True:
            self._rounds += 1
            self.take_next()

    def take_next(self) -> None:
        """Handle the next event, if any, and run the pending tick once its frames are complete."""
        timeout_s = ASK_EVERY_S if self.pending_tick is None else self._look_again_s()
        try:
            event = self.inbox.events.get(timeout_s)
        except Empty:
            pass
        else:
            if type(event) is tuple:
                self.member.handle(event)
            else:
                self._observe(event.payload.to_bytes())
        board = self.member.board
        if board is not None:
            self.inbox.hand_over(board, self.timing)
            if self.pending_tick is not None:
                if board.awaited_link() is None:
                    self._tick(board, self.pending_tick)
                else:
                    self.stalls.begin(self.pending_tick, time.monotonic())
        now_s = time.monotonic()
        if now_s > self._look_s:
            self._look_s = now_s + LOOK_EVERY_S
            self._look(board, now_s)

    def _look_again_s(self) -> float:
        """Return the polling interval. Link frames do not wake the loop, so poll with backoff."""
        waited_s = time.monotonic() - self.stalls.since_s
        return min(max(LOOK_AGAIN_S, waited_s / 4.0), LOOK_AGAIN_S_MAX)

    def _tick(self, board: Firmware, tick: int) -> None:
        actuation = board.play()
        decided_ns = time.monotonic_ns()
        if self._emulated:
            # Before the torque, after which the plant may unplug this board.
            self._report_load(final=False)
        self.member.say(actuation)
        sent_ns = time.monotonic_ns()
        if self.timing.ticked(tick, self._taken_up_ns, decided_ns, sent_ns):
            self._report_timing()
        for link in self._foreign_links:
            # After the torque, because no process waits for these.
            for frame in board.heard_frames(link):
                self.member.network.report_trace(encode(frame))
        if actuation.faults and board.fault is not None:
            fault = board.fault
            self.member.tell(f"fault {fault.code} in tick {tick}\n{fault.trace}")
        self.pending_tick = None
        self.member.waiting_since_s = sent_ns * 1e-9

    def _report_timing(self) -> None:
        """Send a timing frame if the plant records, and otherwise discard the timestamps."""
        network = self.member.network
        if network.records:
            network.report(Timing, self.timing.frame(self.effort.read()))
        else:
            self.timing.ticks.clear()

    def _report_load(self, *, final: bool) -> None:
        board, network = self.member.board, self.member.network
        if board is not None and network.records and (frame := board.load_report(final=final)):
            network.report(Mcu, frame)

    def _observe(self, payload: bytes) -> None:
        board = self.member.board
        if board is None:
            self._early = payload  # An observation can overtake the enrolment reply.
            return
        try:
            self.pending_tick = board.observe(payload)
        except ProtocolError as error:
            board.refuse(error.reason)
        except AnsweredError:
            self.member.say_again()
        except ReplacedError as replaced:
            if 0 < replaced.incarnation < board.incarnation:
                return  # For the predecessor; it arrived while the plant was probing that one.
            if replaced.incarnation != 0:
                line = "the plant has given this joint to another process"
                raise FinishedError(ExitCode.REPLACED, line) from None
            self.member.enrol_again("evicted by the plant; enrolling again")
        else:
            self._taken_up_ns = time.monotonic_ns()

    def _look(self, board: Firmware | None, now_s: float) -> None:
        """Periodically report missing frames to the user and the plant, and check for floods."""
        member, pending = self.member, self.pending_tick
        if board is None or pending is None:
            member.waited()
        elif not member.ticking:
            member.ask()
        if board is None:
            return
        if now_s > member.storms.due_s:
            member.look_for_storms(board, now_s)
        link = None if pending is None else board.awaited_link()
        if link is None or pending is None:
            return
        if self.stalls.is_news(link, now_s):
            member.report_stall(board, pending, self.config.neighbours[link])
        if now_s - self.stalls.since_s > TELL_AFTER_S:
            sender = self.config.neighbour_joints[link]
            member.tell(f"waiting for {sender}'s frame of tick {pending - 1}")

    def _report_stuck(self, where: str) -> None:
        self.member.report_stuck(where, self.pending_tick)

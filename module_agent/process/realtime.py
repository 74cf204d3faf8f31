"""The realtime loop of a board process over Zenoh, woken only by the board's own clock.

1. The main thread sleeps between iterations. Zenoh's callbacks buffer the input for the next one:
   observations with their arrival times, and link frames in a bounded queue.
2. An iteration sends its output first. Statistics, traces and warnings follow.
3. A board that receives no observations for a while keeps running, and repeats its enrolment
   request. If the plant has evicted it, it restarts.

A sleep ends about 0.1 ms late, which the trace records. Busy-waiting for the remainder would take a
core from the other processes, four of which may share two cores.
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
"""Polling interval while the board waits for its first observation."""
SILENT_NS = 1_000_000_000
"""After this time without an observation, the board checks that it is still enrolled."""
OBSERVATIONS_MAX = 1024
DELIVERY_S = 3.0
"""Timeout for the plant to receive the board's last trace."""
PPM = 1e-6
FRAMES_MAX = 16
"""Limit per link and iteration. More frames are a flood, and only the newest are kept."""


class RealtimeInbox:
    """An inbox that does not wake the loop. It also provides the board's clock."""

    def __init__(self, config: BoardConfig) -> None:
        self.events = ReceiveQueue(lambda _sample: None)
        self.arrived: deque[tuple[int, zenoh.Sample]] = deque(maxlen=OBSERVATIONS_MAX)
        """Observations with their arrival times on the board's clock, in ns."""
        self.rate = 1.0 + config.clock.skew_ppm * PPM
        """Speed of the board's clock relative to the host's, from the scenario's skew."""
        self._frames: list[deque[zenoh.Sample]] = [
            deque(maxlen=FRAMES_MAX) for _ in config.neighbours
        ]

    def now_ns(self) -> int:
        """Return the time on the board's clock."""
        return int(time.monotonic_ns() * self.rate)

    def observation_handler(self) -> "zenoh.handlers.Callback[zenoh.Sample]":
        """Return the callback that stores observations with their arrival times."""

        def store(sample: zenoh.Sample) -> None:
            self.arrived.append((self.now_ns(), sample))

        return zenoh.handlers.Callback(store, indirect=False)

    def frame_handler(self, link: int) -> "zenoh.handlers.Callback[zenoh.Sample]":
        """Return the callback that stores one neighbour's frames, without arrival times."""
        return zenoh.handlers.Callback(self._frames[link].append, indirect=False)

    def heard(self) -> Iterator[tuple[int, bytes]]:
        """Remove and yield the buffered link frames as (link, payload)."""
        for link, frames in enumerate(self._frames):
            while frames:
                yield link, frames.popleft().payload.to_bytes()

    def forget(self) -> None:
        """Discard all unprocessed input."""
        while not self.events.empty():
            self.events.get()
        for frames in self._frames:
            frames.clear()
        self.arrived.clear()


class BoardRealtimeLoop:
    """The main loop of a realtime board, from its first session to the end of the run."""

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

    def move(self, network: BoardNetwork, inbox: RealtimeInbox, problem: str | None) -> None:
        """Continue in a new Zenoh session."""
        self.inbox = inbox
        self.member.move(network, problem)

    def run(self) -> NoReturn:
        """Enrol, then loop until the run ends. Raises like `BoardLockstepLoop.run`."""
        self.member.enrol()
        gc.freeze()  # Existing objects are long-lived, so exclude them from collections.
        with Watchdog(lambda: self._rounds, self._report_stuck):
            try:
                self._loop()
            finally:
                self._report_rest()

    def begins_anew(self, board: Firmware, reply: EnrolmentReply) -> bool:
        """Return whether the reply assigns another run or, after an eviction, incarnation."""
        return (board.run_id, board.incarnation) != (reply.run_id, reply.incarnation)

    def make_board(self, run_id: int, incarnation: int) -> Board:
        """Build the firmware and the cycle for a newly admitted incarnation."""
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
        """Send the remaining trace and discard the cycle."""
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
        """Sleep until the next iteration. Before the loop has started, wait for an event."""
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

    def _ask_again(self, request: Callable[[], None]) -> None:
        now_ns = self.inbox.now_ns()
        if now_ns - self._asked_ns > ASK_EVERY_S * 1e9:
            self._asked_ns = now_ns
            request()

    def _handle(self, event: "zenoh.Sample | Event") -> None:
        assert isinstance(event, tuple), "observations use a separate queue"
        self.member.handle(event)

    def _take_in(self) -> None:
        """Process all input that has arrived since the last iteration."""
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
            except ProtocolError as error:  # An invalid frame is no sign of life from the plant.
                cycle.board.board.refused[error.reason] += 1
            except ReplacedError:
                line = "the plant has given this joint to another process"
                raise FinishedError(ExitCode.REPLACED, line) from None

    def _turn(self, cycle: Cycle) -> None:
        started_ns = time.thread_time_ns()
        iteration = cycle.wake(self.inbox.now_ns())
        if iteration is None:
            return
        member = self.member
        for slot in iteration.slots:
            member.say(cycle.board.play(slot))
            member.network.report_trace(cycle.said(slot, self.inbox.now_ns()))
        for frame in cycle.heard_frames():
            member.network.report_trace(frame)
        for report in cycle.link_reports():
            member.tell(report)
        warning = cycle.turned(self.inbox.now_ns(), time.thread_time_ns() - started_ns)
        if warning is not None:
            member.tell(warning)
        now_s = time.monotonic()
        if now_s > member.storms.due_s:
            member.look_for_storms(cycle.board.board, now_s)

    def _report_stuck(self, where: str) -> None:
        self.member.report_stuck(where, None)

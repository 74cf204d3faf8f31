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

from module_agent.assembly import assemble_realtime
from module_agent.firmware.board import Board
from module_agent.firmware.config import BoardConfig
from module_agent.firmware.enrolment import FinishedError
from module_agent.firmware.firmware import Firmware, RepeatedObservationError, ReplacedError
from module_agent.firmware.realtime.cycle import Cycle
from module_agent.process.membership import REQUEST_INTERVAL_S, Membership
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

    def take_frames(self) -> Iterator[tuple[int, bytes]]:
        """Remove and yield the buffered link frames as (link, payload)."""
        for link, frames in enumerate(self._frames):
            while frames:
                yield link, frames.popleft().payload.to_bytes()

    def clear(self) -> None:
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
        problem: str | None = None,
    ) -> None:
        self.config = config
        self.inbox = inbox
        self.membership = Membership(self, network, config, rig, problem=problem)
        self.cycle: Cycle | None = None
        self._requested_ns = self._observed_ns = inbox.now_ns()
        self._iterations = 0

    def reconnect(self, network: BoardNetwork, inbox: RealtimeInbox, problem: str | None) -> None:
        """Continue in a new Zenoh session."""
        self.inbox = inbox
        self.membership.reconnect(network, problem)

    def run(self) -> NoReturn:
        """Enrol, then loop until the run ends. Raises like `BoardLockstepLoop.run`."""
        self.membership.enrol()
        gc.freeze()  # Existing objects are long-lived, so exclude them from collections.
        with Watchdog(lambda: self._iterations, self._report_stuck):
            try:
                self._loop()
            finally:
                self._flush_trace()

    def needs_restart(self, board: Firmware, reply: EnrolmentReply) -> bool:
        """Return whether the reply assigns another run or, after an eviction, incarnation."""
        return (board.run_id, board.incarnation) != (reply.run_id, reply.incarnation)

    def make_board(self, run_id: int, incarnation: int) -> Board:
        """Build the firmware and the cycle for a newly admitted incarnation."""
        if self.cycle is not None:
            self._flush_trace()
            self.membership.log("evicted by the plant; restarting")
        board = assemble_realtime(self.config, run_id=run_id, incarnation=incarnation)
        self.cycle = Cycle(board, self.config)
        return self.cycle.board.board

    def begin(self, _board: Firmware) -> None:
        """Discard earlier observations: they may be addressed to this joint's previous board."""
        self.inbox.arrived.clear()

    def leave(self) -> None:
        """Send the remaining trace and discard the cycle."""
        self._flush_trace()
        self.cycle = None

    def end(self) -> None:
        """Deliver the rest of the trace before the session closes.

        Closing a QUIC connection discards unacknowledged data, whereas TCP keeps sending it. The
        reply to a request on the same stream proves that the plant has everything before it.
        """
        if not self.membership.rig.datagram:
            return
        self._flush_trace()
        self.inbox.clear()
        self.membership.request_enrolment()
        deadline_s = time.monotonic() + DELIVERY_S
        while (wait_s := deadline_s - time.monotonic()) > 0.0:
            with suppress(Empty):
                event = self.inbox.events.get(timeout=wait_s)
                if isinstance(event, tuple) and event[0] == REPLY:
                    return

    def _loop(self) -> NoReturn:
        while True:
            self._iterations += 1
            self._wait()
            self._process_input()
            if self.cycle is not None:
                self._run_iteration(self.cycle)

    def _flush_trace(self) -> None:
        if self.cycle is not None:
            self.membership.network.report_trace(self.cycle.flush_trace())

    def _wait(self) -> None:
        """Sleep until the next iteration. Before the loop has started, wait for an event."""
        next_ns = None if self.cycle is None else self.cycle.next_ns
        if next_ns is None:
            with suppress(Empty):
                self._handle(self.inbox.events.get(timeout=IDLE_S))
            self._request_if_due(self.membership.on_idle)
            return
        if (wait_ns := next_ns - self.inbox.now_ns()) > 0:
            time.sleep(wait_ns * 1e-9 / self.inbox.rate)
        if self.inbox.now_ns() - self._observed_ns > SILENT_NS:
            self._request_if_due(self.membership.request_enrolment)

    def _request_if_due(self, request: Callable[[], None]) -> None:
        now_ns = self.inbox.now_ns()
        if now_ns - self._requested_ns > REQUEST_INTERVAL_S * 1e9:
            self._requested_ns = now_ns
            request()

    def _handle(self, event: "zenoh.Sample | Event") -> None:
        assert isinstance(event, tuple), "observations use a separate queue"
        self.membership.handle(event)

    def _process_input(self) -> None:
        """Process all input that has arrived since the last iteration."""
        while not self.inbox.events.empty():
            self._handle(self.inbox.events.get())
        cycle = self.cycle
        if cycle is None:
            return
        for link, payload in self.inbox.take_frames():
            cycle.board.receive(link, payload)
        while self.inbox.arrived:
            arrived_ns, sample = self.inbox.arrived.popleft()
            try:
                with suppress(RepeatedObservationError):
                    cycle.observe(sample.payload.to_bytes(), arrived_ns)
                self._observed_ns = arrived_ns
            except ProtocolError as error:  # An invalid frame is no sign of life from the plant.
                cycle.board.board.rejected[error.reason] += 1
            except ReplacedError:
                line = "the plant has given this joint to another process"
                raise FinishedError(ExitCode.REPLACED, line) from None

    def _run_iteration(self, cycle: Cycle) -> None:
        started_ns = time.thread_time_ns()
        iteration = cycle.wake(self.inbox.now_ns())
        if iteration is None:
            return
        membership = self.membership
        for slot in iteration.slots:
            membership.send(cycle.board.step(slot))
            membership.network.report_trace(cycle.record_slot(slot, self.inbox.now_ns()))
        for frame in cycle.received_frames():
            membership.network.report_trace(frame)
        for report in cycle.link_reports():
            membership.log(report)
        warning = cycle.end_iteration(self.inbox.now_ns(), time.thread_time_ns() - started_ns)
        if warning is not None:
            membership.log(warning)
        now_s = time.monotonic()
        if now_s > membership.floods.due_s:
            membership.check_for_floods(cycle.board.board, now_s)

    def _report_stuck(self, where: str) -> None:
        self.membership.report_stuck(where, None)

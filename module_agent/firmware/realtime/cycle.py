"""The realtime cycle of a board: its firmware, its periodic loop, and the trace of both.

    cycle.observe(payload, arrived_ns)             as inputs arrive
    cycle.board.receive(link, payload)
    iteration = cycle.wake(now_ns)                 at `cycle.next_ns`
    for slot in iteration.slots:
        actuation = cycle.board.step(slot)         the caller sends it
        trace = cycle.record_slot(slot, now_ns)    a trace frame, when one is full
    frames = cycle.received_frames()               frames to forward to the plant
    warning = cycle.end_iteration(now_ns, cpu_ns)  an occasional message for the user

This module reads no clock. The caller supplies the time, sleeps, and does all I/O.
"""

from module_agent.firmware.config import BoardConfig
from module_agent.firmware.realtime.board import RealtimeBoard
from module_agent.firmware.realtime.deadline_reporter import DeadlineReporter, IterationTiming
from module_agent.firmware.realtime.link_watch import LinkWatch
from module_agent.firmware.realtime.pacing import LoopIteration, PeriodicLoop
from protocol.wire.frames import encode
from protocol.wire.trace import Mark, TickTrace
from protocol.wire.trace_differences import TraceWriter


class Cycle:
    """One realtime board from its admission on, driven by the caller's clock."""

    def __init__(self, board: RealtimeBoard, config: BoardConfig) -> None:
        """Set up the loop. The times in `config` are in plant ticks, not in slots."""
        translator, tick_ns = board.translator, round(config.tick_s * 1e9)
        self.board = board
        self.loop = PeriodicLoop(
            tick_ns=tick_ns,
            ticks_per_period=translator.ticks_per_period,
            phase=(config.boards - config.index) / (config.boards + 1),
            catches_up=translator.cadence.catches_up,
        )
        self.deadline_reporter = DeadlineReporter(
            period_ns=self.loop.period_ns, silent_ns_max=translator.cadence.age_ticks_max * tick_ns
        )
        self._watches = [LinkWatch(config, link) for link in range(len(config.neighbours))]
        self._observed_ns = 0
        self._writer = TraceWriter(
            run_id=board.board.run_id,
            incarnation=board.board.incarnation,
            links=len(config.neighbours),
        )
        self._woke_ns = 0
        self._iteration = LoopIteration((), 0, 0, 0)
        self._skipped = 0
        self._missed = 0

    @property
    def next_ns(self) -> int | None:
        """The next wake-up time; None before the first observation."""
        return self.loop.next_ns

    def observe(self, payload: bytes, arrived_ns: int) -> None:
        """Pass an observation to the board and the loop. Raises like `RealtimeBoard.observe`."""
        self.board.observe(payload)
        self.loop.observe(self.board.seen_tick, arrived_ns)
        self._observed_ns = arrived_ns

    def wake(self, now_ns: int) -> LoopIteration | None:
        """Start a loop iteration and return it, or return None if no period is due."""
        iteration = self.loop.wake(now_ns)
        if iteration is not None:
            self._woke_ns, self._iteration = now_ns, iteration
            self._skipped = self._missed = iteration.skipped
        return iteration

    def record_slot(self, slot: int, now_ns: int) -> bytes | None:
        """Trace a slot whose torque has just been sent. Return a trace frame if one is full."""
        iteration, last = self._iteration, self._iteration.slots[-1]
        assert self.loop.next_ns is not None
        used = self.board.used
        late = slot != last or now_ns > self.loop.next_ns
        self._missed += late
        trace = TickTrace(
            slot=slot,
            woke_us=self._woke_ns // 1000,
            late_us=iteration.late_ns // 1000,
            busy_us=(now_ns - self._woke_ns) // 1000,
            phase_us=(iteration.phase_ns + (last - slot) * self.loop.period_ns) // 1000,
            seen_tick=used.seen_tick,
            skipped=self._skipped,
            marks=int(used.marks | (Mark.LATE if late else 0)),
            taken=used.taken,
        )
        self._skipped = 0
        return self._writer.add(trace)

    def end_iteration(self, now_ns: int, computing_ns: int) -> str | None:
        """End a loop iteration. Return a warning for the user if one is due."""
        late_ns = self._iteration.late_ns + now_ns - self._woke_ns - self.loop.period_ns
        silent_ns = now_ns - self._observed_ns
        return self.deadline_reporter.add_iteration(
            IterationTiming(now_ns, self._missed, late_ns, computing_ns, silent_ns)
        )

    def link_reports(self) -> list[str]:
        """Return a line for each link that has failed or recovered in this loop iteration."""
        lines = []
        for link, watch in enumerate(self._watches):
            newest_tick, present = self.board.link_state(link)
            line = watch.check(self.board.seen_tick, newest_tick, present=present)
            if line is not None:
                lines.append(line)
        return lines

    def received_frames(self) -> list[bytes]:
        """Remove and encode the frames of departed or external neighbours, for the plant."""
        frames = self.board.received_frames
        if not frames:
            return []
        self.board.received_frames = []
        return [encode(frame) for frame in frames]

    def flush_trace(self) -> bytes | None:
        """Return a trace frame with the slots that have not been reported yet, if any."""
        return self._writer.flush()

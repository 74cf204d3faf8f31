"""The realtime cycle of a board: its firmware, its periodic loop, and the trace of both.

    cycle.observe(payload, arrived_ns)             as inputs arrive
    cycle.receive(link, payload)
    iteration = cycle.wake(now_ns)                 at `cycle.next_ns`
    for slot in iteration.slots:
        actuation = cycle.step(slot)               the caller sends it
        trace = cycle.record_slot(slot, now_ns)    a trace frame, when one is full
    frames = cycle.received_frames()               frames to forward to the plant
    warning = cycle.end_iteration(now_ns, cpu_ns)  an occasional message for the user

This module reads no clock. The caller supplies the time, sleeps, and does all I/O.
"""

from abc import ABC, abstractmethod

from module_agent.firmware.config import BoardConfig
from module_agent.firmware.firmware import Actuation, Firmware
from module_agent.firmware.realtime.board import RealtimeBoard
from module_agent.firmware.realtime.deadline_reporter import DeadlineReporter, IterationTiming
from module_agent.firmware.realtime.link_watch import LinkWatch
from module_agent.firmware.realtime.pacing import LoopIteration, PeriodicLoop
from protocol.wire.frames import encode
from protocol.wire.trace import Mark, TickTrace
from protocol.wire.trace_differences import TraceWriter


class MonitoredCycle(ABC):
    """The interface of both firmwares' cycles, and their warnings about deadlines and links."""

    def __init__(self, firmware: Firmware, config: BoardConfig) -> None:
        """Set up the warnings. The times in `config` are in plant ticks, not in slots."""
        assert config.cadence is not None, "requires a realtime scenario"
        tick_ns = round(config.tick_s * 1e9)
        self.firmware = firmware
        self._period_ns = config.cadence.ticks_per_period[config.index] * tick_ns
        self._silent_ns_max = config.cadence.age_ticks_max * tick_ns
        self.deadline_reporter = DeadlineReporter(
            period_ns=self._period_ns, silent_ns_max=self._silent_ns_max
        )
        self._watches = [LinkWatch(config, link) for link in range(len(config.neighbours))]
        self._observed_ns = 0
        self._woke_ns = self._late_ns = self._missed = 0
        """The start of the current iteration, its lateness, and its missed deadlines."""

    @property
    @abstractmethod
    def next_ns(self) -> int | None:
        """The next wake-up time; None before the first observation."""

    @property
    @abstractmethod
    def seen_tick(self) -> int:
        """The plant's tick of the latest observation; `NO_TICK` before the first."""

    @abstractmethod
    def observe(self, payload: bytes, arrived_ns: int) -> None:
        """Pass an observation to the board and the loop. Raises like `RealtimeBoard.observe`."""

    @abstractmethod
    def receive(self, link: int, payload: bytes) -> None:
        """Buffer a link frame."""

    @abstractmethod
    def wake(self, now_ns: int) -> LoopIteration | None:
        """Start a loop iteration and return it, or return None if no period is due."""

    @abstractmethod
    def step(self, slot: int) -> Actuation:
        """Run one slot of the current iteration."""

    @abstractmethod
    def record_slot(self, slot: int, now_ns: int) -> bytes | None:
        """Trace a slot whose torque has just been sent. Return a trace frame if one is full."""

    @abstractmethod
    def received_frames(self) -> list[bytes]:
        """Remove and encode the frames of departed or external neighbours, for the plant."""

    @abstractmethod
    def flush_trace(self) -> bytes | None:
        """Return a trace frame with the slots that have not been reported yet, if any."""

    @abstractmethod
    def link_state(self, link: int) -> tuple[int, bool]:
        """Return the tick of a link's newest frame, and whether its sender is on the roster."""

    def is_troubled(self, now_ns: int) -> bool:
        """Return whether `end_iteration` must see this iteration; others may be left out."""
        return self._missed > 0 or now_ns - self._observed_ns > self._silent_ns_max

    def end_iteration(self, now_ns: int, computing_ns: int) -> str | None:
        """End a loop iteration. Return a warning for the user if one is due."""
        late_ns = self._late_ns + now_ns - self._woke_ns - self._period_ns
        silent_ns = now_ns - self._observed_ns
        return self.deadline_reporter.add_iteration(
            IterationTiming(now_ns, self._missed, late_ns, computing_ns, silent_ns)
        )

    def link_reports(self) -> list[str]:
        """Return a line for each link that has failed or recovered since the last call."""
        lines = []
        for link, watch in enumerate(self._watches):
            newest_tick, present = self.link_state(link)
            line = watch.check(self.seen_tick, newest_tick, present=present)
            if line is not None:
                lines.append(line)
        return lines


def _phase(config: BoardConfig) -> float:
    """Return the share of a period at which a board wakes: from the top down.

    Two legs wake alike, each as a planar robot does, so that their torques have the same delay.
    """
    boards = config.boards if config.sideways is None or config.leg is None else len(config.leg)
    return (boards - config.index % boards) / (boards + 1)


class Cycle(MonitoredCycle):
    """One realtime Python board from its admission on, driven by the caller's clock."""

    def __init__(self, board: RealtimeBoard, config: BoardConfig) -> None:
        """Set up the loop. The times in `config` are in plant ticks, not in slots."""
        super().__init__(board.board, config)
        self.board = board
        self.loop = PeriodicLoop(
            tick_ns=round(config.tick_s * 1e9),
            ticks_per_period=board.translator.ticks_per_period,
            phase=_phase(config),
            catches_up=board.translator.cadence.catches_up,
        )
        self._writer = TraceWriter(
            run_id=board.board.run_id,
            incarnation=board.board.incarnation,
            links=len(config.neighbours),
        )
        self._iteration = LoopIteration((), 0, 0, 0)
        self._skipped = 0

    @property
    def seen_tick(self) -> int:
        """The plant's tick of the latest observation; `NO_TICK` before the first."""
        return self.board.seen_tick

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
            self._woke_ns, self._late_ns, self._iteration = now_ns, iteration.late_ns, iteration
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

    def receive(self, link: int, payload: bytes) -> None:
        """Buffer a link frame."""
        self.board.receive(link, payload)

    def step(self, slot: int) -> Actuation:
        """Run one slot of the current iteration."""
        return self.board.step(slot)

    def link_state(self, link: int) -> tuple[int, bool]:
        """Return the tick of a link's newest frame, and whether its sender is on the roster."""
        return self.board.link_state(link)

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

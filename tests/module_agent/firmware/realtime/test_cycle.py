"""A realtime board's trace and warnings match an independent record of its timing."""

from collections import Counter
from itertools import pairwise
from math import inf
from random import Random
from typing import NamedTuple

import pytest

from module_agent.assembly import assemble_realtime
from module_agent.firmware.realtime.cycle import Cycle
from module_agent.firmware.realtime.pacing import CATCH_UP_MAX
from protocol.robot.cadence import Cadence
from protocol.robot.structure import in_line
from protocol.wire.frames import NO_TICK, Neighbour, Observation, encode
from protocol.wire.trace import Mark, TickTrace
from protocol.wire.trace_differences import decode_trace
from tests.module_agent.robot import FULL, RUN, config, moving

TICK_NS = 1_000_000
TICKS_PER_PERIOD = 4
PERIOD_NS = TICKS_PER_PERIOD * TICK_NS
AGE_TICKS_MAX = 40
BEGAN_NS = 5_000_000_000
"""Arrival time of the observation of tick 0. The others follow one tick apart, except in gaps."""


class SentSlot(NamedTuple):
    """A slot, with its wake-up time and the time at which its torque was sent."""

    slot: int
    woke_ns: int
    done_ns: int


class SimulatedRun:
    """A board that wakes up late and is preempted at random, and an independent record of it."""

    def __init__(self, seed: int, *, index: int = 1, catches_up: bool = False) -> None:
        cadence = Cadence((TICKS_PER_PERIOD,) * 3, 8, 20, 250, AGE_TICKS_MAX, catches_up=catches_up)
        settings = config(index, FULL, cadence=cadence)
        board = assemble_realtime(settings, run_id=RUN, incarnation=1)
        self.index = index
        self.cycle = Cycle(board, settings)
        self.rng = Random(seed)
        self.sent: list[SentSlot] = []
        self.traces: list[TickTrace] = []
        self.lines: list[str] = []
        self.worst_late_ns = self.longest_silence_ns = 0
        """Maxima over the iterations that the first warning covers."""
        self._observed_ns = 0
        self._next_tick = 0
        self._done_ns = BEGAN_NS
        self._observe(BEGAN_NS)
        assert self.cycle.next_ns is not None
        self.start_ns = self.cycle.next_ns

    def run(self, iterations: int, *, gap: range = range(0)) -> None:
        """Run a number of loop iterations, omitting the observations of the ticks in `gap`."""
        for _ in range(iterations):
            due_ns = self.cycle.next_ns
            assert due_ns is not None
            sleeps_ns = self.rng.choice((0, 0, 100_000, 900_000, 5_000_000, 13_000_000))
            now_ns = max(due_ns, self._done_ns) + sleeps_ns
            self._observe(now_ns, gap=gap)
            iteration = self.cycle.wake(now_ns)
            assert iteration is not None
            woke_ns = now_ns
            for slot in iteration.slots:
                self.cycle.board.step(slot)
                now_ns += self.rng.choice((200_000, 300_000, 3_990_000, 6_000_000))
                self._add_trace(self.cycle.record_slot(slot, now_ns))
                self.sent.append(SentSlot(slot, woke_ns, now_ns))
            if now_ns > self.next_ns:
                self.worst_late_ns = max(self.worst_late_ns, now_ns - due_ns - PERIOD_NS)
            self.longest_silence_ns = max(self.longest_silence_ns, now_ns - self._observed_ns)
            self._done_ns = now_ns
            line = self.cycle.end_iteration(now_ns, 100_000)
            if line is not None:
                self.lines.append(line)
        self._add_trace(self.cycle.flush_trace())

    @property
    def next_ns(self) -> int:
        assert self.cycle.next_ns is not None
        return self.cycle.next_ns

    @property
    def ends_ns(self) -> list[int]:
        """The end time of each period that has begun."""
        return list(range(self.start_ns + PERIOD_NS, self.next_ns + 1, PERIOD_NS))

    def _observe(self, now_ns: int, *, gap: range = range(0)) -> None:
        """Deliver the observations that have arrived by `now_ns`."""
        while BEGAN_NS + self._next_tick * TICK_NS <= now_ns:
            tick, self._next_tick = self._next_tick, self._next_tick + 1
            if tick in gap:
                continue
            roster = tuple(Neighbour(1, NO_TICK, 0) for _ in in_line(3).adjacency[self.index])
            fields = moving(self.index, tick), b"", roster
            self._observed_ns = BEGAN_NS + tick * TICK_NS
            self.cycle.observe(encode(Observation(RUN, 1, tick, *fields)), self._observed_ns)

    def _add_trace(self, frame: bytes | None) -> None:
        if frame is not None:
            self.traces += decode_trace(frame).lived


CASES = [(seed, catches_up) for seed in range(5) for catches_up in (False, True)]


@pytest.mark.parametrize(("seed", "catches_up"), CASES)
def test_a_deadline_is_missed_when_a_period_ends_without_its_torque(
    seed: int, catches_up: bool
) -> None:
    simulation = SimulatedRun(seed, catches_up=catches_up)
    simulation.run(150)
    done_ns = {sent.slot: sent.done_ns for sent in simulation.sent}
    ends_ns = dict(enumerate(simulation.ends_ns))
    in_time = sum(done_ns.get(slot, inf) <= end_ns for slot, end_ns in ends_ns.items())
    assert simulation.cycle.deadline_reporter.missed == len(simulation.ends_ns) - in_time
    assert 0 < in_time < len(simulation.ends_ns)
    late = sum(bool(tick.marks & Mark.LATE) for tick in simulation.traces)
    assert late == len(simulation.sent) - in_time


@pytest.mark.slow
@pytest.mark.parametrize(("seed", "catches_up"), CASES)
def test_each_period_is_run_or_traced_as_skipped(seed: int, catches_up: bool) -> None:
    simulation = SimulatedRun(seed, catches_up=catches_up)
    simulation.run(150)
    skipped = sum(tick.skipped for tick in simulation.traces)
    assert len(simulation.traces) + skipped == len(simulation.ends_ns)
    longest = max(Counter(sent.woke_ns for sent in simulation.sent).values())
    assert longest == 1 if not catches_up else 1 < longest <= CATCH_UP_MAX
    assert skipped > 0 or catches_up
    assert [tick.slot for tick in simulation.traces] == [sent.slot for sent in simulation.sent]


@pytest.mark.slow
@pytest.mark.parametrize(("seed", "catches_up"), CASES)
def test_traced_times_match_the_clock(seed: int, catches_up: bool) -> None:
    """Times match to the microsecond. Observations arrive without latency."""
    simulation = SimulatedRun(seed, catches_up=catches_up)
    simulation.run(150)
    first = {sent.woke_ns: sent for sent in reversed(simulation.sent)}
    ends_ns = [simulation.start_ns, *simulation.ends_ns]
    for sent, trace in zip(simulation.sent, simulation.traces, strict=True):
        assert trace.woke_us == sent.woke_ns // 1000
        assert trace.busy_us == (sent.done_ns - sent.woke_ns) // 1000
        slot_began_ns = BEGAN_NS + sent.slot * PERIOD_NS
        assert abs(trace.phase_us * 1000 - (sent.woke_ns - slot_began_ns)) <= 2000
        before = [other.woke_ns for other in simulation.sent if other.woke_ns < sent.woke_ns]
        previous_ns = max(before, default=0)
        due_ns = next(end for end in ends_ns if end > previous_ns)
        assert trace.late_us == (sent.woke_ns - due_ns) // 1000
        assert trace.seen_tick == (first[sent.woke_ns].woke_ns - BEGAN_NS) // TICK_NS


def test_warning_gives_the_worst_lateness_and_the_longest_gap() -> None:
    simulation = SimulatedRun(3)
    simulation.run(40, gap=range(50, 150))
    before = simulation.cycle.deadline_reporter.missed
    while not simulation.lines:
        simulation.run(1)
    missed = simulation.cycle.deadline_reporter.missed
    assert missed > before > 0
    assert simulation.lines[0].startswith(f"{missed} deadlines missed in the last 1 s")
    assert f"worst {simulation.worst_late_ns * 1e-6:.1f} ms late" in simulation.lines[0]
    assert simulation.longest_silence_ns > 2 * AGE_TICKS_MAX * TICK_NS
    assert (
        f"no observation for up to {simulation.longest_silence_ns * 1e-6:.0f} ms"
        in simulation.lines[0]
    )


@pytest.mark.parametrize(
    ("missing", "reported"), [(AGE_TICKS_MAX - 9, False), (AGE_TICKS_MAX, True)]
)
def test_observation_gap_is_reported_when_it_stops_the_board(missing: int, reported: bool) -> None:
    """In a punctual iteration, the latest observation is at most about `missing` ticks old."""
    simulation = SimulatedRun(1)
    simulation.rng = _Punctual(1)
    simulation.run(300, gap=range(100, 100 + missing + 8))
    assert any("no observation" in line for line in simulation.lines) == reported


def test_loops_are_staggered_from_the_top_down() -> None:
    """The loops start at even offsets within a period, so they do not compete for a core."""
    starts_ns = [SimulatedRun(0, index=index).start_ns - BEGAN_NS for index in (2, 1, 0)]
    assert starts_ns == sorted(starts_ns)
    steps = {after - before for before, after in pairwise([0, *starts_ns, PERIOD_NS])}
    assert steps == {PERIOD_NS // 4}


class _Punctual(Random):
    """A generator that always picks the first choice, i.e. the shortest delay."""

    def choice(self, seq):  # type: ignore[no-untyped-def]
        return seq[0]

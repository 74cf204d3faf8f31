"""The account of a board in realtime is that of a bystander who saw its whole day by one clock."""

from collections import Counter
from itertools import pairwise
from math import inf
from random import Random
from typing import NamedTuple

import pytest

from module_agent.assembly import assemble_on_own_time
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
"""When the observation of tick 0 came; the others come a tick after each other, but for gaps."""


class Said(NamedTuple):
    """A slot, and when its torque was on the way."""

    slot: int
    woke_ns: int
    done_ns: int


class Day:
    """A board that oversleeps and is interrupted, and what a bystander notes of it."""

    def __init__(self, seed: int, *, index: int = 1, catches_up: bool = False) -> None:
        cadence = Cadence((TICKS_PER_PERIOD,) * 3, 8, 20, 250, AGE_TICKS_MAX, catches_up=catches_up)
        settings = config(index, FULL, cadence=cadence)
        board = assemble_on_own_time(settings, run_id=RUN, incarnation=1)
        self.index = index
        self.cycle = Cycle(board, settings)
        self.chance = Random(seed)
        self.said: list[Said] = []
        self.told: list[TickTrace] = []
        self.lines: list[str] = []
        self.worst_late_ns = self.longest_silence_ns = 0
        """Of those turns of which the last line tells."""
        self._observed_ns = 0
        self._next_tick = 0
        self._done_ns = BEGAN_NS
        self._observe(BEGAN_NS)
        assert self.cycle.next_ns is not None
        self.start_ns = self.cycle.next_ns

    def run(self, turns: int, *, gap: range = range(0)) -> None:
        """Live through so many turns; no observation of a tick in `gap` comes."""
        for _ in range(turns):
            due_ns = self.cycle.next_ns
            assert due_ns is not None
            sleeps_ns = self.chance.choice((0, 0, 100_000, 900_000, 5_000_000, 13_000_000))
            now_ns = max(due_ns, self._done_ns) + sleeps_ns
            self._observe(now_ns, gap=gap)
            turn = self.cycle.wake(now_ns)
            assert turn is not None
            woke_ns = now_ns
            for slot in turn.slots:
                self.cycle.board.play(slot)
                now_ns += self.chance.choice((200_000, 300_000, 3_990_000, 6_000_000))
                self._tell(self.cycle.said(slot, now_ns))
                self.said.append(Said(slot, woke_ns, now_ns))
            if now_ns > self.next_ns:
                self.worst_late_ns = max(self.worst_late_ns, now_ns - due_ns - PERIOD_NS)
            self.longest_silence_ns = max(self.longest_silence_ns, now_ns - self._observed_ns)
            self._done_ns = now_ns
            line = self.cycle.turned(now_ns, 100_000)
            if line is not None:
                self.lines.append(line)
        self._tell(self.cycle.rest())

    @property
    def next_ns(self) -> int:
        assert self.cycle.next_ns is not None
        return self.cycle.next_ns

    @property
    def ends_ns(self) -> list[int]:
        """When each period that has begun ends."""
        return list(range(self.start_ns + PERIOD_NS, self.next_ns + 1, PERIOD_NS))

    def _observe(self, now_ns: int, *, gap: range = range(0)) -> None:
        """Hand over what has come until now."""
        while BEGAN_NS + self._next_tick * TICK_NS <= now_ns:
            tick, self._next_tick = self._next_tick, self._next_tick + 1
            if tick in gap:
                continue
            roster = tuple(Neighbour(1, NO_TICK, 0) for _ in in_line(3).near[self.index])
            about = moving(self.index, tick), b"", roster
            self._observed_ns = BEGAN_NS + tick * TICK_NS
            self.cycle.observed(encode(Observation(RUN, 1, tick, *about)), self._observed_ns)

    def _tell(self, frame: bytes | None) -> None:
        if frame is not None:
            self.told += decode_trace(frame).lived


DAYS = [(seed, catches_up) for seed in range(5) for catches_up in (False, True)]


@pytest.mark.parametrize(("seed", "catches_up"), DAYS)
def test_a_deadline_is_missed_when_a_period_ends_without_its_torque(
    seed: int, catches_up: bool
) -> None:
    day = Day(seed, catches_up=catches_up)
    day.run(150)
    done_ns = {said.slot: said.done_ns for said in day.said}
    ends_ns = dict(enumerate(day.ends_ns))
    in_time = sum(done_ns.get(slot, inf) <= end_ns for slot, end_ns in ends_ns.items())
    assert day.cycle.deadline_reporter.missed == len(day.ends_ns) - in_time
    assert 0 < in_time < len(day.ends_ns)
    late = sum(bool(tick.marks & Mark.LATE) for tick in day.told)
    assert late == len(day.said) - in_time


@pytest.mark.parametrize(("seed", "catches_up"), DAYS)
def test_each_period_is_played_or_told_to_be_skipped(seed: int, catches_up: bool) -> None:
    day = Day(seed, catches_up=catches_up)
    day.run(150)
    skipped = sum(tick.skipped for tick in day.told)
    assert len(day.told) + skipped == len(day.ends_ns)
    longest = max(Counter(said.woke_ns for said in day.said).values())
    assert longest == 1 if not catches_up else 1 < longest <= CATCH_UP_MAX
    assert skipped > 0 or catches_up
    assert [tick.slot for tick in day.told] == [said.slot for said in day.said]


@pytest.mark.slow
@pytest.mark.parametrize(("seed", "catches_up"), DAYS)
def test_times_are_those_of_the_clock(seed: int, catches_up: bool) -> None:
    """To the microsecond; slots begin with the plant's ticks, whose observations take no time."""
    day = Day(seed, catches_up=catches_up)
    day.run(150)
    first = {said.woke_ns: said for said in reversed(day.said)}
    ends_ns = [day.start_ns, *day.ends_ns]
    for said, told in zip(day.said, day.told, strict=True):
        assert told.woke_us == said.woke_ns // 1000
        assert told.busy_us == (said.done_ns - said.woke_ns) // 1000
        slot_began_ns = BEGAN_NS + said.slot * PERIOD_NS
        assert abs(told.phase_us * 1000 - (said.woke_ns - slot_began_ns)) <= 2000
        before = [other.woke_ns for other in day.said if other.woke_ns < said.woke_ns]
        due_ns = next(end for end in ends_ns if end > max(before, default=0))
        assert told.late_us == (said.woke_ns - due_ns) // 1000
        assert told.seen_tick == (first[said.woke_ns].woke_ns - BEGAN_NS) // TICK_NS


def test_a_line_tells_the_worst_lateness_and_the_longest_silence() -> None:
    day = Day(3)
    day.run(40, gap=range(50, 150))
    before = day.cycle.deadline_reporter.missed
    while not day.lines:
        day.run(1)
    missed = day.cycle.deadline_reporter.missed
    assert missed > before > 0
    assert day.lines[0].startswith(f"{missed} deadlines missed in the last 1 s")
    assert f"worst {day.worst_late_ns * 1e-6:.1f} ms late" in day.lines[0]
    assert day.longest_silence_ns > 2 * AGE_TICKS_MAX * TICK_NS
    assert f"no observation for up to {day.longest_silence_ns * 1e-6:.0f} ms" in day.lines[0]


@pytest.mark.parametrize(("missing", "told"), [(AGE_TICKS_MAX - 9, False), (AGE_TICKS_MAX, True)])
def test_a_silence_is_told_when_the_board_may_not_drive_any_more(missing: int, told: bool) -> None:
    """A turn that begins at once sees the last observation at most so many ticks old."""
    day = Day(1)
    day.chance = _Punctual(1)
    day.run(300, gap=range(100, 100 + missing + 8))
    assert any("no observation" in line for line in day.lines) == told


def test_boards_take_turns_from_the_top_down() -> None:
    """Their loops begin at even distances within a period, so they do not wait for a core."""
    starts_ns = [Day(0, index=index).start_ns - BEGAN_NS for index in (2, 1, 0)]
    assert starts_ns == sorted(starts_ns)
    steps = {after - before for before, after in pairwise([0, *starts_ns, PERIOD_NS])}
    assert steps == {PERIOD_NS // 4}


class _Punctual(Random):
    """Always the first choice: in time, and done at once."""

    def choice(self, seq):  # type: ignore[no-untyped-def]
        return seq[0]

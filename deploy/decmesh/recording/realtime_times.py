"""How boards in realtime kept their time: turn by turn, as arrays.

Rule 1: everything comes from what was recorded: the traces of the boards, the ticks of the plant.
Rule 2: ages are in the plant's time, as each board knew it. So no clocks need to be shared, and a
        figure is as good as the boards' estimates: about the time that a frame takes.
Rule 3: only what was after the release counts.
"""

from collections import defaultdict
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from decmesh.recording.chunk import AHEAD_TICKS_MAX, RecordChunk
from decmesh.recording.epochs import epoch_numbers
from decmesh.recording.link_gaps import Arrivals, gaps
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.columns import ColumnBuffer, Flags, Floats, Integers, blocks, blockwise
from plant_server.spool.spool import PLANT
from protocol.robot.events import Admission, Departure, FreshTorque, StaleTorque
from protocol.robot.link_silence import link_name, silent_after_ticks
from protocol.robot.scenario import Scenario
from protocol.wire.frames import NO_TICK
from protocol.wire.trace import Mark, TickTrace, Trace

US_PER_MS = 1e3
TURN_FIELDS = ("incarnation", *TickTrace._fields[:-1])
"""The columns of a table of loop iterations; the newest tick of each neighbour follows."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RealtimeBoardTimes:
    """One board: its K turns, the T ticks of the plant, and E epochs."""

    rate_hz: float
    due_s: Floats
    """When the period began that each turn is for, in the body's time, (K,)."""
    late: NDArray[np.bool_]
    """Whether the torque came after the period's end, (K,)."""
    skipped: Integers
    """Periods left out before each turn, (K,)."""
    period_ms: Floats
    """From one turn to the next of the same incarnation; turns that made up for missed ones begin
    at once, and are not in it."""
    wake_late_ms: Floats
    """From when the turn was due, or the first period skipped for it, (K,)."""
    busy_ms: Floats
    """From then until the torque was on the way, interruptions included, (K,)."""
    observation_age_ms: Floats
    """Age of the observation that was used, (K,)."""
    neighbour_age_ms: dict[int, Floats]
    """For each neighbour, while it was on the roster: the age of the newest frame in use.
    Frames dropped by modelled loss do not count."""
    torque_age_ms: Floats
    """How long ago the torque in force had been said, in each tick that has one."""
    torque_stale_ticks: int
    """Ticks in which it was too old to be applied."""
    decision_ms: Floats
    """From the beginning of each epoch to the decision, by the board's own reckoning; NaN: the
    board did not get to decide, (E,)."""

    @property
    def traced(self) -> bool:
        """Whether the board sent traces. If not, nothing is known about its timing."""
        return len(self.late) > 0

    @property
    def periods(self) -> int:
        """How many there were."""
        return len(self.late) + int(self.skipped.sum())

    @property
    def missed(self) -> int:
        """Periods whose torque was late, or never came."""
        return int(self.late.sum() + self.skipped.sum())


class SilentLink(NamedTuple):
    """An interval in which two boards were running, but one received nothing from the other."""

    link: str
    sender: str
    receiver: str
    from_s: float
    until_s: float
    recovered: bool


@dataclass(frozen=True, slots=True, kw_only=True)
class RealtimeTimes:
    """A run."""

    boards: list[RealtimeBoardTimes]
    policy: str
    """What boards do about a missed deadline."""
    round_ms: float
    """How long a round of an election takes."""
    epochs: int | None
    """How many there was time for; None: nobody is elected."""
    behind_ms_max: float | None
    """How late the plant was for a tick, at worst; None: it did not get to say so."""
    slipped_s: float | None
    """Wall time that it gave up because it was too late."""
    silent_links: tuple[SilentLink, ...] = ()


class RealtimeBuilder:
    """Collects the traces of the ticks in a range and derives the timing of each board."""

    def __init__(self, scenario: Scenario, ticks: range) -> None:
        self._scenario, self._ticks, boards = scenario, ticks, len(scenario.boards)
        self._turns = [ColumnBuffer(np.int64, len(TURN_FIELDS) + len(n)) for n in scenario.near]
        self._sent_ms = ColumnBuffer(float, boards, fill=np.nan)
        """When each board sent the frames that carry each tick."""
        self._torque_tick = ColumnBuffer(np.int64, boards)
        """The tick of the torque frame in force at each tick."""
        self._unused = ColumnBuffer(np.int64, boards)
        """For the frame that carries each tick, bit n: the board used no new frame of link n."""
        self._pace: dict[str, float] = {}

    def add(self, chunk: RecordChunk) -> None:
        """Take the next chunk."""
        first, stop = self._ticks.start, self._ticks.stop
        answers = chunk.answers[chunk.rows(first, stop)]
        self._torque_tick.append([[frame.tick for frame in frames] for frames in answers])
        for board, pace in chunk.records.realtime:
            if board == PLANT:
                self._pace = {name: float(value) for name, value in pace.items()}
        rows = defaultdict(list)
        for board, trace in chunk.traces:
            for turn in trace.lived if isinstance(trace, Trace) else ():
                newest = [taken.newest_tick for taken in turn.taken]
                rows[board].append((trace.incarnation, *turn[:-1], *newest))
        stop = min(stop, first + self._torque_tick.rows + AHEAD_TICKS_MAX)
        for board, entries in rows.items():
            turns = _Turns(np.array(entries, np.int64), self._scenario, board)
            kept = (turns.tick >= first) & (turns.tick < stop)
            self._turns[board].append(turns.table[kept])
            self._sent_ms.put(turns.tick[kept] - first, board, turns.sent_ms[kept])
        for board, frames in enumerate(zip(*answers, strict=True)):
            unused = {
                frame.tick - first: sum(
                    (not use.heard_mask) << n for n, use in enumerate(frame.links)
                )
                for frame in frames
                if first <= frame.tick < stop
            }
            self._unused.put(np.array(list(unused), np.int64), board, list(unused.values()))

    def finish(self, run: Trajectory) -> RealtimeTimes:
        """Return the timing of the run whose chunks were added."""
        settings = run.scenario.realtime
        assert settings is not None
        sent_ms = self._sent_ms.finish(self._sent_ms.rows + 1)
        unused = self._unused.finish(len(sent_ms))
        tables = [turns.finish() for turns in self._turns]
        traced = [len(table) > 0 for table in tables]
        torque_tick = self._torque_tick.finish(run.ticks)
        analysis = _TimingAnalysis(run, sent_ms, torque_tick, unused, traced)
        silent = [one for i, table in enumerate(tables) for one in analysis.silent_links(i, table)]
        return RealtimeTimes(
            boards=[analysis.board(i, table) for i, table in enumerate(tables)],
            policy=settings.missed,
            round_ms=settings.ticks_per_round * analysis.tick_ms,
            epochs=len(analysis.epochs) if run.scenario.election.enabled else None,
            behind_ms_max=self._pace.get("behind_ms_max"),
            slipped_s=self._pace.get("slipped_s"),
            silent_links=tuple(sorted(silent, key=lambda one: one.from_s)),
        )


class _Turns:
    """Consecutive loop iterations of one board; indexing gives a column of `TURN_FIELDS`."""

    def __init__(self, table: Integers, scenario: Scenario, board: int) -> None:
        self.table = table
        self.tick = self["slot"] * (scenario.boards[board].ticks_per_period or 1)
        self.woke_ms = self.tick * (scenario.run.tick_s * 1e3) + self["phase_us"] / US_PER_MS
        self.sent_ms = self.woke_ms + self["busy_us"] / US_PER_MS

    def __getitem__(self, name: str) -> Integers:
        return self.table[:, TURN_FIELDS.index(name)]

    def newest_tick(self, link: int) -> Integers:
        """Return the tick of the newest frame that had arrived on a link."""
        return self.table[:, len(TURN_FIELDS) + link]


class _TimingAnalysis:
    def __init__(
        self,
        run: Trajectory,
        sent_ms: Floats,
        torque_tick: Integers,
        unused: Integers,
        traced: list[bool],
    ) -> None:
        self._unused, self._traced = unused, traced
        self._run, self._sent_ms, self._torque_tick = run, sent_ms, torque_tick
        self.tick_ms = run.tick_s * 1e3
        self.epochs = epoch_numbers(run) if run.scenario.election.enabled else range(0)

    def board(self, board: int, table: Integers) -> RealtimeBoardTimes:
        scenario, tick_ms = self._run.scenario, self.tick_ms
        period_ms = (scenario.boards[board].ticks_per_period or 1) * tick_ms

        def column(compute: Callable[[_Turns], Any], overlap: int = 0) -> Any:
            def part(rows: slice) -> Any:
                return compute(_Turns(table[rows.start : rows.stop + overlap], scenario, board))

            return blockwise(len(table), part)

        return RealtimeBoardTimes(
            rate_hz=1e3 / period_ms,
            due_s=column(lambda turns: turns["slot"] * period_ms / 1e3),
            late=column(lambda turns: turns["marks"] & Mark.LATE > 0),
            skipped=column(lambda turns: turns["skipped"]),
            period_ms=column(_periods_ms, overlap=1),
            wake_late_ms=column(lambda turns: turns["late_us"] / US_PER_MS),
            busy_ms=column(lambda turns: turns["busy_us"] / US_PER_MS),
            observation_age_ms=column(
                lambda turns: np.maximum(turns.woke_ms - turns["seen_tick"] * tick_ms, 0.0)
            ),
            neighbour_age_ms={
                other: column(self._neighbour_ages_ms(board, link))
                for link, other in enumerate(scenario.near[board])
            },
            torque_age_ms=blockwise(self._run.ticks, partial(self._torque_ages_ms, board)),
            torque_stale_ticks=self._stale_ticks(board),
            decision_ms=self._decisions_ms(
                _Turns(column(lambda t: t.table[t["marks"] & Mark.LATCHED > 0]), scenario, board)
            ),
        )

    def silent_links(self, board: int, table: Integers) -> Iterator[SilentLink]:
        """Yield the gaps in a board's links, except those that a stalled board explains."""
        run, scenario = self._run, self._run.scenario
        periods = [one.ticks_per_period or 1 for one in scenario.boards]
        for link, other in enumerate(scenario.near[board]):
            arrivals = (
                Arrivals(turns.tick, turns.newest_tick(link), self._present(other, turns))
                for turns in (_Turns(table[rows], scenario, board) for rows in blocks(len(table)))
            )
            sender, receiver = run.joints[other], run.joints[board]
            for gap in gaps(arrivals, silent_after_ticks(periods, run.tick_s)):
                ticks = gap.until_tick - gap.from_tick
                sent_ms = self._sent_ms[gap.from_tick - run.start_tick :][:ticks, other]
                sent = sum(int(np.isfinite(sent_ms[rows]).sum()) for rows in blocks(ticks))
                if 2 * min(sent * periods[other], gap.iterations * periods[board]) >= ticks:
                    name = link_name((other, sender), (board, receiver))
                    from_s, until_s = (round(tick * run.tick_s, 6) for tick in gap[:2])
                    yield SilentLink(name, sender, receiver, from_s, until_s, gap.recovered)

    def _ages_ms(self, now_ms: Any, sender: int, ticks: Integers) -> Floats:
        """Return the ages of a board's frames; none if the board sends no traces.

        A frame whose trace was lost dates from its tick.
        """
        if not self._traced[sender]:
            return np.empty(0)
        now_ms, ticks = now_ms[ticks != NO_TICK], ticks[ticks != NO_TICK]
        rows = np.clip(ticks - self._run.start_tick, -1, len(self._sent_ms) - 1)
        sent_ms = self._sent_ms[rows, sender]  # The last row is NaN.
        ages: Floats = now_ms - np.where(np.isnan(sent_ms), ticks * self.tick_ms, sent_ms)
        return np.maximum(ages, 0.0)  # Two estimates of one clock can differ slightly.

    def _present(self, other: int, turns: _Turns) -> Flags:
        present = np.zeros(len(turns.table), bool)
        for tick, event in self._run.events:
            if isinstance(event, Admission | Departure) and event.board == other:
                present[turns["seen_tick"] >= tick] = isinstance(event, Admission)
        return present

    def _neighbour_ages_ms(self, board: int, link: int) -> Callable[[_Turns], Floats]:
        """Return a function that gives the frame ages of consecutive blocks of iterations."""
        other, carried = self._run.scenario.near[board][link], NO_TICK

        def ages_ms(turns: _Turns) -> Floats:
            nonlocal carried
            # The trace has the newest frame that arrived; the receipt shows whether it was used.
            # The frames of a board that has left do not age into its successor's time.
            present = self._present(other, turns)
            newest = np.r_[carried, np.where(present, turns.newest_tick(link), NO_TICK)]
            unused = self._unused[turns.tick - self._run.start_tick, board] >> link & 1
            updated = np.r_[True, (unused == 0) | (newest[1:] == NO_TICK)]
            in_use = newest[np.maximum.accumulate(np.arange(len(newest)) * updated)]
            carried = int(in_use[-1])
            return self._ages_ms(turns.woke_ms[present], other, in_use[1:][present])

        return ages_ms

    def _torque_ages_ms(self, board: int, rows: slice) -> Floats:
        now_ms = (self._run.start_tick + np.arange(rows.start, rows.stop)) * self.tick_ms
        return self._ages_ms(now_ms, board, self._torque_tick[rows, board])

    def _decisions_ms(self, latches: _Turns) -> Floats:
        period, epochs = self._run.scenario.election.period_ticks, self.epochs
        number = latches.tick // period
        kept = (number >= epochs.start) & (number < epochs.stop)
        found = np.full(len(epochs), np.nan)
        took_ms = latches.sent_ms - number * period * self.tick_ms
        found[number[kept] - epochs.start] = took_ms[kept]
        return found

    def _stale_ticks(self, board: int) -> int:
        """Count the ticks in which a board's torque was too old to be applied."""
        run, ticks, since = self._run, 0, None
        for tick, event in run.events:
            if isinstance(event, StaleTorque | FreshTorque | Departure) and event.board == board:
                now = max(tick, run.start_tick)
                ticks += 0 if since is None else now - since
                since = now if isinstance(event, StaleTorque) else None
        return ticks if since is None else ticks + run.end_tick - since


def _periods_ms(turns: _Turns) -> Floats:
    """Return the intervals within an incarnation, without those of catch-up iterations."""
    between_us = np.diff(turns["woke_us"].astype(np.float64))
    kept: Floats = between_us[(between_us > 0.0) & (np.diff(turns["incarnation"]) == 0)]
    return kept / US_PER_MS

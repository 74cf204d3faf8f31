"""The elections of a run: each board's initial urgency, the time to agreement and the outcome.

Rule 1: an epoch counts if its last round ran before the run ended.
Rule 2: the members of an epoch are the boards that began it, or would have without an overrun.
Rule 3: a member knows the maximum when it holds the largest initial urgency of all members and its
        board index (eq. 6); ties go to the higher index. All agree when all know it.
Rule 4: if a member reports an estimate in an epoch, `own_agreement` replaces rule 3 for that epoch.
Rule 5: realtime has no barrier, so there is no tick in which all boards have finished a round.
        They are compared at the end of the epoch. Its members are the boards that are in it then,
        and the maximum is the largest that any of them held.
"""

from dataclasses import dataclass, fields, replace

import numpy as np
from numpy.typing import NDArray

from decmesh.recording.estimate_agreement import rounds_to_agree
from decmesh.recording.late_boards import due_boards, round_rows
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.columns import BLOCK_ROWS, ColumnBuffer, Flags, Floats, Integers, blocks
from protocol.robot.cadence import cadence_of
from protocol.robot.events import Admission, BoardFault
from protocol.robot.scenario import ElectionSettings
from protocol.robot.states import FaultCode

ELECTION_FAULTS = (FaultCode.ELECTION_RAISED, FaultCode.ELECTION_NO_VOTE)
NOT_KNOWN = -1
"""In place of a number of rounds: not within the epoch's rounds."""
ALL = slice(None)


@dataclass(frozen=True, slots=True, kw_only=True)
class Epochs:
    """The elections of a run: E epochs with at least one member, for N boards."""

    number: Integers
    """Number of the epoch, from 0, (E,)."""
    first_tick: Integers
    """First tick of the epoch, (E,)."""
    latch_tick: Integers
    """Tick of the decision; in realtime, a tick near the end of the epoch, (E,)."""
    members: NDArray[np.bool_]
    """Whether each board took part, (E, N)."""
    w_rad: Floats
    """Initial urgency of each member (the paper's w); NaN for other boards, (E, N)."""
    known_after: Integers
    """Rounds until each member knew the maximum, or its estimate settled; -1: never, (E, N)."""
    agreed_after: Integers
    """Rounds until all members agreed, even if only by forwarding; -1: never, (E,)."""
    enabled: NDArray[np.bool_]
    """Which members were enabled after the last round, (E, N)."""
    crashed: NDArray[np.bool_]
    """Whether the election rule of a member had failed, so that it only forwarded votes, (E,)."""

    @property
    def rounds_to_agreement(self) -> Integers:
        """`agreed_after`, but -1 where an election rule had crashed, (E,)."""
        return np.where(self.agreed(), self.agreed_after, NOT_KNOWN)

    @property
    def enabled_boards(self) -> Integers:
        """How many members were enabled after the last round, (E,)."""
        boards: Integers = self.enabled.sum(axis=1, dtype=np.int64)
        return boards

    def agreed(self, rows: slice = ALL) -> Flags:
        """Return which of the rows reached agreement with no crashed election rule."""
        agreed: Flags = (self.agreed_after[rows] != NOT_KNOWN) & ~self.crashed[rows]
        return agreed

    def failure_causes(self, election: ElectionSettings, rows: slice = ALL) -> dict[str, Flags]:
        """Return, for each way in which an election can fail, the rows that failed in it."""
        winners = self.enabled[rows].sum(axis=1)
        causes = {
            "without agreement": ~self.agreed(rows),
            "with several winners": winners > 1,
            "with no winner": winners == 0,
        }
        if election.has_quorum:
            del causes["without agreement"]  # A majority is enough.
        return causes

    def failed(self, election: ElectionSettings, rows: slice = ALL) -> Flags:
        """Return which of the rows are failed elections."""
        failed: Flags = np.logical_or.reduce(list(self.failure_causes(election, rows).values()))
        return failed


def epochs(trajectory: Trajectory) -> Epochs | None:
    """Find the epochs of a run; None when nobody is elected."""
    election = trajectory.scenario.election
    if not election.enabled:
        return None
    numbers = epoch_numbers(trajectory)
    find = _in_lockstep if trajectory.scenario.realtime is None else _without_barrier
    columns: dict[str, ColumnBuffer] = {}
    for block in blocks(len(numbers), max(1, BLOCK_ROWS // election.period_ticks)):
        part = _by_estimates(trajectory, find(trajectory, np.array(numbers[block], np.int64)))
        for field in fields(part):
            values = getattr(part, field.name)
            if field.name not in columns:
                columns[field.name] = ColumnBuffer(values.dtype, *values.shape[1:])
            columns[field.name].append(values)
    return Epochs(**{name: column.finish() for name, column in columns.items()})


def epoch_numbers(trajectory: Trajectory) -> range:
    """Return the epochs that start within a trajectory and have time for all their rounds."""
    election, realtime = trajectory.scenario.election, trajectory.scenario.realtime
    needed = (election.rounds + 1) * (realtime.ticks_per_round if realtime else 1)
    period = election.period_ticks
    return range(-(-trajectory.start_tick // period), (trajectory.end_tick - needed) // period + 1)


def _by_estimates(trajectory: Trajectory, found: Epochs) -> Epochs:
    """Apply the protocol's own definition of agreement to the epochs that have estimates."""
    if trajectory.estimate is None or trajectory.tolerance is None:
        return found
    rows, boards = _round_rows(trajectory, found), np.arange(len(trajectory.joints))
    in_epoch = trajectory.epoch[rows, boards] == found.number[:, None, None]
    estimate = np.where(in_epoch, trajectory.estimate[rows, boards], np.nan)
    own = np.asarray((~np.isnan(estimate) & found.members[:, None]).any(axis=(1, 2)))
    known, agreed = rounds_to_agree(estimate, trajectory.tolerance[rows, boards], found.members)
    return replace(
        found,
        known_after=np.where(own[:, None], known, found.known_after),
        agreed_after=np.where(own, agreed, found.agreed_after),
    )


def _round_rows(trajectory: Trajectory, found: Epochs) -> Integers:
    """Return the row that holds each board's state after each round, (E, R + 1, N)."""
    realtime = trajectory.scenario.realtime
    if realtime is None:
        return round_rows(trajectory, found.number)
    rounds = np.arange(trajectory.scenario.election.rounds + 1)[:, None]
    first = found.first_tick - trajectory.start_tick
    rows = np.zeros((len(first), len(rounds), len(trajectory.joints)), np.int64)
    for i, epoch in enumerate(found.number):
        begin = max(0, first[i] - realtime.ticks_per_round // 2)
        window = slice(begin, found.latch_tick[i] - trajectory.start_tick + 1)
        current = np.where(trajectory.epoch[window] == epoch, trajectory.round[window], np.inf)
        so_far = current[::-1, None] <= rounds
        rows[i] = window.stop - 1 - so_far.argmax(axis=0)
        rows[i][~so_far.any(axis=0)] = begin
    return rows


def _in_lockstep(trajectory: Trajectory, number: Integers) -> Epochs:
    election, start = trajectory.scenario.election, trajectory.start_tick
    rounds, first = election.rounds, number * election.period_ticks - start
    begun = (trajectory.epoch[first] == number[:, None]) & (trajectory.round[first] == 0)
    members = begun | due_boards(trajectory, first)
    held = members.any(axis=1)
    number, first, members, begun = number[held], first[held], members[held], begun[held]
    rows, boards = round_rows(trajectory, number), np.arange(len(trajectory.joints))
    known = _known(trajectory, number, rows, members)
    return Epochs(
        number=number,
        first_tick=start + first,
        latch_tick=start + first + rounds,
        members=members,
        w_rad=np.where(begun, trajectory.urgency[first], np.nan),
        known_after=np.where(members, _first(known), NOT_KNOWN),
        agreed_after=_first((known | ~members[:, None]).all(axis=2)),
        enabled=members & (trajectory.enabled[rows[:, -1], boards] > 0),
        crashed=_crashed(trajectory, start + first + rounds, members),
    )


def _crashed(
    trajectory: Trajectory, latch_tick: Integers, members: NDArray[np.bool_]
) -> NDArray[np.bool_]:
    """Mark the epochs with a member whose rule failed and that has not been replaced, (E,)."""
    failed = np.zeros_like(members)
    for tick, event in trajectory.events:
        if isinstance(event, Admission):
            failed[latch_tick >= tick, event.board] = False
        elif isinstance(event, BoardFault) and event.code in ELECTION_FAULTS:
            failed[latch_tick >= tick, event.board] = True
    return np.asarray((failed & members).any(axis=1))


def _known(
    trajectory: Trajectory, number: Integers, rows: Integers, members: NDArray[np.bool_]
) -> NDArray[np.bool_]:
    """Whether each board knew the maximum after each round, (E, R + 1, N) like `rows`."""
    ticks = rows, np.arange(len(trajectory.joints))
    urgency, candidate = trajectory.urgency[ticks], trajectory.candidate[ticks]
    same_epoch = trajectory.epoch[ticks] == number[:, None, None]
    opening = same_epoch.argmax(axis=1)[:, None]  # After round 0 for a late board.
    entered, named = (np.take_along_axis(of, opening, axis=1)[:, 0] for of in (urgency, candidate))
    began = np.where(members & same_epoch.any(axis=1), entered, -np.inf)
    most = began.max(axis=1, keepdims=True)
    whose = np.where(began == most, named, -1).max(axis=1, keepdims=True)
    knows = (urgency == most[:, None]) & (candidate == whose[:, None])
    known: NDArray[np.bool_] = knows & same_epoch
    return known


def _first(known: NDArray[np.bool_]) -> Integers:
    """Along axis 1, the first that is so, or `NOT_KNOWN`."""
    return np.where(known.any(axis=1), known.argmax(axis=1), NOT_KNOWN)


def _without_barrier(trajectory: Trajectory, number: Integers) -> Epochs:
    """Boards reckon the plant's tick, so one may begin an epoch, and leave it, some ticks early."""
    period = trajectory.scenario.election.period_ticks
    cadence = cadence_of(trajectory.scenario)
    assert cadence is not None
    early, start = cadence.ticks_per_round // 2, trajectory.start_tick
    latch = np.minimum((number + 1) * period - start, trajectory.ticks) - 1 - early
    members = trajectory.epoch[latch] == number[:, None]
    held = members.any(axis=1)
    number, latch, members = number[held], latch[held], members[held]
    w_rad = np.full(members.shape, np.nan)
    known_after = np.full(members.shape, NOT_KNOWN, np.int64)
    for row, (epoch, last) in enumerate(zip(number, latch, strict=True)):
        window = slice(max(0, int(epoch) * period - start - early), int(last) + 1)
        w_rad[row], known_after[row] = _heard(trajectory, window, int(epoch), members[row])
    everybody = (known_after != NOT_KNOWN) | ~members
    return Epochs(
        number=number,
        first_tick=number * period,
        latch_tick=start + latch,
        members=members,
        w_rad=w_rad,
        known_after=known_after,
        agreed_after=np.where(everybody.all(axis=1), known_after.max(axis=1), NOT_KNOWN),
        enabled=members & (trajectory.enabled[latch] > 0),
        crashed=_crashed(trajectory, start + latch, members),
    )


def _heard(
    trajectory: Trajectory, window: slice, epoch: int, members: NDArray[np.bool_]
) -> tuple[Floats, Integers]:
    """Each member's own w, NaN if nobody heard of it, and after which round it knew the maximum."""
    spoke = (trajectory.epoch[window] == epoch) & members
    urgency = np.where(spoke, trajectory.urgency[window], -np.inf)
    candidate, rounds = trajectory.candidate[window], trajectory.round[window]
    most = urgency.max()
    whose = candidate[urgency == most].max()
    knows = spoke & (urgency == most) & (candidate == whose)
    began = spoke & (rounds == 0) & (candidate == np.arange(len(members)))
    first = began.argmax(axis=0), np.arange(len(members))
    w_rad: Floats = np.where(began.any(axis=0), trajectory.urgency[window][first], np.nan)
    when = knows.argmax(axis=0), np.arange(len(members))
    after: Integers = np.where(knows.any(axis=0), rounds[when], NOT_KNOWN)
    return w_rad, after

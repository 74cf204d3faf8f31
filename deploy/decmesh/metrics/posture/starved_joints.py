"""Starved joints: a board that is not enabled while its joint stays far from its reference.

A timer runs while a joint is more than `FAR_RAD` from its reference and its board drives it
without being enabled. The joint is starved when the timer exceeds `SUSTAINED_S` plus one epoch.
These rules apply:

1. The timer is reset when the joint is near its reference, or has made progress towards it. Being
   enabled is not enough, so rare turns without effect do not hide starvation.
2. The timer pauses while the board is isolated, absent or not driving, or pauses for the other leg.
3. The timer pauses while another board takes its turn, so the limit grows with the robot. Between
   two turns of the waiting board, each other board may be enabled for one epoch.
4. A board that is far from its own reference may be enabled for longer: for `SUSTAINED_S` plus two
   epochs, and for as long again whenever it makes progress or gets a new reference.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from math import ceil, degrees, inf
from typing import NamedTuple

import numpy as np

from decmesh.metrics.posture.indices import SAMPLES_PER_S
from decmesh.metrics.posture.lost_posture import (
    FAR_RAD,
    PROGRESS,
    SUSTAINED_S,
    Activity,
    JointSamples,
    SampledJoints,
)
from decmesh.metrics.posture.pauses import paused
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.columns import Flags
from protocol.robot.states import State

_SUSTAINED = round(SUSTAINED_S * SAMPLES_PER_S)


class StarvedJoint(NamedTuple):
    """The first time that a joint waited too long for its turn."""

    joint: str
    from_s: float
    until_s: float | None
    """When it came near its reference; None if it never did."""
    error_deg: float
    """The smallest distance from the reference until the starvation was established."""
    enabled_s: float
    """The time for which its board was enabled between `from_s` and `until_s`."""


class _Turn(NamedTuple):
    """An enabled board in one sample."""

    board: int
    error_rad: float
    reference_rad: float
    needed: bool
    """Whether it was far from its reference within the last epoch."""


def starved_joints(
    joints: SampledJoints, robot: Trajectory | None = None
) -> Iterator[StarvedJoint]:
    """Yield the first starvation of each joint. If `joints` are one leg, `robot` has both."""
    run = joints.run
    epoch = ceil(run.scenario.election.period_ticks * run.tick_s * SAMPLES_PER_S) + 1
    timers = {
        board: _Timer(epoch)
        for board in range(len(run.joints))
        if sum(_deprived(run, board, part, robot).sum() for part in joints.blocks(board))
        > _SUSTAINED + epoch
    }
    if not timers:
        return
    far_until = [0] * len(run.joints)
    for number, sample in enumerate(_samples(joints, robot)):
        time_s, errors_rad, references_rad, enabled, deprived = sample
        turns = []
        for board, error_rad in enumerate(errors_rad):
            if error_rad > FAR_RAD:
                far_until[board] = number + 1 + epoch
            if enabled[board]:
                needed = number < far_until[board]
                turns.append(_Turn(board, error_rad, references_rad[board], needed))
        for board, timer in timers.items():
            timer.observe(time_s, errors_rad[board], references_rad[board], enabled=enabled[board])
            if deprived[board]:
                timer.wait(turns)
    for board, timer in timers.items():
        if timer.expired:
            yield timer.starvation(run.joints[board])


def starvation_line(starved: StarvedJoint) -> str:
    """Return the warning about a starved joint."""
    until = "the end" if starved.until_s is None else f"{starved.until_s:.2f} s"
    enabled = f"enabled for only {starved.enabled_s:.2f} s" if starved.enabled_s else "not enabled"
    return (
        f"{starved.joint} was {enabled} from {starved.from_s:.2f} s to {until},"
        f" and stayed {starved.error_deg:.0f}° off its reference"
    )


def _deprived(run: Trajectory, board: int, part: JointSamples, robot: Trajectory | None) -> Flags:
    """Return the samples in which a joint is far from its reference and could be elected."""
    isolated = run.state[part.rows, board] == State.ISOLATED
    deprived: Flags = (part.activity == Activity.WAITING) & ~isolated & (part.error_rad > FAR_RAD)
    return deprived if robot is None else deprived & ~paused(robot, run.joints[board], part.rows)


def _samples(
    joints: SampledJoints, robot: Trajectory | None
) -> Iterator[tuple[float, list[float], list[float], list[bool], list[bool]]]:
    """Yield each sample's time, and by board its error, reference, turn and deprivation."""
    run = joints.run
    for parts in zip(*map(joints.blocks, range(len(run.joints))), strict=True):
        columns = (
            [part.error_rad for part in parts],
            [part.reference_rad for part in parts],
            [part.activity == Activity.TRACKING for part in parts],
            [_deprived(run, board, part, robot) for board, part in enumerate(parts)],
        )
        rows = (map(np.ndarray.tolist, np.column_stack(column)) for column in columns)
        yield from zip(parts[0].times_s.tolist(), *rows, strict=True)


class _Timer:
    """Applies the rules to one joint. Durations are numbers of samples."""

    def __init__(self, epoch: int) -> None:
        self._epoch = epoch
        self._reference_rad = 0.0
        self._until_s: float | None = None
        self._from_s = self._start_rad = self._closest_rad = 0.0
        self._count = self._enabled = 0
        self._short_turns: Counter[int] = Counter()
        self._long_turns: Counter[int] = Counter()
        self._best_rad: dict[tuple[int, float], float] = {}

    @property
    def expired(self) -> bool:
        return self._count > _SUSTAINED + self._epoch

    def starvation(self, joint: str) -> StarvedJoint:
        error_deg, enabled_s = degrees(self._closest_rad), self._enabled / SAMPLES_PER_S
        return StarvedJoint(joint, self._from_s, self._until_s, error_deg, enabled_s)

    def observe(
        self, time_s: float, error_rad: float, reference_rad: float, *, enabled: bool
    ) -> None:
        """Follow the joint's own motion and turns."""
        if self._until_s is not None:
            return
        if not self.expired:
            if reference_rad != self._reference_rad and self._start_rad:
                self._start_rad = error_rad
            if not self._start_rad or error_rad <= max(FAR_RAD, PROGRESS * self._start_rad):
                self._restart(time_s, error_rad if error_rad > FAR_RAD else 0.0)
            self._reference_rad = reference_rad
            self._closest_rad = min(self._closest_rad, error_rad)
        elif error_rad <= FAR_RAD:
            self._until_s = time_s
            return
        if enabled:
            self._enabled += 1
            self._short_turns.clear()

    def wait(self, turns: Sequence[_Turn]) -> None:
        """Count a sample, unless one of the enabled boards is entitled to it."""
        if not self.expired:
            self._count += not sum(map(self._entitled, turns))

    def _entitled(self, turn: _Turn) -> bool:
        board, task = turn.board, (turn.board, turn.reference_rad)
        if turn.needed:
            if FAR_RAD < turn.error_rad <= PROGRESS * self._best_rad.get(task, inf):
                self._best_rad[task], self._long_turns[board] = turn.error_rad, 0
            self._long_turns[board] += 1
            if self._long_turns[board] <= _SUSTAINED + 2 * self._epoch:
                return True
        self._short_turns[board] += 1
        return self._short_turns[board] <= self._epoch

    def _restart(self, time_s: float, error_rad: float) -> None:
        self._from_s, self._start_rad, self._closest_rad = time_s, error_rad, error_rad
        self._count = self._enabled = 0
        self._short_turns, self._long_turns, self._best_rad = Counter(), Counter(), {}

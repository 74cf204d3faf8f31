"""A run as arrays: what every index, figure and table is made from."""

import hashlib
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Self

import numpy as np
from numpy.typing import NDArray

from deploy.columns import Floats, Integers, blocks
from deploy.recording.support_motion import support_motion
from plant_server.session.endings import BoardLosses, losses
from plant_server.session.record import CUT_OFF, Outcome, TickRecord
from plant_server.spool.spool import Spool
from protocol.robot.events import Event
from protocol.robot.scenario import Scenario
from protocol.wire.frames import NO_EPOCH, TorqueFrame, decode

NOBODY = TorqueFrame(0, 0, 0, 0.0, 0, 0, 0.0, NO_EPOCH, 0, 0.0, -1, 0, 0, ())
"""What a joint without a board says."""
PER_TICK = (
    *("torques_nm", "asked_nm", "controlled_rad", "state", "enabled"),
    *("epoch", "round", "urgency", "candidate"),
)


@dataclass(frozen=True, slots=True, kw_only=True)
class Trajectory:
    """A run of T ticks with N joints, from the ground up; warm-up excluded.

    States are those at the start of a tick, and one more after the last; the rest is per tick.
    """

    scenario: Scenario
    """Values of the resolved scenario."""
    events: list[tuple[int, Event]]
    """What happened to the robot, with its tick; boards that came in warm-up have negative ones."""
    ending: str
    wall_s: float
    angles_rad: Floats
    """Joint angles, (T + 1, N)."""
    rates_rad_s: Floats
    """Joint rates, (T + 1, N)."""
    torques_nm: Floats
    """Torques applied to the joints, (T, N)."""
    asked_nm: Floats
    """Torques that the boards asked for, which may be no numbers; 0 where there is none, (T, N)."""
    controlled_rad: Floats
    """Each board's controlled variable, one lumped delay old, (T, N)."""
    state: Integers
    """Each board's `protocol.robot.states.State`; 0 where there is no board, (T, N)."""
    enabled: Integers
    """The enabling variables y, (T, N)."""
    epoch: Integers
    """Epoch that each board is in, -1 before the first or without elections, (T, N)."""
    round: Integers
    """Consensus round that each board has completed in that epoch, (T, N)."""
    urgency: Floats
    """Largest urgency that each board knows of; at round 0 its own w, (T, N)."""
    candidate: Integers
    """Index of the board whose urgency that is, (T, N)."""
    support: Floats | None = None
    """Of a support that moved, `SupportState` of each state, (T + 1, 4); None: level, at rest."""
    start_tick: int = 0
    """The tick of row 0. It is positive only for a time range; events keep absolute ticks."""

    def rows(self, block: slice) -> Self:
        """Return a view of consecutive rows, with the state after the last and all events."""
        states = slice(block.start, block.stop + 1)
        return replace(
            self,
            **{name: getattr(self, name)[block] for name in PER_TICK},
            angles_rad=self.angles_rad[states],
            rates_rad_s=self.rates_rad_s[states],
            support=None if self.support is None else self.support[states],
            start_tick=self.start_tick + block.start,
        )

    def blocks(self) -> Iterator[Self]:
        """Iterate over the run in views that are short enough to be processed in memory."""
        return map(self.rows, blocks(self.ticks))

    @property
    def end_tick(self) -> int:
        """The tick after the last row."""
        return self.start_tick + self.ticks

    @property
    def ticks(self) -> int:
        """T: how many ticks the body was free."""
        return len(self.torques_nm)

    @property
    def joints(self) -> list[str]:
        """Names of the joints."""
        return self.scenario.joints

    @property
    def tick_s(self) -> float:
        """Length of a tick."""
        return float(self.scenario.run.tick_s)

    @property
    def times_s(self) -> Floats:
        """Time of each state since the release, (T + 1,)."""
        return np.arange(self.start_tick, self.end_tick + 1, dtype=np.float64) * self.tick_s

    @property
    def orientations_rad(self) -> Floats:
        """Orientations of the links in space, from the vertical, forward positive, (T + 1, N)."""
        from_support_rad = self._in_space(self.angles_rad)
        return from_support_rad if self.support is None else from_support_rad + self.support[:, :1]

    @property
    def orientation_rates_rad_s(self) -> Floats:
        """Their rates, (T + 1, N)."""
        from_support = self._in_space(self.rates_rad_s)
        return from_support if self.support is None else from_support + self.support[:, 1:2]

    def _in_space(self, joints: Floats) -> Floats:
        """Of each link, the sum over the joints below it, (T + 1, N)."""
        return np.stack(self.scenario.structure.in_space([*joints.T]), axis=1)

    @property
    def lost(self) -> BoardLosses:
        """Boards that died or failed."""
        return losses(self.events, self.joints)

    @property
    def state_sha256(self) -> str:
        """Digest of the motion: per tick angles, rates, torques; then the last state (S20)."""
        digest = hashlib.sha256()
        for part in self.blocks():
            ticks = np.hstack([part.angles_rad[:-1], part.rates_rad_s[:-1], part.torques_nm])
            digest.update(ticks.astype("<f8").tobytes())
        last = np.hstack([self.angles_rad[-1], self.rates_rad_s[-1]])
        digest.update(last.astype("<f8").tobytes())
        return digest.hexdigest()


def trajectory(scenario: Scenario, records: Sequence[TickRecord], outcome: Outcome) -> Trajectory:
    """Turn the records of a run, warm-up included, into arrays."""
    free = [record for record in records if 0 <= record.tick < outcome.tick]
    joints = len(scenario.boards)
    frames = [
        decode(TorqueFrame, answer) if answer else NOBODY
        for record in free
        for answer in record.answers
    ]
    # Each field of all frames; one more goes first, as there may be none.
    said = dict(zip(TorqueFrame._fields, zip(NOBODY, *frames, strict=True), strict=True))

    def states(name: str, last: tuple[float, ...]) -> Floats:
        return np.array([*(getattr(record, name) for record in free), last], dtype=np.float64)

    def floats(name: str) -> Floats:
        return np.array(said[name][1:], dtype=np.float64).reshape(-1, joints)

    def integers(name: str) -> Integers:
        return np.array(said[name][1:], dtype=np.int64).reshape(-1, joints)

    events = [(record.tick, event) for record in records for event in record.events]
    return Trajectory(
        scenario=scenario,
        events=events,
        ending=outcome.ending,
        wall_s=outcome.wall_s,
        angles_rad=states("angles_rad", outcome.angles_rad),
        rates_rad_s=states("rates_rad_s", outcome.rates_rad_s),
        torques_nm=np.array([record.torques_nm for record in free]).reshape(-1, joints),
        asked_nm=floats("torque_nm"),
        controlled_rad=floats("controlled_rad"),
        state=integers("state"),
        enabled=integers("enabled"),
        epoch=integers("epoch"),
        round=integers("round"),
        urgency=floats("urgency"),
        candidate=integers("candidate"),
        support=support_motion(
            events, ticks=len(free), tick_s=scenario.run.tick_s, arithmetic=scenario.run.math
        ),
    )


def recorded_trajectory(spool: Spool) -> Trajectory:
    """Turn a recording into arrays, also one that was cut off.

    What the last tick before a cut led to is not known, so that tick has no part in it.
    """
    return trajectory(spool.scenario, spool.ticks, spool.outcome or _cut_off(spool))


def _cut_off(spool: Spool) -> Outcome:
    last = spool.ticks[-1]
    wall_s = cut_off_s(last.tick, [walls.opened_ns for walls in spool.walls if walls is not None])
    return Outcome(last.tick, last.angles_rad, last.rates_rad_s, CUT_OFF, wall_s)


def cut_off_s(last_tick: int, opened_ns: Sequence[int]) -> float:
    """Wall time from the release to the last tick, of times of ticks; 0: not known."""
    if last_tick <= 0 or len(opened_ns) <= last_tick:
        return 0.0
    return (opened_ns[-1] - opened_ns[-1 - last_tick]) / 1e9


def spans(true: NDArray[np.bool_]) -> Iterator[tuple[int, int]]:
    """Find where a condition holds of ticks, (T,): from each first tick to each last and one."""
    edges = np.flatnonzero(np.diff(true.astype(np.int8), prepend=0, append=0))
    yield from zip(edges[::2].tolist(), edges[1::2].tolist(), strict=True)

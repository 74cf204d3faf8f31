"""Whether custom code gives the same outputs in a second run."""

import time
from collections.abc import Callable
from math import floor, radians
from typing import NamedTuple

import numpy as np

from decmesh.isolation.scratch_folder import has_updated_input
from decmesh.recording.trajectory import FRAME_FIELDS, VOTE_FIELDS, Trajectory
from decmesh.scenario.user_code.inventory import CustomCode
from decmesh.tabular.columns import Floats
from plant_server.session.record import COMPLETE, NATURAL_ENDINGS
from protocol.robot.scenario import ConflictError, ScenarioError

NOT_REPEATABLE = "custom code is not repeatable"
NOISE_REPEATS_MAX, NOISE_MARGIN = 8, 2.0
"""A run differs only by noise if it is within this multiple of its repeats' mutual distance. If
two repeats are 0.1° apart on average, the run must be within 0.2° of one of them."""
SAME_RAD = radians(0.1)
"""The tolerance on the final pose. A repeat is exact, except that it executes a command that
arrived during the warm-up a few ticks later."""
COARSE_CLOCK_LAG_S = 0.02
"""`time()` of the C library reads a clock that is up to one kernel tick behind."""


class Difference(NamedTuple):
    """The first output of a board that differs between two runs of one scenario."""

    joint: str
    tick: int

    @property
    def note(self) -> str:
        """The line for the scenario."""
        return (
            f"{NOT_REPEATABLE}: in a second run, {self._place}. Usual causes: a clock, unseeded"
            " randomness, uninitialised memory, or a global variable that outlives a run"
        )

    @property
    def finding_note(self) -> str:
        """The line for a failure of the run."""
        return f"this run did not repeat, so its result may change: {self._place}"

    @property
    def _place(self) -> str:
        return f"the output of board {self.joint} first differs in tick {self.tick}"


def first_difference(run: Trajectory, repeat: Trajectory) -> Difference | None:
    """Compare the torque frames of the ticks that both runs have, without a tolerance."""
    ticks, boards = min(run.ticks, repeat.ticks), run.scenario.boards
    differs = np.zeros((ticks, len(boards)), bool)
    for name in (*FRAME_FIELDS, *VOTE_FIELDS):
        own, other = getattr(run, name), getattr(repeat, name)
        if own is not None and other is not None:
            own, other = own[:ticks], other[:ticks]
            differs |= (own != other) & ~(np.isnan(own) & np.isnan(other))
    if not differs.any():
        return None
    tick = int(differs.any(axis=1).argmax())
    # A difference in the warm-up can have reached the built-in neighbours by tick 0.
    joints = [boards[index].joint for index in np.flatnonzero(differs[tick])]
    custom = CustomCode.of(run.scenario).law_joints
    return Difference(next((joint for joint in joints if joint in custom), joints[0]), tick)


def repeats_motion(longer: Trajectory, run: Trajectory) -> bool:
    """Return whether a longer run passes through the final pose of a run."""
    if longer.end_tick < run.end_tick:
        return False
    return np.allclose(longer.angles_rad[run.end_tick], run.angles_rad[-1], 0.0, SAME_RAD)


class Reproduction:
    """The test of whether repeats have the code, data and state of a run.

    It chooses their folder, and decides whether their failure counts. `again` simulates the run's
    own length.
    """

    def __init__(self, run: Trajectory, again: Callable[[], Trajectory]) -> None:
        self.run, self._again = run, again
        self._is_exact = self.has_run = False
        self.repeat: Trajectory | None = None
        self._is_noise: bool | None = None

    def observe(self, repeat: Trajectory) -> None:
        """Compare a repeat of any length. If it begins with the run, `holds` simulates nothing."""
        self.repeat, self._is_noise, motion = repeat, None, self.run.angles_rad
        self._is_exact = np.array_equal(repeat.angles_rad[: len(motion)], motion, equal_nan=True)
        self.has_run = all(tick >= self.run.end_tick for _, tick, *_ in repeat.lost.faults)

    def holds(self, _result: object = None) -> bool:
        """Return whether repeats have the motion of the run, or the real folder would not help."""
        try:
            is_final = self._is_exact or (self.has_run and has_updated_input())
            if not is_final and self._is_noise is None:  # Cached, because noise could flip it.
                self._is_noise = self._is_within_noise()
            return is_final or bool(self._is_noise)
        except ConflictError:  # No scenario can express the run, whatever the folder.
            return True
        except ScenarioError, OSError:
            return False

    def _is_within_noise(self) -> bool:
        """Repeats that agree with each other, but not with the run, have other inputs."""
        ending = self.run.ending if self.run.ending in NATURAL_ENDINGS else COMPLETE
        motions: list[Floats] = []
        spread_rad, nearest_rad = 0.0, np.inf
        for _ in range(NOISE_REPEATS_MAX):
            if (repeat := self._again()).ending != ending:
                return False
            motion = np.asarray(repeat.angles_rad)
            gaps_rad = [_distance_rad(motion, other) for other in motions]
            spread_rad = max([spread_rad, *gaps_rad])
            nearest_rad = min(nearest_rad, _distance_rad(motion, np.asarray(self.run.angles_rad)))
            if nearest_rad <= NOISE_MARGIN * spread_rad:
                return True
            # Two equal repeats may both have used the current second as their seed, so wait for the
            # next one. If all repeats are still equal after one wait, further waits are useless.
            if 0.0 in gaps_rad and (spread_rad or len(motions) == 1):
                await_next_second(0.0)
            motions.append(motion)
        return False


def await_next_second(elapsed_s: float) -> None:
    """Let a seed such as `time(NULL)` or `int(time.time())` differ from that `elapsed_s` ago."""
    now_s = time.time()
    time.sleep(max(floor(now_s - elapsed_s) + 1 + COARSE_CLOCK_LAG_S - now_s, 0.0))


def _distance_rad(one: Floats, other: Floats) -> float:
    """Compare the ticks that both motions have. With noise, a fall comes in different ticks."""
    ticks = min(len(one), len(other))
    return float(np.abs(one[:ticks] - other[:ticks]).mean())

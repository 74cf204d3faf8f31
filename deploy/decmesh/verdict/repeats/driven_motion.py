"""Whether a lasting sway is a motion that custom code drives on purpose, or an instability.

A driven motion, such as a sine of 0.5 Hz in the law's reference, follows the law's clock whatever
the start was. The phase of an instability depends on the start and on the body. So the run is
repeated twice with small changes, and the sway is driven if both repeats converge to it:

1. The repeats start 1° to either side of the mean posture. A limit cycle that locks to the law's
   own sampling then has opposite phases in them.
2. Their masses differ by 1 %, and their election periods are 3 % and 7 % longer. Over a long run,
   this shifts the phase of a cycle that has the frequency of the body or of the elections.

With a sway of 5° RMS, for example, each repeat must be within 2° RMS of the run.

Two instabilities can hide within a driven sway, and each has its own check:

- A slow runaway shows in the mean angles. They move faster from quarter to quarter of the run, and
  ever further from those of a repeat.
- A limit cycle can lock to the law's own sine. It then consists of harmonics of that sine, so no
  filter separates the two, and the angles converge. The torque still shows it: a repeat has each
  driven swing at the same tick, but the swings of a cycle somewhat earlier or later. Only the joint
  that sways most is examined, because the elections move the torques of the others.

A cycle whose torque swings by less than `SWING_SHARE` of that joint's range can still hide.
"""

from collections.abc import Sequence
from math import ceil, radians

import numpy as np
from msgspec.structs import replace

from decmesh.metrics.posture.chatter import SWINGS, turning_points
from decmesh.metrics.posture.settling import CREEP_RAD, NOISY_RISE, Sway
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.repeats import simulated_again
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.columns import Flags, Floats, Integers
from module_agent.assembly import CustomParts
from plant_server.session.record import COMPLETE
from protocol.robot.scenario import BoardSettings, ConflictError, Scenario, ScenarioError

PERTURBATIONS = ((radians(1.0), 1.01, 1.03), (radians(-1.0), 0.99, 1.07))
"""For each repeat, the initial lean, and the factors on the masses and on the election period."""
DIFFERENCE_SHARE = 0.4
"""The limit on the RMS difference, as a share of the RMS sway.

Another order of elections gives a driven motion up to 0.3, and a cycle with another phase about 1.
"""
SWING_SHARE, DRIVEN_SHARE = 0.15, 0.6
"""As shares of a torque's range: the smallest swing that counts, and one of the driven motion."""
MEAN_S = 0.02
"""Swings are found in means over this time, so that quantised sensors cause none."""
SHIFTED_SHARE = 0.25
"""A swing is shifted if the torque of a repeat differs by this share of it in any tick."""
SHIFTED_RATIO = 1.5
"""The limit on shifted swings per driven one. Driven motions have up to 0.5, and cycles 2 to 5."""


def is_driven(longer: RunMetrics, sway: Sway, custom: CustomParts) -> bool:
    """Return whether perturbed repeats converge to the last quarter of a run's final sway."""
    run, samples = longer.trajectory, longer.samples
    first = np.searchsorted(samples.times_s, samples.times_s[-1] - 0.75 * sway.duration_s)
    quarters = np.array_split(samples.states[first:], 3)
    last_rad, means_rad = run.angles_rad[quarters[-1]], _means_rad(run, quarters)
    posture_rad = samples.orientations_rad[-len(last_rad) :].mean(axis=0)
    steps_rad = np.diff(means_rad, axis=0)
    accelerates = _grows(steps_rad) & (np.abs(steps_rad[-1]) > CREEP_RAD)
    joint = int(last_rad.std(axis=0).argmax())
    rows = slice(quarters[0][0], quarters[-1][-1])
    for lean_rad, mass, period in PERTURBATIONS:
        try:
            repeat = simulated_again(
                _perturbed(run.scenario, posture_rad + lean_rad, mass, period), custom
            )
        except ConflictError, ScenarioError:
            return False
        if repeat.ending != COMPLETE or any(repeat.lost):
            return False
        # A constant offset does not count, because a board that never wins holds its initial angle.
        rms_rad = (repeat.angles_rad[quarters[-1]] - last_rad).std(axis=0)
        runs_away = accelerates & _grows(_means_rad(repeat, quarters) - means_rad)
        if rms_rad.max() > DIFFERENCE_SHARE * last_rad.std(axis=0).max() or runs_away.any():
            return False
        torques_nm = run.torques_nm[rows, joint], repeat.torques_nm[rows, joint]
        if _has_shifted_swings(*torques_nm, run.tick_s):
            return False
    return True


def _has_shifted_swings(own_nm: Floats, repeated_nm: Floats, tick_s: float) -> bool:
    """Return whether a repeat has many swings of a torque at other times, or lacks them."""
    ticks = ceil(MEAN_S / tick_s)
    means_nm = own_nm[: len(own_nm) // ticks * ticks].reshape(-1, ticks).mean(axis=1)
    turns, peaks_nm = turning_points(means_nm, SWING_SHARE * np.ptp(means_nm))
    if len(turns) <= SWINGS:
        return False
    driven, _ = turning_points(means_nm, DRIVEN_SHARE * np.ptp(means_nm))
    differences_nm = np.maximum.reduceat(np.abs(repeated_nm - own_nm), ticks * turns)[:-1]
    is_shifted = differences_nm > SHIFTED_SHARE * np.abs(np.diff(peaks_nm))
    return bool(is_shifted.sum() > SHIFTED_RATIO * len(driven))


def _means_rad(run: Trajectory, quarters: Sequence[Integers]) -> Floats:
    return np.array([run.angles_rad[rows].mean(axis=0) for rows in quarters])


def _grows(values: Floats) -> Flags:
    """Mark the columns that keep their sign and rise from each row to the next."""
    rises = values[1:] * np.sign(values[:-1]) > NOISY_RISE * np.abs(values[:-1])
    return np.asarray(rises.all(axis=0))


def _perturbed(scenario: Scenario, initial_rad: Floats, mass: float, period: float) -> Scenario:
    def perturbed(index: int, board: BoardSettings) -> BoardSettings:
        if index in scenario.holders or index in scenario.sockets:
            return board
        segment = replace(board.link, mass_kg=mass * board.link.mass_kg)
        return replace(board, initial_rad=float(initial_rad[index]), link=segment)

    boards = tuple(perturbed(index, board) for index, board in enumerate(scenario.boards))
    period_ticks = ceil(period * scenario.election.period_ticks)
    election = replace(scenario.election, period_ticks=period_ticks)
    return replace(scenario, boards=boards, election=election)

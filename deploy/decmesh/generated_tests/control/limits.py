"""The requirements of a test: generous multiples of the worst values of the built-in laws.

No measure gives the peak torque or a joint's lasting error. The sole limits the ankle's torque, and
the lean of the segments and the overshoots stand in for the errors.
"""

from collections.abc import Iterator, Sequence
from math import degrees
from typing import NamedTuple

import numpy as np

from decmesh.generated_tests.control.robot import Posture, Robot
from decmesh.generated_tests.control.steps import TURN, Step, Theme, rounded
from decmesh.generated_tests.plan import Limit
from decmesh.metrics.analysis import RunAnalysis
from decmesh.metrics.posture.indices import controlled_variables

ENERGY_FACTOR = 2.5
ENERGY_OF_MGH, ENERGY_OF_MGH_IN_BOW = 0.005, 0.015
"""Further energy, with which a law may move to its own rest."""
LEAN_FACTOR, SLACK_DEG = 1.75, 1.0
HANGING_DEG = 90.0
"""Beyond this, a segment hangs, and `standing_deg` shows nothing of the others."""
MOVED_SHARE, REACHED_SHARE, OVERSHOOT_FACTOR = 0.6, 0.5, 1.5


class Motion(NamedTuple):
    """The values of a run that limits and further tests derive from."""

    standing_deg: float
    energy_j: float
    variables: dict[str, str]
    """The name of each joint's controlled variable."""
    overshoots_deg: dict[str, float]
    """By joint; 0 if it is undefined."""
    peaks_nm: dict[str, float]
    """The torque that each joint reached in both directions."""
    segments_deg: list[float]
    """At the end."""
    controlled_deg: dict[str, float]
    """Each joint's controlled variable at the end."""


def motion_of(analysis: RunAnalysis) -> Motion:
    """Measure a run."""
    run, indices = analysis.trajectory, analysis.indices
    joints = run.joints[: len(run.scenario.built_in)]
    variables = dict(zip(joints, reversed(indices), strict=True))
    asked_nm = np.nan_to_num(run.asked_nm)
    peaks_nm = np.minimum(asked_nm.max(axis=0, initial=0.0), -asked_nm.min(axis=0, initial=0.0))
    ends_deg = {
        each.name: degrees(each.values_rad[-1])
        for each in controlled_variables(run, analysis.samples)
    }
    return Motion(
        analysis.measure("standing_deg") or 0.0,
        analysis.measure("energy_j") or 0.0,
        variables,
        {joint: indices[name].overshoot_deg or 0.0 for joint, name in variables.items()},
        dict(zip(joints, peaks_nm.tolist(), strict=False)),
        np.degrees(analysis.samples.orientations_rad[-1, : len(joints)]).tolist(),
        {joint: ends_deg[name] for joint, name in variables.items()},
    )


def limits(
    robot: Robot, theme: Theme, motions: Sequence[Motion], largest: Motion | None
) -> Iterator[Limit]:
    """Yield the requirements that these runs of a test meet with a margin.

    `largest` is the run with the enlarged stimuli. Its energy passes too, because joints that take
    turns can make the energy rise steeply with a stimulus.
    """
    yield from _lean_limits(theme.posture, [each.standing_deg for each in motions])
    energy_j = ENERGY_FACTOR * max(each.energy_j for each in motions)
    energy_j = max(energy_j, largest.energy_j if largest else 0.0)
    share = ENERGY_OF_MGH_IN_BOW if theme.posture.is_bow else ENERGY_OF_MGH
    energy_j += share * robot.toppling_nm
    yield Limit(f"energy_j <= {_number(energy_j)}", "The joints do little needless work.")
    for step in theme.steps:
        if theme.tracks and step.events:
            yield from _move_limits(step, motions)


def _lean_limits(posture: Posture, leans_deg: Sequence[float]) -> Iterator[Limit]:
    rest_deg = posture.lean_deg
    if rest_deg > HANGING_DEG:
        return
    room_deg = LEAN_FACTOR * max(abs(each - rest_deg) for each in leans_deg) + SLACK_DEG
    meaning = "The largest lean of a segment, as its RMS from 2 s on."
    yield Limit(f"standing_deg <= {_number(rest_deg + room_deg)}", meaning)
    if posture.is_bow and rest_deg > room_deg:
        yield Limit(f"standing_deg >= {_number(rest_deg - room_deg)}", "The robot keeps its bow.")


def _move_limits(step: Step, motions: Sequence[Motion]) -> Iterator[Limit]:
    """An overshoot counts from the first reference, so it measures how far the joint has moved."""
    joint, size_deg = step.events[0]["joint"], abs(step.events[0][TURN])
    name = f"{motions[0].variables[joint]}_overshoot_deg"
    reached_deg = [each.overshoots_deg[joint] for each in motions]
    if min(reached_deg) > REACHED_SHARE * size_deg:
        least = _number(MOVED_SHARE * min(size_deg, *reached_deg))
        most = _number(OVERSHOOT_FACTOR * max(reached_deg) + SLACK_DEG)
        yield Limit(f"{name} >= {least}", f"{joint} moved by at least {least}°.")
        yield Limit(f"{name} <= {most}", f"{joint} did not move far beyond its new reference.")


def _number(value: float) -> str:
    return f"{rounded(value, 3):.9g}"

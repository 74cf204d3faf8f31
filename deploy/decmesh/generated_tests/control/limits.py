"""The requirements of a test: generous multiples of the worst values of the built-in laws.

They limit the whole body. A limit on each joint's error would fail correct laws with other gains.
"""

from collections.abc import Iterator, Sequence
from itertools import accumulate
from math import degrees
from typing import NamedTuple

import numpy as np

from decmesh.generated_tests.control.robot import Posture, Robot
from decmesh.generated_tests.control.steps import TURN, Theme, rounded
from decmesh.generated_tests.plan import Limit
from decmesh.generated_tests.promises import (
    TORQUE_STEP,
    WHOLE_RUN,
    kept_promises,
)
from decmesh.metrics.posture.indices import controlled_variables
from decmesh.metrics.posture.lost_posture import FAR_RAD
from decmesh.scenario.joint_terms import JointMeasure
from decmesh.verdict.analysis import RunAnalysis

ENERGY_FACTOR = 2.5
ENERGY_OF_MGH, ENERGY_OF_MGH_IN_BOW = 0.005, 0.015
"""Further energy, with which a law may move to its own rest."""
LEAN_FACTOR, SLACK_DEG = 1.75, 1.0
HANGING_DEG = 90.0
"""Beyond this, a segment hangs, and `standing_deg` shows nothing of the others."""
RETURNED_DEG = round(degrees(FAR_RAD))
"""After a reference that it may refuse, a joint is judged as by the warning `off-reference`."""
KEPT_SHARE = 0.85
"""No test demands more of `Posture.bow_deg`, because a soft limit may act early."""
MOVED_SHARE, REACHED_SHARE, OVERSHOOT_FACTOR = 0.6, 0.5, 1.5


class Motion(NamedTuple):
    """The values of a run that limits and further tests derive from."""

    standing_deg: float
    energy_j: float
    moves: dict[str, tuple[str, float]]
    """By joint, the measure of its travel between its first two references, and the value."""
    segments_deg: list[float]
    """At the end."""
    controlled_deg: dict[str, float]
    """Each joint's controlled variable at the end."""


def motion_of(analysis: RunAnalysis) -> Motion:
    """Measure a run."""
    run, indices = analysis.trajectory, analysis.indices
    joints = run.joints[: len(run.scenario.built_in)]
    variables = dict(zip(joints, reversed(indices), strict=True))
    ends_deg = {
        each.name: degrees(each.values_rad[-1])
        for each in controlled_variables(run, analysis.samples)
    }
    moves = {}
    for joint, changes in zip(joints, analysis.reference_changes, strict=False):
        if times_s := [time_s for time_s, _ in changes[:2]]:
            name = str(JointMeasure(joint, "travel_deg", *times_s))
            moves[joint] = name, analysis.measure(name) or 0.0
    return Motion(
        analysis.measure("standing_deg") or 0.0,
        analysis.measure("energy_j") or 0.0,
        moves,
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
    share = ENERGY_OF_MGH_IN_BOW if theme.posture.bow_deg else ENERGY_OF_MGH
    energy_j += share * robot.toppling_nm
    yield Limit(f"energy_j <= {_number(energy_j)}", "The joints do little needless work.")
    ends_s = accumulate(step.length_s for step in theme.steps)
    for step, end_s in zip(theme.steps, ends_s, strict=True):
        if theme.tracks and step.events:
            joint, turn_deg = step.events[0]["joint"], step.events[0][TURN]
            followed_deg = robot.followed_deg(theme.posture, joint, 1 if turn_deg > 0 else -1)
            yield from _move_limits(joint, abs(turn_deg), followed_deg, motions)
            if abs(turn_deg) > max(followed_deg, RETURNED_DEG):
                error = JointMeasure(joint, "error_deg", end_s - 0.5, end_s)
                yield Limit(f"{error} <= {RETURNED_DEG:g}", f"{joint} returns from its move.")
    promises = [each for each in robot.promises if each.joint in robot.targets]
    own_windows = {TORQUE_STEP: [WHOLE_RUN]} if theme.keeps_torque_steps else {}
    yield from kept_promises(promises, own_windows)


def _lean_limits(posture: Posture, leans_deg: Sequence[float]) -> Iterator[Limit]:
    rest_deg = posture.lean_deg
    if rest_deg > HANGING_DEG:
        return
    room_deg = LEAN_FACTOR * max(abs(each - rest_deg) for each in leans_deg) + SLACK_DEG
    meaning = "No segment leans much further than with the built-in law."
    yield Limit(f"standing_deg <= {_number(rest_deg + room_deg)}", meaning)
    if (least_deg := min(rest_deg - room_deg, KEPT_SHARE * posture.bow_deg)) > 0:
        yield Limit(f"standing_deg >= {_number(least_deg)}", "The robot keeps its bow.")


def _move_limits(
    joint: str, size_deg: float, followed_deg: float, motions: Sequence[Motion]
) -> Iterator[Limit]:
    name, reached_deg = motions[0].moves[joint][0], [each.moves[joint][1] for each in motions]
    if min(reached_deg) > REACHED_SHARE * size_deg:
        if least_deg := MOVED_SHARE * min(size_deg, followed_deg, *reached_deg):
            least = _number(least_deg)
            yield Limit(f"{name} >= {least}", f"{joint} moves by at least {least}°.")
        most = _number(OVERSHOOT_FACTOR * max(reached_deg) + SLACK_DEG)
        yield Limit(f"{name} <= {most}", f"{joint} does not move far beyond its new reference.")


def _number(value: float) -> str:
    return f"{rounded(value, 3):.9g}"

"""Verify that a robot stands: its run has no warnings, and it is not unstable with elections."""

from collections.abc import Iterator, Mapping
from typing import NamedTuple

import numpy as np

from decmesh.metrics.analysis import RunAnalysis
from decmesh.metrics.verdicts import VerdictKind
from decmesh.recording.trajectory import Trajectory
from decmesh.stability.stability_text import friction_notes
from decmesh.stability.switched import switched_stability
from decmesh.studies.tuning_cost import simulate
from plant_server.session.record import COMPLETE
from protocol.robot.occupancy import fixed_robot
from protocol.robot.scenario import Scenario

AT_STOP_RAD = 1e-6
NOTED_KINDS = (VerdictKind.FAILED_ELECTIONS, VerdictKind.LOST_EVENT)
"""Warnings that no gain can remove."""


class StandingVerdict(NamedTuple):
    """The verdict on a scenario, and its basis."""

    stands: bool
    problems: tuple[str, ...]
    """One line for each reason why it does not stand."""
    notes: tuple[str, ...]
    """Limits of the verification, warnings that no gain can remove, and limits reached."""
    simulated_s: float
    stable_with_elections: bool | None
    """None if the analysis is undecided or does not apply."""
    stability_basis: str


def verify_standing(scenario: Scenario, duration_s: float) -> StandingVerdict:
    """Run the scenario's own boards for this long, and analyse the loop with its elections."""
    run = simulate(scenario, duration_s)
    warnings = RunAnalysis(run).verdicts
    if run.scenario.run.ticks < scenario.run.ticks:  # The scenario's own run reaches more events.
        warnings = [warning for warning in warnings if warning.kind != VerdictKind.LOST_EVENT]
    problems = [warning.message for warning in warnings if warning.kind not in NOTED_KINDS]
    notes = [warning.message for warning in warnings if warning.kind in NOTED_KINDS]
    notes += _limits_reached(run)
    robot = fixed_robot(scenario)
    stability = switched_stability(robot)
    if stability.stable is False:
        problems.append(f"small deviations do not decay ({stability.basis})")
    if stability.stable is None:
        notes.append(f"long-term stability is not verified: {stability.basis}")
    notes += friction_notes(robot)
    if run.ending == COMPLETE and run.ticks < scenario.run.ticks:
        notes.append(f"the scenario's run after {duration_s:g} s is not verified")
    return StandingVerdict(
        stands=not problems,
        problems=tuple(problems),
        notes=tuple(notes),
        simulated_s=round(run.ticks * run.tick_s, 6),
        stable_with_elections=stability.stable,
        stability_basis=stability.basis,
    )


def combined(verdicts: Mapping[str, StandingVerdict]) -> StandingVerdict:
    """Merge the verdicts on several cases. A line names its case, unless all cases share it."""

    def labelled(lines: list[tuple[str, ...]]) -> tuple[str, ...]:
        entries = (
            line if all(line in other for other in lines) else f"{case}: {line}"
            for case, own in zip(verdicts, lines, strict=True)
            for line in own
        )
        return tuple(dict.fromkeys(entries))

    cases = verdicts.values()
    least_stable = min(cases, key=lambda v: (False, None, True).index(v.stable_with_elections))
    return least_stable._replace(
        stands=all(verdict.stands for verdict in cases),
        problems=labelled([verdict.problems for verdict in cases]),
        notes=labelled([verdict.notes for verdict in cases]),
        simulated_s=min(verdict.simulated_s for verdict in cases),
    )


def _limits_reached(run: Trajectory) -> Iterator[str]:
    """Yield notes on the joints that reached their torque limit or an end stop."""
    saturated, stopped = [], []
    for i, board in enumerate(run.scenario.boards):
        if board.socket:  # Its limits change with the module.
            continue
        if (np.abs(run.asked_nm[:, i]) >= board.servo.torque_limit_nm).any():
            saturated.append(board.joint)
        stops = () if board.stops is None else (board.stops.low_rad, board.stops.high_rad)
        gaps_rad = (np.abs(run.angles_rad[:, i] - stop) for stop in stops if stop is not None)
        if any((gap_rad < AT_STOP_RAD).any() for gap_rad in gaps_rad):
            stopped.append(board.joint)
    for limit, joints in (("torque limit", saturated), ("end stop", stopped)):
        if joints:
            yield f"{limit} reached by {', '.join(joints)}"

"""The unrecorded run with which `check` confirms a verdict or its advice, judged as in `test`.

It tests the robot on its links, not the scenario's experiment. It has no requirements, and only
the `trial_events`. It never executes custom code or starts a process.
"""

from math import radians

import numpy as np
from msgspec.structs import replace

from decmesh.evaluation.judged_run import JudgedRun
from decmesh.prediction.loop.linear_plant import standing_posture_rad
from decmesh.prediction.network.trial_events import trial_events, trial_ticks
from decmesh.recording.trajectory import simulated
from decmesh.scenario.user_code.inventory import CustomCode
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records import gates
from decmesh.verdict.records.follow_up_policy import FollowUpPolicy, can_follow
from decmesh.verdict.records.judgement import Reason
from decmesh.verdict.records.kinds import Category
from protocol.robot.scenario import Scenario

TICK_MIN_S = 1e-4
"""With shorter ticks, a simulation takes too long for `check`."""
LEAN_RAD = radians(1.0)
"""Added to a body that starts at rest, which would excite no mode."""


def trial_obstacle(scenario: Scenario) -> str | None:
    """Return the reason why a robot gets no trial run, if there is one."""
    is_built_in = CustomCode.of(scenario).is_built_in
    obstacles = {
        "on two legs, apart from the sideways test": scenario.has_two_legs,
        "in realtime mode": scenario.realtime is not None,
        "with custom code, programs or chips": not (is_built_in and can_follow(scenario)),
        f"with ticks below {1e3 * TICK_MIN_S:g} ms": scenario.run.tick_s < TICK_MIN_S,
    }
    found = next((text for text, applies in obstacles.items() if applies), None)
    return found and f"check makes no trial run {found}"


def trial_problems(scenario: Scenario) -> list[Reason]:
    """Return the reasons why a trial run does not pass, the most serious first.

    A failed follow-up is represented by its own warnings, so that runs can be compared by kind.
    """
    allow, trajectory = scenario.rig.allow, simulated(_trial(scenario))
    for follow_up in (FollowUpPolicy.NEVER, FollowUpPolicy.TEST):
        analysis = RunAnalysis(trajectory, follow_up=follow_up, allow=allow)
        run = JudgedRun.of(analysis, {})
        gate, problems = analysis.gate, list[Reason]()
        for reason in run.counted(gate):
            is_later = reason.category is Category.LATER_FAILURE
            problems += (is_later and run.counted_later(gate)) or [reason]
        if any(map(gates.is_final_instability, problems)):
            break  # The follow-up would take most of the time.
    return problems


def _trial(scenario: Scenario) -> Scenario:
    run, boards = scenario.run, scenario.boards
    fixed = boards[: len(scenario.built_in)]
    if np.allclose([board.initial_rad for board in fixed], standing_posture_rad(fixed), atol=1e-4):
        leaning = (replace(board, initial_rad=board.initial_rad + LEAN_RAD) for board in fixed)
        boards = (*leaning, *boards[len(fixed) :])
    # `check` reports an omitted part of a trace once. No remedy could remove it from a trial.
    schedule = scenario.rig.link_schedule and replace(scenario.rig.link_schedule, untested=())
    return replace(
        scenario,
        boards=boards,
        run=replace(run, ticks=trial_ticks(scenario)),
        events=trial_events(scenario),
        leader_events=(),
        rig=replace(scenario.rig, requirements=(), late_plugs=(), link_schedule=schedule),
    )

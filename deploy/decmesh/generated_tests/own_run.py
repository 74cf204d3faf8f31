"""The scenario's own run, which is tried before any test is written.

A robot that falls on its own fails most tests for that one reason, and shows little of its code.
"""

from functools import partial

from decmesh.evaluation.evaluate import evaluate
from decmesh.evaluation.policy import Policy
from decmesh.verdict.records.follow_up_policy import can_follow
from decmesh.verdict.records.kinds import WarningKind
from decmesh.verdict.repeats.custom_repeat import call_again, trial_timeout_s
from protocol.robot.scenario import Scenario


def own_fall(scenario: Scenario) -> str | None:
    """Describe the fall or collapse of the run, if it has one. Chips are too slow to try."""
    if scenario.emulated or not can_follow(scenario):
        return None
    work = partial(evaluate, scenario, Policy())
    run, _ = call_again(work, scenario, timeout_s=trial_timeout_s(scenario))
    reasons = () if run is None else run.reasons
    return next((each.message for each in reasons if each.kind == WarningKind.FALL), None)

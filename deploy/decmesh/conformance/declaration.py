"""Selects the failsafe mode in which a board is tested. Fail-operational mode is optional."""

from collections.abc import Callable
from contextlib import suppress
from itertools import chain

from decmesh.conformance.comparison import ScriptRun
from decmesh.conformance.script import Script
from decmesh.conformance.script_builders import ScriptedRobot, nominal
from protocol.robot.scenario import with_earlier_rules
from protocol.wire.enrolment import decode_request
from protocol.wire.frames import ProtocolError
from protocol.wire.wire_features import declared_failsafe


def in_declared_mode(robot: ScriptedRobot, declared: Callable[[], int | None]) -> ScriptedRobot:
    """Return the robot in the mode and with the rules that the board has; if it has all, unchanged.

    `declared` returns the board's features, or None if they are unknown.
    """
    wanted = robot.full_scenario.failsafe
    features = declared() if wanted.operational else None
    if features is None:
        return robot
    failsafe = declared_failsafe(wanted, features, holder=robot.board.holder)
    if failsafe == wanted:
        return robot
    settings = f'failsafe.mode="{failsafe.mode}"', f"failsafe.rules={failsafe.rules}"
    return ScriptedRobot(robot.source, [*robot.settings, *settings], robot.joint)


def for_program(robot: ScriptedRobot, run_script: Callable[[Script], ScriptRun]) -> ScriptedRobot:
    """Like `in_declared_mode`, for a program. It may enrol only with rules that it can read."""
    if not robot.full_scenario.failsafe.operational:
        return robot
    earlier = (
        ScriptedRobot(robot.source, [*robot.settings, f"failsafe.rules={rules}"], robot.joint)
        for rules in with_earlier_rules(robot.full_scenario)
    )
    for offered in chain([robot], earlier):
        if (features := enrolled_features(offered, run_script)) is not None:
            break
    return robot if features is None else in_declared_mode(offered, lambda: features)


def enrolled_features(
    robot: ScriptedRobot, run_script: Callable[[Script], ScriptRun]
) -> int | None:
    """Let a program enrol and return the features that it declares; None if it does not enrol."""
    script = nominal(robot)
    for reply in run_script(script._replace(steps=script.steps[:1])).replies:
        with suppress(ProtocolError):
            return decode_request(reply.frame).features
    return None

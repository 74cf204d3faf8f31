"""Selects the failsafe mode in which a board is tested. Fail-operational mode is optional."""

from collections.abc import Callable
from contextlib import suppress
from functools import partial

from decmesh.conformance.comparison import ScriptRun
from decmesh.conformance.script import Script
from decmesh.conformance.script_builders import ScriptedRobot, nominal
from protocol.robot.failsafe import SECOND
from protocol.robot.scenario import with_second_rules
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
    """Like `in_declared_mode`, for a program. One of 0.5.0 enrols only without version 3."""
    if with_second_rules(robot.full_scenario) is None:
        return in_declared_mode(robot, partial(enrolled_features, robot, run_script))
    if (features := enrolled_features(robot, run_script)) is None:
        settings = [*robot.settings, f"failsafe.rules={SECOND.rules}"]
        earlier = ScriptedRobot(robot.source, settings, robot.joint)
        features = enrolled_features(earlier, run_script)
    return in_declared_mode(robot, lambda: features)


def enrolled_features(
    robot: ScriptedRobot, run_script: Callable[[Script], ScriptRun]
) -> int | None:
    """Let a program enrol and return the features that it declares; None if it does not enrol."""
    script = nominal(robot)
    for reply in run_script(script._replace(steps=script.steps[:1])).replies:
        with suppress(ProtocolError):
            return decode_request(reply.frame).features
    return None

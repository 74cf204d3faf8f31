"""Warn about differences between left and right that a scenario cannot keep."""

from collections.abc import Iterator
from math import inf, isclose

from decmesh.bodies.robot_import.chain import SagittalChain, path_to_world
from decmesh.bodies.robot_import.diagnostic_groups import DiagnosticGroups
from decmesh.bodies.robot_import.model import ModelJoint, RobotModel
from decmesh.bodies.robot_import.sole import extent_text, foot_pitch_rad, measured_sole
from protocol.robot.hardware import FootSpec

TORQUE_SHARE = 0.05
"""Torque limits that differ by less than this fraction count as equal."""
SOLE_SHARE = 0.05
"""The same for the toes and for the heels, as a fraction of the longer sole."""


def unequal_motors(chain: SagittalChain) -> Iterator[str]:
    """Yield a warning if merged joints have different torque limits."""
    groups = DiagnosticGroups()
    for joints in (segment.joints for segment in chain.segments):
        limits_nm = [inf if j.torque_limit_nm is None else j.torque_limit_nm for j in joints]
        if not isclose(min(limits_nm), max(limits_nm), rel_tol=TORQUE_SHARE):
            groups.add(
                "the legs' torque limits differ, and their sum hides the weaker motor; --legs 2"
                " keeps each limit",
                [" and ".join(map(_with_limit, joints))],
            )
    yield from groups.lines()


def unequal_soles(model: RobotModel, chain: SagittalChain) -> Iterator[str]:
    """Yield a warning if the feet have different soles."""
    soles = {joint.name: _sole_below(model, chain, joint) for joint in chain.segments[0].joints}
    known = [sole for sole in soles.values() if sole is not None]
    if not known:
        return
    tolerance_m = SOLE_SHARE * max(sole.ahead_m + sole.behind_m for sole in known)
    ends_m = ([sole.ahead_m for sole in known], [sole.behind_m for sole in known])
    if len(known) < len(soles) or any(max(end_m) - min(end_m) > tolerance_m for end_m in ends_m):
        listed = " and ".join(
            f"{name} ({'no shape' if sole is None else extent_text(sole)})"
            for name, sole in soles.items()
        )
        yield (
            "the soles differ, but both feet get one that spans them, also with --legs 2; reduce"
            f" [board.foot] to test the smaller one: {listed}"
        )


def _with_limit(joint: ModelJoint) -> str:
    limit = "no limit" if joint.torque_limit_nm is None else f"{joint.torque_limit_nm:.3g} N m"
    return f"{joint.name} ({limit})"


def _sole_below(model: RobotModel, chain: SagittalChain, ankle: ModelJoint) -> FootSpec | None:
    foot = tuple(
        body
        for number, body in enumerate(model.bodies)
        if body in chain.feet and ankle.body in path_to_world(model, number)
    )
    leg = SagittalChain(foot, (chain.segments[0]._replace(joints=(ankle,)),))
    return measured_sole(leg, foot_pitch_rad(chain))

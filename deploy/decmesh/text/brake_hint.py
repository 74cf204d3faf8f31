"""The setting that prevents a fall through a limp joint, as `run` and `explain` print it."""

from collections.abc import Sequence
from copy import deepcopy

from decmesh.scenario.load import resolved
from decmesh.scenario.reading import WrittenScenario
from decmesh.verdict.repeats.limp_fall import limp_joints
from protocol.robot.scenario import ScenarioError

SETTING = "unattended.how=braked"
NAMED_MAX = 3


def brake_hint(
    joints: Sequence[str], written: WrittenScenario | None, command: str | None = None
) -> list[str]:
    """Return the lines for these joints, if any. A recording lacks the `written` tables.

    A caller without `--set` names the `command` that takes the options.
    """
    if not joints:
        return []
    names = ", ".join(joints) if len(joints) <= NAMED_MAX else f"{len(joints)} joints"
    action = "add" if command is None else f"use: {command}"
    advice = f"Without a board, {names} went limp. For brakes, {action}"
    own = _with_own_table(joints, written)
    if own is None:
        return [
            f"{advice} --set {SETTING}",
            f"  If a board has its own table: {_board_options(joints)}",
        ]
    options = [f"--set {SETTING}" if len(own) < len(joints) else "", _board_options(own)]
    return [" ".join(filter(None, [advice, *options]))]


def _board_options(joints: Sequence[str]) -> str:
    return " ".join(f"--set board.{joint}.{SETTING}" for joint in joints)


def _with_own_table(joints: Sequence[str], written: WrittenScenario | None) -> list[str] | None:
    """Return the joints that stay limp with `SETTING`; None if that is unknown."""
    if written is None or not written.tree:
        return None
    try:
        changed = resolved(
            written._replace(tree=deepcopy(written.tree)), [SETTING], lambda _source: False
        )
    except ScenarioError:  # A file that it names may have changed during the run.
        return None
    return [joint for joint in limp_joints(changed) if joint in joints]

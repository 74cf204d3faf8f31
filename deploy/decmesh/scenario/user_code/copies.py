"""Identical copies of a controller in C, such as `knee/servo.c` and `hip/servo.c`.

They have one hash, so they share a build and its entry in `rig.sources`. A saved scenario must
still name each copy, because the user may then edit one. Such a copy gets an entry of its own.
A baseline often begins as a copy of its law, and must never turn into the law's own file.
"""

import os
from collections.abc import Iterator, Mapping, Sequence

from module_agent.firmware.config import Source
from protocol.robot.scenario import BoardSettings, CustomClass, Scenario


def copies(
    boards: Sequence[BoardSettings],
    controllers: Mapping[str, Source],
    baselines: Mapping[str, Source],
    shared: Mapping[str, Source],
) -> Iterator[tuple[str, Source]]:
    """Yield the key and source of each copy, given the sources by joint and by hash."""
    for board in boards:
        for law, own, user in (
            (board.controller, controllers.get(board.joint), board.joint),
            (board.custom_baseline, baselines.get(board.joint), baseline_user(board)),
        ):
            if law and own:
                paths = own.path, shared[law.module].path
                if len({os.path.realpath(path) for path in paths}) > 1:
                    yield f"{law.module} {user}", own


def source_key(scenario: Scenario, board: BoardSettings) -> str:
    """Return the key in `rig.sources` of the file that a board names as its controller."""
    return _key(scenario, board.controller, board.joint)


def baseline_key(scenario: Scenario, board: BoardSettings) -> str:
    """Return the key in `rig.sources` of the file that a board names as its baseline."""
    return _key(scenario, board.custom_baseline, baseline_user(board))


def baseline_user(board: BoardSettings) -> str:
    """Return the name of a board's baseline among the users of custom code."""
    return f"the baseline of {board.joint}"


def _key(scenario: Scenario, law: CustomClass | None, user: str) -> str:
    assert law is not None
    return key if (key := f"{law.module} {user}") in scenario.rig.sources else law.module

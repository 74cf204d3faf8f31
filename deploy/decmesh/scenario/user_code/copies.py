"""Identical copies of a controller in C, such as `knee/servo.c` and `hip/servo.c`.

They have one hash, so they share a build and its entry in `rig.sources`. A saved scenario must
still name each copy, because the user may then edit one. Such a copy gets an entry of its own.
"""

import os
from collections.abc import Iterator, Mapping, Sequence

from module_agent.firmware.config import Source
from protocol.robot.scenario import BoardSettings, Scenario


def copies(
    boards: Sequence[BoardSettings], named: Mapping[str, Source], shared: Mapping[str, Source]
) -> Iterator[tuple[str, Source]]:
    """Yield the key and source of each copy, given the sources by joint and by hash."""
    for board in boards:
        if board.controller is not None and (own := named.get(board.joint)):
            paths = own.path, shared[board.controller.module].path
            if len({os.path.realpath(path) for path in paths}) > 1:
                yield _copy_key(board), own


def source_key(scenario: Scenario, board: BoardSettings) -> str:
    """Return the key in `rig.sources` of the file that a board names as its controller."""
    assert board.controller is not None
    return key if (key := _copy_key(board)) in scenario.rig.sources else board.controller.module


def _copy_key(board: BoardSettings) -> str:
    assert board.controller is not None
    return f"{board.controller.module} {board.joint}"

"""The selection of rows of the tolerance table by patterns such as `unplug left_*`."""

from collections.abc import Sequence
from fnmatch import fnmatchcase

from decmesh.failure import FailedError
from decmesh.tolerance.plans.faults import Target
from decmesh.tolerance.plans.kinds import BOARD
from protocol.process.exit_codes import ExitCode


def selected_rows(targets: Sequence[Target], patterns: Sequence[str]) -> list[Target]:
    """Return the targets that match a pattern; all of them without patterns.

    Raises `FailedError` for a pattern that matches none, since its rows would seem tested.
    """
    for pattern in patterns:
        if not any(_matches(target, pattern) for target in targets):
            example = next(target for target in targets if target.traits.part is BOARD)
            raise FailedError(
                ExitCode.BAD_INPUT,
                f"--rows {pattern!r} matches no row; give a fault, a target or both, e.g."
                f" {example.label!r} or '*.imu'",
            )
    return [
        target
        for target in targets
        if not patterns or any(_matches(target, pattern) for pattern in patterns)
    ]


def _matches(target: Target, pattern: str) -> bool:
    names = target.label, target.kind, target.name, f"{target.kind} {target.name}"
    return any(fnmatchcase(name, " ".join(pattern.split())) for name in names)

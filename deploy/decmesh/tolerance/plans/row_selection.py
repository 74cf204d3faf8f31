"""The selection of table rows, and of a claim's parts, by patterns such as `unplug left_*`."""

from collections.abc import Sequence
from fnmatch import fnmatchcase

from decmesh.failure import FailedError
from decmesh.option_names import spelled
from decmesh.tolerance.plans.claims import Claim, invalid_claim
from decmesh.tolerance.plans.faults import Target
from decmesh.tolerance.plans.kinds import BOARD, LINK, SENSOR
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
                f"{spelled('--rows', repr(pattern))} matches no row; give a fault, a target or"
                f" both, e.g. {example.label!r} or '*.imu'",
            )
    return [
        target
        for target in targets
        if not patterns or any(_matches(target, pattern) for pattern in patterns)
    ]


def _matches(target: Target, pattern: str) -> bool:
    names = target.label, target.kind, target.name, f"{target.kind} {target.name}"
    return any(fnmatchcase(name, " ".join(pattern.split())) for name in names)


def claimed_targets(targets: Sequence[Target], claim: Claim, joints: Sequence[str]) -> list[Target]:
    """Return those of a kind's targets that a claim names. Raises `FailedError` if it is none."""
    if claim.parts is None:
        return list(targets)
    is_directed = all(target.traits.is_directed for target in targets)
    selected = [
        target
        for target in targets
        if any(fnmatchcase(name, claim.parts) for name in _names(target, joints, is_directed))
    ]
    if not selected:
        valid = (each.name for each in targets if each.traits.is_directed == is_directed)
        problem = f"{claim.parts!r} matches no part; choose from {', '.join(dict.fromkeys(valid))}"
        if claim.parts in joints and targets[0].traits.part is LINK:
            problem += f"; {claim.parts}-* selects each cable of that board in turn"
        raise invalid_claim(claim.text, problem)
    return selected


def _names(target: Target, joints: Sequence[str], is_directed: bool) -> list[str]:
    """Return the names of a part. A joint's name stands for all its sensors.

    A cable has a name from either end, unless the whole claim `is_directed`.
    """
    names, boards = [target.name], [joints[board] for board in target.boards]
    if target.traits.part is SENSOR:
        names += boards
    elif target.traits.part is LINK and boards and not is_directed:
        names.append("-".join(reversed(boards)))
    return names

"""One line for an error that many boards have in the same key."""

import re
from collections.abc import Iterable, Sequence

from msgspec.structs import replace

from decmesh.scenario.problems import Problem

_NUMBER = re.compile(r"-?\d+(?:\.\d+)?(?:e[-+]?\d+)?")
SEPARATE_MAX = 3
"""Up to this many boards get a line each."""


def without_repeats(problems: Iterable[Problem], joints: Sequence[str]) -> list[Problem]:
    """Keep the first of the errors that differ only in board and numbers, and name the others."""
    kept = dict(enumerate(problems))
    groups: dict[tuple[str, ...], dict[int, str]] = {}
    for place, problem in kept.items():
        match problem.path:
            case ["board", name, *keys] if "\n" not in problem.reason:
                joint = joints[int(name)] if name.isdecimal() and int(name) < len(joints) else name
                pattern = _NUMBER.sub("", re.sub(rf"\b{re.escape(joint)}\b", "", problem.reason))
                group = groups.setdefault((*keys, pattern), {})
                group[place] = joint if joint.isidentifier() else name
    for group in groups.values():
        if len(group) > SEPARATE_MAX:
            first, *others = group
            remark = (
                f" (likewise on {len(others)} more boards, from {group[others[0]]:.40} to"
                f" {group[others[-1]]:.40})"
            )
            kept[first] = replace(kept[first], remark=remark)
            for place in others:
                del kept[place]
    return list(kept.values())

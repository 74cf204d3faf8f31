"""One line for an error that many boards have in the same key."""

import re
from collections.abc import Iterable, Sequence

_BOARD_ERROR = re.compile(r"board\.([^.: ]+)((?:\.[^.: ]+)*): (.*)")
_NUMBER = re.compile(r"-?\d+(?:\.\d+)?(?:e[-+]?\d+)?")
SEPARATE_MAX = 3
"""Up to this many boards get a line each."""


def without_repeats(errors: Iterable[str], joints: Sequence[str]) -> list[str]:
    """Keep the first of the errors that differ only in board and numbers, and name the others."""
    lines = dict(enumerate(errors))
    groups: dict[tuple[str, str], dict[int, str]] = {}
    for place, line in lines.items():
        if found := _BOARD_ERROR.fullmatch(line):
            name, key, reason = found.groups()
            joint = joints[int(name)] if name.isdecimal() and int(name) < len(joints) else name
            pattern = _NUMBER.sub("", re.sub(rf"\b{re.escape(joint)}\b", "", reason))
            groups.setdefault((key, pattern), {})[place] = joint if joint.isidentifier() else name
    for group in groups.values():
        if len(group) > SEPARATE_MAX:
            first, *others = group
            lines[first] += (
                f" (likewise on {len(others)} more boards, from {group[others[0]]:.40} to"
                f" {group[others[-1]]:.40})"
            )
            for place in others:
                del lines[place]
    return list(lines.values())

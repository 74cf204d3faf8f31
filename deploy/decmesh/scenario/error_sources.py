"""Attribution of a scenario's errors to the settings that caused them, instead of to its file."""

from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any

from decmesh.scenario.key_suggestions import did_you_mean, similar_keys, unknown_key
from decmesh.scenario.pasted_text import plain_syntax
from decmesh.scenario.reading import SCENARIOS
from decmesh.scenario.settings import joints_of, paths_of

LISTED_MAX = 3
"""A conflict in a built-in scenario names its settings if there are at most this many."""
UNKNOWN = "unknown key"


def attributed(
    message: str, path: Path, tree: dict[str, Any], overrides: Sequence[str], keys: Sequence[str]
) -> str:
    """Replace the file in each line of an error by the setting that the line is about.

    `overrides` are the values of `--set`, and `keys` were assigned in Python. Both have been
    applied to `tree`. A built-in scenario is valid, so its other errors are conflicts with them.
    """
    labels = dict.fromkeys(keys, "setting")
    labels |= {plain_syntax(text.partition("=")[0]).strip(): "--set" for text in overrides}
    if not labels:
        return message
    source = str(path)
    if path.parent == SCENARIOS:
        settings = ", ".join(labels) if len(labels) <= LISTED_MAX else f"{len(labels)} settings"
        source = f"{path.stem} with {settings} changed"
    paths = {key: paths_of(tree, key) for key in reversed(labels)}  # The last setting applies.
    lines = []
    for line in message.splitlines():
        if (error := line.removeprefix(f"{path}: ")) == line:
            lines.append(_with_similar_key(line, labels, joints_of(tree)))
        elif found := _of_setting(error, paths, joints_of(tree)):
            lines.append(f"{labels[found[0]]} {found[0]}{found[1]}")
        else:
            lines.append(f"{source}: {error}")
    return "\n".join(dict.fromkeys(lines))


def _with_similar_key(line: str, keys: Iterable[str], joints: list[str]) -> str:
    """Add a suggestion if a line reports that one of `keys` could not be set."""
    for key in keys:
        start, found, advice = line.partition(f"{UNKNOWN} {key!r}")
        if found:
            return start + unknown_key(key, advice, joints)
    return line


def _of_setting(
    error: str, paths: dict[str, list[str]], joints: list[str]
) -> tuple[str, str] | None:
    """Return the key of the setting that an error is about, and the text that follows the key."""
    location, _, reason = error.partition(": ")
    for key, stored in paths.items():
        for path in stored:
            if reason.startswith(UNKNOWN) and f"{path}.".startswith(f"{location}."):
                return key, f": {_with_suggestion(key, reason, joints, is_last=path == location)}"
            if f"{location}.".startswith(f"{path}."):
                return key, error.removeprefix(path)
            table, _, name = path.rpartition(".")
            is_link_name = key.startswith("link.") and location == f"{table}.link"
            if is_link_name or (location == table and name in reason):
                return key, f": {reason}"
    return None


def _with_suggestion(key: str, reason: str, joints: list[str], *, is_last: bool) -> str:
    """Suggest whole keys. An event keeps the advice for its own type."""
    similar = [] if is_last and key.startswith("event.") else similar_keys(key, joints)
    return f"{UNKNOWN}; {did_you_mean(similar)}" if similar else reason

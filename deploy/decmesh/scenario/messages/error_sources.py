"""Attribution of a scenario's errors to the settings that caused them, instead of to its file."""

import re
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any

from decmesh.scenario.messages.key_suggestions import did_you_mean, similar_keys, unknown_key
from decmesh.scenario.messages.pasted_text import plain_syntax
from decmesh.scenario.option_setting import OptionSetting
from decmesh.scenario.reading import SCENARIOS
from decmesh.scenario.settings import joints_of, paths_of

LISTED_MAX = 3
"""A conflict in a built-in scenario names its settings if there are at most this many."""
UNKNOWN = "unknown key"
TO_LOCKSTEP = re.compile(r"set run\.mode=lockstep( and (?=rig\.))?")


def attributed(
    message: str, path: Path, tree: dict[str, Any], overrides: Sequence[str], keys: Sequence[str]
) -> str:
    """Replace the file in each line of an error by the setting that the line is about.

    `overrides` are the values of `--set`, and `keys` were assigned in Python. Both have been
    applied to `tree`. A built-in scenario is valid, so its other errors are conflicts with them.
    An `OptionSetting` is named by its option, because the user did not type its key.
    """
    by_key = {plain_syntax(text.partition("=")[0]).strip(): text for text in overrides}
    options = {key: text for key, text in by_key.items() if isinstance(text, OptionSetting)}
    labels = {key: f"setting {key}" for key in keys} | {key: f"--set {key}" for key in by_key}
    labels |= {key: option.typed for key, option in options.items()}
    if not labels:
        return message
    source = str(path)
    if path.parent == SCENARIOS:
        names = dict.fromkeys(options[key].flag if key in options else key for key in labels)
        settings = ", ".join(names) if len(names) <= LISTED_MAX else f"{len(names)} settings"
        source = f"{path.stem} with {settings} changed"
    paths = {key: paths_of(tree, key) for key in reversed(labels)}  # The last setting applies.
    lines = []
    for line in message.splitlines():
        if (error := line.removeprefix(f"{path}: ")) == line:
            lines.append(_with_similar_key(line, labels, joints_of(tree)))
        elif found := _of_setting(error, paths, joints_of(tree)):
            lines.append(f"{labels[found[0]]}{found[1]}")
        else:
            lines.append(f"{source}: {error}")
    return _with_options("\n".join(dict.fromkeys(lines)), overrides)


def _with_options(message: str, overrides: Sequence[str]) -> str:
    """Reword the advice on keys that options set, which a `--set` could not change."""
    options = [text for text in overrides if isinstance(text, OptionSetting)]
    if flags := [option.flag for option in options if option == "run.mode=realtime"]:
        omit = f"omit {' and '.join(flags)}"
        message = TO_LOCKSTEP.sub(lambda fix: f"{omit} and set " if fix[1] else omit, message)
    for option in options:
        message = message.replace(f"--set {option}:", f"{option.typed}:")
        key = rf"(?<![\w.])(?<!--set ){re.escape(option.key)}(?![\w=])"
        message = re.sub(key, option.flag, message)
    return message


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
    """Suggest whole keys. An event keeps the advice for its own type.

    A key of another table may mean something else, so it does not replace the table's own keys.
    """
    similar = [] if is_last and key.startswith("event.") else similar_keys(key, joints)
    table, own_keys = key.rpartition(".")[0], reason.partition("choose from ")[2]
    if similar and is_last and own_keys and not similar[0].startswith(table):
        return f"{UNKNOWN}; {did_you_mean(similar)} If not, choose from {own_keys}"
    return f"{UNKNOWN}; {did_you_mean(similar)}" if similar else reason

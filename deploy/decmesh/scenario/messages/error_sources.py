"""Attribution of a scenario's errors to the settings that caused them, instead of to its file."""

from collections.abc import Sequence
from pathlib import Path
from typing import Any

from msgspec.structs import replace

from decmesh.scenario.messages.key_suggestions import (
    did_you_mean,
    keys_to_suggest,
    similar_keys,
    unknown_key,
)
from decmesh.scenario.messages.pasted_text import plain_syntax
from decmesh.scenario.option_setting import OptionSetting
from decmesh.scenario.problems import SET, Problem, TableProblem, UnknownKey, distinct_lines
from decmesh.scenario.reading import SCENARIOS
from decmesh.scenario.settings import UnreachableKey, joints_of, paths_of

LISTED_MAX = 3
"""A conflict in a built-in scenario names its settings if there are at most this many."""


def attributed(
    problems: Sequence[Problem],
    path: Path,
    tree: dict[str, Any],
    overrides: Sequence[str],
    keys: Sequence[str],
) -> Sequence[Problem]:
    """Replace the file of each problem by the setting that the problem is about.

    `overrides` are the values of `--set`, and `keys` were assigned in Python. Both have been
    applied to `tree`. A built-in scenario is valid, so its other errors are conflicts with them.
    An `OptionSetting` is named by its option, because the user did not type its key.
    """
    by_key = {plain_syntax(text.partition("=")[0]).strip(): text for text in overrides}
    options = {key: text for key, text in by_key.items() if isinstance(text, OptionSetting)}
    labels = {key: ("setting", key) for key in keys} | {key: (SET, key) for key in by_key}
    labels |= {key: ("", option.typed) for key, option in options.items()}
    if not labels:
        return problems
    source, joints = str(path), joints_of(tree)
    if path.parent == SCENARIOS:
        names = dict.fromkeys(options[key].flag if key in options else key for key in labels)
        settings = ", ".join(names) if len(names) <= LISTED_MAX else f"{len(names)} settings"
        source = f"{path.stem} with {settings} changed"
    paths = {key: paths_of(tree, key) for key in reversed(labels)}  # The last setting applies.
    typed = {str(text): text.typed for text in overrides if isinstance(text, OptionSetting)}
    result = []
    for problem in problems:
        if problem.option == SET and (given := typed.get(problem.key)):  # It could not be applied.
            result.append(replace(_with_similar_key(problem, joints), option="", key=given))
        elif problem.source != str(path):
            result.append(_with_similar_key(problem, joints))
        elif found := _of_setting(problem, paths, joints):
            key, inner, reworded = found
            option, name = labels[key]
            result.append(replace(reworded, source="", option=option, key=name + inner))
        else:
            result.append(replace(problem, source=source))
    return distinct_lines(result)


def _with_similar_key(problem: Problem, joints: list[str]) -> Problem:
    """Add a suggestion if a setting's key could not be set."""
    if isinstance(problem, UnreachableKey) and keys_to_suggest(problem.name, problem.error, joints):
        return replace(problem, reason=unknown_key(problem.name, problem.error, joints), remark="")
    return problem


def _of_setting(
    problem: Problem, paths: dict[str, list[str]], joints: list[str]
) -> tuple[str, str, Problem] | None:
    """Find the setting that a problem is about.

    Return its key, the rest of the path if the problem lies within its value, and the problem with
    advice that suits a setting. For `run={seed="x"}`, the first two are `run` and `.seed`.
    """
    if not (location := problem.key):
        return None
    for key, stored in paths.items():
        for path in stored:
            if isinstance(problem, UnknownKey) and f"{path}.".startswith(f"{location}."):
                return key, "", _with_suggestion(problem, key, joints, is_last=path == location)
            if f"{location}.".startswith(f"{path}."):
                return key, location.removeprefix(path), problem
            table, _, name = path.rpartition(".")
            is_link_name = key.startswith("link.") and location == f"{table}.link"
            is_checked = isinstance(problem, TableProblem) and name in problem.keys
            if is_link_name or (location == table and is_checked):
                return key, "", problem
    return None


def _with_suggestion(problem: UnknownKey, key: str, joints: list[str], *, is_last: bool) -> Problem:
    """Suggest whole keys. An event keeps the advice for its own type.

    A key of another table may mean something else, so it does not replace the table's own keys.
    """
    similar = [] if is_last and key.startswith("event.") else similar_keys(key, joints)
    if not similar:
        return problem
    reason, table = f"unknown key; {did_you_mean(similar)}", key.rpartition(".")[0]
    if is_last and problem.choices and not similar[0].startswith(table):
        return replace(problem, reason=f"{reason} If not, choose from {', '.join(problem.choices)}")
    return replace(problem, reason=reason, remark="", choices=())

"""The earlier rules in scenario files: the keys that chose them, and the note on such a file.

`failsafe.rules` and `body.rules` still load, but have no effect, and no new file states them.
"""

from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import Any

from decmesh.user_text import read_user_text
from protocol.process.text_file import TextFileError
from protocol.robot.failsafe import CURRENT_RULES
from protocol.robot.leg_rules import CURRENT_LEG_RULES
from protocol.robot.scenario import Scenario

KEY = "rules"
CURRENT = {"failsafe": CURRENT_RULES, "body": CURRENT_LEG_RULES}
"""The tables that can have the key, with the value that every new run follows."""
SAVED_HEADER = "# Saved from a run of "
SIDEWAYS_KEYS = frozenset({"sideways_gain", "sideways_kd_s"})
"""`decmesh save` writes them for two legs, except in 0.4.0, which had no sideways balance."""
EFFECT = "every run follows the current rules; results can differ from those of earlier releases"


def without_rules(tables: Mapping[str, Any]) -> dict[str, Any]:
    """Return the tables for a new file."""
    return {
        name: {key: value for key, value in table.items() if key != KEY}
        if name in CURRENT and isinstance(table, dict)
        else table
        for name, table in tables.items()
    }


def with_recorded_rules(tables: Mapping[str, Any], recorded: Scenario) -> dict[str, Any]:
    """Return the tables with a run's earlier rules, so that a comparison of runs shows them."""
    stated = {name: tables[name] | {KEY: rules} for name, rules in _earlier(recorded).items()}
    return {**tables, **stated}


def rules_notes(
    tables: Mapping[str, Any], files: Iterable[tuple[Path | None, Mapping[str, Any]]], limit: int
) -> Iterator[str]:
    """Yield one note if valid tables were written for earlier rules.

    `files` are their sources, each with its own tables and at most `limit` bytes.
    """
    keys = [
        f"{name}.{KEY}"
        for name, current in CURRENT.items()
        if tables.get(name, {}).get(KEY, current) != current
    ]
    if keys:
        subject, noun = ("is", "key") if len(keys) == 1 else ("are", "keys")
        yield f"{' and '.join(keys)} {subject} not used, because {EFFECT}; remove the {noun}"
    elif _may_lack_roll(tables) and any(
        path and _may_lack_roll(own) and _is_saved(path, limit) for path, own in files
    ):
        yield (
            f"this robot was saved without sideways balance, but {EFFECT};"
            " remove the first comment of the saved file to accept that"
        )


def resolved_notes(stored: Scenario) -> Iterator[str]:
    """Yield one note if a resolved scenario (`.json`) has earlier rules."""
    if _earlier(stored):
        yield f"the resolved scenario has earlier rules, but {EFFECT}; use the new run's file"


def _earlier(scenario: Scenario) -> dict[str, int]:
    """Return the rules of a stored scenario that are not the current ones, by table."""
    rules: dict[str, int] = {}
    if scenario.failsafe.is_earlier:
        rules["failsafe"] = scenario.failsafe.rules
    if scenario.has_two_legs and not scenario.measures_roll:
        rules["body"] = scenario.leg_rules
    return rules


def _may_lack_roll(tables: Mapping[str, Any]) -> bool:
    match tables:
        case {"body": {"legs": 2} as body}:
            return not (KEY in body or SIDEWAYS_KEYS & body.keys())
    return False


def _is_saved(path: Path, limit: int) -> bool:
    try:  # A pipe cannot be read again.
        return path.is_file() and read_user_text(path, limit).startswith(SAVED_HEADER)
    except OSError, TextFileError:
        return False

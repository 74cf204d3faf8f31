"""The earlier rules in scenario files: the keys that chose them, and the note on such a file.

`failsafe.rules` and `body.rules` still load, but have no effect, and no new file states them.
"""

from collections.abc import Iterator, Mapping
from typing import Any

from protocol.robot.failsafe import CURRENT_RULES
from protocol.robot.leg_rules import CURRENT_LEG_RULES
from protocol.robot.scenario import Scenario

KEY = "rules"
CURRENT = {"failsafe": CURRENT_RULES, "body": CURRENT_LEG_RULES}
"""The tables that can have the key, with the value that every new run follows."""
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


def rules_notes(tables: Mapping[str, Any]) -> Iterator[str]:
    """Yield one note if valid tables were written for earlier rules."""
    keys = [
        f"{name}.{KEY}"
        for name, current in CURRENT.items()
        if tables.get(name, {}).get(KEY, current) != current
    ]
    if keys:
        subject, noun = ("is", "key") if len(keys) == 1 else ("are", "keys")
        yield f"{' and '.join(keys)} {subject} not used, because {EFFECT}; remove the {noun}"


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

"""The changes since the `test.json` that a test replaces. They never affect its verdict.

The file stores each resolved scenario, so that one release derives the settings of both sides.
"""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

from decmesh.acceptance.results import Change
from decmesh.acceptance.runs import MAIN_MEASURES, MOTION
from decmesh.acceptance.specification import Specification
from decmesh.evaluation.judged_run import JudgedRun
from decmesh.report.comparison.differences import Trait, scenario_differences
from decmesh.report.comparison.setting import NONE
from protocol.process.home_folder import shareable, stored_form
from protocol.robot.scenario import ScenarioError, decode
from protocol.version import RELEASE

Stored = dict[str, Any]
CHECKED_KEYS = "require", "tolerate"
"""The settings whose changes show as checks."""
UNCOMPARED = "programs, libraries and the files that custom code loads are not compared"


class Changes(NamedTuple):
    """The comparison with an earlier test."""

    changes: list[Change]
    remarks: list[str]
    """What could not be compared or explained."""


def stored_run(spec: Specification, run: JudgedRun) -> Stored:
    """Return the entry of a scenario in `runs`."""
    return {
        "measures": run.numbers.get(MAIN_MEASURES, {}),
        "state_sha256": run.numbers.get(MOTION),
        "inputs": [RELEASE, stored_form(spec.scenario).decode(), spec.tables.get("event", [])],
    }


def earlier_test(path: Path) -> bytes | None:
    """Return the content of a `test.json`; None if there is none to read."""
    try:
        return path.read_bytes() if path.is_file() else None
    except OSError:
        return None


def changes_since(earlier: bytes, result: Stored) -> Changes:
    """Compare two tests. If each has one scenario, its name may differ."""
    found, new = Changes([], []), shareable(result)
    try:
        old = json.loads(earlier)
        before, now = ([*dict.fromkeys(c["scenario"] for c in one["checks"])] for one in (old, new))
        names = (
            {now[0]: before[0]}
            if len(before) == len(now) == 1
            else {n: n for n in now if n in before}
        )
        for name, old_name in names.items():
            found.changes.extend(
                _changed(name, "check", _checks(old, old_name), _checks(new, name))
            )
            runs = old.get("runs", {}).get(old_name), new["runs"].get(name)
            if all(runs):
                _compare_runs(name, *runs, found)
            else:
                found.remarks.append(f"{name}: a test stored no settings or measures to compare")
        if others := [*({*now} - {*names}), *({*before} - {*names.values()})]:
            found.remarks.append(f"In only one of the tests: {', '.join(sorted(others)):.300}")
    except AttributeError, LookupError, TypeError, ValueError, ScenarioError:
        found.remarks.append("The earlier test.json cannot be read in full")
    return found


def _checks(test: Stored, scenario: str) -> dict[str, str]:
    """Return the status of each check. Early releases stored no `value`."""
    return {
        check["name"]: check["status"].upper()
        + ("" if (value := check.get("value")) is None else f" {value:.6g}")
        for check in test["checks"]
        if check["scenario"] == scenario
    }


def _changed(scenario: str, kind: str, old: Stored, new: Stored) -> Iterator[Change]:
    for name in new | old:
        if (before := str(old.get(name, NONE))) != (now := new.get(name, NONE)):
            yield Change(scenario, kind, name, before, now)


def _compare_runs(name: str, old: Stored, new: Stored, found: Changes) -> None:
    if measured := bool(old["measures"] and new["measures"]):
        found.changes.extend(_changed(name, "measure", old["measures"], new["measures"]))
    releases, scenarios, events = zip(old["inputs"], new["inputs"], strict=True)
    traits = [Trait("version of decmesh", releases)] * (releases[0] != releases[1])
    if old["inputs"] != new["inputs"]:
        traits += scenario_differences([decode(each.encode()) for each in scenarios], events)
    listed = [trait for trait in traits if not trait.name.startswith(CHECKED_KEYS)]
    found.changes.extend(Change(name, "setting", key, *values) for key, values in listed)
    is_same = old["state_sha256"] == new["state_sha256"]
    if measured and listed and is_same:
        found.remarks.append(f"{name}: the motion is bit-identical")
    elif measured and not (listed or is_same):
        found.remarks.append(f"{name}: the motion differs, but no setting; {UNCOMPARED}")

"""The changes of a test since its baselines. They never affect its verdict.

A test stores each resolved scenario and not its settings, so one release derives both sides.
Like a recording, it omits the folders of paths; it also omits the addresses of machines.
"""

import json
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from math import isfinite
from pathlib import Path
from typing import Any

from decmesh.acceptance.baselines import Baseline, StoredCheck, StoredRun
from decmesh.acceptance.results import Change, ChangeKind, Check, TestResult
from decmesh.acceptance.runs import MAIN_MEASURES, MODULES, STATE_SHA256
from decmesh.acceptance.specification import Specification
from decmesh.evaluation.judged_run import JudgedRun
from decmesh.report.comparison.differences import Trait, scenario_differences
from decmesh.report.comparison.setting import HASH, HASH_DIGITS, NONE
from decmesh.tabular.json_types import to_json_types
from protocol.counts import first_names
from protocol.process.home_folder import without_home
from protocol.process.streams import one_line
from protocol.robot.host_paths import without_host_paths, without_program_folders
from protocol.robot.scenario import canonical, decode
from protocol.version import RELEASE

type Row = tuple[ChangeKind, str, str, str]
"""The kind and name of a change, and its earlier and current text."""
CHECKED_KEYS = "require", "tolerate"
"""The settings whose changes show as checks."""
NAMES_SHOWN = 3
ONLY_CHECKS = "only the checks were compared, because the earlier test has no readable settings"
EARLIER_RELEASE = "only the checks were compared, because an earlier release stored no settings"
SAME_MOTION = "the motion before the follow-up is bit-identical, despite the changed settings"
OTHER_CAUSE = "the motion has changed, but no setting; check the files and libraries that it uses"


def stored_run(spec: Specification, run: JudgedRun) -> StoredRun:
    """Return the entry of a scenario's own run in `test.json`."""
    scenario = json.loads(canonical(without_host_paths(spec.scenario)))
    scenario["rig"] |= {"host": "localhost", "listen": None, "addresses": {}}
    inputs = _without_folders([scenario, spec.tables.get("event", [])])
    text = without_home(json.dumps(inputs, separators=(",", ":"), default=to_json_types))
    measures, state_sha256 = run.numbers.get(MAIN_MEASURES, {}), run.numbers.get(STATE_SHA256)
    return StoredRun(RELEASE, measures, state_sha256, text, run.numbers.get(MODULES, {}))


def _without_folders(value: Any) -> Any:
    """Shorten the absolute paths that only the user knows to be paths, as in `params`."""
    if isinstance(value, dict):
        return {key: _without_folders(each) for key, each in value.items()}
    if isinstance(value, list):
        return list(map(_without_folders, value))
    return Path(value).name if isinstance(value, str) and value.startswith("/") else value


def with_changes(
    result: TestResult,
    runs: Mapping[str, StoredRun],
    baselines: Mapping[str, Baseline],
    unreadable: Sequence[str],
) -> TestResult:
    """Return a finished result with the comparison of each scenario that has a baseline."""
    changes, files, remarked = list[Change](), {}, defaultdict[str, list[str]](list)
    for scenario in dict.fromkeys(check.scenario for check in result.checks):
        if baseline := baselines.get(scenario):
            checks = [check for check in result.checks if check.scenario == scenario]
            run_rows, remark = _compare_runs(baseline.run, runs[scenario])
            for kind, *texts in (*_check_rows(baseline, checks), *run_rows):
                changes.append(Change(scenario, kind, *map(_printable, texts)))
            files[scenario] = baseline.file
            if remark:
                remarked[remark].append(scenario)
    remarks = [f"{first_names(names, NAMES_SHOWN)}: {text}" for text, names in remarked.items()]
    remarks += unreadable[:NAMES_SHOWN]
    return replace(result, baselines=files, changes=changes, remarks=[*map(_printable, remarks)])


def _printable(text: str) -> str:
    """JSON can also hold surrogates, which no output can encode."""
    return one_line(text).encode(errors="backslashreplace").decode()


def _check_rows(baseline: Baseline, checks: Sequence[Check]) -> Iterator[Row]:
    """Yield the checks with another status, and then those that only have another value."""

    def texts(own: Iterable[Check | StoredCheck]) -> dict[str, str]:
        return {check.name: _check_text(check, with_value=baseline.has_values) for check in own}

    before = {check.name: check.status for check in baseline.checks}
    kept = {check.name for check in checks if before.get(check.name) == check.status}
    differing = list(_differing(texts(baseline.checks), texts(checks)))
    yield from (("check", *row) for row in differing if row[0] not in kept)
    yield from (("value", *row) for row in differing if row[0] in kept)


def _check_text(check: Check | StoredCheck, *, with_value: bool) -> str:
    """An infinite value is omitted, because it is stored like an undefined one."""
    is_shown = with_value and check.value is not None and isfinite(check.value)
    return check.status.upper() + (f" {check.value:.6g}" if is_shown else "")


def _differing(old: dict[str, str], new: dict[str, str]) -> Iterator[tuple[str, str, str]]:
    for name in new | old:
        if (before := old.get(name, NONE)) != (now := new.get(name, NONE)):
            yield name, before, now


def _compare_runs(old: StoredRun | None, new: StoredRun) -> tuple[list[Row], str]:
    """Return the changed measures and settings, and any remark on them."""
    if old is None:
        return [], EARLIER_RELEASE
    try:
        settings: list[Row] = [("setting", key, a, b) for key, (a, b) in _settings(old, new)]
    except Exception:  # noqa: BLE001 - a forged scenario can violate any assumption
        return [], ONLY_CHECKS
    if not (old.measures and new.measures):
        return settings, ""
    rows: list[Row] = [("measure", *row) for row in _differing(old.measures, new.measures)]
    if old.state_sha256 == new.state_sha256:
        return rows + settings, SAME_MOTION if settings else ""
    return rows + settings, "" if settings else OTHER_CAUSE


def _settings(old: StoredRun, new: StoredRun) -> Iterator[Trait]:
    if old.release != new.release:
        yield Trait("version of decmesh", (old.release, new.release))
    if old.inputs != new.inputs:
        tables, events = zip(json.loads(old.inputs), json.loads(new.inputs), strict=True)
        scenarios = [without_program_folders(decode(json.dumps(each).encode())) for each in tables]
        for trait in scenario_differences(scenarios, events):
            if trait.name.partition(".")[0] not in CHECKED_KEYS:
                yield trait
    # A module that only one run imports follows from another change, or from a crash.
    for name in sorted(old.modules.keys() & new.modules.keys()):
        if old.modules[name] != new.modules[name]:
            yield Trait(name + HASH, tuple(run.modules[name][:HASH_DIGITS] for run in (old, new)))

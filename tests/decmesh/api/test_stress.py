"""`decmesh.stress`, with budgets of a few runs."""

import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

import decmesh
from decmesh.sweep.journal import JOURNAL
from decmesh.tolerance.stress_test import StressTest
from protocol.process.rig_folder import try_lock

SHORT = {"run.duration_s": 0.1}
SERVO = """\
class Limp:
    def __init__(self, config):
        pass

    def torque_nm(self, seen):
        return 0.0
"""
SCRIPT = """\
import decmesh
from limp import Limp

print("started")
result = decmesh.stress("paper", set={"run.duration_s": 1, "controller": Limp}, out="x")
print(result.baseline.kinds[0], result.baseline.scenario)
"""


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    return tmp_path


def is_unlocked(folder: Path) -> bool:
    descriptor = os.open(folder / JOURNAL, os.O_WRONLY)
    try:
        return try_lock(descriptor)
    finally:
        os.close(descriptor)


@pytest.mark.slow
@pytest.mark.processes
def test_a_second_call_reuses_the_runs_of_the_same_folder() -> None:
    scenario = decmesh.Scenario("paper", {**SHORT, "require": ["ended_s > 0"]})
    options: dict[str, Any] = {"faults": 0, "push_n": 9000.0, "runs": 4, "out": "x"}
    result = decmesh.stress(scenario, seed=5, require="fell == 0", **options)
    assert isinstance(result, decmesh.StressResult)
    assert result.as_json() == json.loads(Path("x/stress.json").read_bytes())
    assert Path("x/stress.html").is_file()
    assert is_unlocked(result.folder)
    assert scenario["require"] == ["ended_s > 0"]
    finding = decmesh.Scenario(result.search.findings[0].scenario).resolved()
    assert (finding.run.seed, finding.requirements) == (5, ("ended_s > 0", "fell == 0"))

    journal = Path("x", JOURNAL).read_bytes()
    assert decmesh.stress(scenario, seed=5, require=["fell == 0"], **options) == result
    assert Path("x", JOURNAL).read_bytes() == journal


@pytest.mark.slow
@pytest.mark.processes
def test_a_script_needs_no_main_guard_and_may_pass_an_importable_class(folder: Path) -> None:
    (folder / "limp.py").write_text(SERVO, encoding="utf-8")
    (folder / "script.py").write_text(SCRIPT, encoding="utf-8")
    done = subprocess.run(
        [sys.executable, "script.py"], capture_output=True, text=True, timeout=120, check=False
    )
    assert done.stdout == "started\nfall x/findings/no-fault.toml\n", done.stderr
    finding = Path("x/findings/no-fault.toml")
    assert 'controller = "../../limp:Limp"' in finding.read_text(encoding="utf-8")
    assert Path(decmesh.Scenario(finding).resolved().rig.sources["limp"]).samefile("limp.py")


def test_a_class_that_workers_cannot_import_is_rejected_by_name(folder: Path) -> None:
    class Local:
        def torque_nm(self, _seen: object) -> float:
            return 0.0

    with pytest.raises(decmesh.ScenarioError, match=r"Local .*worker"):
        decmesh.stress("paper", set={"controller": Local})
    assert not list(folder.iterdir())


@pytest.mark.parametrize(
    ("scenario", "options", "error", "named"),
    [
        ("scenario.json", {}, decmesh.ScenarioError, "scenario.json: .*resolved"),
        ("paper", {"require": "fel == 0"}, decmesh.ScenarioError, "'fell'"),
        ("paper", {"require": "x"}, decmesh.ScenarioError, "^setting require.0: 'x'"),
        ("paper", {"allow": "fal"}, decmesh.FailedError, "'fall'"),
        ("paper", {"runs": 3}, decmesh.FailedError, "3 runs.* runs=30$"),
        ("paper", {"runs": 40.5}, decmesh.FailedError, "^runs must be a whole number"),
        ("paper", {"longest_s": 700}, decmesh.FailedError, "^longest_s=700 is"),
        ("paper", {"push_n": 1e6}, decmesh.FailedError, r"^push_n=1e\+06 is"),
        ("paper", {"faults": 0}, decmesh.FailedError, "^faults=0 .*push_n=30$"),
        ("paper", {"only": "x"}, decmesh.FailedError, "^only='x' is"),
        ("paper", {"only": "loss", "random": 2}, decmesh.FailedError, "faults, push_n or random"),
        ("paper", {"tolerate": {"cut": "x"}}, decmesh.FailedError, "^tolerate='cut=x': .*100ms"),
        ("paper", {"tolerate": "cut=1s", "longest_s": 1}, decmesh.FailedError, "longest_s"),
        ("paper", {"out": "/dev/null/x"}, decmesh.FailedError, "another out$"),
        ("paper", {"set": {"run.mode": "realtime"}}, decmesh.ScenarioError, "set={'run.mode': 'l"),
    ],
)
def test_invalid_input_leaves_no_folder(
    scenario: str, options: dict[str, Any], error: type[Exception], named: str, folder: Path
) -> None:
    with pytest.raises(error, match=named) as raised:
        decmesh.stress(scenario, **options)
    assert "--" not in str(raised.value)
    assert not list(folder.iterdir())


def test_an_interruption_names_the_folder_and_leaves_no_outdated_results(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def interrupt(*_arguments: object, **_options: object) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr(StressTest, "run", interrupt)
    Path("x").mkdir()
    for name in (JOURNAL, "stress.json", "stress.html"):
        Path("x", name).touch()
    with pytest.raises(KeyboardInterrupt, match="out='x'"):
        decmesh.stress("paper", out="x")
    names = {path.name for path in Path("x").iterdir()}
    assert names == {JOURNAL, "stress.kept-1.json", "stress.kept-1.html"}  # Not in the manifest.
    assert is_unlocked(Path("x"))

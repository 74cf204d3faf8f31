import json
import os
import stat
from dataclasses import replace
from math import inf, nan
from pathlib import Path
from typing import Any

import pytest

from decmesh.recording.trajectory import Trajectory
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.summary import write_summary
from tests.decmesh import recordings

KEYS = {
    "scenario", "papers", "seed", "mode", "controller", "ending", "ticks", "simulated_s", "wall_s",
    "status", "reasons",
    "ticks_per_s", "state_sha256", "logical_sha256", "indices", "energy_j", "com_path",
    "consensus", "realtime", "deaths", "faults", "degraded", "foot", "chatter", "versions",
    "sole_needed", "verdicts", "requirements", "plugs", "heals", "mcu", "bus", "failsafe",
    "arithmetic", "portable_plant", "collapse", "backends",
}  # fmt: skip


@pytest.fixture(scope="module")
def one_second_run() -> Trajectory:
    return run()


def run(*overrides: str) -> Trajectory:
    return recordings.run("paper", "run.duration_s=1", "run.seed=7", *overrides)


@pytest.mark.slow
def test_summary_contains_the_settings_and_results(one_second_run: Trajectory) -> None:
    recording = replace(recordings.recording(one_second_run, timed=False), logical_sha256="4711")
    values = RunAnalysis(recording).summary
    assert set(values) == KEYS
    assert (values["scenario"], values["seed"], values["mode"]) == ("paper", 7, "twin")
    assert (values["controller"], values["ending"]) == ("distributed", "complete")
    assert (values["ticks"], values["simulated_s"]) == (1000, 1.0)
    assert (values["state_sha256"], values["logical_sha256"]) == (
        one_second_run.state_sha256,
        "4711",
    )
    assert set(values["indices"]) == {"TS", "KNEE", "BS"}
    assert set(values["energy_j"]) == {"positive", "absolute", "net"}
    assert values["consensus"]["epochs"] == 10
    assert values["deaths"] == values["faults"] == values["degraded"] == []
    assert values["foot"] is None
    assert None not in values["versions"].values()


def test_non_finite_torques_are_listed_as_degraded(one_second_run: Trajectory) -> None:
    """The summary reports it after the run, in addition to the live counter."""
    asked_nm = one_second_run.asked_nm.copy()
    asked_nm[300:340:2, 1] = nan
    asked_nm[7, 2] = inf
    values = RunAnalysis(replace(one_second_run, asked_nm=asked_nm)).summary
    assert values["degraded"] == [
        {"joint": "knee", "tick": 300, "ticks": 20},
        {"joint": "hip", "tick": 7, "ticks": 1},
    ]


@pytest.mark.slow
def test_controller_is_original_without_elections() -> None:
    values = RunAnalysis(run("election.enabled=false")).summary
    assert (values["controller"], values["consensus"]) == ("original", None)


def test_two_runs_differ_in_their_wall_time_only(one_second_run: Trajectory) -> None:
    wall = {"wall_s": None, "ticks_per_s": None}
    assert {**RunAnalysis(run()).summary, **wall} == {
        **RunAnalysis(one_second_run).summary,
        **wall,
    }


@pytest.mark.parametrize("wall_s", [0.0, nan, inf])
def test_non_finite_values_become_null(one_second_run: Trajectory, wall_s: float) -> None:
    values = RunAnalysis(replace(one_second_run, wall_s=wall_s)).summary
    assert values["ticks_per_s"] in (None, 0.0)
    assert parsed(json.dumps(values, allow_nan=False)) == values


def test_a_written_summary_reads_back(one_second_run: Trajectory, tmp_path: Path) -> None:
    path, values = tmp_path / "summary.json", RunAnalysis(one_second_run).summary
    write_summary(path, {"old": True})
    write_summary(path, values)
    assert parsed(path.read_text(encoding="utf-8")) == values
    assert list(tmp_path.iterdir()) == [path]


def test_summary_is_synced_before_it_replaces_the_old_one(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A power cut must leave the old or the new summary, never a partial one."""
    path, steps = tmp_path / "summary.json", []
    replace_, fsync = Path.replace, os.fsync

    def synced(file: int) -> None:
        steps.append(("synced", os.fstat(file).st_size))
        fsync(file)

    def replaced(self: Path, target: Path) -> Path:
        steps.append(("replaced", self.stat().st_size))
        return replace_(self, target)

    monkeypatch.setattr(os, "fsync", synced)
    monkeypatch.setattr(Path, "replace", replaced)
    write_summary(path, {"new": True})
    size = path.stat().st_size
    assert steps == [("synced", size), ("replaced", size)]


def test_summary_file_is_world_readable_and_indented(tmp_path: Path) -> None:
    """It has ordinary permissions, one key per line, unescaped letters and a final newline."""
    path = tmp_path / "summary.json"
    write_summary(path, {"scenario": "H\u00fcfte", "seed": 7})
    assert stat.S_IMODE(path.stat().st_mode) == 0o644
    text = path.read_text(encoding="utf-8")
    assert [line.strip(" ,") for line in text.splitlines()] == [
        "{",
        '"scenario": "H\u00fcfte"',
        '"seed": 7',
        "}",
    ]
    assert text.endswith("}\n")


def test_a_summary_that_cannot_be_written_leaves_the_old_one(tmp_path: Path) -> None:
    path = tmp_path / "summary.json"
    write_summary(path, {"old": True})
    with pytest.raises(ValueError, match="not JSON compliant"):
        write_summary(path, {"wall_s": nan})
    path.with_name("folder").mkdir()
    with pytest.raises(OSError, match="directory"):
        write_summary(path.with_name("folder"), {"new": True})
    assert parsed(path.read_text(encoding="utf-8")) == {"old": True}
    assert sorted(entry.name for entry in tmp_path.iterdir()) == ["folder", "summary.json"]


def parsed(text: str) -> Any:
    return json.loads(text)

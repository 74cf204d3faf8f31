import json
import os
import stat
from dataclasses import replace
from math import inf, nan
from pathlib import Path
from typing import Any

import pytest

from decmesh.metrics.summary import summary, write_summary
from decmesh.recording.trajectory import Trajectory
from tests.decmesh import recordings

KEYS = {
    "scenario", "papers", "seed", "mode", "controller", "ending", "ticks", "simulated_s", "wall_s",
    "ticks_per_s", "state_sha256", "logical_sha256", "indices", "energy_j", "com_path",
    "consensus", "realtime", "deaths", "faults", "degraded", "foot", "chatter", "versions",
    "sole_needed", "verdicts", "plugs", "heals", "mcu", "bus",
}  # fmt: skip


@pytest.fixture(scope="module")
def second() -> Trajectory:
    return run()


def run(*overrides: str) -> Trajectory:
    return recordings.run("paper", "run.duration_s=1", "run.seed=7", *overrides)


@pytest.mark.slow
def test_it_says_what_was_run_and_what_came_out(second: Trajectory) -> None:
    found = summary(second, mode="twin", logical_sha256="4711")
    assert set(found) == KEYS
    assert (found["scenario"], found["seed"], found["mode"]) == ("paper", 7, "twin")
    assert (found["controller"], found["ending"]) == ("distributed", "complete")
    assert (found["ticks"], found["simulated_s"]) == (1000, 1.0)
    assert (found["state_sha256"], found["logical_sha256"]) == (second.state_sha256, "4711")
    assert set(found["indices"]) == {"TS", "KNEE", "BS"}
    assert set(found["energy_j"]) == {"positive", "absolute", "net"}
    assert found["consensus"]["epochs"] == 10
    assert found["deaths"] == found["faults"] == found["degraded"] == []
    assert found["foot"] is None
    assert None not in found["versions"].values()


def test_a_torque_that_is_no_number_degrades_a_run(second: Trajectory) -> None:
    """It is said of the run afterwards, not only counted while it goes on."""
    asked_nm = second.asked_nm.copy()
    asked_nm[300:340:2, 1] = nan
    asked_nm[7, 2] = inf
    found = summary(replace(second, asked_nm=asked_nm), mode="processes")
    assert found["degraded"] == [
        {"joint": "knee", "tick": 300, "ticks": 20},
        {"joint": "hip", "tick": 7, "ticks": 1},
    ]


@pytest.mark.slow
def test_without_elections_it_is_the_original_controller() -> None:
    found = summary(run("election.enabled=false"), mode="processes")
    assert (found["controller"], found["consensus"]) == ("original", None)


def test_two_runs_differ_in_their_wall_time_only(second: Trajectory) -> None:
    wall = {"wall_s": None, "ticks_per_s": None}
    assert {**summary(run(), mode="twin"), **wall} == {**summary(second, mode="twin"), **wall}


@pytest.mark.parametrize("wall_s", [0.0, nan, inf])
def test_what_is_no_number_is_null(second: Trajectory, wall_s: float) -> None:
    found = summary(replace(second, wall_s=wall_s), mode="twin")
    assert found["ticks_per_s"] in (None, 0.0)
    assert parsed(json.dumps(found, allow_nan=False)) == found


def test_a_written_summary_reads_back(second: Trajectory, tmp_path: Path) -> None:
    path, values = tmp_path / "summary.json", summary(second, mode="twin")
    write_summary(path, {"old": True})
    write_summary(path, values)
    assert parsed(path.read_text(encoding="utf-8")) == values
    assert list(tmp_path.iterdir()) == [path]


def test_a_summary_is_on_the_disk_before_it_takes_the_place_of_the_old_one(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Whole: a power cut leaves the one or the other, never half of one."""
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


def test_a_summary_is_for_all_to_read_and_for_people_too(tmp_path: Path) -> None:
    """A result like any other file; a key on each line, letters as they are, a line's end."""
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
    assert sorted(found.name for found in tmp_path.iterdir()) == ["folder", "summary.json"]


def parsed(text: str) -> Any:
    return json.loads(text)

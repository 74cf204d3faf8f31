"""`Result.measures` has the values that requirements see."""

from math import inf
from pathlib import Path

import pytest

import decmesh
from decmesh.metrics.measures.names import measure_names
from decmesh.scenario.requirements import REQUIREMENTS_MAX
from protocol.robot.scenario import canonical
from tests.decmesh.launch.random_robots import random_scenario

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("name", ["paper", "biped"])
def test_measures_equal_the_values_of_requirements(name: str, tmp_path: Path) -> None:
    if name == "biped":
        pytest.importorskip("mujoco")
    scenario = decmesh.Scenario(name, {"run.duration_s": 0.3, "link.loss": 0.6, "event": []})
    names = list(dict.fromkeys(measure_names(scenario.resolved())))
    required = {}
    for start in range(0, len(names), REQUIREMENTS_MAX):
        texts = [f"{measure} >= 0" for measure in names[start : start + REQUIREMENTS_MAX]]
        result = decmesh.run(scenario, set={"require": texts})
        required |= {one.measure: one.value for one in result.requirements}
    assert {name: result.measures[name] for name in required} == required
    assert required.keys() ^ set(result.measures) == {"astray_deg", "calm_s"}
    assert required["latency_max_ms"] == inf
    assert 300 < required["leader_max_ms"] < inf, "the follow-up finds the next leader"
    assert required["standing_deg"] is None
    result.save(tmp_path / "run")
    loaded = decmesh.load(tmp_path / "run").measures
    assert {name: loaded[name] for name in required} == required


@pytest.mark.parametrize("seed", range(12))
def test_measures_without_tick_records_equal_those_of_the_recording(seed: int, tmp_path) -> None:
    scenario = random_scenario(seed, spare_links=seed % 3 == 1, own_timers=seed % 3 == 2)
    (file := tmp_path / "robot.json").write_bytes(canonical(scenario))
    result = decmesh.run(file, follow_up=False)
    result.save(tmp_path / "run")
    assert dict(result.measures) == dict(decmesh.load(tmp_path / "run").measures)


def test_measures_and_requirements_decode_no_frames(monkeypatch) -> None:
    monkeypatch.setattr("decmesh.api.result.collect", None)
    result = decmesh.run("lossy", set={"run.duration_s": 0.3, "require": ["fell == 0"]})
    assert dict(result.measures)["bytes_per_election"] > 0
    assert result.requirements[0].met
    result.require("energy_j > 0")
    assert result.status == "pass"


def test_an_unavailable_measure_gets_advice() -> None:
    measures = decmesh.run("paper", set={"run.duration_s": 0.01}).measures
    with pytest.raises(KeyError, match="did you mean 'leader_p99_ms'"):
        measures["leader_p99"]
    with pytest.raises(KeyError, match="needs two legs"):
        measures["left_agreed"]
    assert "fell" in measures
    assert measures.get("fel") is None

"""`Result.measures` has the values that requirements see."""

from math import inf
from pathlib import Path

import pytest

import decmesh
from decmesh.metrics.measures.names import measure_names
from decmesh.scenario.requirements import REQUIREMENTS_MAX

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


def test_an_unavailable_measure_gets_advice() -> None:
    measures = decmesh.run("paper", set={"run.duration_s": 0.01}).measures
    with pytest.raises(KeyError, match="did you mean 'leader_p99_ms'"):
        measures["leader_p99"]
    with pytest.raises(KeyError, match="needs two legs"):
        measures["left_agreed"]
    assert "fell" in measures
    assert measures.get("fel") is None

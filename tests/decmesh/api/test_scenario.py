"""Scenarios of a program: what is written and read back is the same robot."""

import tomllib
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from msgspec import structs

import decmesh
from decmesh.api.scenario import resolve
from decmesh.scenario.load import load
from decmesh.scenario.reading import SCENARIOS
from decmesh.scenario.writing import toml
from protocol.robot.scenario import Scenario, canonical, meaning

VALUES: st.SearchStrategy[Any] = st.recursive(
    st.booleans() | st.integers() | st.floats(allow_nan=False) | st.text(),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(st.text(), inner, max_size=3),
    max_leaves=8,
)


def nameless(scenario: Scenario) -> bytes:
    """What a scenario means, whatever its file is called."""
    return meaning(structs.replace(scenario, name=""))


@given(st.dictionaries(st.text(), VALUES, max_size=4))
def test_toml_says_what_it_was_given(tables: dict[str, Any]) -> None:
    assert tomllib.loads(toml(tables)) == tables


@pytest.mark.slow
@pytest.mark.parametrize("name", ["paper", "hardware", "two-arms", "hysteresis", "tilt"])
def test_a_saved_scenario_is_the_one_that_was_changed(name: str, tmp_path: Path) -> None:
    changed = decmesh.Scenario(name, {"run.duration_s": 7, "board.*.servo.ki_per_s": 0.1})
    again = load(str(changed.save(tmp_path / "mine.toml")))
    assert nameless(again) == nameless(changed.resolved()) != nameless(load(name))


def test_a_file_says_only_what_differs(tmp_path: Path) -> None:
    file = decmesh.Scenario("paper", {"run.duration_s": 7}).save(tmp_path / "mine.toml")
    assert file.read_text("utf-8") == 'extends = "paper"\nformat = 2\n\n[run]\nduration_s = 7\n'
    above = decmesh.Scenario(file, {"run.seed": 2}).save(tmp_path / "above.toml")
    assert above.read_text("utf-8").startswith('extends = "mine.toml"\n')
    assert load(str(above)).run.ticks == 7000


def test_what_is_taken_out_is_gone_from_the_file_too(tmp_path: Path) -> None:
    scenario = decmesh.Scenario("paper")
    del scenario.tables["election"]
    again = load(str(scenario.save(tmp_path / "mine.toml")))
    assert nameless(again) == nameless(scenario.resolved())


def test_a_scenario_can_be_built_from_tables_alone() -> None:
    tables = tomllib.loads((SCENARIOS / "paper.toml").read_text("utf-8"))
    assert nameless(decmesh.Scenario(tables).resolved()) == nameless(load("paper"))


def test_values_of_numpy_are_values() -> None:
    found = decmesh.Scenario("paper")
    found["board.hip.servo.kp_nm_rad"] = np.float64(99.0)
    found["run.seed"] = np.int64(4)
    resolved = found.resolved()
    assert (resolved.boards[2].servo.kp_nm_rad, resolved.run.seed) == (99.0, 4)


def test_changing_a_copy_leaves_the_first_as_it_was() -> None:
    first = decmesh.Scenario("paper")
    second = first.changed({"board.hip.servo.kp_nm_rad": 99.0})
    assert (first["board.hip.servo.kp_nm_rad"], second["board.hip.servo.kp_nm_rad"]) == (73.57, 99)


def test_a_value_that_is_not_written_is_no_value() -> None:
    scenario = decmesh.Scenario("paper")
    for key in ("board.hip.estimators.tilt_gain", "board.*.joint", "board.arm.joint", "run.seeds"):
        with pytest.raises(KeyError):
            scenario[key]
    assert nameless(scenario.resolved()) == nameless(load("paper"))


def test_mistakes_come_all_at_once_with_their_keys(tmp_path: Path) -> None:
    with pytest.raises(decmesh.ScenarioError) as caught:
        decmesh.Scenario("paper", {"run.duration_s": -1, "run.seed": "one"}).check()
    assert [line.split(": ")[1] for line in str(caught.value).splitlines()] == [
        "run.duration_s",
        "run.seed",
    ]
    with pytest.raises(decmesh.ScenarioError, match="did you mean 'hip'"):
        decmesh.Scenario("paper", {"board.hipp.imu": True})
    mine = decmesh.Scenario("paper").save(tmp_path / "mine.toml")
    with pytest.raises(decmesh.ScenarioError, match="choose another name"):
        decmesh.Scenario(mine).save(mine)


def test_what_a_run_has_left_can_be_run_and_not_changed(tmp_path: Path) -> None:
    file = tmp_path / "scenario.json"
    file.write_bytes(canonical(load("paper")))
    assert resolve(file, None, None)[0] == load("paper")
    with pytest.raises(decmesh.ScenarioError, match="resolved scenario"):
        resolve(file, None, 3)

"""`decmesh.Scenario`: editing, validation, and round trips through TOML."""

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
from protocol.robot.scenario import Scenario, canonical, digest_input

VALUES: st.SearchStrategy[Any] = st.recursive(
    st.booleans() | st.integers() | st.floats(allow_nan=False) | st.text(),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(st.text(), inner, max_size=3),
    max_leaves=8,
)


def nameless(scenario: Scenario) -> bytes:
    """Return a scenario's canonical form without its name, which comes from the file name."""
    return digest_input(structs.replace(scenario, name=""))


@given(st.dictionaries(st.text(), VALUES, max_size=4))
def test_toml_output_round_trips(tables: dict[str, Any]) -> None:
    assert tomllib.loads(toml(tables)) == tables


@pytest.mark.slow
@pytest.mark.parametrize("name", ["paper", "hardware", "two-arms", "hysteresis", "tilt"])
def test_a_saved_scenario_keeps_its_changes(name: str, tmp_path: Path) -> None:
    changed = decmesh.Scenario(name, {"run.duration_s": 7, "board.*.servo.ki_per_s": 0.1})
    reloaded = load(str(changed.save(tmp_path / "mine.toml")))
    assert nameless(reloaded) == nameless(changed.resolved()) != nameless(load(name))


def test_a_saved_file_contains_only_the_differences(tmp_path: Path) -> None:
    file = decmesh.Scenario("paper", {"run.duration_s": 7}).save(tmp_path / "mine.toml")
    comment, _, text = file.read_text("utf-8").partition("\n")
    assert comment.startswith("# Written by Scenario.save")
    assert text == 'extends = "paper"\nformat = 2\n\n[run]\nduration_s = 7\n'
    extension = decmesh.Scenario(file, {"run.seed": 2}).save(tmp_path / "above.toml")
    assert extension.read_text("utf-8").splitlines()[1] == 'extends = "mine.toml"'
    assert load(str(extension)).run.ticks == 7000


def test_a_deleted_table_stays_deleted_after_saving(tmp_path: Path) -> None:
    scenario = decmesh.Scenario("paper")
    del scenario.tables["election"]
    reloaded = load(str(scenario.save(tmp_path / "mine.toml")))
    assert nameless(reloaded) == nameless(scenario.resolved())


def test_a_scenario_can_be_built_from_tables_alone() -> None:
    tables = tomllib.loads((SCENARIOS / "paper.toml").read_text("utf-8"))
    assert nameless(decmesh.Scenario(tables).resolved()) == nameless(load("paper"))


def test_numpy_scalars_are_accepted() -> None:
    scenario = decmesh.Scenario("paper")
    scenario["board.hip.servo.kp_nm_rad"] = np.float64(99.0)
    scenario["run.seed"] = np.int64(4)
    resolved = scenario.resolved()
    assert (resolved.boards[2].servo.kp_nm_rad, resolved.run.seed) == (99.0, 4)


def test_changed_leaves_the_original_unmodified() -> None:
    first = decmesh.Scenario("paper")
    second = first.changed({"board.hip.servo.kp_nm_rad": 99.0})
    assert (first["board.hip.servo.kp_nm_rad"], second["board.hip.servo.kp_nm_rad"]) == (73.57, 99)


def test_reading_an_unknown_or_ambiguous_key_raises_key_error() -> None:
    scenario = decmesh.Scenario("paper")
    for key in ("board.hip.estimators.tilt", "board.*.joint", "board.arm.joint", "run.seeds"):
        with pytest.raises(KeyError):
            scenario[key]
    assert nameless(scenario.resolved()) == nameless(load("paper"))


def test_all_errors_are_reported_together_with_their_keys(tmp_path: Path) -> None:
    with pytest.raises(decmesh.ScenarioError) as caught:
        decmesh.Scenario("paper", {"run.duration_s": -1, "run.seed": "one"}).check()
    assert [line.split(": ")[0] for line in str(caught.value).splitlines()] == [
        "setting run.duration_s",
        "setting run.seed",
    ]
    with pytest.raises(decmesh.ScenarioError, match="did you mean 'hip'"):
        decmesh.Scenario("paper", {"board.hipp.imu": True})
    file = decmesh.Scenario("paper").save(tmp_path / "mine.toml")
    with pytest.raises(decmesh.ScenarioError, match="choose another name"):
        decmesh.Scenario(file).save(file)


def test_a_resolved_scenario_loads_but_rejects_overrides(tmp_path: Path) -> None:
    file = tmp_path / "scenario.json"
    file.write_bytes(canonical(load("paper")))
    assert resolve(file, None, None)[0] == load("paper")
    with pytest.raises(decmesh.ScenarioError, match="resolved scenario"):
        resolve(file, None, 3)

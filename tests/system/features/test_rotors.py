"""`actuator.armature_kg_m2` with the rest of the product."""

import pytest

from decmesh.launch.twin import Twin
from decmesh.prediction.loop.linear_plant import linear_plant
from decmesh.scenario.inverse_tables import module_table
from decmesh.scenario.load import load, resolved
from decmesh.scenario.module_file import read_module
from decmesh.scenario.reading import read_scenario
from protocol.robot.body_changes import Load, Swap, apply_body_command
from protocol.robot.modules import decode_module
from protocol.robot.scenario import ScenarioError

KEY = "board.*.actuator.armature_kg_m2"


def test_no_rotor_keeps_the_digest():
    assert load("paper", [f"{KEY}=0"]).digest == load("paper").digest
    assert load("paper", [f"{KEY}=0.1"]).digest != load("paper").digest


@pytest.mark.parametrize("value", ["-0.1", "nan", "inf", "2e6", "true"])
def test_an_invalid_armature_is_rejected_by_key(value):
    with pytest.raises(ScenarioError, match=r"actuator\.armature_kg_m2"):
        load("paper", [f"{KEY}={value}"])


def test_a_rotor_that_swamps_its_segments_is_rejected_by_key():
    tiny = [f"board.*.link.{key}=1e-4" for key in ("mass_kg", "length_m", "com_m")]
    with pytest.raises(ScenarioError, match=r"actuator\.armature_kg_m2: 1e\+06 .* at knee"):
        load("paper", [*tiny, f"{KEY}=1e6", "run.substeps=auto"])


@pytest.mark.parametrize("command", [Load(0, 5.0, 0.1, 0.0), Swap(0, 3.0, 0.4, 0.2, 0.1)])
def test_the_rotor_stays_when_its_segment_changes(command):
    segments = [board.link for board in load("paper", [f"{KEY}=0.1"]).boards]
    assert apply_body_command(segments, command)[0].armature_kg_m2 == 0.1


def test_a_module_brings_its_rotor_and_takes_it_away():
    table = module_table(decode_module(read_module("head", 1.0)), 1.0)
    table["actuator"] = {"armature_kg_m2": 0.5}
    assert module_table(decode_module(read_module(table, 1.0)), 1.0) == table
    source = read_scenario("add-module")
    source.tree["event"] = [
        {"at_s": 0.01, "do": "plug", "joint": "neck", "module": table},
        {"at_s": 0.06, "do": "unplug", "joint": "neck"},
    ]
    twin = Twin(resolved(source, ["run.duration_s=0.1"]))
    rotors = [twin.lockstep.plant.body.chain.rotors for _ in twin.run()]
    assert {3: 0.5} in rotors
    assert rotors[-1] == {}


def test_the_linear_model_includes_the_rotor():
    scenario = load("dec-pendulum", [f"{KEY}=500", "board.0.passive.damping_nm_s_rad=0"])
    link = scenario.boards[0].link
    inertia_kg_m2 = link.inertia_kg_m2 + link.mass_kg * link.com_m**2 + 500.0
    response = linear_plant(scenario).torques[1, 0] / scenario.run.tick_s
    assert response == pytest.approx(1.0 / inertia_kg_m2, rel=1e-5)

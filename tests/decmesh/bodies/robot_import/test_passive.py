"""Imported springs, dampers and friction exert the torques that they do in the source."""

import tomllib
from math import radians

import pytest

from decmesh.bodies.robot_import.choice import detect_chain
from decmesh.bodies.robot_import.conversion import convert
from decmesh.bodies.robot_import.diagnostics import import_notes
from decmesh.bodies.robot_import.model import RobotError, read
from decmesh.bodies.robot_import.passive import Passive
from decmesh.bodies.robot_import.scenario import standing_robot
from decmesh.scenario.load import load
from tests.decmesh.bodies.robot_import.bipeds import mjcf, urdf
from tests.decmesh.bodies.robot_import.test_fidelity import KNEE_LIMIT, edited

KNEE = 'axis="0.0 1.0 0.0" range="-0.1 2.0"'


def with_knees(first, second):
    before, between, after = mjcf().split(KNEE)
    return before + first + between + second + after


def knee(text):
    return detect_chain(read(text))[0].segments[1]


@pytest.mark.parametrize(
    "spelling",
    [
        'axis="0 1 0" range="-0.1 2" springref="2"',
        'axis="0 -1 0" range="-2 0.1" springref="-2"',
        'axis="0 1 0" range="0.4 2.5" ref="0.5" springref="2.5"',
    ],
)
def test_a_spring_at_rest_at_full_flexion_stays_there(spelling):
    segment = knee(with_knees(*[f'{spelling} stiffness="7"'] * 2))
    assert segment.stops_rad == pytest.approx((-2.0, 0.1))
    assert segment.passive == pytest.approx(Passive(14.0, -2.0))


def test_unequal_legs_act_in_parallel():
    first = f'{KNEE} stiffness="3" springref="0.4" damping="1" frictionloss="0.5"'
    segment = knee(with_knees(first, f'{KNEE} stiffness="1" damping="2"'))
    assert segment.passive == pytest.approx(Passive(4.0, -0.3, 3.0, 0.5))


def test_disabled_elements_are_not_imported():
    text = with_knees(*[f'{KNEE} stiffness="3" damping="1" frictionloss="0.5"'] * 2)
    flags = '<option><flag spring="disable" damper="disable" frictionloss="disable"/></option>'
    assert knee(edited(text, "<worldbody>", flags + "<worldbody>")).passive == Passive()


@pytest.mark.parametrize(
    ("attributes", "name"),
    [
        ('stiffness="3" springyield="0.2"', "springyield"),
        ('stiffness="3 1"', "nonlinear stiffness"),
        ('damping="1 0.5"', "nonlinear damping"),
    ],
)
def test_a_property_that_the_plant_lacks_is_named(attributes, name):
    model = read(with_knees(f"{KNEE} {attributes}", KNEE))
    notes = [note for note in import_notes(model, detect_chain(model)[0]) if "ignored" in note]
    assert [name in note and "knee_a" in note for note in notes] == [True]


def test_a_negative_damper_is_reported_and_ignored():
    model = read(with_knees(f'{KNEE} damping="-1"', KNEE))
    chain, _ = detect_chain(model)
    assert chain.segments[1].passive == Passive()
    assert any("negative" in note and "knee_a" in note for note in import_notes(model, chain))


def test_a_rest_angle_in_the_wrong_unit_is_rejected():
    chain, _ = detect_chain(read(with_knees(*[f'{KNEE} stiffness="3" springref="45"'] * 2)))
    with pytest.raises(RobotError, match="springref"):
        standing_robot(chain)


def test_a_damper_that_no_step_can_integrate_is_rejected():
    chain, _ = detect_chain(read(with_knees(*[f'{KNEE} damping="1e7"'] * 2)))
    with pytest.raises(RobotError, match=r"damping.*knee.*--joints"):
        standing_robot(chain)


@pytest.mark.slow
@pytest.mark.parametrize(("springref", "leans"), [(0.2, True), (-0.2, False)])
def test_the_reference_leans_against_a_spring_that_pulls_towards_the_heel(springref, leans):
    ankle = 'range="-0.9 0.6"'
    text = edited(mjcf(), ankle, f'{ankle} stiffness="10" springref="{springref}"')
    board = tomllib.loads(convert(read(text), "biped.xml").text)["board"][0]
    assert board["reference_deg"] == (pytest.approx(0.7, abs=0.2) if leans else 0.0)


@pytest.mark.slow
def test_scenario_has_summed_coefficients_and_enough_substeps(tmp_path):
    text = edited(urdf(), KNEE_LIMIT, KNEE_LIMIT + '<dynamics damping="300" friction="1.5"/>')
    written = convert(read(text), "biped.urdf").text
    tables = [board.get("passive") for board in tomllib.loads(written)["board"]]
    assert tables == [None, {"damping_nm_s_rad": 600.0, "friction_nm": 3.0}, None]
    (path := tmp_path / "biped.toml").write_text(written, encoding="utf-8")
    scenario = load(str(path))
    assert scenario.boards[1].friction_nm == 3.0
    assert scenario.run.substeps > 1


@pytest.mark.slow
@pytest.mark.usefixtures("unsimulated_gains")
def test_the_rest_angle_is_written_in_degrees():
    text = with_knees(*[f'{KNEE} stiffness="3" springref="{radians(20.0)}"'] * 2)
    board = tomllib.loads(convert(read(text), "biped.xml").text)["board"][1]
    assert board["passive"] == {"stiffness_nm_rad": 6.0, "rest_deg": -20.0}


@pytest.mark.slow
@pytest.mark.usefixtures("unsimulated_gains")
def test_the_scenario_has_the_rotor_inertia_of_both_legs(tmp_path):
    text = with_knees(f'{KNEE} armature="0.02"', f'{KNEE} armature="0.03"')
    (path := tmp_path / "biped.toml").write_text(convert(read(text), "a").text, encoding="utf-8")
    assert [board.link.armature_kg_m2 for board in load(str(path)).boards] == [0.0, 0.05, 0.0]


def test_an_excessive_rotor_inertia_is_rejected():
    chain, _ = detect_chain(read(with_knees(*[f'{KNEE} armature="1e7"'] * 2)))
    with pytest.raises(RobotError, match="armature"):
        standing_robot(chain)

"""A created or imported body accepts the quorum election as it is."""

import pytest

import decmesh
from decmesh.bodies.anthropometry import bodies
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from plant_server.session.record import COMPLETE
from tests.decmesh.emulation import needs_mujoco

QUORUM = "election.protocol=quorum"
CHAINS = (("ankle",), ("ankle", "hip"), ("ankle", "knee", "hip"), bodies.JOINTS)


def created(folder, joints):
    source = bodies.source_for(joints)
    segments = bodies.body_segments(80.0, 1.8, joints, source)
    text = bodies.scenario(segments, mass_kg=80.0, stature_m=1.8, source=source)
    (folder / "body.toml").write_text(text, encoding="utf-8")
    return str(folder / "body.toml")


@pytest.mark.parametrize("joints", CHAINS)
def test_automatic_rounds_are_one_per_hop_or_the_default_of_a_quorum(joints, tmp_path):
    path, hops = created(tmp_path, joints), max(1, len(joints) - 1)
    assert load(path).digest == load(path, [f"election.rounds={hops}"]).digest
    assert load(path, [QUORUM]).election.rounds == 4 * hops
    assert load(path, [QUORUM, "election.rounds=9"]).election.rounds == 9
    assert decmesh.Scenario(path)["election.rounds"] == hops
    assert decmesh.Scenario(path, {"election.protocol": "quorum"})["election.rounds"] == 4 * hops


@pytest.mark.parametrize("name", ["paper", "two-arms", "add-module"])
def test_automatic_rounds_cover_branches_and_sockets(name):
    scenario = load(name, ["election.rounds=auto"])
    assert scenario.election.rounds == len(scenario.joints) - 1 >= load(name).election.rounds


@needs_mujoco
def test_automatic_rounds_are_those_of_one_leg():
    assert load("paper", ["body.legs=2", "election.rounds=auto"]).election.rounds == 2


@pytest.mark.slow
@pytest.mark.parametrize("joints", CHAINS)
def test_a_created_body_stands_with_a_quorum(joints, tmp_path):
    result = decmesh.run(created(tmp_path, joints), set={"election.protocol": "quorum"})
    assert (result.measures["fell"], result.measures["several_enabled"]) == (0, 0)


@pytest.mark.slow
@needs_mujoco
def test_an_imported_body_stands_with_a_quorum(tmp_path):
    from decmesh.bodies.robot_import import choice, model, scenario  # noqa: PLC0415 - an extra
    from tests.decmesh.bodies.robot_import.bipeds import mjcf  # noqa: PLC0415

    robot = scenario.standing_robot(choice.detect_chain(model.read(mjcf()))[0])
    (path := tmp_path / "robot.toml").write_text(scenario.scenario(robot, "", []), encoding="utf-8")
    assert simulated(load(str(path), [QUORUM])).ending == COMPLETE

"""Scenario files of earlier releases keep their meaning."""

import tomllib
from pathlib import Path

import pytest

from decmesh.api.scenario import EditableScenario
from decmesh.launch.certificates import holders
from decmesh.scenario.load import load
from protocol.robot.scenario import ScenarioError

BODY = """
[[board]]
joint = "base"
controls = "body-sway"
imu = true
servo = {kp_nm_rad = 100.0, kd_nm_s_rad = 25.0, gravity_weight = 0.8}
link = {name = "pole", mass_kg = 10.0, length_m = 1.0, com_m = 0.5}
"""
OLD, NEW = "format = 1\n", "format = 2\n"
EXTENDS = 'extends = "base.toml"\n'


@pytest.fixture(autouse=True)
def _working_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write(name, text):
    Path(name).parent.mkdir(exist_ok=True)
    Path(name).write_text(text, encoding="utf-8")
    return name


def test_format_1_gives_the_digests_of_02fa7b8():
    stiffer = "board.0.servo.kp_nm_rad=500.0"
    assert load(write("base.toml", OLD + BODY), [stiffer]).digest.hex()[:16] == "4059a8787e57b91b"
    assert load("paper", [stiffer, "format=1"]).digest.hex()[:16] == "538cf69ed402feef"


@pytest.mark.parametrize(
    ("base", "extension", "settings", "expected"),
    [
        ("", "", [], 2),
        ("", OLD, [], 1),
        (OLD, "", [], 1),
        (OLD, NEW, [], 1),
        (NEW, OLD, [], 2),
        (OLD, BODY, [], 2),
        (NEW, OLD + BODY, [], 1),
        (NEW, NEW, ["format=1"], 1),
        (OLD, OLD, ["format=2"], 2),
    ],
)
def test_the_format_follows_the_boards(base, extension, settings, expected):
    write("base.toml", base + BODY)
    (board,) = load(write("top.toml", EXTENDS + extension), settings).boards
    assert board.servo.heard == {1: "nothing", 2: "load"}[expected]


@pytest.mark.parametrize("base", ["", OLD, NEW])
@pytest.mark.parametrize(
    "changes", [{}, {"board.base.servo.kp_nm_rad": 90.0}, {"format": 1}, {"format": 2}]
)
def test_a_saved_scenario_declares_its_format_and_keeps_its_meaning(base, changes):
    scenario = EditableScenario(write("base.toml", base + BODY), changes)
    assert "format" in tomllib.loads(scenario.save("saved.toml").read_text())
    assert load("saved.toml").boards == scenario.resolved().boards


@pytest.mark.parametrize(
    ("value", "message"),
    [
        ("3", "upgrade decmesh"),
        *((value, "expected 1 or 2") for value in ("0", "true", "1.0", '"1"')),
    ],
)
def test_an_unknown_format_is_rejected_in_one_line(value, message):
    write("base.toml", f"format = {value}\nfuture_key = 1\n")
    for arguments in [(write("top.toml", EXTENDS + BODY),), ("paper", [f"format={value}"])]:
        with pytest.raises(ScenarioError, match=rf"\A(.*:|--set) format: .*{message}\Z"):
            load(*arguments)


def test_extends_falls_back_to_the_working_folder():
    write("base.toml", 'description = "working folder"' + BODY)
    assert load(write("sub/top.toml", EXTENDS)).description == "working folder"
    assert load(write("sub/base.toml", EXTENDS)).description == "working folder"
    write("sub/base.toml", 'description = "beside"' + BODY)
    assert load("sub/top.toml").description == "beside"


@pytest.mark.parametrize("joint", ["operator", "onlooker", "ca"])
def test_a_joint_name_is_reserved_only_with_certificates(joint):
    rename = f"board.hip.joint={joint}"
    joints = load("paper", [rename]).joints
    assert joints[2] == joint
    with pytest.raises(ScenarioError, match="reserved when certificates"):
        load("paper", [rename, "rig.security=mtls", "rig.keys=keys"])
    with pytest.raises(ScenarioError, match="reserved when certificates"):
        holders(joints)

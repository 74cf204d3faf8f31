"""`[board.hip]` in a file that extends another means the same as `--set board.hip.…`."""

import json
import random
import tomllib
import warnings
from pathlib import Path

import pytest

import decmesh
from decmesh.scenario.load import load
from decmesh.scenario.reading import tree_of
from protocol.robot.scenario import ScenarioError
from tests.file_notes import notes_on_files

PLANAR = ("*", "ankle", "knee", "hip")
SIDED = ("left_knee", "right_hip", "hip_roll", "left_ankle_roll")
VALUES = {
    "servo.kp_nm_rad": (90, 400.5),
    "servo.ki_per_s": (0, 0.1),
    "servo.torque_limit_nm": (150, 300),
    "lumped_delay_ms": (4, "6ms"),
    "sensors.encoder_bits": (12, 14),
    "actuator.lag_ms": (1, 2.5),
    "unattended.damping_nm_s_rad": (1, 2),
    "passive.damping_nm_s_rad": (0.5, 1),
}
LONE_HIP = """
[[board]]
joint = "hip"
controls = "link-orientation"
link = { name = "trunk", mass_kg = 30.0, length_m = 0.5, com_m = 0.25 }
imu = true
servo = { kp_nm_rad = 90.0, kd_nm_s_rad = 20.0 }
"""


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write(name, text, base="paper"):
    Path(name).parent.mkdir(exist_ok=True)
    Path(name).write_text(f'extends = "{base}"\n{text}' if base else text)
    return name


def error_of(file, *settings):
    with pytest.raises(ScenarioError) as caught:
        load(file, list(settings))
    return str(caught.value)


def random_changes(draw, names):
    """Return values by board and key, with `*` first. A board has its name or its index."""
    changes = {}
    for name in sorted(draw.sample(names, 3), key=names.index):
        index = PLANAR.index(name) - 1 if name in PLANAR[1:] else None
        selector = name if index is None else draw.choice([name, str(index), str(index - 3)])
        changes[selector] = {key: draw.choice(VALUES[key]) for key in draw.sample([*VALUES], 3)}
    return changes


@pytest.mark.parametrize(
    ("seed", "legs"),
    [
        *((seed, 1) for seed in range(20)),
        *(pytest.param(seed, 2, marks=pytest.mark.slow) for seed in range(8)),
    ],
)
def test_a_chain_of_files_equals_its_settings_and_its_saved_form(seed, legs):
    if legs == 2:
        pytest.importorskip("mujoco")
    draw, base = random.Random(seed), "paper"
    top = f"body.legs = {legs}\nunattended.stiffness_nm_rad = {draw.choice([0, 5])}\n"
    settings = top.splitlines()
    for level in range(draw.randint(1, 3)):
        changes = random_changes(draw, PLANAR + SIDED * (legs - 1))
        tables = []
        for name, values in changes.items():
            lines = [f"{key} = {json.dumps(value)}\n" for key, value in values.items()]
            settings += (f"board.{name}.{line}" for line in lines)
            tables.append(f'[board."{name}"]\n{"".join(lines)}')
        draw.shuffle(tables)
        base = write(f"{level}.toml", top + "".join(tables), base)
    assert tree_of(base) | {"extends": ""} == tree_of("paper", settings) | {"extends": ""}
    expected = load(write("sets/my.toml", ""), settings).digest
    assert load(write("my.toml", "", base)).digest == expected
    edited = decmesh.Scenario("paper")
    edited.tables = tree_of("paper", settings)
    Path("sets/my.toml").unlink()
    saved = edited.save("sets/my.toml")
    assert load(str(saved)).digest == expected
    assert "[[board]]" not in saved.read_text()


def test_paths_start_at_the_file_that_states_them():
    write("a/a.toml", '[board.hip]\ncommand = ["{here}/x", "y"]\n[board.knee]\nsource = ["k.c"]')
    write(
        "b/b.toml", '[board.hip.command]\n1 = "{here}/z"\n[board.0]\nmcu.elf = "e"', "../a/a.toml"
    )
    ankle, knee, hip = tree_of("b/b.toml")["board"]
    assert hip["command"] == [str(Path("a/x").resolve()), str(Path("b/z").resolve())]
    assert Path(knee["source"][0]).resolve() == Path("a/k.c").resolve()
    assert ankle["mcu"]["elf"] == str(Path("b/e").resolve())


def test_a_list_replaces_and_an_empty_table_adds_defaults():
    write("a.toml", '[board.hip]\ncommand = ["a", "b"]\n')
    write("b.toml", '[board.hip]\ncommand = ["c"]\nservo = {}\n[board.hip.estimators]', "a.toml")
    expected = tree_of("paper", ['board.hip.command=["c"]', "board.hip.estimators={}"])
    assert tree_of("b.toml")["board"] == expected["board"]


def test_a_renamed_board_keeps_its_other_changes():
    hip = load(write("my.toml", '[board.hip]\njoint = "waist"\nservo.kp_nm_rad = 91')).boards[2]
    assert (hip.joint, hip.servo.kp_nm_rad) == ("waist", 91)


@pytest.mark.parametrize(
    ("text", "base", "place", "fix"),
    [
        ("[board.hipp]\nimu = true", "paper", "hipp", "'hip'"),
        ("[board.hipp]", "paper", "hipp", "'hip'"),
        ("[board.3]\nimu = true", "paper", "3", "0 to 2"),
        ("[board.servo]\nkp_nm_rad = 1", "paper", "servo", "ankle, knee, hip"),
        ("[board.left_knee]\nimu = true", "paper", "left_knee", "body.legs=2"),
        ('[board]\njoint = "hip"', "paper", "joint", "[board.hip]"),
        ("[board.hip.imu]\non = true", "paper", "hip.imu.on", "not a table"),
        ("[board.hip]\nimu = true", "", "hip", "extends"),
        ("[board.hip]\nservo.kp_nm_rd = 1", "paper", "hip.servo.kp_nm_rd", "kp_nm_rad"),
        ('[board."*"]\nservo.kp_nm_rad = -1', "paper", "*.servo.kp_nm_rad", "0"),
        (f"{LONE_HIP}[board.hip]\nimu = true", "", "hip", "[[board]]"),
    ],
)
def test_an_error_names_the_file_and_the_table_as_written(text, base, place, fix):
    write("my.toml", text, base)
    for file in ("my.toml", write("top.toml", "", "my.toml")):
        (line,) = error_of(file).splitlines()
        assert line.startswith(f"my.toml: board.{place}")
        assert fix in line


def test_an_invalid_setting_is_not_blamed_on_the_file():
    file = write("my.toml", "[board.hip]\nservo.kp_nm_rad = 90")
    assert error_of(file, "board.hip.servo.kp_nm_rad=-1").startswith("--set")


def test_the_format_of_the_inherited_boards_applies():
    write("old.toml", f"format = 1\n{LONE_HIP}", "")
    assert (
        tree_of(write("my.toml", "format = 2\n[board.hip]\nimu = true", "old.toml"))["format"] == 1
    )
    file = write("my.toml", "format = 2\n[board.hip]\nservo.gravity_weight = 1", "old.toml")
    assert error_of(file).startswith("my.toml: board.hip.servo.gravity_weight:")


def test_one_changed_gain_is_saved_in_a_few_lines():
    file = decmesh.Scenario("paper", {"board.hip.servo.kp_nm_rad": 90}).save("my.toml")
    _comment, _, text = file.read_text().partition("\n")
    assert text == 'extends = "paper"\nformat = 2\n\n[board.hip.servo]\nkp_nm_rad = 90\n'
    assert [board["joint"] for board in decmesh.Scenario(file).tables["board"]] == [*PLANAR[1:]]


def test_a_removed_key_is_saved_as_a_list():
    scenario = decmesh.Scenario("paper")
    del scenario.tables["board"][2]["lumped_delay_ms"]
    assert tomllib.loads(scenario.save("my.toml").read_text())["board"] == scenario.tables["board"]


def test_saving_keeps_the_type_of_a_parameter_and_the_target_of_a_path():
    scenario = decmesh.Scenario(write("a/a.toml", "[board.hip.params]\ngain = 1"))
    scenario["board.hip.params.gain"] = 1.0
    scenario["board.hip.source"] = write("x.c", "", "")
    hip = tree_of(str(scenario.save("a/b.toml")))["board"][2]
    assert (repr(hip["params"]["gain"]), hip["source"]) == ("1.0", str(Path("x.c").resolve()))


@pytest.mark.parametrize(
    ("key", "value", "expected"),
    [
        ("source", "x.c", "{}"),
        ("include_dirs", ["x.c"], "['{}']"),
        ("mcu.elf", "x.c", "{}"),
        ("command", ["{python}", "{here}/x.c"], "'{}']"),
        ("controller", "x.c:law", "{}:law"),
    ],
)
@pytest.mark.parametrize("files", [[], ["x.c"], ["out/x.c"], ["x.c", "out/x.c"]])
def test_a_saved_path_starts_at_the_file_unless_it_would_lose_its_target(
    key, value, expected, files
):
    Path("out").mkdir()
    for name in files:
        write(name, "", "")
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        saved = decmesh.Scenario("paper", {f"board.hip.{key}": value}).save("out/my.toml")
    assert [warning.filename for warning in caught] == [__file__] * (len(files) == 2)
    target = write(files[-1] if files else "out/x.c", "", "")
    assert expected.format(Path(target).resolve()) in str(tree_of(str(saved))["board"][2])


def test_a_list_names_the_boards_that_it_drops():
    write("my.toml", LONE_HIP)
    for file in ("my.toml", write("top.toml", "[board.hip]\nimu = true", "my.toml")):
        (note,) = notes_on_files(file)
        assert all(part in note for part in ("my.toml", "paper", "ankle, knee;", "[board.hip]"))
        with pytest.warns(UserWarning, match="ankle, knee") as caught:
            assert len(decmesh.Scenario(file).tables["board"]) == 1
        assert [warning.filename for warning in caught] == [__file__]
    (note,) = notes_on_files("paper", ['board=[{joint="hip"}]'])
    assert "--set board.hip." in note


def test_an_incomplete_list_also_shows_the_other_form():
    file = write("my.toml", '[[board]]\njoint = "hip"\nservo.kp_nm_rad = 90')
    assert "[board.hip]" in error_of(file).splitlines()[-1]


def test_a_list_of_the_same_joints_gets_no_note():
    write("pole.toml", LONE_HIP, "")
    for file in (write("a.toml", LONE_HIP, "pole.toml"), write("b.toml", "[board.hip]\nimu=true")):
        assert not notes_on_files(file)
        with warnings.catch_warnings(action="error"):
            decmesh.Scenario(file)

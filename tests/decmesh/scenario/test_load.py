"""Scenario loading: all errors are reported together, each with its file and its key."""

import codecs
import json
import os
from math import radians
from pathlib import Path
from typing import Any

import pytest

from decmesh.scenario.load import load
from decmesh.scenario.reading import SCENARIOS
from protocol.robot.scenario import ScenarioError, canonical, decode
from tests.decmesh.emulation import loadable
from tests.decmesh.scenario.error_text import without_source

PAPER = (SCENARIOS / "paper.toml").read_text(encoding="utf-8")


def robot(links: int, head: str = "", **changes: str) -> str:
    """Return the TOML of a chain of segments; `changes` override keys of the lowest board."""
    boards = []
    for i in range(links):
        values = {"joint": f'"j{i}"', "controls": '"joint-angle"', "lumped_delay_ms": "5"}
        values |= {"imu": "true"} if i == links - 1 else {}
        values |= changes if i == 0 else {}
        lines = "\n".join(f"{key} = {value}" for key, value in values.items())
        boards.append(
            f"[[board]]\n{lines}\n[board.servo]\nkp_nm_rad = 60\nkd_nm_s_rad = 1\n"
            f'[board.link]\nname = "link{i}"\nmass_kg = 4\nlength_m = 0.3\ncom_m = 0.1\n'
        )
    return head + "\n".join(boards)


def write_scenario(folder: Path, text: str) -> str:
    path = folder / "mine.toml"
    path.write_text(text, encoding="utf-8")
    return str(path)


def load_errors(source: str, *overrides: str) -> list[str]:
    with pytest.raises(ScenarioError) as caught:
        load(source, list(overrides))
    return str(caught.value).splitlines()


@pytest.mark.parametrize(
    ("setting", "message"),
    [
        ("run.duration_s=-1", "run.duration_s: -1 is too small; use more than 0"),
        ("run.duration_s=1e300", "run.duration_s: 1e+300 is too large; use at most 100000"),
        ("run.duration_s=nan", "run.duration_s: nan is not a finite number"),
        ("run.duration_s='2'", "run.duration_s: '2' is not a number"),
        ("run.duration_s=2.0005", "run.duration_s: 2.0005 s is not a whole number of ticks of 1"),
        ("run.duration_ms=2000", "run.duration_ms: unknown key; did you mean 'run.duration_s'?"),
        ("run.substeps=1.5", "run.substeps: 1.5 is not a whole number"),
        ("run.seed=-1", "run.seed: -1 is too small; use at least 0"),
        ("elections.rounds=2", "elections.rounds: unknown key; did you mean 'election.rounds'?"),
        ("election.enabled=yes", "election.enabled: 'yes' is not true or false"),
        ("election.period_s=0.1005", "election.period_s: 0.1005 s is not a whole number of ticks"),
        ("election.period_s=0.002", "election.rounds: 2 rounds"),
        ("election.rounds=100", "election.rounds: 100 rounds"),
        ("election.rounds=0", "election.rounds: 0 is too small; use at least 1"),
        ("election.rounds=1", "election.rounds: 1 is less than the 2 hops"),
        ("election.range=0", "election.range: 0 is too small; use at least 1"),
        ("election.weakest=0", "election.weakest: 0 is too small; use at least 0.001"),
        ("election.disabled_holds=hope", "election.disabled_holds: 'hope' is not a valid choice"),
        ("rig.name=Robot 1", "rig.name: 'Robot 1'"),
        ("rig.base_port=80", "rig.base_port: 80 is too small; use at least 1024"),
        ("board.1.joint=ankle", "board.1.joint: 'ankle'"),
        ("board.1.joint=plant", "board.1.joint: 'plant' is reserved; choose another name"),
        ("board.1.joint=Left Knee", "board.1.joint: 'Left Knee'"),
        ("board.1.controls=sway", "board.1.controls: 'sway' is not a valid choice"),
        ("board.0.lumped_delay_ms=1.5", "board.0.lumped_delay_ms: 1.5 ms is not a whole number"),
        (
            "board.0.lumped_delay_ms=1",
            "board.0.lumped_delay_ms: 1 ms is too short; use at least 2 ms",
        ),
        ("board.2.imu=false", "board.2.imu: the top board must carry an IMU"),
        (
            "board.0.servo.kp=3",
            "board.0.servo.kp: unknown key; did you mean 'board.0.servo.kp_nm_rad'?",
        ),
        (
            "board.0.servo.kp_nm_rads=3",
            "board.0.servo.kp_nm_rads: unknown key; did you mean 'board.0.servo.kp",
        ),
        ("board.0.servo.kp_nm_rad=-3", "board.0.servo.kp_nm_rad: -3 is too small; use at least"),
        ("board.0.link.mass_kg=-10", "board.0.link.mass_kg: -10 is too small; use more than 0"),
        (
            "board.0.link.mass_g=10000",
            "board.0.link.mass_g: unknown key; did you mean 'board.0.link.mass_kg'?",
        ),
        ("board.0.link.com_m=0.6", "board.0.link.com_m: com_m 0.6"),
        ("board.0.initial_deg=120", "board.0.initial_deg: "),
        ("board=3", "board: 3 is not a list"),
        ("board={joint='a'}", "board: expected a list of tables; write [[board]]"),
        ("link={loss=0.2}", "link: expected a list of tables; write [[link]]"),
        ("board.0.link=[{}]", "board.0.link: expected one table; write [board.link]"),
        ("board=[]", "board: [] is too short"),
        ("run=3", "run: 3 is not a table"),
    ],
)
def test_an_error_names_its_source_and_key(setting: str, message: str) -> None:
    errors = load_errors("paper", setting)
    assert any(without_source(line).startswith(message) for line in errors), errors


@pytest.mark.parametrize(
    ("setting", "message"),
    [
        ("election.noise=0.1", "election.noise: 0.1"),
        ("election.incomplete=keep-last", "election.incomplete: 'keep-last'"),
        ("election.rule=mine:Mine", "election.rule: a custom rule"),
    ],
)
def test_settings_that_conflict_with_wireless_are_rejected(setting: str, message: str) -> None:
    assert any(message in line for line in load_errors("wireless", setting))


def test_the_radio_range_determines_the_links() -> None:
    """All boards in radio range have links, whereas cables connect only adjacent joints."""
    scenario = load("wireless")
    assert scenario.adjacency == ((1, 2), (0, 2), (0, 1))
    assert scenario.structure.adjacency == ((1,), (0, 2), (1,))
    assert load("wireless", ["election.range=1"]).adjacency == scenario.structure.adjacency


@pytest.mark.parametrize("key", ["joint", "controls", "link"])
def test_a_missing_required_key_is_reported(key: str, tmp_path: Path) -> None:
    text = PAPER.replace("[board.link]", "[board.links]") if key == "link" else PAPER
    lines = [line for line in text.splitlines() if not line.startswith(f"{key} =")]
    path = write_scenario(tmp_path, "\n".join(lines))
    assert {f"{path}: board.{i}.{key}: missing" for i in range(3)} <= {
        line.partition(";")[0] for line in load_errors(path)
    }


def test_all_errors_are_reported_together(tmp_path: Path) -> None:
    """This covers invalid values, conflicts between values and invalid overrides."""
    head = "[run]\nduration_ms = 3\n[elektion]\n[election]\nperiod_s = 0.0015\nrounds = 4\n"
    path = write_scenario(tmp_path, robot(5, head, joint='"j3"', lumped_delay_ms="2", imus="true"))
    errors = load_errors(
        path, "nonsense", "board.9.imu=true", "board.2.link.mass_kg=-1", "board.4.imu=false"
    )
    assert errors[:2] == [
        "--set nonsense: expected key=value, such as run.duration_s=2",
        "--set board.9.imu=true: unknown key 'board.9.imu'",
    ]
    assert sum(line.startswith(f"{path}: ") for line in errors) == 6
    assert sorted(without_source(line).split(": ")[0] for line in errors[2:]) == [
        "board.0.imus",
        "board.0.lumped_delay_ms",
        "board.2.link.mass_kg",
        "board.3.joint",
        "board.4.imu",
        "election.period_s",
        "elektion",
        "run.duration_ms",
    ]


def test_repeated_errors_are_reported_individually(tmp_path: Path) -> None:
    """Reserved and duplicate names are all reported, also after an invalid name."""
    joints = ["plant", "a", 7, "plant", "a", "b", "b", "plant"]
    text = robot(len(joints))
    for i, joint in enumerate(joints):
        text = text.replace(f'"j{i}"', json.dumps(joint))
    errors = load_errors(write_scenario(tmp_path, text))
    paths = [line.split(": ")[1] for line in errors if ".joint: " in line]
    assert sorted(paths) == [f"board.{i}.joint" for i in (0, 2, 3, 4, 6, 7)]


def test_an_invalid_board_does_not_hide_the_errors_of_others(tmp_path: Path) -> None:
    lowest, knee, rest = robot(3).split("mass_kg = 4", 2)
    text = f"{lowest}mass_kg = 4{knee}mass_kg = -4{rest}"
    text = text.replace("lumped_delay_ms = 5", "lumped_delay_ms = 1.5")
    paths = [line.split(": ")[1] for line in load_errors(write_scenario(tmp_path, text))]
    delays = [f"board.{i}.lumped_delay_ms" for i in (0, 2)]
    assert sorted(paths) == sorted([*delays, "board.1.link.mass_kg"])


@pytest.mark.parametrize(("initial_deg", "fallen"), [(59.9, False), (60.1, True), (-60.1, True)])
def test_a_light_body_has_fallen_when_it_leans_by_more_than_60_degrees(
    tmp_path: Path, initial_deg: float, *, fallen: bool
) -> None:
    """At 60° its centre of mass is at half of its upright height, regardless of its mass."""
    path = write_scenario(tmp_path, robot(1, initial_deg=str(initial_deg)))
    if fallen:
        assert [line.split(": ")[1] for line in load_errors(path)] == ["board.0.initial_deg"]
    else:
        load(path, [])


def test_every_unknown_joint_in_links_and_events_is_reported(tmp_path: Path) -> None:
    """This includes the entries after one that fails validation."""
    links = ["j0-j1", "j0-zz", 7, "j1-yy", "j0-j2"]
    joints = ["j1", "zz", 7, "yy", "xx"]
    text = robot(3)
    text += "".join(f"[[link]]\nlink = {json.dumps(link)}\nloss = 0.5\n" for link in links)
    header = '[[event]]\nat_s = 0.1\ndo = "unplug"\n'
    text += "".join(f"{header}joint = {json.dumps(joint)}\n" for joint in joints)
    errors = load_errors(write_scenario(tmp_path, text))
    paths = {".".join(line.split(": ")[1].split(".")[:2]) for line in errors}
    assert sorted(paths) == [f"{kind}.{i}" for kind in ("event", "link") for i in (1, 2, 3, 4)]


@pytest.mark.parametrize(
    ("source", "message"),
    [
        ("papr", "papr: no such scenario; did you mean 'paper'?"),
        ("zzz", "zzz: no such scenario; choose from "),
        ("elsewhere/mine.toml", "elsewhere/mine.toml: no such file"),
    ],
)
def test_a_missing_scenario_gets_a_suggestion(source: str, message: str) -> None:
    (error,) = load_errors(source)
    assert error.startswith(message)


def test_extends_is_relative_to_the_extending_file(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Each file's paths are relative to its own folder, regardless of the working folder."""
    inner, elsewhere = tmp_path / "robots" / "inner", tmp_path / "elsewhere"
    for folder in (inner, elsewhere):
        folder.mkdir(parents=True)
    (tmp_path / "below.toml").write_text('extends = "paper"\n[run]\nseed = 7\n')
    (inner.parent / "mine.toml").write_text('extends = "../below.toml"\n')
    (inner / "more.toml").write_text('extends = "../mine.toml"\n')
    monkeypatch.chdir(elsewhere)
    assert load("../robots/inner/more.toml").run.seed == 7
    assert load(str(inner / "more.toml")).run.seed == 7
    (elsewhere / "far.toml").write_text(f'extends = "{inner}/more.toml"\n')
    assert load("far.toml").run.seed == 7


@pytest.mark.parametrize(
    ("base", "message"),
    [
        ("absent.toml", "{folder}/absent.toml: no such file"),
        ("./", "{folder}: is a folder; expected a TOML file"),
        ("papr", "papr: no such scenario; did you mean 'paper'?"),
    ],
)
def test_a_missing_base_is_reported_with_the_extending_file(
    base: str, message: str, tmp_path: Path
) -> None:
    path = tmp_path / "mine.toml"
    path.write_text(f'extends = "{base}"\n')
    (error,) = load_errors(str(path))
    assert error == f"{path}: extends: {message.format(folder=tmp_path)}"


@pytest.mark.parametrize(
    ("content", "message"),
    [
        (b"[run\n", "invalid TOML: "),
        (b"[run]\nseed = 1\nseed = 2\n", "invalid TOML: "),
        (b"description = '\xff\0'\n", "cannot be read: "),
    ],
)
def test_invalid_toml_gives_a_one_line_error(content: bytes, message: str, tmp_path: Path) -> None:
    path = tmp_path / "mine.toml"
    path.write_bytes(content)
    (error,) = load_errors(str(path))
    assert error.startswith(f"{path}: {message}")


def test_a_byte_order_mark_is_ignored(tmp_path: Path) -> None:
    """Some Windows editors write one at the start of every file."""
    marked = tmp_path / "paper.toml"
    marked.write_bytes(codecs.BOM_UTF8 + (SCENARIOS / "paper.toml").read_bytes())
    assert load(str(marked)) == load("paper")


@pytest.mark.parametrize("encoding", ["utf-16", "utf-32", "cp1252"])
def test_other_encodings_give_the_same_text(encoding: str, tmp_path: Path) -> None:
    path = tmp_path / "mine.toml"
    path.write_text('extends = "paper"\ndescription = "Hüfte 5°"\n', encoding)
    assert load(str(path)).description == "Hüfte 5°"


def test_a_folder_is_rejected_as_a_scenario(tmp_path: Path) -> None:
    folder = tmp_path / "robot.toml"
    folder.mkdir()
    with pytest.raises(ScenarioError, match=r"robot\.toml: is a folder"):
        load(str(folder))


def test_a_file_name_that_is_not_utf8_is_rejected(
    tmp_path: Path,
) -> None:
    path = Path(os.fsdecode(os.fsencode(tmp_path) + b"/\xff.toml"))
    try:
        path.write_bytes((SCENARIOS / "paper.toml").read_bytes())
    except OSError:
        pytest.skip("this file system has no such names")
    with pytest.raises(ScenarioError, match="UTF-8") as caught:
        load(str(path))
    assert str(caught.value).isascii()


@pytest.mark.slow
def test_s3_a_robot_needs_ports_for_all_of_its_boards(tmp_path: Path) -> None:
    path = write_scenario(
        tmp_path, robot(600, "[election]\nenabled = false\n", lumped_delay_ms="600")
    )
    errors = load_errors(path, "rig.base_port=65000")
    assert "--set rig.base_port: j535 would get port 65536" in errors[0]
    assert "base_port" not in load_errors(path, "rig.base_port=64935")[0]


@pytest.mark.parametrize(
    ("setting", "path", "value"),
    [
        ("run.seed=7", ("run", "seed"), 7),
        (" run.seed = 0x10 ", ("run", "seed"), 16),
        ("run.duration_s=2", ("run", "ticks"), 2000),
        ("rig.name=left", ("rig", "name"), "left"),
        ("rig.name='left'", ("rig", "name"), "left"),
        ("description=two = one + one", ("description",), "two = one + one"),
        ("election.enabled=false", ("election", "enabled"), False),
        ("board.1.servo.kp_nm_rad=100", ("board", 1, "servo", "kp_nm_rad"), 100.0),
        ("board.2.link.inertia_kg_m2=2.5", ("board", 2, "link", "inertia_kg_m2"), 2.5),
    ],
)
def test_one_value_is_changed_by_its_path(
    setting: str, path: tuple[str | int, ...], value: object
) -> None:
    node: Any = json.loads(canonical(load("paper", [setting])))
    for key in path:
        node = node[key]
    assert node == value


@pytest.mark.parametrize("setting", ["board.3.imu=true", "run.seed.xyz=1", "description.long=x"])
def test_an_unknown_key_path_gives_a_one_line_error(setting: str) -> None:
    path = setting.partition("=")[0]
    assert load_errors("paper", setting) == [f"--set {setting}: unknown key {path!r}"]


def test_later_settings_win() -> None:
    assert load("paper", ["run.seed=2", "run.seed=3"]).run.seed == 3


def test_resolved_values_are_in_si_and_whole_ticks() -> None:
    scenario = load("paper", ["run.tick_ms=0.5", "board.1.reference_deg=5"])
    run, election, knee = scenario.run, scenario.election, scenario.boards[1]
    assert (run.ticks, run.tick_s) == (20_000, 0.0005)
    assert (election.period_ticks, election.rounds) == (200, 2)
    assert knee.lumped_delay_ticks == 20
    assert knee.initial_rad == radians(-8.0)
    assert knee.reference_rad == radians(5.0)
    # The scenario gives K_i as a ratio to K_p; the servo gets the absolute gain.
    assert knee.servo.ki_nm_rad_s == 0.2 * 220.72
    assert scenario.link_names == ("shank", "thigh", "trunk")


def test_only_non_default_servo_options_change_the_digest() -> None:
    default = load("paper")
    explicit = ["board.1.servo.derivative=controlled-variable", "board.1.servo.delay_line=full"]
    assert load("paper", explicit).digest == default.digest
    for setting in ("derivative=error", "delay_line=empty"):
        assert load("paper", [f"board.1.servo.{setting}"]).digest != default.digest
    knee = load("paper", ["board.1.servo.derivative=error"]).boards[1].servo
    assert (knee.derives_error, knee.starts_empty) == (True, False)


def test_a_segment_is_a_slender_rod_by_default() -> None:
    """The inertia is m l^2 / 12, even if the centre of mass is not in the middle."""
    links = [board.link for board in load("paper", ["board.0.link.com_m=0.1"]).boards]
    expected = [10 * 0.25 / 12, 10 * 0.25 / 12, 30 * 0.25 / 12]
    assert [link.inertia_kg_m2 for link in links] == expected
    explicit = load("paper", ["board.0.link.inertia_kg_m2=0.5"]).boards[0].link
    assert explicit.inertia_kg_m2 == 0.5


def test_the_papers_table_1_is_kept_as_printed() -> None:
    boards = load("paper").boards
    assert [board.joint for board in boards] == ["ankle", "knee", "hip"]
    servos, links = [board.servo for board in boards], [board.link for board in boards]
    assert [servo.kp_nm_rad for servo in servos] == [465.98, 220.72, 73.57]
    assert [servo.kd_nm_s_rad for servo in servos] == [116.49, 16.55, 18.394]
    assert [servo.g_servo for servo in servos] == [1.0, 1.0, 1.0]
    assert [link.mass_kg for link in links] == [10.0, 10.0, 30.0]
    assert [(link.length_m, link.com_m) for link in links] == [(0.5, 0.25)] * 3
    assert [board.lumped_delay_ticks for board in boards] == [10, 10, 10]


def test_s23_the_digest_depends_only_on_the_resolved_content(tmp_path: Path) -> None:
    """The file's path, its formatting and the network addresses do not affect the digest."""
    digest = load("paper").digest
    copied = tmp_path / "paper.toml"
    copied.write_text("# mine\n" + PAPER.replace("= 10.0", "= 10.00"), encoding="utf-8")
    assert load(str(copied)).digest == digest
    assert load("paper", ["rig.base_port=20000", "rig.name=other"]).digest == digest
    assert load("paper", ["run.seed=1", "run.duration_s=10"]).digest == digest
    for setting in ("run.seed=2", "run.duration_s=9.999", "board.2.servo.kp_nm_rad=73.58"):
        assert load("paper", [setting]).digest != digest


@pytest.mark.parametrize("links", [1, 5])
def test_a_body_may_have_any_number_of_segments(links: int, tmp_path: Path) -> None:
    scenario = load(
        write_scenario(tmp_path, robot(links, f"[election]\nrounds = {max(links - 1, 1)}\n"))
    )
    assert scenario.joints == [f"j{i}" for i in range(links)]
    assert scenario.name == "mine"
    assert [board.imu for board in scenario.boards] == [False] * (links - 1) + [True]


@pytest.mark.slow
@pytest.mark.parametrize("name", loadable())
def test_every_built_in_scenario_is_valid_and_has_a_description(name: str) -> None:
    scenario = load(name)
    assert len(scenario.description) > 20
    assert decode(canonical(scenario)) == scenario


@pytest.mark.parametrize(
    ("servo", "gains"),
    [
        ("", (1.0, 0.25, 0.0, "gains")),
        ("kd_s = 0.1\nki_per_s = 0.2\ngravity_weight = 0.8", (1.0, 0.1, 0.2, "gains")),
        ("kp_nm_rad = 60\ngravity_weight = 0.8", (60.0, 15.0, 0.0, "load")),
        ("kp_nm_rad = 60\nkd_nm_s_rad = 3", (60.0, 3.0, 0.0, "nothing")),
        (
            "kp_nm_rad = 60\ngravity_weight = 1\nload_stiffness_nm_rad = 50",
            (60.0, 15.0, 0.0, "nothing"),
        ),
    ],
)
def test_omitted_gains_are_derived_from_the_body(
    servo: str, gains: tuple[float, float, float, str], tmp_path: Path
) -> None:
    link = "link = { name = 'l', mass_kg = 30.0, length_m = 0.5, com_m = 0.25 }"
    head = f"[[board]]\njoint = 'hip'\ncontrols = 'joint-angle'\nimu = true\n{link}\n"
    board = load(
        write_scenario(tmp_path, f"[election]\nrounds = 1\n{head}[board.servo]\n{servo}\n")
    ).boards[0]
    actual = board.servo
    assert (actual.kp_nm_rad, actual.kd_nm_s_rad, actual.ki_nm_rad_s, actual.heard) == gains


@pytest.mark.parametrize("line", ["kd_nm_s_rad = 3", "load_stiffness_nm_rad = 50"])
def test_absolute_gains_require_kp(line: str, tmp_path: Path) -> None:
    text = robot(1, "").replace("kp_nm_rad = 60\nkd_nm_s_rad = 1", line)
    key = line.partition(" ")[0]
    (error,) = load_errors(write_scenario(tmp_path, text))
    assert f"{key} requires kp_nm_rad" in error


def test_a_value_that_is_not_a_number_is_quoted():
    with pytest.raises(ScenarioError, match=r"loss.*'0,2'"):
        load("paper", ["link.loss=0,2"])


@pytest.mark.parametrize(
    ("setting", "is_blamed"), [("every_s=0.2", True), ("at_s=0.2", False), ("link=all", False)]
)
def test_a_check_of_a_table_blames_only_a_setting_of_its_keys(setting, is_blamed, tmp_path):
    event = '{at_s = 0.1, do = "cut", link = "knee-hip", every_s = 0.1}'
    (file := tmp_path / "my.toml").write_text(f'extends = "paper"\nevent = [{event}]\n')
    with pytest.raises(ScenarioError, match="every_s needs count") as caught:
        load(str(file), [f"event.0.{setting}"])
    assert str(caught.value).startswith("--set" if is_blamed else str(file))

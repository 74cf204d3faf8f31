"""Custom controllers named in a scenario: lookup, validation, hashing and execution."""

import json
from pathlib import Path

import pytest
from msgspec.structs import replace

from decmesh.recording.trajectory import Trajectory, trajectory
from decmesh.scenario.load import load
from decmesh.verdict.analysis import RunAnalysis
from protocol.process.exit_codes import ExitCode
from protocol.robot.events import BoardFault
from protocol.robot.scenario import ScenarioError
from protocol.robot.states import FaultCode
from tests.decmesh.cli.recordings import invoke
from tests.decmesh.reference_runs import run_twin
from tests.decmesh.scenario.error_text import without_source
from tests.module_agent.custom_parts import ELECTION, SERVO

SERVO_SOURCE = SERVO.format(body="return -100.0 * seen.error_rad")
RULE_SOURCE = ELECTION.format(body="return Vote(Candidate(now.urgency, self.board), True)")
SHORT = "run.duration_s=0.3"


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """Return a folder with a scenario, a custom servo and a custom election rule."""
    (tmp_path / "mine.toml").write_text('extends = "paper"\n', encoding="utf-8")
    (tmp_path / "my_servo.py").write_text(SERVO_SOURCE, encoding="utf-8")
    (tmp_path / "my_election.py").write_text(RULE_SOURCE, encoding="utf-8")
    return tmp_path


def run_with(folder: Path, *settings: str, lines: str = "") -> Trajectory:
    text = f'{lines}\nextends = "paper"\n'
    (folder / "mine.toml").write_text(text, encoding="utf-8")
    scenario = load(str(folder / "mine.toml"), [*settings, SHORT])
    return trajectory(scenario, *run_twin(scenario))


def load_errors(folder: Path, *settings: str) -> list[str]:
    with pytest.raises(ScenarioError) as caught:
        load(str(folder / "mine.toml"), list(settings))
    return [without_source(line) for line in str(caught.value).splitlines()]


def classes(folder: Path, *settings: str, lines: str = "") -> tuple[list[str | None], str | None]:
    """Return the class references of the boards' servos and of the election rule."""
    text = f'extends = "paper"\n{lines}\n'
    (folder / "mine.toml").write_text(text, encoding="utf-8")
    scenario = load(str(folder / "mine.toml"), list(settings))
    *servos, rule = [
        None if custom is None else custom.reference
        for custom in (*(board.controller for board in scenario.boards), scenario.election.rule)
    ]
    return servos, rule


# --- Naming a class ------------------------------------------------------------------------------


@pytest.mark.parametrize(
    "inherited",
    [
        'controller = "my_servo:Mine"',
        'controller = {ankle = "my_servo:Mine", knee = "my_servo:Mine", hip = "my_servo:Mine"}',
        'board."*".controller = "my_servo:Mine"',
    ],
)
def test_false_removes_an_inherited_controller_and_its_parameters(folder, inherited):
    classes(folder, lines=inherited)
    base = 'extends = "mine.toml"\nboard.knee.params = {gain = 1}'
    (folder / "base.toml").write_text(base)
    (folder / "test.toml").write_text('extends = "base.toml"\nboard.knee.controller = false')
    boards = load(str(folder / "test.toml")).boards
    servos = [board.controller and board.controller.reference for board in boards]
    assert servos == ["my_servo:Mine", None, "my_servo:Mine"]


SERVO_CLASS, RULE_CLASS = "my_servo:Mine", "my_election:Mine"


def test_the_built_in_classes_are_the_default() -> None:
    scenario = load("paper")
    assert [board.controller for board in scenario.boards] == [None] * 3
    assert scenario.election.rule is None
    assert scenario.rig.sources == {}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("lines", "servos"),
    [
        (f'controller = "{SERVO_CLASS}"', [SERVO_CLASS] * 3),
        (f'[controller]\nhip = "{SERVO_CLASS}"', [None, None, SERVO_CLASS]),
        (
            f'controller = {{ankle = "{SERVO_CLASS}", knee = "{SERVO_CLASS}"}}',
            [SERVO_CLASS, SERVO_CLASS, None],
        ),
    ],
)
def test_a_servo_applies_to_all_boards_or_to_named_joints(
    folder: Path, lines: str, servos: list[str | None]
) -> None:
    assert classes(folder, lines=lines) == (servos, None)


@pytest.mark.slow
def test_a_board_controller_overrides_the_shared_one(folder: Path) -> None:
    (folder / "other.py").write_text(SERVO_SOURCE, encoding="utf-8")
    references = classes(
        folder, "board.1.controller=other:Mine", lines=f'controller = "{SERVO_CLASS}"'
    )
    assert references == ([SERVO_CLASS, "other:Mine", SERVO_CLASS], None)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("lines", "settings"),
    [
        (f'election = "{RULE_CLASS}"', ()),
        (f'[election]\nrule = "{RULE_CLASS}"', ()),
        ("", (f"election={RULE_CLASS}",)),
        ("", (f"election.rule={RULE_CLASS}",)),
    ],
)
def test_an_election_rule_can_be_set_by_key_or_shorthand(
    folder: Path, lines: str, settings: tuple[str, ...]
) -> None:
    """The shorthand keeps the table's other keys, including those of a base file."""
    (folder / "slow.toml").write_text('extends = "paper"\n[election]\nperiod_s = 0.2\n')
    (folder / "mine.toml").write_text(f'extends = "{folder}/slow.toml"\n{lines}\n')
    election = load(str(folder / "mine.toml"), list(settings)).election
    assert election.rule is not None
    assert election.rule.reference == RULE_CLASS
    assert election.period_ticks == 200


@pytest.mark.slow
def test_a_file_is_found_beside_the_scenario_that_names_it(folder: Path) -> None:
    """This also holds if a scenario in another folder extends it."""
    (folder / "mine.toml").write_text(f'controller = "{SERVO_CLASS}"\nextends = "paper"\n')
    elsewhere = folder / "elsewhere"
    elsewhere.mkdir()
    (elsewhere / "more.toml").write_text(f'extends = "{folder}/mine.toml"\n')
    scenario = load(str(elsewhere / "more.toml"))
    assert scenario.rig.sources == {"my_servo": str(folder / "my_servo.py")}


@pytest.mark.slow
def test_a_file_is_found_in_the_working_folder_or_on_the_python_path(
    folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(folder)
    assert load("paper", [f"controller={SERVO_CLASS}"]).rig.sources == {
        "my_servo": str(folder / "my_servo.py")
    }
    sources = load("paper", ["controller=module_agent.firmware.control.servo:Servo"]).rig.sources
    assert sources["module_agent.firmware.control.servo"].endswith(
        "module_agent/firmware/control/servo.py"
    )


@pytest.mark.slow
def test_a_module_may_be_in_a_package(folder: Path) -> None:
    package = folder / "laws"
    package.mkdir()
    (package / "__init__.py").touch()
    (package / "gains.py").write_text("GAIN = 5.0\n")
    text = f"from .gains import GAIN\n{SERVO.format(body='return GAIN')}"
    (package / "constant.py").write_text(text)
    torques = run_with(folder, lines='controller = {hip = "laws.constant:Mine"}').torques_nm
    assert (torques[:, 2] == 5.0).all()


# --- Errors --------------------------------------------------------------------------------------


@pytest.mark.slow
def test_all_errors_are_reported_together_with_their_keys(folder: Path) -> None:
    errors = load_errors(
        folder,
        "controller=nowhere:Mine",
        "board.0.controller=my_servo:Thine",
        "board.1.controller=my_election:Mine",
        "board.2.controller=nonsense",
        "election.rule=my_servo:Mine",
        "run.duration_s=-1",
    )
    assert [line.partition(": ")[0] for line in sorted(errors)] == [
        "board.0.controller",
        "board.1.controller",
        "board.2.controller",
        "controller",
        "election.rule",
        "run.duration_s",
    ]
    text = "\n".join(errors)
    assert f"nowhere.py not found in {folder}" in text
    assert "my_servo.py has no class Thine" in text
    assert "my_election:Mine: has no method torque_nm(seen)" in text
    assert "'nonsense'" in text
    assert "my_servo:Mine: has no method vote(now)" in text


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("class Mine: pass", "has no method torque_nm(seen)"),
        ("Mine = 3", "has no class Mine"),
        (SERVO_SOURCE.replace("(self, config)", "(self)"), "constructor"),
        (SERVO_SOURCE.replace("(self, config)", "(self, *, config)"), "constructor"),
        (SERVO_SOURCE.replace("(self, seen)", "(self)"), "torque_nm must take one argument, seen"),
        (
            SERVO_SOURCE.replace("(self, seen)", "(self, a, b)"),
            "torque_nm must take one argument, seen",
        ),
        ("def torque_nm(:", "SyntaxError: invalid syntax (my_servo.py:1)"),
        ("import no_such_library", "ModuleNotFoundError: No module named 'no_such_library'"),
        ("x = 1 / 0", "ZeroDivisionError: division by zero (my_servo.py:1 in <module>: x = 1 / 0)"),
        ("raise SystemExit(7)", "SystemExit: 7"),
    ],
)
def test_an_unusable_class_is_rejected_with_the_reason(
    folder: Path, text: str, message: str
) -> None:
    (folder / "my_servo.py").write_text(text, encoding="utf-8")
    (error,) = load_errors(folder, f"board.0.controller={SERVO_CLASS}")
    assert error.startswith("board.0.controller: ")
    assert message in error


@pytest.mark.slow
def test_any_compatible_signature_is_accepted(folder: Path) -> None:
    """Default arguments, `*args` and inherited methods are all accepted."""
    text = "class Law:\n    def __init__(self, *things): pass\n"
    text += "    def torque_nm(self, seen, gain=2.0): return 0.0\nclass Mine(Law): pass\n"
    (folder / "my_servo.py").write_text(text, encoding="utf-8")
    scenario = load(str(folder / "mine.toml"), [f"controller={SERVO_CLASS}"])
    assert {str(board.controller and board.controller.reference) for board in scenario.boards} == {
        SERVO_CLASS
    }


@pytest.mark.slow
def test_an_unknown_joint_or_a_wrong_type_is_rejected(folder: Path) -> None:
    assert load_errors(folder, f"controller.elbow={SERVO_CLASS}") == [
        "controller.elbow: unknown joint; choose from ankle, knee, hip"
    ]
    (error,) = load_errors(folder, "controller=3")
    assert error.startswith("controller: must be a class, such as my_module:MyServo, or a table")


@pytest.mark.slow
def test_output_of_an_imported_file_goes_to_standard_error(
    folder: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    """Standard output is reserved for results that other programs parse."""
    (folder / "my_servo.py").write_text(f"print('loaded')\n{SERVO_SOURCE}", encoding="utf-8")
    load(str(folder / "mine.toml"), [f"controller={SERVO_CLASS}"])
    captured = capsys.readouterr()
    assert (captured.out, captured.err) == ("", "loaded\n")


# --- Digest --------------------------------------------------------------------------------------


@pytest.mark.slow
def test_the_digest_covers_the_content_of_a_file_but_not_its_path(folder: Path) -> None:
    """Processes with different files then reject each other, on any machine."""
    settings = [f"controller={SERVO_CLASS}"]
    digest = load(str(folder / "mine.toml"), settings).digest
    assert digest == load(str(folder / "mine.toml"), settings).digest
    assert digest != load(str(folder / "mine.toml")).digest
    elsewhere = folder / "elsewhere"
    elsewhere.mkdir()
    for name in ("mine.toml", "my_servo.py"):
        (elsewhere / name).write_bytes((folder / name).read_bytes())
    assert digest == load(str(elsewhere / "mine.toml"), settings).digest
    (elsewhere / "my_servo.py").write_text(f"{SERVO_SOURCE}\n")
    assert digest != load(str(elsewhere / "mine.toml"), settings).digest


@pytest.mark.slow
def test_an_in_process_run_rejects_a_changed_controller_file(folder: Path) -> None:
    scenario = load(str(folder / "mine.toml"), [f"controller={SERVO_CLASS}"])
    ankle, *others = scenario.boards
    assert ankle.controller is not None
    other = replace(ankle, controller=replace(ankle.controller, sha256="0" * 64))
    with pytest.raises(ScenarioError, match=r"my_servo\.py: has changed since"):
        run_twin(replace(scenario, boards=(other, *others)))


# --- Runs ----------------------------------------------------------------------------------------


@pytest.mark.slow
def test_built_in_classes_loaded_as_custom_give_the_same_motion(folder: Path) -> None:
    built_in = run_with(folder)
    custom = run_with(
        folder,
        "controller=module_agent.firmware.control.servo:Servo",
        "election=module_agent.firmware.election.max_consensus:MaxConsensus",
    )
    assert custom.state_sha256 == built_in.state_sha256
    assert custom.scenario != built_in.scenario


@pytest.mark.slow
def test_a_controller_fault_appears_in_the_events_and_the_summary(folder: Path) -> None:
    text = SERVO.format(body="return 1.0 / (seen.tick - 123)")
    (folder / "my_servo.py").write_text(text, encoding="utf-8")
    run = run_with(folder, lines=f'controller = {{knee = "{SERVO_CLASS}"}}')
    with pytest.raises(ZeroDivisionError) as division:  # Its text depends on the Python.
        _ = 1.0 / 0
    error = division.exconly()
    location = "my_servo.py:7 in torque_nm: return 1.0 / (seen.tick - 123)"
    events = [(tick, event) for tick, event in run.events if isinstance(event, BoardFault)]
    assert events == [(123, BoardFault(1, FaultCode.CONTROLLER_RAISED, f"{error}\n{location}"))]
    result = RunAnalysis(run).summary
    assert (run.ending, result["ending"]) == ("complete", "fell"), "the limp knee is folding"
    assert result["faults"] == [
        {"joint": "knee", "tick": 123, "code": 1, "text": f"{error}\n{location}"}
    ]
    assert not run.torques_nm[123:, 1].any(), "the knee is no longer driven"
    assert run.torques_nm[123:, [0, 2]].any(axis=0).all(), "the other boards keep driving"
    assert (
        run.state_sha256
        == run_with(folder, lines=f'controller = {{knee = "{SERVO_CLASS}"}}').state_sha256
    )


@pytest.mark.slow
def test_check_reports_its_imports_and_no_import_skips_them(folder: Path) -> None:
    (folder / "my_servo.py").write_text(f"{SERVO_SOURCE}\nraise SystemExit('executed')\n")
    file = folder / "mine.toml"
    file.write_text(f'extends = "paper"\ncontroller = "{SERVO_CLASS}"\n', encoding="utf-8")
    line = f"importing {folder / 'my_servo.py'}, which executes it; use --no-import to skip this\n"
    with pytest.raises(ScenarioError, match="SystemExit: executed"):
        invoke("check", file)
    result = invoke("check", file, "--no-import")
    assert (result.exit_code, result.stderr) == (ExitCode.OK, "")
    (folder / "my_servo.py").write_text(SERVO_SOURCE)
    result = invoke("check", file)
    assert (result.exit_code, result.stderr.replace("\n", "")) == (
        ExitCode.OK,
        line.replace("\n", ""),
    )
    assert json.loads(invoke("check", file, "--json").stdout)["imported"] == [
        str(folder / "my_servo.py")
    ]

"""No command or call of the Python API destroys a user's file by writing its own output.

Every command and public callable is either in `WRITERS` or declared to write nothing.
"""

import inspect
import shlex
import shutil
from collections.abc import Callable
from functools import cached_property
from pathlib import Path
from typing import NamedTuple

import pytest

import decmesh as api
from decmesh.cli.command_table import LazyCommands
from decmesh.tolerance.finding_folder import FindingFolder
from decmesh.user_files.atomic_file import atomic_text, write_all
from decmesh.user_files.kept_files import MANIFEST
from tests.commands import decmesh

MINE = b"# three weeks of trials\n"
ROBOT = 'extends = "paper"\nrun = { duration_s = 0.1, tick_ms = 5 }\n'
FALL = """extends = "paper"
event = [{ at_s = 0.01, do = "unplug", joint = "knee" }]
run = { duration_s = 3, tick_ms = 5 }
"""
RULE = """from decmesh import Candidate, Vote

class Rule:
    def __init__(self, config):
        self.best = self.own = Candidate(0.0, config.index)

    def vote(self, now):
        if now.number == 0:
            self.best = self.own = Candidate(now.urgency, self.own.board)
        self.best = max([self.best, *now.heard])
        return Vote(self.best, enabled=self.best == self.own)
"""
ONE_PANEL = "--measure energy_j"
"""The panels of a study's figure take longer than its runs."""
URDF = Path(api.__file__).parents[2] / "deploy/examples/small.urdf"


class Rejects(NamedTuple):
    """A writer that must leave the user's `file` in place, and name it or its folder."""

    action: str | Callable[[], object]
    file: str


class Repeats(NamedTuple):
    """A writer that is repeated after the user has edited all that it wrote to `folder`."""

    action: str | Callable[[], object]
    folder: str = "out"


def sweep(command):
    return Repeats(f"{command} --workers 1 --out out")


SWEEP = {"out": "out", "workers": 1}
WRITERS = {
    "run": Rejects("run robot.toml --twin --report --out out", "out/report.html"),
    "run --junit": Rejects("run robot.toml --twin --junit robot.toml", "robot.toml"),
    "plant": Rejects("plant robot.toml --out out", "out/summary.json"),
    "plant --spool": Rejects("plant robot.toml --spool mine.spool", "mine.spool"),
    "plant --junit": Rejects("plant robot.toml --junit law.py", "law.py"),
    "paper": Rejects("paper --twin --out out", "out/original/summary.json"),
    "measure te": sweep("measure te --values 0.05 --set run.duration_s=0.5"),
    "measure consensus": sweep("measure consensus --boards 3 --loss 0 --epochs 5"),
    "measure consensus --exact": Rejects("measure consensus --exact --out out", "out/exact.csv"),
    "measure posture": Rejects("measure posture tilt --out out", "out/posture.csv"),
    "study SCENARIO": sweep(f"study robot.toml --seeds 2 {ONE_PANEL}"),
    "study SCENARIO --junit": Rejects("study robot.toml --seeds 2 --junit law.py", "law.py"),
    "study loss": Rejects("study loss --out out", "out/runs.csv"),
    "study readings": Rejects("study readings --out out", "out/readings.csv"),
    "study posture": Rejects("study posture translation --out out", "out/runs.csv"),
    "test": sweep("test robot.toml"),
    "test --junit": Rejects("test robot.toml --junit law.py", "law.py"),
    "stress": sweep("stress robot.toml --tolerate cut=5ms"),
    "stress --junit": Rejects("stress robot.toml --junit law.py", "law.py"),
    "conform --junit": Rejects("conform 'board {board}' --junit law.py", "law.py"),
    "explain": Repeats("explain fall.toml --runs 2", "runs"),
    "explain --out": Rejects("explain fall.toml --out fall.toml", "fall.toml"),
    "new": Rejects("new --mass 80 --height 1.8 --out robot.toml", "robot.toml"),
    "new --tests": Repeats("new --tests rule.toml --out out"),
    "import": Rejects(f"import {shlex.quote(str(URDF))} --out robot.toml", "robot.toml"),
    "tune": Rejects("tune robot.toml --out robot.toml", "robot.toml"),
    "firmware": Repeats("firmware --core cortex-m4f --out out"),
    "firmware --template": Rejects("firmware out --template minimal", "out/robot.toml"),
    "report": Repeats("report run --out out"),
    "export": Repeats("export run --out out"),
    "export --to candump": Repeats("export can --to candump --out out"),
    "export --to npz": Repeats("export run --to npz", "run"),
    "save": Rejects("save run --out robot.toml", "robot.toml"),
    "recover": Repeats("recover loose/first.mcap", "loose"),
    "recover --out": Rejects("recover run --out out", "out/summary.json"),
    "keys": Rejects("keys robot.toml --to out", "out/plant.key"),
    "deploy": Rejects("deploy paper --to out", "out/compose.yaml"),
    "decmesh.study": Repeats(lambda: api.study("robot.toml", seeds=2, **SWEEP)),
    "decmesh.test": Repeats(lambda: api.test("robot.toml", **SWEEP)),
    "decmesh.stress": Repeats(lambda: api.stress("robot.toml", tolerate="cut=5ms", **SWEEP)),
    "decmesh.measure_consensus": Repeats(
        lambda: api.measure_consensus(boards=3, loss=0, epochs=5, **SWEEP)
    ),
    "Result.save": Rejects(lambda: api.load("run").save("out"), "out/summary.json"),
    "Scenario.save": Rejects(lambda: api.Scenario("rule.toml").save("robot.toml"), "robot.toml"),
}
"""Keys are names, with the option that makes the case. A study that is too long to be repeated
here resumes its folder through the same `open_sweep` as the short ones."""
WRITES_NOTHING = """
    board status pause resume step pace stop cut heal loss delay cable-loss unplug plug sensor motor
    push reference tilt translate wrench load unload swap scenarios check log live top replay doctor
    help decmesh.connect decmesh.load decmesh.record decmesh.run
    Connection.command Connection.status Controller.torque_nm ElectionRule.vote Result.figure
    Result.require Robot.do Robot.fork Robot.plug Robot.push Robot.result Robot.step Robot.unplug
    Scenario.changed Scenario.check Scenario.resolved StressResult.as_json Table.column Table.select
    TestResult.as_json
"""
"""They write at most to the cache and to temporary folders. The live page saves by a download."""


def public_names():
    for name, command in LazyCommands().items():
        yield from [f"{name} {each}" for each in getattr(command, "commands", ())] or [name]
    for name in api.__all__:
        if not inspect.isclass(value := getattr(api, name)):
            yield f"decmesh.{name}"
            continue
        for member, method in inspect.getmembers(value, inspect.isroutine):
            if isinstance(method, cached_property):  # `inspect` takes it for a method.
                continue
            module = getattr(method, "__module__", None) or ""
            if not member.startswith("_") and module.startswith(("decmesh", "protocol", "module_")):
                yield f"{name}.{member}"


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    folder = tmp_path_factory.mktemp("project")
    rule = 'extends = "robot.toml"\nelection = "kept_rule:Rule"\n'
    texts = {"robot.toml": ROBOT, "fall.toml": FALL, "kept_rule.py": RULE, "rule.toml": rule}
    write_all({folder / name: text for name, text in texts.items()})
    run = api.run(folder / "robot.toml").save(folder / "run")
    api.run(api.Scenario("can-fd", {"run.duration_s": 0.05})).save(folder / "can")
    (folder / "loose").mkdir()
    shutil.copy(run / "run.mcap", folder / "loose" / "first.mcap")
    return folder


@pytest.fixture
def folder(project, tmp_path, monkeypatch):
    shutil.copytree(project, tmp_path, dirs_exist_ok=True)
    monkeypatch.chdir(tmp_path)
    return tmp_path


def error_of(action):
    """Run a command line or a call, and return its error message if it fails."""
    if isinstance(action, str):
        done = decmesh(*shlex.split(action), cwd=Path.cwd())
        return done.stderr if done.returncode else None
    try:
        action()
    except (FileExistsError, api.ScenarioError) as error:
        return str(error)
    return None


def contents(folder):
    return {file: file.read_bytes() for file in Path(folder).rglob("*") if file.is_file()}


def edit(file):
    file.parent.mkdir(parents=True, exist_ok=True)
    with file.open("ab") as stream:
        stream.write(MINE)
    return file.read_bytes()


@pytest.mark.slow
def test_every_command_and_call_is_listed():
    writers = {name.partition(" --")[0] for name in WRITERS}
    assert sorted([*writers, *WRITES_NOTHING.split()]) == sorted(public_names())


@pytest.mark.slow
@pytest.mark.usefixtures("folder")
@pytest.mark.parametrize("name", WRITERS)
def test_a_users_file_survives(name):
    case = WRITERS[name]
    if name == "firmware" and not shutil.which("arm-none-eabi-gcc"):
        pytest.skip("needs the cross-compiler")
    if isinstance(case, Rejects):
        content = edit(file := Path(case.file))
        assert file.parts[0] in (error_of(case.action) or "")
        assert file.read_bytes() == content
        return
    before = contents(case.folder)
    assert error_of(case.action) is None
    written = contents(case.folder).keys() - before.keys()
    # Journals are only appended to.
    edited = [edit(file) for file in written if file.name != MANIFEST and file.suffix != ".jsonl"]
    assert edited
    assert error_of(case.action) is None
    assert set(edited) <= set(contents(case.folder).values())


@pytest.mark.slow
@pytest.mark.usefixtures("folder")
@pytest.mark.parametrize(
    "command", ["export run --end", f"study robot.toml {ONE_PANEL} --workers 1 --seeds"]
)
def test_unedited_results_are_replaced_without_a_copy(command):
    for value in ("0.05", "0.1") if command.startswith("export") else ("2", "3"):
        assert error_of(f"{command} {value} --out out") is None
    assert not list(Path("out").glob("*.kept-*"))


@pytest.mark.slow
@pytest.mark.usefixtures("folder")
def test_a_new_file_of_the_user_survives_in_a_run_folder():
    assert error_of("run paper --twin --duration 0.1 --out fresh") is None
    Path("fresh/events.csv").write_text("mine")
    assert error_of("export fresh") is None
    assert Path("fresh/events.kept-1.csv").read_text() == "mine"


@pytest.mark.slow
@pytest.mark.usefixtures("folder")
@pytest.mark.parametrize(("command", "name"), [("export", "events.csv"), ("report", "report.html")])
def test_an_edit_survives_in_a_run_folder_without_its_manifest(command, name):
    assert error_of(f"{command} run") is None
    Path("run", MANIFEST).unlink()
    edited = edit(Path("run", name))
    for _ in range(2):
        assert error_of(f"{command} run") is None
        assert [file.read_bytes() for file in Path("run").glob("*.kept-*")] == [edited]


@pytest.mark.slow
@pytest.mark.usefixtures("folder")
@pytest.mark.parametrize("ending", [b"\n", b"\r\n"])
def test_converted_line_endings_are_no_edit(ending):
    for end_s in ("0.05", "0.1"):
        assert error_of(f"export run --end {end_s} --out out") is None
        for file in Path("out").iterdir():
            convert(file, ending)
    assert not list(Path("out").glob("*.kept-*"))


def convert(file, ending):
    file.write_bytes(b"".join(line + ending for line in file.read_bytes().splitlines()))


def test_a_finding_with_converted_line_endings_is_replaced(tmp_path):
    convert(finding := FindingFolder(tmp_path).write("loss", ROBOT), b"\r\n")
    FindingFolder(tmp_path)
    assert not finding.exists()


@pytest.mark.parametrize("ending", [b"\n", b"\r\n"])
def test_an_unedited_scenario_is_saved_again_without_another_file(tmp_path, ending):
    (file := tmp_path / "tuned.toml").touch()
    for seed in (2, 3):
        convert(api.Scenario("paper", {"run.seed": seed}).save(file), ending)
    assert list(tmp_path.iterdir()) == [file]
    assert api.Scenario(file)["run.seed"] == 3


@pytest.mark.parametrize("origin", ["written", "edited", "renamed"])
def test_saving_a_scenario_keeps_the_users_file(tmp_path, origin):
    file = tmp_path / "tuned.toml"
    if origin == "edited":
        api.Scenario("paper").save(file)
    if origin == "renamed":
        api.Scenario("paper").save(tmp_path / "best.toml").rename(file)
    mine = file.read_bytes() if origin == "renamed" else edit(file)
    with pytest.warns(UserWarning, match=r"tuned\.toml as tuned\.kept-1\.toml"):
        api.Scenario("paper", {"run.seed": 3}).save(file)
    assert sorted(each.name for each in tmp_path.iterdir()) == ["tuned.kept-1.toml", file.name]
    assert (tmp_path / "tuned.kept-1.toml").read_bytes() == mine
    assert api.Scenario(file)["run.seed"] == 3


def test_two_writers_of_one_file_do_not_mix_their_text(tmp_path):
    table = tmp_path / "ticks.csv"
    with atomic_text(table) as first:
        print("first", end="", file=first, flush=True)
        with atomic_text(table) as second:
            second.write("second")
        assert table.read_text() == "second"
        first.write(" table")
    assert contents(tmp_path) == {table: b"first table"}


def test_the_temporary_file_of_a_killed_writer_is_used_again(tmp_path):
    (tmp_path / "ticks.csv.unfinished").write_text("the start of a long table")
    with atomic_text(tmp_path / "ticks.csv") as file:
        file.write("short")
    assert contents(tmp_path) == {tmp_path / "ticks.csv": b"short"}


def test_a_saved_scenario_replaces_no_source_file(tmp_path):
    (law := tmp_path / "law.py").write_text("mine")
    with pytest.raises(api.ScenarioError, match=r"law\.py exists"):
        api.Scenario("paper").save(law)
    assert law.read_text() == "mine"


@pytest.mark.slow
@pytest.mark.usefixtures("folder")
def test_a_study_of_its_own_best_scenario_keeps_that_file():
    options = "--vary link.loss=0:0.1 --optimise leader_p50_ms --samples 4 --workers 1 --out out"
    assert error_of(f"study robot.toml {options}") is None
    best = Path("out/best.toml").read_bytes()
    assert error_of(f"study out/best.toml {options}") is None
    assert Path("out/best.toml").read_bytes() == best
    api.Scenario("out/best.2.toml").resolved()


def test_no_file_of_a_set_appears_unless_all_can_be_written(tmp_path):
    (tmp_path / "blocked").touch()
    with pytest.raises(FileExistsError):
        write_all({tmp_path / "first.toml": "", tmp_path / "blocked" / "second.toml": ""})
    assert [file.name for file in tmp_path.iterdir()] == ["blocked"]

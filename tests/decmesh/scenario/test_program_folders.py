"""A JSON program is found from the file that states it, and from every file that decmesh writes."""

import shutil
from pathlib import Path

import pytest

import decmesh
from decmesh.scenario.load import load
from decmesh.scenario.reading import tree_of
from decmesh.scenario.writing import scenario_text
from module_agent.firmware.config import ProgramSource, board_config
from protocol.robot.scenario import ScenarioError
from tests.module_agent.custom.programs import AGENT, AS_RULE, COMMAND, ON_KNEE, project

KNEE = "board.knee.controller=program:Program"


@pytest.fixture(autouse=True)
def _in_another_folder(tmp_path, monkeypatch):
    (tmp_path / "elsewhere").mkdir()
    monkeypatch.chdir(tmp_path / "elsewhere")


def folder_of(file, *settings, joint="knee", role="controller"):
    return getattr(board_config(load(str(file), list(settings)), joint), role).folder


def test_each_command_runs_beside_the_file_that_states_it(tmp_path: Path):
    base, child = tmp_path / "base", tmp_path / ("long" * 30)
    project(base, ON_KNEE + AS_RULE)
    tables = "[board.knee]\nparams.kp = 1" + ON_KNEE.replace("knee", "hip")
    file = project(child, tables, "../base/robot.toml")
    assert folder_of(file) == folder_of(file, role="rule") == base
    assert folder_of(file, joint="hip") == child
    assert folder_of(file, "board.knee.params.command=cat") == base


def test_the_folder_is_not_in_the_digest(tmp_path: Path):
    first = project(tmp_path / "a")
    second = project(tmp_path / "b", ON_KNEE.replace(" }", ', folder = "../a" }'))
    third = project(tmp_path / "c")
    assert folder_of(second) == first.parent
    assert len({load(str(file)).digest for file in (first, second, third)}) == 1


def test_a_command_from_a_setting_prefers_the_folder_of_the_scenario(tmp_path: Path):
    file, command = project(tmp_path / "a", ""), f'board.knee.params.command="{COMMAND}"'
    shutil.copy(AGENT, Path.cwd())
    assert folder_of(file, KNEE, command) == file.parent
    assert folder_of("paper", KNEE, command) == Path.cwd()
    (file.parent / "agent.py").unlink()
    assert folder_of(file, KNEE, command) == Path.cwd()


def test_a_scenario_needs_no_built_in_base(tmp_path: Path):
    file = project(tmp_path / "a")
    file.write_text(scenario_text(tree_of(str(file)), None, file.parent))
    assert "extends" not in file.read_text()
    assert folder_of(file) == file.parent


@pytest.mark.parametrize(
    "settings",
    [
        [],
        ["board.knee.params.kp=1"],
        ["board.knee.params.command=cat"],
        ["board.knee.params={command='cat'}"],
        ["election=program:Program", "election.params.command=cat"],
    ],
)
def test_a_written_file_finds_the_program_after_a_move(tmp_path: Path, settings):
    file, folder = project(tmp_path / "a"), tmp_path / "a" / "findings"
    folder.mkdir()
    text = scenario_text(tree_of(str(file), settings), file, folder)
    (folder / "one.toml").write_text(text)
    moved = file.parent.rename(tmp_path / "moved")
    sources = load(str(moved / "findings/one.toml")).rig.sources
    assert {Path(path).parent for path in sources.values()} == {moved}


def test_a_saved_scenario_keeps_a_program_in_the_working_folder(tmp_path: Path):
    changes = {"board.knee.controller": "program:Program", "board.knee.params.command": "cat"}
    assert folder_of(decmesh.Scenario("paper", changes).save(tmp_path / "x.toml")) == Path.cwd()


@pytest.mark.slow
@pytest.mark.parametrize("place", ["a", "elsewhere"])
def test_a_module_of_the_user_keeps_its_name_and_parameters(tmp_path: Path, place):
    file = project(tmp_path / "a")
    (tmp_path / place / "program.py").write_text(
        "class Program:\n"
        "    def __init__(self, config, command): pass\n"
        "    def torque_nm(self, seen): return 0.0\n"
    )
    config = board_config(load(str(file)), "knee")
    assert not isinstance(config.controller, ProgramSource)
    assert config.controller_params == {"command": COMMAND}
    assert decmesh.Scenario(file)["board.knee.params"] == {"command": COMMAND}


@pytest.mark.slow
def test_a_script_that_loads_its_own_scenario_is_imported_once(tmp_path: Path):
    file = project(tmp_path / "a")
    (file.parent / "program.py").write_text(
        "import decmesh, os\n"
        "with open('depth', 'a') as depth: depth.write('x')\n"
        f"if os.path.getsize('depth') < 3: decmesh.run({str(file)!r})\n"
    )
    with pytest.raises(decmesh.ScenarioError, match=r"program\.py.*rename.*__main__") as error:
        load(str(file))
    assert "\n" not in str(error.value)
    assert Path("depth").read_text() == "x"


@pytest.mark.parametrize(
    ("params", "text"),
    [
        ("{}", "params.command"),
        ("{command=1}", "got 1"),
        ("{command=' '}", "params.command"),
        ("""{command="cat 'x"}""", "quotation"),
        ('{command="cat \\u0000"}', "NUL"),
        ("{command='no-such-interpreter agent.py'}", "no-such-interpreter is not in PATH"),
        ("{command='agent.py'}", "write ./agent.py"),
        ("{command='GAIN=2 cat'}", "put env"),
        ("{command='LIB=/a/b cat'}", "put env"),
        ("{command='./agent.py'}", "chmod"),
        ("{command='build/agent'}", "build/agent not found"),
        ("{command='sh start.sh'}", "start.sh not found"),
        ("{command='{python} missing.py'}", "missing.py not found"),
        ("{command='cat', folder='nowhere'}", "nowhere is not a folder"),
        ("{command='cat', folder=1}", "invalid folder"),
        ("{command='cat 2> log'}", "> needs a shell; write sh -c 'cat 2> log'"),
        ("""{command="cat 'a'&&cat"}""", "&& needs a shell"),
        ("{command='cat $(ls)'}", "needs a shell"),
    ],
)
def test_a_command_that_cannot_start_is_one_line(tmp_path: Path, params, text):
    file = project(tmp_path, f'[board.knee]\ncontroller = "program:Program"\nparams = {params}')
    with pytest.raises(ScenarioError, match=text) as error:
        load(str(file))
    assert len(str(error.value).splitlines()) == 1


@pytest.mark.parametrize("command", ["sh -c 'cat 2> log'", r'cat "a\"|b"', r"cat a\;b"])
def test_a_quoted_operator_is_an_argument(tmp_path: Path, command):
    assert folder_of(project(tmp_path), f"board.knee.params.command='''{command} '''") == tmp_path


@pytest.mark.parametrize(
    ("line", "text"),
    [
        ('command = "node agent.js"', 'JSON program needs controller = "program:Program"'),
        ('params.command = "node agent.js"', "set board.knee.controller"),
    ],
)
def test_a_misplaced_command_names_the_right_key(tmp_path: Path, line, text):
    with pytest.raises(ScenarioError, match=text):
        load(str(project(tmp_path, f"[board.knee]\n{line}")))


def test_an_agent_with_the_name_of_the_adapter_is_not_imported(tmp_path: Path):
    file = project(tmp_path, ON_KNEE.replace("agent.py", "program.py"))
    (tmp_path / "agent.py").rename(tmp_path / "program.py")
    with pytest.raises(ScenarioError, match="rename"):
        load(str(file))


def test_a_rule_is_rejected_in_realtime(tmp_path: Path):
    with pytest.raises(ScenarioError, match=r"election\.rule: a JSON program.*realtime"):
        load(str(project(tmp_path, AS_RULE)), ["run.mode=realtime"])

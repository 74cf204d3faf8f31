"""`decmesh test` with external programs, and the built-in board that is started in their place."""

import json
import re
import shlex
import sys

import pytest

import decmesh as api
from decmesh.acceptance import process_run
from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh
from tests.system.external_boards import BUILT_IN
from tests.system.launch.test_plant_command import rig, start_plant  # noqa: F401 - a fixture
from tests.system.rig import TIMEOUT_S, eventually, output_of

pytestmark = pytest.mark.slow

FOLLOWED = re.compile(r"(?<=followed up for )\d+")
# The long tick keeps the 20 s of a follow-up short.
SHORT = {"run.duration_s": 1, "run.tick_ms": 5, "require": ["energy_j <= 40", "fell == 0"]}


@pytest.mark.parametrize(
    ("event", "status"),
    [
        ({"at_s": 0.9, "do": "cut", "link": "knee-hip", "duration_s": 0.2}, "pass"),
        ({"at_s": 0.9, "do": "unplug", "joint": "knee"}, "fail"),
        ({"at_s": 0.1, "do": "push", "segment": "trunk", "force_n": 3e3, "duration_s": 1}, "fail"),
    ],
)
def test_the_built_in_board_as_a_program_gets_the_in_process_result(tmp_path, event, status):
    settings = {**SHORT, "event": [event]}
    expected = api.test("paper", set=settings, out=tmp_path / "a", workers=1)
    result = api.test("paper", set={**settings, "board.hip.command": BUILT_IN}, out=tmp_path / "b")
    assert result.status == status
    for check, reference in zip(result.checks, expected.checks, strict=True):
        # The follow-up of a program ends as soon as its sway does not grow.
        message = FOLLOWED.sub("", check.message).replace(" in processes", "")
        assert message == FOLLOWED.sub("", reference.message)
        assert (check.status, check.reasons) == (reference.status, reference.reasons)
        assert check.explain is None


@pytest.mark.usefixtures("_short_follow_up")
def test_no_result_is_reused(tmp_path):
    program = tmp_path / "agent.py"
    settings = {**SHORT, "board.hip.command": ["{python}", str(program)]}
    settings["board.hip.command"] += BUILT_IN[3:]
    start = "from module_agent.__main__ import main\nraise SystemExit(main())"
    for source, status in ((start, "pass"), ("raise SystemExit(1)", "fail")):
        program.write_text(source)
        assert api.test("paper", set=settings, out=tmp_path / "out").checks[0].status == status


def test_a_claim_is_rejected_before_any_scenario_runs(tmp_path):
    (file := tmp_path / "agent.toml").write_text(
        'extends = "paper"\nboard.hip.command = ["{python}", "-c", ""]\ntolerate.loss = "1%"\n'
    )
    result = decmesh("test", "paper", file, "--out", tmp_path / "out")
    assert (result.returncode, result.stdout) == (ExitCode.BAD_INPUT, "")
    assert "cannot start the program of hip" in result.stderr
    assert result.stderr.endswith("--set tolerate=false\n")
    assert not (tmp_path / "out").exists()
    result = decmesh("test", file, "--out", tmp_path / "out", "--set", "tolerate=false")
    assert "FAIL" in result.stdout  # The program has started, and exited.


def test_a_program_that_dies_in_the_follow_up_fails(tmp_path):
    program = tmp_path / "agent.py"
    program.write_text(
        "import os\n"
        "os.environ['DECMESH_BOARDS'] = 'python'\n"
        "from module_agent.__main__ import main\n"
        "from module_agent.firmware.election.max_consensus import MaxConsensus\n"
        "vote, calls = MaxConsensus.vote, iter(range(100))\n"
        "def failing(*arguments):\n"
        "    next(calls, None) is None and os._exit(1)\n"
        "    return vote(*arguments)\n"
        "MaxConsensus.vote = failing\n"
        "main()\n"
    )
    command = ["{python}", str(program), *BUILT_IN[3:]]
    own = api.test("paper", set={**SHORT, "board.hip.command": command}, out=tmp_path / "out")
    assert own.checks[0].status == "fail"
    assert "hip died" in own.checks[0].message
    assert "late-fault" in own.checks[0].message


@pytest.mark.parametrize(("time_s", "status"), [(None, "fail"), (0.5, "inconclusive")])
def test_a_program_that_never_enrols_does_not_hang_the_test(tmp_path, monkeypatch, time_s, status):
    if time_s is None:
        monkeypatch.setattr(process_run, "START_TIMEOUT_S", 0.5)
    settings = {"board.hip.command": ["sleep", "600"]}
    assert api.test("paper", set=settings, time_s=time_s, out=tmp_path).status == status


def test_a_missing_program_is_rejected_before_anything_runs(tmp_path):
    done = decmesh("test", "paper", "--set", 'board.hip.command=["./absent"]', cwd=tmp_path)
    assert done.returncode == ExitCode.BAD_INPUT
    assert "board.hip.command" in done.stderr
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize("starts_program", [False, True])
def test_a_plant_records_which_board_the_user_started(rig, tmp_path, starts_program):  # noqa: F811
    command = json.dumps(["{python}", "-m", "deploy.boards.smallest_board", "{board}"])
    options = "--duration", "0.2", "--set", f"board.hip.command={command}", "--out", "run"
    plant = start_plant(rig, *options, "--allow=sole-exceeded")  # The program is only a spring.
    eventually((tmp_path / "run" / "hip.board.json").exists)
    for joint in ("ankle", "knee"):
        rig.start("decmesh", "board", joint)
    program = "deploy.boards.smallest_board", str(tmp_path / "run" / "hip.board.json")
    rig.start(*program) if starts_program else rig.start("decmesh", "board", "hip")
    assert plant.wait(TIMEOUT_S) == (ExitCode.OK if starts_program else ExitCode.INCONCLUSIVE)
    assert shlex.join([sys.executable, "-m", *program]) in output_of(plant)
    result = api.load(tmp_path / "run")
    assert result.ticks.substituted == (() if starts_program else ("hip",))
    assert starts_program or result.status == "inconclusive"

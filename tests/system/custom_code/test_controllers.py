"""Tests of custom controllers in real processes: same results as in-process, failures isolated."""

import json
import os
import signal
import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest

from decmesh.recording.trajectory import trajectory
from decmesh.scenario.load import load
from protocol.process.exit_codes import ExitCode, rejection_code
from protocol.wire.enrolment import EnrolmentVerdict
from tests.commands import ANY_SOLE, ONLY_TICKS, decmesh
from tests.decmesh.reference_runs import run_twin
from tests.module_agent.custom_parts import SERVO
from tests.recorded import read_run
from tests.system.background import start_decmesh
from tests.system.rig import SLOWLY, TIMEOUT_S, Rig, eventually, is_progress, output_of, status_of

SHORT = "run.duration_s=0.4"
UPRIGHT = "board.*.initial_deg=0.01"
"""From the bow, a knee without a working servo would collapse within the short run."""


def scenario_with_servo(folder: Path, body: str, lines: str = "") -> str:
    """Write a scenario whose knee has a servo with this body, and return its path."""
    (folder / "my_servo.py").write_text(SERVO.format(body=body), encoding="utf-8")
    file = folder / "mine.toml"
    file.write_text(f'{lines}\nextends = "paper"\ncontroller = {{knee = "my_servo:Mine"}}\n')
    return str(file)


def test_report_and_export_do_not_need_the_controller_file(tmp_path: Path) -> None:
    """Reading a recording runs no user code, so the controller's file need not exist."""
    file = scenario_with_servo(tmp_path, "return 1.0")
    folder = tmp_path / "run"
    options = "--set", SHORT, "--set", UPRIGHT, "--twin", *ANY_SOLE
    result = decmesh("run", file, *options, "--json", "--out", str(folder))
    assert result.returncode == ExitCode.OK, result.stderr
    (tmp_path / "my_servo.py").unlink()
    for argv in (["report"], ["export", "--to", "npz"]):
        result = decmesh(argv[0], str(folder), *argv[1:])
        assert result.returncode == ExitCode.OK, result.stderr
    assert {"report.html", "ticks.npz", "epochs.npz"} <= {path.name for path in folder.iterdir()}
    result = decmesh("replay", str(folder))
    assert result.returncode == ExitCode.PARTLY_PROVED, result.stderr
    assert "my_servo:Mine of knee (sha256 " in result.stdout


def test_processes_and_twin_have_identical_motion_and_faults(tmp_path: Path) -> None:
    """All boards use a custom election rule, and the knee's servo prints and then fails."""
    body = "print('tick', seen.tick)\n        return 20.0 / (seen.tick - 222)"
    file = scenario_with_servo(tmp_path, body, lines='election = "hysteresis:Hysteresis"')
    (tmp_path / "hysteresis.py").write_bytes(
        Path("deploy/decmesh/scenarios/hysteresis.py").read_bytes()
    )
    result = decmesh(
        "run", file, "--set", SHORT, "--set", UPRIGHT, "--json", "--out", str(tmp_path / "run")
    )
    assert result.returncode == ExitCode.FAULTED, result.stderr
    summary = json.loads(result.stdout)
    (fault,) = summary["faults"]
    assert (fault["joint"], fault["tick"], fault["code"]) == ("knee", 222, 1)
    assert "knee has failed in tick 222: fault 1 (controller error)" in result.stderr
    assert result.stderr.count("Traceback") == 1
    run = read_run(tmp_path / "run")
    assert run is not None
    scenario = load(file, [SHORT, UPRIGHT])
    twin = trajectory(scenario, *run_twin(scenario))
    assert run.events == twin.events
    assert run.state_sha256 == twin.state_sha256


def test_boards_with_a_changed_controller_file_are_rejected(
    make_rig: Callable[..., Rig], tmp_path: Path
) -> None:
    """This holds whether the board resolves the scenario itself or gets a resolved one."""
    rig = make_rig(SHORT, source=scenario_with_servo(tmp_path, "return 0.0"))
    plant = rig.plant()
    eventually(lambda: "waiting for" in output_of(plant))
    file = scenario_with_servo(tmp_path, "return 1.0")
    port = rig.scenario.rig.base_port
    settings = ["--set", SHORT, "--set", f"rig.base_port={port}"]
    unresolved = rig.start("module_agent", "knee", "--scenario", file, *settings)
    assert unresolved.wait(TIMEOUT_S) == rejection_code(EnrolmentVerdict.OTHER_SCENARIO)
    resolved = rig.board("knee")
    assert resolved.wait(TIMEOUT_S) == ExitCode.BAD_INPUT
    assert "my_servo.py: has changed" in output_of(resolved)
    hip = rig.board("hip")
    eventually(lambda: "waiting for ankle, knee" in output_of(plant))
    assert hip.poll() is None, "the hip has the built-in controller and ignores the file"


def test_invalid_controller_class_starts_no_process(tmp_path: Path) -> None:
    file = scenario_with_servo(tmp_path, "return 0.0")
    (tmp_path / "my_servo.py").write_text("class Mine: pass\n")
    line = f"{file}: controller.knee: my_servo:Mine: has no method torque_nm(seen)\n"
    for command in (["run", file, "--out", str(tmp_path / "run")], ["check", file]):
        result = decmesh(*command)
        assert result.returncode == ExitCode.BAD_INPUT
        *before, last_line = result.stderr.splitlines(keepends=True)
        assert last_line == line
        assert bool(before) == (command[0] == "check"), "check warns that it executes the file"
    assert not (tmp_path / "run").exists()


@pytest.mark.parametrize("module", ["plant_server", "module_agent"])
def test_manually_started_processes_check_the_controller_first(
    make_rig: Callable[..., Rig], tmp_path: Path, module: str
) -> None:
    rig = make_rig()
    file = scenario_with_servo(tmp_path, "return 0.0")
    (tmp_path / "my_servo.py").write_text("import no_such_library\n")
    joint = ["knee"] if module == "module_agent" else []
    process = rig.start(module, *joint, "--scenario", file)
    assert process.wait(TIMEOUT_S) == ExitCode.BAD_INPUT
    assert "ModuleNotFoundError: No module named 'no_such_library'" in output_of(process)


WAITS = """import pathlib
        while seen.tick == 100 and not pathlib.Path({go!r}).exists():
            pass
        return -50.0 * seen.error_rad"""


def test_hanging_controller_is_reported_and_waited_for(
    make_rig: Callable[..., Rig], tmp_path: Path
) -> None:
    """Lockstep has no timeout, since the board may be in a debugger. Waiting changes nothing."""
    go = tmp_path / "go"
    rig = make_rig(SHORT, source=scenario_with_servo(tmp_path, WAITS.format(go=str(go))))
    plant = rig.plant("--progress", "--spool", str(rig.folder / "run.spool"))
    boards = {joint: rig.board(joint) for joint in rig.scenario.joints}
    eventually(lambda: "knee: stuck in tick 100, in " in output_of(boards["knee"]))
    assert "my_servo.py:" in output_of(boards["knee"])
    eventually(lambda: "knee is stuck in tick 100" in output_of(plant))
    assert [board["stuck"] for board in status_of(rig.address)["boards"]] == [0, 1, 0]
    go.touch()
    processes = [plant, *boards.values()]
    assert [process.wait(TIMEOUT_S) for process in processes] == [ExitCode.OK] * 4
    run = read_run(rig.folder)
    assert run is not None
    twin = trajectory(rig.scenario, *run_twin(rig.scenario))
    assert run.state_sha256 == twin.state_sha256
    assert run.events == twin.events, "slowness is not recorded as an event"


@pytest.mark.parametrize(
    ("call", "options", "text"),
    [("breakpoint()", ["--twin"], "no terminal"), ("input()", [], "EOFError")],
)
def test_a_controller_that_reads_standard_input_faults_its_board(
    tmp_path: Path, call: str, options: list[str], text: str
) -> None:
    file = scenario_with_servo(tmp_path, f"{call}\n        return 0.0")
    result = decmesh("run", file, "--duration", "0.02", *options, "--out", str(tmp_path / "run"))
    assert result.returncode == ExitCode.FAULTED, result.stderr
    assert text in " ".join(result.stdout.split())


def test_hanging_controller_can_be_stopped(make_rig: Callable[..., Rig], tmp_path: Path) -> None:
    """This also holds if the controller catches every `Exception`."""
    body = "while seen.tick == 100:\n            try: pass\n            except Exception: pass"
    rig = make_rig(SHORT, source=scenario_with_servo(tmp_path, f"{body}\n        return 0.0"))
    rig.plant()
    boards = {joint: rig.board(joint) for joint in rig.scenario.joints}
    eventually(lambda: "stuck in tick 100" in output_of(boards["knee"]))
    boards["knee"].send_signal(signal.SIGINT)
    assert boards["knee"].wait(TIMEOUT_S) == ExitCode.STOPPED


def test_failed_board_is_shown_and_can_be_replaced(
    make_rig: Callable[..., Rig], tmp_path: Path
) -> None:
    """The status shows its state, fault code and text, and its replacement drives again."""
    once = tmp_path / "failed"
    body = f"import pathlib\n        once = pathlib.Path({str(once)!r})\n"
    body += "        if seen.tick > 50 and not once.exists():\n            once.touch()\n"
    body += "            raise ValueError('just once')\n        return -200.0 * seen.error_rad"
    # It then stands even with a limp knee.
    upright = [f"board.{i}.initial_deg=0" for i in range(3)]
    rig = make_rig("run.duration_s=600", *upright, source=scenario_with_servo(tmp_path, body))
    plant = rig.plant(*SLOWLY)
    eventually(lambda: "waiting for" in output_of(plant))
    assert [board["state"] for board in status_of(rig.address)["boards"]] == ["absent"] * 3
    knee = rig.board("knee")
    eventually(lambda: status_of(rig.address)["boards"][1]["state"] == "enrolling")
    for joint in ("ankle", "hip"):
        rig.board(joint)
    eventually(lambda: status_of(rig.address)["boards"][1]["state"] == "fault")
    knee_status = json.loads(decmesh("status", "--json", "--rig", rig.address).stdout)["boards"][1]
    assert (knee_status["enabled"], knee_status["torque_nm"]) == (False, 0.0)
    assert (knee_status["fault"]["code"], knee_status["fault"]["name"]) == (1, "controller raised")
    assert knee_status["fault"]["text"].startswith("ValueError: just once\nmy_servo.py:")
    port = rig.scenario.rig.base_port
    shown = decmesh("status", "--rig", f"127.0.0.1:{port}").stdout
    assert "knee: fault 1 (controller error), ValueError: just once" in shown
    knee.kill()
    eventually(lambda: status_of(rig.address)["boards"][1]["state"] == "absent")
    rig.board("knee")
    eventually(lambda: status_of(rig.address)["boards"][1]["state"] == "running")
    assert status_of(rig.address)["boards"][1]["fault"] is None
    plant.send_signal(signal.SIGINT)
    plant.wait(TIMEOUT_S)


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_twin_in_which_a_controller_hangs_can_be_stopped(
    tmp_path: Path, number: signal.Signals
) -> None:
    """The interrupted tick is discarded, and all earlier ticks are recorded."""
    file = scenario_with_servo(
        tmp_path, "while seen.tick == 300:\n            pass\n        return 0.0"
    )
    run = tmp_path / "run"
    with start_decmesh("run", file, "--twin", "--out", run, stderr=subprocess.PIPE) as process:
        assert process.stderr is not None
        line = process.stderr.readline()
        assert line.startswith("knee: stuck in tick 300, in my_servo.py:")
        process.send_signal(number)
        assert process.wait(TIMEOUT_S) == ExitCode.STOPPED
    assert json.loads((run / "summary.json").read_text())["ticks"] == 300
    replayed = decmesh("replay", str(run), "--controllers", str(tmp_path))
    assert replayed.stdout == "identical: 300 ticks\n"


MISBEHAVES = """import atexit, os, subprocess, sys, threading, time
        if seen.tick == 1:
            subprocess.Popen(['sleep', '600'])
            threading.Thread(target=time.sleep, args=(600,)).start()
            atexit.register(lambda: 1 / 0)
            sys.stdout.close()
            os.close(1)
            os.chdir('/')
        return 0.0"""


@pytest.mark.parametrize("mode", [(), ("--twin",)], ids=["processes", "twin"])
def test_controller_that_tampers_with_its_process_does_not_affect_the_run(
    tmp_path: Path, mode: tuple[str, ...], monkeypatch: pytest.MonkeyPatch
) -> None:
    """It changes directory, closes its output, and leaves a thread and a child process running."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PYTHONPATH", str(Path(__file__).parents[3]))
    file = scenario_with_servo(tmp_path, MISBEHAVES)
    result = decmesh(
        "run", file, *mode, *ONLY_TICKS, "--set", "run.duration_s=0.05", "--out", "run"
    )
    assert result.returncode == ExitCode.OK, result.stderr
    assert sorted(path.name for path in (tmp_path / "run").iterdir()) == [
        ".decmesh-files",
        "run.mcap",
        "scenario.json",
        "summary.json",
    ]
    (line,) = (line for line in result.stderr.splitlines() if not is_progress(line))
    name, pid = line.split()[0], int(line.partition(" (sleep)")[0].split()[-1])
    assert line.startswith(f"{name} ")
    assert f"{pid} (sleep)" in line
    os.kill(pid, signal.SIGKILL)


DIES = "import os\n        if seen.tick == 150: os.kill(os.getpid(), 9)\n        return 0.0"


def test_boards_that_kill_themselves_are_recorded_as_deaths(tmp_path: Path) -> None:
    """All die in one tick. The run completes and replays, and the exit code shows the deaths."""
    file = scenario_with_servo(tmp_path, DIES).replace("mine.toml", "all.toml")
    Path(file).write_text('extends = "paper"\ncontroller = "my_servo:Mine"\n')
    folder = tmp_path / "run"
    result = decmesh("run", file, "--set", SHORT, "--set", UPRIGHT, "--json", "--out", str(folder))
    assert result.returncode == ExitCode.PEER_LOST
    summary = json.loads(result.stdout)
    assert (summary["ending"], summary["ticks"], summary["faults"]) == ("complete", 400, [])
    deaths = [(death["joint"], death["tick"], death["why"]) for death in summary["deaths"]]
    assert sorted(deaths) == [(joint, 150, "died") for joint in ("ankle", "hip", "knee")]
    expected = [f"{joint} died at 0.150 s, in tick 150" for joint, *_ in deaths]
    assert result.stderr.splitlines()[-3:] == expected
    replayed = decmesh("replay", str(folder), "--controllers", str(tmp_path))
    assert replayed.stdout == "identical: 400 ticks\n"

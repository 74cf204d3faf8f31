"""A failure that the protection of files may have caused neither fails nor passes a robot."""

import json
import os
import shutil
from pathlib import Path

import pytest

import decmesh as api
from decmesh.verdict.repeats.failed_repeat import ONLY_IN_REPEAT
from decmesh.verdict.rules.verdict_text import ONLY_THE_RUN
from protocol.process.exit_codes import ExitCode
from protocol.process.runner_files import PROTECTS_C_FILES
from tests.commands import decmesh
from tests.module_agent.step.projects import needs_compiler

pytestmark = [
    pytest.mark.slow,
    needs_compiler,
    pytest.mark.skipif(not PROTECTS_C_FILES, reason="needs Linux"),
]
RUN_TICKS = 300
ROBOT = """\
extends = "paper"
run = { duration_s = 1.5, tick_ms = 5 }
board.hip.controller = "logging_law.c:law"
"""
PRUNING_LAW = """
from pathlib import Path

class Law:
    def __init__(self, config):
        Path("old.csv").unlink(missing_ok=True)
        if any(Path().glob("*.csv")):
            raise RuntimeError("too many logs")
        self.log = Path("old.csv")

    def torque_nm(self, seen):
        if seen.tick == 1:
            self.log.touch()
        load = seen.body.supported
        return -(load.mass_kg * 9.81 * load.x_m + 60 * seen.error_rad + 20 * seen.rate_rad_s)
"""
PLOTTING_LAW = """
import os
from subprocess import PIPE, Popen

class Law:
    def __init__(self, config):
        self.plot = {plot}

    def torque_nm(self, seen):
        self.plot.write(b".")
        load = seen.body.supported
        return -(load.mass_kg * 9.81 * load.x_m + {kp} * seen.error_rad + 20 * seen.rate_rad_s)
"""
PLOTS = {
    "fifo": 'open("plot", "wb", buffering=0)',
    "plotter": 'Popen("cat >$LOGS/plot", shell=True, stdin=PIPE, bufsize=0).stdin',
    "command": 'open(os.devnull, "wb"); os.system("printf .......... >$LOGS/plot")',
}
LIMP, LATE, UNSTABLE = (
    f"board.hip.params.{each}" for each in ("goes_limp=1", "check_tick=2000", "kp=-500")
)
OPEN_FAULT = 'event=[{at_s=1.4, do="cut", link="knee-hip", duration_s=0.01}]'
RUN, TEST = ("run", "--twin", "--no-mcap"), ("test", "--workers", "1")
STRESS = "stress", "--workers", "1", "--runs", "4", "--rows", "cut knee-hip", "--json"
CLAIM = 'tolerate."cut knee-hip"="5ms"'


@pytest.fixture(autouse=True)
def logs(tmp_path, monkeypatch):
    """A folder for logs beside the working folder."""
    for name in ("robot", "logs"):
        (tmp_path / name).mkdir()
    monkeypatch.chdir(tmp_path / "robot")
    monkeypatch.setenv("LOGS", str(tmp_path / "logs"))
    monkeypatch.setenv("NEED", "listing")
    shutil.copy(Path(__file__).with_name("logging_law.c"), ".")
    Path("robot.toml").write_text(ROBOT)
    return tmp_path / "logs"


def outcome(command, *settings):
    """Return the exit code, and the output in one line."""
    verb, *options = command
    options += [word for setting in settings for word in ("--set", setting)]
    done = decmesh(verb, "robot.toml", *options, cwd=Path.cwd())
    return done.returncode, " ".join(done.stdout.split())


@pytest.mark.parametrize("command", [RUN, TEST], ids=["run", "test"])
@pytest.mark.parametrize(
    ("settings", "error"), [([], "aborted"), ([LIMP], "the body"), ([LATE], "aborted")]
)
def test_a_failure_only_in_a_repeat_is_inconclusive(logs, command, settings, error):
    code, output = outcome(command, CLAIM, 'allow=["late-fault"]', *settings)
    assert code == ExitCode.INCONCLUSIVE, output
    assert error in output
    assert "--no-follow-up" in output
    assert len([*logs.iterdir()]) == (LATE not in settings)


def test_a_late_crash_fails_if_the_protection_has_not_interfered(monkeypatch):
    monkeypatch.setenv("LOGS", ".")
    monkeypatch.setenv("NEED", "the impossible")
    assert outcome(RUN, LATE)[0] == ExitCode.VIOLATED


def test_a_recording_keeps_the_verdict():
    result = api.run("robot.toml", set={"allow": ["late-fault"]})
    assert result.status == api.load(result.save("out")).status == "inconclusive"


@pytest.mark.parametrize(
    ("settings", "expected"), [([], ExitCode.OK), ([OPEN_FAULT], ExitCode.INCONCLUSIVE)]
)
@pytest.mark.parametrize("need", ["fifo", "program"])
def test_a_plain_run_feeds_no_fifo_and_starts_no_program_twice(
    logs, monkeypatch, need, settings, expected
):
    monkeypatch.setenv("NEED", need)
    os.mkfifo("plot")
    with os.fdopen(os.open("plot", os.O_RDONLY | os.O_NONBLOCK), "rb") as plotter:
        code, output = outcome(RUN, *settings)
        uses = plotter.read() if need == "fifo" else (logs / "starts").read_text()
    assert len(uses) == (RUN_TICKS if need == "fifo" else 1)
    assert code == expected, output
    assert ONLY_THE_RUN in output


@pytest.mark.parametrize(("kp", "expected"), [(60, ExitCode.OK), (-100, ExitCode.VIOLATED)])
@pytest.mark.parametrize("plot", PLOTS)
def test_a_python_law_is_followed_up_without_plotting_again(logs, plot, kp, expected):
    Path("plotting.py").write_text(PLOTTING_LAW.format(kp=kp, plot=PLOTS[plot]))
    os.mkfifo("plot")
    (logs / "plot").symlink_to(Path("plot").resolve())
    with os.fdopen(os.open("plot", os.O_RDONLY | os.O_NONBLOCK), "rb") as plotter:
        code, output = outcome(RUN, "board.hip.controller=plotting:Law", "run.duration_s=0.05")
        assert plotter.read() == b"." * 10
    assert code == expected, output
    assert ONLY_THE_RUN not in output


def test_a_gate_gives_such_a_law_its_real_folder(monkeypatch):
    monkeypatch.setenv("NEED", "program")
    code, output = outcome(TEST)
    assert (code, "followed up" in output) == (ExitCode.OK, True)


@pytest.mark.parametrize("command", [RUN, STRESS], ids=["run", "stress"])
def test_a_listing_that_contradicts_a_removal_fails_no_python_law(command):
    Path("pruning.py").write_text(PRUNING_LAW)
    Path("old.csv").touch()
    code, output = outcome(command, "board.hip.controller=pruning:Law")
    assert (code, "too many logs" in output) == (ExitCode.INCONCLUSIVE, True)


@pytest.mark.parametrize("settings", [[], [LIMP], [LATE]])
def test_such_a_failure_is_no_finding_of_a_search(logs, settings):
    code, output = outcome(STRESS, *settings)
    result = json.loads(output)
    assert (code, result["baseline"], result["late_baseline"]) == (25, None, None)
    assert ONLY_IN_REPEAT in result["notes"][0]
    assert not any(logs.iterdir())


def test_it_neither_refutes_nor_confirms_a_claim():
    result = api.stress("robot.toml", tolerate="cut=5ms", workers=1)
    (claim,) = result.claims
    assert (bool(result), result.has_findings, claim.status) == (False, False, "unconfirmed")
    assert "aborted" in claim.undecided
    code, output = outcome(("stress", "--workers", "1", "--tolerate", "cut=5ms"))
    assert (code, "--no-follow-up" in output) == (ExitCode.INCONCLUSIVE, True)


@pytest.mark.parametrize("settings", [[], [LATE]])
def test_a_search_works_if_the_files_are_in_the_working_folder(monkeypatch, settings):
    monkeypatch.setenv("LOGS", ".")
    code, output = outcome(STRESS, *settings)
    (row,) = json.loads(output)["tolerance"]
    assert (code, row["runs"]) == (ExitCode.OK, 2)
    assert "controller-fault" not in row["kinds"]
    assert not any(Path().glob("*.csv"))


@pytest.mark.parametrize(
    ("variables", "settings", "kind"),
    [
        ({"NEED": "nothing"}, [UNSTABLE], "fall"),
        ({"NEED": "the impossible", "LOGS": "."}, [], "controller-fault"),
    ],
)
def test_a_search_still_reports_a_true_failure(monkeypatch, variables, settings, kind):
    for name, value in variables.items():
        monkeypatch.setenv(name, value)
    code, output = outcome(STRESS, *settings)
    assert code == ExitCode.VIOLATED
    assert kind in json.loads(output)["baseline"]["kinds"]

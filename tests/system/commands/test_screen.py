"""The main commands leave a readable screen; `Screen.finish` makes the common checks."""

import json
import re
import subprocess
import sys
from collections.abc import Callable
from contextlib import ExitStack
from functools import partial
from pathlib import Path

import psutil
import pytest

from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh
from tests.docs.documents import ROOT
from tests.screen import TIMEOUT_S, Screen, decmesh_screen
from tests.system.background import start_decmesh
from tests.system.rig import eventually, has_ticks

Start = Callable[[str], Screen]
SHORT = "--set run.duration_s=0.3"
ENDLESS = "--set run.duration_s=600 --set run.pace=0.2"
"""The pace keeps the recording short, however late the stop arrives."""
SLOW_TWIN = "--twin --set run.substeps=300"
"""At its usual speed, an in-process run records more before Ctrl-C than is quick to save."""
WARM_UP_TICKS_MAX = 200
"""A run that is stopped during warm-up has no result."""
README_COMMANDS = {
    "run paper --duration 1": (
        "",
        ["Result complete after 1,000 ticks", "Consensus 10 of 10 elections", "run.mcap"],
    ),
    "run hotplug --loss 20%": (
        "--set event.0.at_s=0.5 --set event.1.at_s=1 --set run.duration_s=1.5",
        [
            "Result complete after 1,500 ticks",
            "Warning",
            "0.5 to 1 s hip",
            "run.mcap",
        ],
    ),
    "measure consensus --processes --graph line --boards 3,5 --loss 0 --epochs 100": (
        "--epochs 5",
        [
            "Rounds and latency to agreement",
            "rounds ms ms failed",
            "consensus.csv",
        ],
    ),
}
"""For each command: options that shorten it, and text that it must show."""


@pytest.fixture(params=[80, 120])
def start(request: pytest.FixtureRequest, tmp_path: Path) -> Start:
    return partial(decmesh_screen, columns=request.param, cwd=tmp_path)


@pytest.fixture
def narrow(tmp_path: Path) -> Start:
    return partial(decmesh_screen, columns=80, cwd=tmp_path)


def wait_for_ticks(screen: Screen, folder: Path) -> None:
    screen.wait_until(lambda: has_ticks(folder / "run.spool", WARM_UP_TICKS_MAX + 1))


def check_stopped(screen: Screen, folder: Path, title: str = "Result") -> None:
    assert screen.finish() == ExitCode.STOPPED
    ticks = json.loads((folder / "summary.json").read_text())["ticks"]
    assert f"{title} stopped after {ticks:,} ticks" in screen.text
    assert any(line.startswith("Consensus ") for line in screen.lines)
    assert screen.text.endswith("run.mcap: partial run saved stopped")


@pytest.mark.parametrize("command", README_COMMANDS)
def test_readme_commands(start: Start, command: str) -> None:
    assert f"decmesh {command}\n" in (ROOT / "README.md").read_text(encoding="utf-8")
    options, expected = README_COMMANDS[command]
    with start(f"{command} {options}") as screen:
        assert screen.finish() == ExitCode.OK
    assert "━".encode() in screen.received, "a bar was drawn"
    for text in expected:
        assert text in screen.text


def test_paper(narrow: Start) -> None:
    """The full experiment has the widest table; `--twin` makes it quick."""
    with narrow("paper --twin") as screen:
        assert screen.finish() == ExitCode.OK
    for title in ("Original", "Distributed"):
        assert f"{title} complete after 10,000 ticks" in screen.text
    row = re.compile(r" *TS +overshoot +2\.5118° +[\d.]+° [✓*] +2\.1166° +[\d.]+° [✓*]")
    assert any(map(row.fullmatch, screen.lines))
    for explanation in ("TS Trunk in space.", "KNEE Knee angle.", "BS Body sway"):
        assert explanation in screen.text


def test_study(start: Start) -> None:
    vary = "--vary link.loss=0,0.5 --vary link.delay_ms=1,2"
    with start(f"study paper {vary} --seeds 2 {SHORT}") as screen:
        assert screen.finish() == ExitCode.OK
    rules = [number for number, line in enumerate(screen.lines) if line.startswith("──")]
    assert rules
    for rule in rules:  # Each block of columns identifies all of its rows.
        lines = (line.split() for line in screen.lines[rule + 1 :])
        rows = [words[:2] for words in lines if len(words) > 2][:4]  # Reasons have their own lines.
        assert rows == [["0", "1"], ["0", "2"], ["0.5", "1"], ["0.5", "2"]]
    assert "runs.csv" in screen.text


def test_replay(narrow: Start, tmp_path: Path) -> None:
    decmesh("run", "paper", "--twin", *SHORT.split(), "--out", tmp_path / "run")
    with narrow("replay run") as screen:
        assert screen.finish() == ExitCode.OK
    assert screen.lines == ["identical: 300 ticks"]


def test_a_long_error_wraps_between_words(start: Start) -> None:
    with start("run paper --twin --by-hand") as screen:
        assert screen.finish() == ExitCode.BAD_INPUT
    assert "cannot be combined with --by-hand, --namespaces, --zenoh-config or" in screen.text


def test_by_hand_until_ctrl_c(narrow: Start, tmp_path: Path) -> None:
    with narrow(f"run paper --by-hand {ENDLESS} --out run") as screen, ExitStack() as boards:
        screen.wait_for("start the boards: decmesh board ankle")
        for joint in ("ankle", "knee", "hip"):
            command = [sys.executable, "-m", "module_agent", joint, "--scenario"]
            board = subprocess.Popen([*command, tmp_path / "run" / "scenario.json"])
            boards.enter_context(board)
            boards.callback(board.kill)
        wait_for_ticks(screen, tmp_path / "run")
        screen.press_ctrl_c()
        check_stopped(screen, tmp_path / "run")


@pytest.mark.parametrize(
    ("mode", "columns"), [("", 120), (SLOW_TWIN, 80)], ids=["processes", "twin"]
)
def test_ctrl_c_prints_the_result(tmp_path: Path, mode: str, columns: int) -> None:
    command = f"run paper {mode} --set run.duration_s=3600 --out run"
    with decmesh_screen(command, columns=columns, cwd=tmp_path) as screen:
        wait_for_ticks(screen, tmp_path / "run")
        screen.press_ctrl_c()
        check_stopped(screen, tmp_path / "run")


def test_sigterm_prints_the_result_of_the_paper_so_far(narrow: Start, tmp_path: Path) -> None:
    with narrow(f"paper {ENDLESS} --out run") as screen:
        wait_for_ticks(screen, tmp_path / "run" / "original")
        screen.terminate()
        check_stopped(screen, tmp_path / "run" / "original", "Original")
    assert "Distributed" not in screen.text


def test_top_and_the_stop_command(narrow: Start, tmp_path: Path) -> None:
    with narrow(f"run paper {ENDLESS} --out run") as screen:
        wait_for_ticks(screen, tmp_path / "run")
        with narrow("top --rig run") as top:
            top.wait_for(r"ticks/s .*Leaders exactly one at all times .*ankle .*press q to quit")
            top.press(b"q")
            assert top.finish() == ExitCode.OK
        decmesh("stop", "--rig", tmp_path / "run")
        check_stopped(screen, tmp_path / "run")


def test_top_waits_for_a_frozen_plant(narrow: Start, tmp_path: Path) -> None:
    with narrow(f"run paper {ENDLESS} --out run") as screen:
        wait_for_ticks(screen, tmp_path / "run")
        with narrow("top --rig run") as top:
            top.wait_for("ticks/s")
            with ExitStack() as frozen:
                for process in psutil.Process(screen.process.pid).children(recursive=True):
                    process.suspend()
                    frozen.callback(process.resume)
                top.wait_for("does not respond")
            top.wait_for("ticks/s")
            decmesh("stop", "--rig", tmp_path / "run")
            assert top.finish() == ExitCode.OK
            assert "The run is over." in top.text
        check_stopped(screen, tmp_path / "run")


def test_a_closed_terminal_keeps_the_exit_code(narrow: Start, tmp_path: Path) -> None:
    with narrow(f"run paper {ENDLESS} --out run") as screen:
        wait_for_ticks(screen, tmp_path / "run")
        screen.hang_up()
        assert screen.process.wait(TIMEOUT_S) == ExitCode.STOPPED


@pytest.mark.parametrize("command", ["stress paper", "study lossy --seeds 5000"])
def test_a_closed_terminal_stops_a_search(narrow: Start, tmp_path: Path, command: str) -> None:
    with narrow(f"{command} --workers 1 --out results") as screen:
        journals = partial((tmp_path / "results").glob, "*.jsonl")
        screen.wait_until(lambda: any(len(each.read_bytes()) > 1000 for each in journals()))
        screen.hang_up()
        assert screen.process.wait(TIMEOUT_S) == ExitCode.STOPPED


@pytest.mark.parametrize("command", ["run paper", "paper"])
def test_a_stopped_run_prints_one_json_value(tmp_path: Path, command: str) -> None:
    argv = f"{command} {ENDLESS} --json --out run".split()
    folder = tmp_path / "run" / ("original" if command == "paper" else "")
    with start_decmesh(*argv, cwd=tmp_path, stdout=subprocess.PIPE) as run:
        try:
            eventually(lambda: has_ticks(folder / "run.spool", WARM_UP_TICKS_MAX + 1), TIMEOUT_S)
        finally:
            run.terminate()
        printed = json.loads(run.communicate(timeout=TIMEOUT_S)[0])
    assert run.returncode == ExitCode.STOPPED
    saved = json.loads((folder / "summary.json").read_text())
    unfinished = {"original": saved, "distributed": None, "files": []}
    assert printed == (unfinished if command == "paper" else saved)

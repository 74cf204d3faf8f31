"""Bars and spinners in a terminal, with the escaping streams of the command line."""

import os
import pty
import termios
import time
from pathlib import Path

import pytest
from rich.cells import cell_len

from decmesh import progress as progress_module
from decmesh.scenario.load import load
from decmesh.work_count import count_ticks
from protocol.process.exit_codes import ExitCode
from protocol.process.streams import WrappedText, padded_to_wrap
from tests.screen import Screen, decmesh_screen

PRELUDE = """
import os, signal, sys
from protocol.process.streams import guard_streams
guard_streams(output_is_result=True)
from decmesh.progress import abandon_display, progress, spinner
from protocol.process.stop_signals import StoppedError, exit_on_signal, stop_on_signals
"""
TITLE = "a\x1b]0;title\x07b"


def script(body: str, folder: Path) -> Screen:
    return Screen("-c", PRELUDE + body, columns=80, cwd=folder)


@pytest.mark.slow
@pytest.mark.parametrize("display", [f"progress({TITLE!r}, 1)", f"spinner({TITLE!r})"])
def test_printed_text_is_escaped_and_stays_above_the_display(tmp_path: Path, display: str) -> None:
    body = f"""
with {display}:
    print({TITLE!r}, "[bold]")
    print({TITLE!r}, file=sys.stderr)
    print("incomplete", end="")
"""
    with script(body, tmp_path) as screen:
        assert screen.finish() == 0
    escaped = r"a\x1b]0;title\x07b"
    assert screen.lines == [f"{escaped} [bold]", escaped, "incomplete"]
    assert b"\x1b]" not in screen.received


@pytest.mark.slow
def test_the_python_api_runs_in_a_terminal(tmp_path: Path) -> None:
    program = "import decmesh; print(decmesh.run('paper', set={'run.duration_s': 0.1}).ending)"
    with Screen("-c", program, columns=80, cwd=tmp_path) as screen:
        assert screen.finish() == 0
    assert screen.lines == ["complete"]


@pytest.mark.slow
def test_a_bar_moves_during_a_run_whose_output_is_discarded(tmp_path: Path) -> None:
    body = """
import contextlib, io, time
from decmesh.work_count import count_ticks
with progress("work", 100) as work, work.local_run(100):
    with contextlib.redirect_stderr(io.StringIO()), contextlib.suppress(KeyboardInterrupt):
        count_ticks(42)
        while True:
            time.sleep(0.01)
"""
    with script(body, tmp_path) as screen:
        screen.wait_for("42%")
        screen.press_ctrl_c()
        assert screen.finish() == 0


@pytest.mark.slow
def test_redirected_output_stays_in_its_file(tmp_path: Path) -> None:
    body = """
sys.stdout = open("output", "w")
with progress("work", 1):
    print("result", flush=True)
"""
    with script(body, tmp_path) as screen:
        assert screen.finish() == 0
    assert screen.lines == []
    assert (tmp_path / "output").read_text() == "result\n"


@pytest.mark.slow
@pytest.mark.parametrize(
    "handler",
    ["stop_on_signals()", "exit_on_signal(lambda: (abandon_display(), report()))"],
)
def test_ctrl_c_erases_a_bar_of_full_width(tmp_path: Path, handler: str) -> None:
    body = f"""
import time
report = lambda: print("stopped", file=sys.stderr)
{handler}
try:
    with progress("work" * 20, 1):
        while True:
            time.sleep(0.01)
except StoppedError:
    report()
    sys.exit({ExitCode.STOPPED:d})
"""
    with script(body, tmp_path) as screen:
        screen.wait_for("workwork")
        screen.press_ctrl_c()
        assert screen.finish() == ExitCode.STOPPED
    assert screen.lines == ["stopped"]


@pytest.mark.parametrize(
    ("line", "padded"),
    [
        ("short line", "short line"),
        ("one two three four", "one two   three four"),
        ("one eleven two", "one       eleven two"),
        ("a longer-than-a-row b", "a longer-than-a-row b"),
        ("漢字 漢字漢", "漢字      漢字漢"),
    ],
)
def test_padding_moves_a_word_to_the_next_row(line: str, padded: str) -> None:
    assert padded_to_wrap(line, 10, cell_len) == padded


@pytest.mark.parametrize(("columns", "shown"), [(10, b"one two   three"), (0, b"one two three")])
def test_a_plain_message_is_padded_to_the_terminal(columns: int, shown: bytes) -> None:
    master, slave = pty.openpty()
    termios.tcsetwinsize(slave, (24, columns))
    with os.fdopen(master, "rb", buffering=0) as screen, os.fdopen(slave, "wb") as terminal:
        stream = WrappedText(terminal, encoding="utf-8", write_through=True)
        stream.write("one two three")
        stream.flush()
        assert screen.read(100) == shown
        stream.detach()


@pytest.mark.slow
def test_a_follow_up_under_a_bar_cannot_end_the_command(tmp_path: Path) -> None:
    """A bar with a thread would keep the follow-up of custom code in the command's process."""
    (tmp_path / "late.py").write_text(
        "import os\n"
        "class Servo:\n"
        "    def __init__(self, config): ...\n"
        "    def torque_nm(self, seen):\n"
        "        return os._exit(77) if seen.tick == 150 else 0.0\n"
    )
    command = (
        "run paper --twin --strict --set run.duration_s=0.1 --set controller.hip=late:Servo"
        ' --set event=[{do="cut",link="knee-hip",at_s=0.05,duration_s=0.01}]'
    )
    with decmesh_screen(command, columns=200, cwd=tmp_path) as screen:
        assert screen.finish() != 77
    assert "custom code hung or exited" in " ".join(screen.lines)


@pytest.mark.parametrize(
    ("skip_option", "line"),
    [
        ("--no-follow-up", "follow-up: {} s simulated so far; --no-follow-up skips it"),
        ("", "verdict: {} s simulated so far"),
    ],
)
def test_a_long_follow_up_prints_lines_into_a_pipe(skip_option, line, monkeypatch, capsys) -> None:
    now_s = 0.0
    for module in progress_module, time:
        monkeypatch.setattr(module, "monotonic", lambda: now_s)
    with progress_module.verdict_progress(load("paper"), 2000, skip_option=skip_option):
        for now_s in 9.0, 10.0, 39.0, 40.0:  # noqa: B007 - the clock reads it
            count_ticks(1000)
    assert capsys.readouterr().err.splitlines() == [line.format(2.0), line.format(4.0)]


@pytest.mark.slow
def test_the_bar_of_a_follow_up_names_its_option_in_80_columns(tmp_path: Path) -> None:
    with decmesh_screen("run paper --twin --duration 0.1s", columns=80, cwd=tmp_path) as screen:
        assert screen.finish() == 0
    assert b"at most; --no-follow-up skips it" in screen.received

"""Child processes: output handling, termination, and processes that they leave running."""

import os
import signal
import sys
import time

import pytest

from decmesh.child_processes.children import LINE_BYTES_MAX, Children
from protocol.process.stop_signals import StoppedError, signals_deferred
from protocol.process.streams import child_environment

pytestmark = pytest.mark.processes

TIMEOUT_S = 30.0


class Collector:
    """A `Children` instance that collects all output and log messages."""

    def __init__(self) -> None:
        self.lines: list[str] = []
        self.errors: list[str] = []
        self.notes: list[str] = []
        self.children = Children(self.notes.append)

    def start(self, code: str, name: str = "knee") -> None:
        self.children.start(
            name,
            [sys.executable, "-c", code],
            child_environment(),
            on_line=self.lines.append,
            on_error=self.errors.append,
        )


@pytest.mark.parametrize("shares_session", [False, True])
def test_a_child_leads_its_process_group_in_either_session(shares_session):
    with Children(print, shares_session=shares_session) as children:
        pid = children.start("knee", ["cat"], child_environment(), on_line=print, on_error=None)
        assert os.getpgid(pid) == pid
        assert os.getsid(pid) == (os.getsid(0) if shares_session else pid)


def test_a_stop_signal_does_not_lose_the_current_line() -> None:
    lines: list[str] = []

    def on_line(line: str) -> None:
        signals_deferred.stop()  # As Ctrl-C does.
        lines.append(line)

    with Children(lines.append) as children:
        command = [sys.executable, "-uc", "print('knee died'); input()"]
        children.start("plant", command, child_environment(), on_line=on_line, on_error=on_line)
        with pytest.raises(StoppedError):
            children.wait("plant", TIMEOUT_S)
    assert lines == ["knee died"]


def test_only_a_child_that_saves_results_may_be_slow_to_stop(monkeypatch):
    monkeypatch.setattr("decmesh.child_processes.children.STOP_TIMEOUT_S", 0.0)
    code = "import signal, time; signal.signal(15, lambda *_: time.sleep({}) or exit(7)); print()"
    lines, processes = [], []
    with Children(print) as children:
        for name, delay_s, saving_s in ("plant", 0.2, TIMEOUT_S), ("knee", 600, 0.0):
            command = [sys.executable, "-uc", f"{code.format(delay_s)}; time.sleep(600)"]
            callbacks = {"on_line": lines.append, "on_error": print}
            children.start(name, command, child_environment(), saving_s=saving_s, **callbacks)
            processes.append(children.by_name[name].process)
        while len(lines) < len(processes):
            children.read_output()
    assert [process.returncode for process in processes] == [7, -signal.SIGKILL]


HELPER = """
import os, subprocess, sys

helper = subprocess.Popen(["sleep", "600"])
print(helper.pid)
sys.exit(3)
"""


def test_a_helper_that_holds_the_pipe_is_named_and_not_waited_for() -> None:
    collector = Collector()
    started_s = time.monotonic()
    with collector.children:
        collector.start(HELPER)
        assert collector.children.wait("knee", TIMEOUT_S) == 3
        helper = int(collector.lines[0])
    assert time.monotonic() - started_s < TIMEOUT_S
    (note,) = collector.notes
    assert note.startswith("knee ")
    assert f"{helper} (sleep)" in note
    os.kill(helper, signal.SIGKILL)


def test_final_output_is_delivered_without_a_trailing_newline() -> None:
    collector = Collector()
    with collector.children:
        collector.start("import sys; print('a\\n\\nb'); sys.stderr.write('no newline')")
        assert collector.children.wait("knee", TIMEOUT_S) == 0
    assert collector.lines == ["a", "", "b"]
    assert collector.errors == ["no newline"]
    assert collector.notes == []


def test_an_overlong_line_is_delivered_in_parts() -> None:
    collector = Collector()
    count = 5 * LINE_BYTES_MAX
    with collector.children:
        collector.start(f"print('x' * {count})")
        collector.children.wait("knee", TIMEOUT_S)
    assert "".join(collector.lines) == "x" * count
    assert max(map(len, collector.lines)) < 3 * LINE_BYTES_MAX


def test_a_child_receives_lines_until_it_exits() -> None:
    collector = Collector()
    with collector.children:
        collector.start("print('received', input())")
        collector.children.send("knee", "ended hip 0 why")
        assert collector.children.wait("knee", TIMEOUT_S) == 0
        collector.children.send("knee", "more")
    assert collector.lines == ["received ended hip 0 why"]


def test_output_of_a_child_started_from_a_callback_is_read() -> None:
    """The replaced child is removed from within an output callback."""
    collector = Collector()
    with collector.children as children:
        collector.start("import time; print('old', flush=True); time.sleep(600)")

        def on_line(_line: str) -> None:
            children.by_name["knee"].process.kill()
            children.by_name["knee"].process.wait()
            children.remove("knee")
            collector.start("print('new')")

        children.start(
            "plant",
            [sys.executable, "-c", "print('start knee')"],
            child_environment(),
            on_line=on_line,
            on_error=collector.errors.append,
        )
        deadline_s = time.monotonic() + TIMEOUT_S
        while "new" not in collector.lines and time.monotonic() < deadline_s:
            children.read_output()
    assert collector.lines[-1] == "new"


@pytest.mark.parametrize("ignores", [False, True])
def test_leaving_the_context_stops_all_children(ignores: bool) -> None:
    collector = Collector()
    with collector.children as children:
        handler = "signal.signal(signal.SIGTERM, signal.SIG_IGN)" if ignores else "pass"
        collector.start(
            f"import signal, time; {handler}; print('here', flush=True); time.sleep(600)"
        )
        deadline_s = time.monotonic() + TIMEOUT_S
        while not collector.lines and time.monotonic() < deadline_s:
            children.read_output()
        assert collector.lines == ["here"]
        process = children.by_name["knee"].process
    assert process.returncode == (-signal.SIGKILL if ignores else -signal.SIGTERM)


def test_a_stop_does_not_interrupt_the_poll_of_a_child(monkeypatch) -> None:
    """`Popen.poll` takes a lock before its `try`. A stop in between would block the shutdown."""
    collector, finished = Collector(), []

    def poll() -> None:
        signals_deferred.stop()
        finished.append(True)

    with collector.children as children, monkeypatch.context() as patch:
        collector.start("input()")
        patch.setattr(children.by_name["knee"].process, "poll", poll)
        with pytest.raises(StoppedError):
            children.exit_code("knee")
    assert finished

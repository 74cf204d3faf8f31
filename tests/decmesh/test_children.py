"""Children of a launcher are over when they have ended, whatever they leave behind."""

import os
import signal
import sys
import time

import pytest

from decmesh.children import LINE_BYTES_MAX, Children
from protocol.process.stop_signals import StoppedError, signals_deferred
from protocol.process.streams import child_environment

pytestmark = pytest.mark.processes

PATIENCE_S = 30.0


class Told:
    """Children, and all that was heard of them."""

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


def test_a_stop_loses_no_line_that_is_just_being_told() -> None:
    lines: list[str] = []

    def tell(line: str) -> None:
        signals_deferred.stop()  # As Ctrl-C does.
        lines.append(line)

    with Children(lines.append) as children:
        command = [sys.executable, "-uc", "print('knee died'); input()"]
        children.start("plant", command, child_environment(), on_line=tell, on_error=tell)
        with pytest.raises(StoppedError):
            children.wait("plant", PATIENCE_S)
    assert lines == ["knee died"]


HELPER = """
import os, subprocess, sys

helper = subprocess.Popen(["sleep", "600"])
print(helper.pid)
sys.exit(3)
"""


def test_a_helper_that_holds_the_pipe_is_named_and_not_waited_for() -> None:
    told = Told()
    started_s = time.monotonic()
    with told.children:
        told.start(HELPER)
        assert told.children.wait("knee", PATIENCE_S) == 3
        helper = int(told.lines[0])
    assert time.monotonic() - started_s < PATIENCE_S
    (note,) = told.notes
    assert note.startswith("knee ")
    assert f"{helper} (sleep)" in note
    os.kill(helper, signal.SIGKILL)


def test_what_was_said_before_the_end_is_heard_also_without_an_end_of_line() -> None:
    told = Told()
    with told.children:
        told.start("import sys; print('a\\n\\nb'); sys.stderr.write('last words')")
        assert told.children.wait("knee", PATIENCE_S) == 0
    assert told.lines == ["a", "", "b"]
    assert told.errors == ["last words"]
    assert told.notes == []


def test_a_line_without_end_is_told_in_parts() -> None:
    told = Told()
    count = 5 * LINE_BYTES_MAX
    with told.children:
        told.start(f"print('x' * {count})")
        told.children.wait("knee", PATIENCE_S)
    assert "".join(told.lines) == "x" * count
    assert max(map(len, told.lines)) < 3 * LINE_BYTES_MAX


def test_a_child_hears_what_it_is_told_until_it_has_ended() -> None:
    told = Told()
    with told.children:
        told.start("print('heard', input())")
        told.children.say("knee", "ended hip 0 why")
        assert told.children.wait("knee", PATIENCE_S) == 0
        told.children.say("knee", "more")
    assert told.lines == ["heard ended hip 0 why"]


def test_one_that_is_started_by_what_another_says_is_listened_to() -> None:
    """And the one that it replaces is forgotten, in the middle of listening."""
    told = Told()
    with told.children as children:
        told.start("import time; print('old', flush=True); time.sleep(600)")

        def on_line(_line: str) -> None:
            children.named["knee"].process.kill()
            children.named["knee"].process.wait()
            children.forget("knee")
            told.start("print('new')")

        children.start(
            "plant",
            [sys.executable, "-c", "print('start knee')"],
            child_environment(),
            on_line=on_line,
            on_error=told.errors.append,
        )
        deadline_s = time.monotonic() + PATIENCE_S
        while "new" not in told.lines and time.monotonic() < deadline_s:
            children.listen()
    assert told.lines[-1] == "new"


@pytest.mark.parametrize("ignores", [False, True])
def test_on_leaving_nobody_is_there(ignores: bool) -> None:
    told = Told()
    with told.children as children:
        handler = "signal.signal(signal.SIGTERM, signal.SIG_IGN)" if ignores else "pass"
        told.start(f"import signal, time; {handler}; print('here', flush=True); time.sleep(600)")
        deadline_s = time.monotonic() + PATIENCE_S
        while not told.lines and time.monotonic() < deadline_s:
            children.listen()
        assert told.lines == ["here"]
        process = children.named["knee"].process
    assert process.returncode == (-signal.SIGKILL if ignores else -signal.SIGTERM)

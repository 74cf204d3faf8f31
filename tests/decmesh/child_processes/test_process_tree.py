"""A wrapped program ends with its wrapper, and no other process is signalled."""

import os
import signal
import subprocess
import sys
from contextlib import contextmanager, suppress

import pytest

from decmesh.child_processes import children as children_module
from decmesh.child_processes.children import Children
from protocol.process.streams import child_environment
from tests.system.rig import TIMEOUT_S, alive, eventually

pytestmark = pytest.mark.processes

AGENT = "sh -c 'echo $$; exec sleep 600'"
SETPGID = "import os, sys; os.setpgid(0, 0); os.execvp(sys.argv[1], sys.argv[1:])"
WRAPPERS = {
    "child": f"{AGENT}; true",
    "grandchild": f"({AGENT}; true); true",
    "own group": f"{sys.executable} -ISc '{SETPGID}' {AGENT}; true",
    "own session": f"setsid {AGENT}; true",
    "orphan": f"({AGENT} &); sleep 600",
    "restarted": f"while true; do {AGENT}; done",
}


@contextmanager
def wrapped(script, **options):
    """Start a shell script; yield its supervisor, the PIDs that it prints, and the notes."""
    pids, notes = [], []
    try:
        with Children(notes.append, **options) as children:
            callbacks = {"on_line": lambda line: pids.append(int(line)), "on_error": print}
            command = ["sh", "-c", script]
            children.start("hip", command, child_environment(), as_tree=True, **callbacks)
            eventually(lambda: children.read_output() or pids)
            yield children, pids, notes
    except BaseException:
        for pid in filter(alive, pids):
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        raise


@pytest.mark.parametrize("shares_session", [False, True])
@pytest.mark.parametrize("script", WRAPPERS.values(), ids=list(WRAPPERS))
def test_kill_ends_the_wrapped_program_and_nothing_else(script, shares_session):
    with (
        subprocess.Popen(["cat"], stdin=subprocess.PIPE) as bystander,
        wrapped(f"exec {AGENT}", shares_session=shares_session) as (_, (other_board,), _),
        wrapped(script, shares_session=shares_session) as (children, pids, notes),
    ):
        children.kill("hip")
        children.by_name["hip"].wait(TIMEOUT_S)
        children.remove("hip")
        assert len(pids) == 1
        assert not alive(pids[0])
        assert notes == []
        assert alive(other_board)
        assert bystander.poll() is None


@pytest.mark.parametrize("shares_session", [False, True])
def test_kill_ends_a_program_whose_wrapper_has_exited(shares_session):
    with wrapped(f"{AGENT} &", shares_session=shares_session) as (children, (pid,), _):
        assert children.wait("hip", TIMEOUT_S) == 0
        assert alive(pid)
        children.kill("hip")
        eventually(lambda: not alive(pid))


def test_a_detached_daemon_is_not_part_of_the_tree():
    script = f"(setsid {AGENT} 2>&- &); echo $$; sleep 600"
    with wrapped(script) as (children, pids, _):
        eventually(lambda: children.read_output() or len(pids) == 2)
        (daemon,) = set(pids) - {children.by_name["hip"].process.pid}
        children.kill("hip")
        children.by_name["hip"].wait(TIMEOUT_S)
        assert alive(daemon)
        os.kill(daemon, signal.SIGKILL)


@pytest.mark.parametrize("script", [WRAPPERS["own session"], f"trap '' TERM; {AGENT}; true"])
def test_the_end_of_a_run_leaves_no_wrapped_program(script, monkeypatch):
    monkeypatch.setattr(children_module, "STOP_TIMEOUT_S", 0.1)
    with wrapped(script) as (_, (pid,), _):
        assert alive(pid)
    eventually(lambda: not alive(pid))


def test_a_wrapped_program_may_finish_after_the_end_of_a_run(tmp_path, monkeypatch):
    monkeypatch.setattr(children_module, "STOP_TIMEOUT_S", TIMEOUT_S)
    log = tmp_path / "log"
    with wrapped(f"sh -c 'echo $$; read end; sleep 0.1; echo saved > {log}'; true") as (*_, notes):
        pass
    assert log.read_text() == "saved\n"
    assert notes == []

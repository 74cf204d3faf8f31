"""Tests that a pool reports a hung call of custom code with its line, and no other call."""

import os
import signal
import sys
from multiprocessing import active_children
from types import SimpleNamespace

import pytest

from decmesh.isolation import call_watch, forks
from decmesh.isolation.workers import LocalPool, never
from module_agent.custom.calls import CallCounter
from protocol.process import suspension
from tests.cores import allow_forks
from tests.decmesh.isolation.tasks import call_custom, custom_file
from tests.system.rig import alive, eventually

pytestmark = pytest.mark.processes


@pytest.fixture(autouse=True)
def short_timeouts(monkeypatch):
    for name, value in (("TIMEOUT_S", 0.3), ("REPEAT_TIMEOUT_S", 0.1), ("POLL_S", 0.02)):
        monkeypatch.setattr(call_watch, name, value)
    monkeypatch.setattr(call_watch, "STACK_TIMEOUT_S", 60.0)


def outcomes(tasks, is_overdue=never):
    notes = []
    with LocalPool(call_custom, on_note=notes.append) as pool:
        results = [
            pool.run_tasks([task], print, lambda _task, error: str(error), is_overdue)[0]
            for task in tasks
        ]
    assert active_children() == []
    return [result for batch in results for result in batch], notes


@pytest.mark.parametrize(
    "call",
    [
        "while True: pass",
        "time.sleep(1e6)",
        "re.match('(a+)+$', 'a' * 99 + 'b')",
        "[ctypes.PyDLL(None).sleep(999) for _ in iter(int, 1)]",
    ],
)
def test_a_hung_call_is_reported_with_its_source_line(tmp_path, call):
    (folder := tmp_path / "prüfung 1").mkdir()
    (result,), notes = outcomes([(custom_file(folder, call), False)])
    assert "mine.py:6" in result
    assert result.endswith(call)
    assert notes == [result]


def test_the_programs_of_a_hung_call_end_too(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    start = "self.child = subprocess.Popen(['sleep', '999']); os.mkdir(str(self.child.pid))"
    (result,), _ = outcomes([(custom_file(tmp_path, "self.child.wait()", start), False)])
    assert "mine.py:6" in result
    (folder,) = tmp_path.glob("[0-9]*")
    eventually(lambda: not alive(int(folder.name)))


def test_only_a_search_waits_less_for_a_function_that_has_hung(tmp_path):
    file = custom_file(tmp_path, "time.sleep(1e6)")
    results, notes = outcomes([(file, True), (file, True), (file, False)])
    assert ["0.1 s" in result for result in results] == [False, True, False]
    assert len(notes) == 1


def test_a_crash_is_reported_with_its_source_line(tmp_path, monkeypatch):
    monkeypatch.setattr(call_watch, "TIMEOUT_S", 600.0)
    (result,), _ = outcomes([(custom_file(tmp_path, "ctypes.string_at(0)"), False)])
    assert "code -11" in result
    assert "mine.py:6" in result


def test_an_isolated_call_can_be_watched(tmp_path, monkeypatch):
    notes, file = [], custom_file(tmp_path, "time.sleep(1e6)")
    allow_forks(monkeypatch)
    monkeypatch.setattr(forks, "print_note", notes.append)
    assert forks.call_isolated(lambda: call_custom((file, False)), 1e9, watch_calls=True) is None
    (note,) = notes
    assert "mine.py:6" in note


def test_an_overdue_pool_drops_a_hung_constructor(tmp_path):
    begun = tmp_path / "begun"
    hang = f"signal.signal(15, signal.SIG_IGN); os.mkdir({str(begun)!r}); time.sleep(1e6)"
    assert outcomes([(custom_file(tmp_path, "pass", hang), False)], begun.exists) == ([], [])


@pytest.fixture
def polled(monkeypatch):
    """Return a function that polls a watch once per call number, with a given time in between."""
    watch, clock = call_watch.CallWatch(set()), SimpleNamespace(now_s=0.0)
    monkeypatch.setattr(suspension, "time", SimpleNamespace(monotonic=lambda: clock.now_s))

    def poll(calls, step_s=0.02, pid=None, file="mine.py"):
        monkeypatch.setattr(watch, "_stack", lambda _pid: [call_watch.Frame(file, 1, "vote")])
        for call in calls:
            clock.now_s += step_s
            watch.worker_end.published.call = call
            if watch.hang(pid or os.getpid()):
                return "hung"
        return "running"

    return poll


def test_a_long_run_or_constructor_is_no_hang(polled):
    assert polled(call for call in range(1, 20) for _ in range(10)) == "running"
    assert polled([0] * 100) == "running"
    assert polled([20] * 20) == "hung"


def test_a_suspended_command_is_no_hang(polled):
    assert polled([1] * 3, step_s=1e4) == "running"


def test_a_suspended_worker_is_no_hang(polled):
    pid = os.posix_spawnp("sleep", ["sleep", "999"], os.environ)
    os.kill(pid, signal.SIGSTOP)
    os.waitpid(pid, os.WUNTRACED)
    try:
        assert polled([1] * 40, pid=pid) == "running"
    finally:
        os.kill(pid, signal.SIGKILL)
        os.waitpid(pid, 0)


def test_a_call_at_a_breakpoint_is_no_hang(polled):
    assert polled([1] * 100, file="/lib/bdb.py") == "running"


def test_a_traced_call_is_not_published():
    counter, trace = CallCounter(), sys.gettrace()
    counter.end()
    sys.settrace(lambda *_event: None)
    try:
        counter.begin()
    finally:
        sys.settrace(trace)
    assert counter.published.call == 0
    counter.begin()
    assert counter.published.call

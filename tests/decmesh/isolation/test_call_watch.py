"""Tests that a pool reports a hung call of custom code with its line, and no other call."""

import os
import signal
import sys
from multiprocessing import active_children
from types import SimpleNamespace

import pytest

from decmesh.isolation import call_watch, forks, service_clock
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
    monkeypatch.setattr(call_watch, "SEARCH_TIMEOUT_S", 0.06)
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


@pytest.mark.slow
def test_code_that_has_hung_gets_a_shorter_timeout(tmp_path, monkeypatch):
    monkeypatch.setattr(call_watch, "TIMEOUT_S", 1.0)
    file = custom_file(tmp_path, "time.sleep(1e6)")
    results, notes = outcomes([(file, False), (file, True), (file, False)])
    assert [result.split("within ")[1].split()[0] for result in results] == ["1", "0.06", "0.1"]
    assert len(notes) == 1


@pytest.mark.slow
@pytest.mark.parametrize("is_import", [False, True])
def test_a_hung_start_fails_only_its_task(tmp_path, monkeypatch, is_import):
    monkeypatch.setattr(call_watch, "START_TIMEOUT_S", 0.5)
    (other := tmp_path / "other").mkdir()
    file = custom_file(tmp_path, "pass", "time.sleep(1e6)")
    if is_import:
        file.write_text("import time\ntime.sleep(1e6)\n")
    (hung, healthy), _ = outcomes([(file, False), (custom_file(other, "pass"), False)])
    assert "import or constructor did not return within 0.5 s" in hung
    assert f"mine.py:{2 if is_import else 4}" in hung
    assert healthy == "1.0"


@pytest.mark.slow
@pytest.mark.parametrize("fork", ["os.fork()", "ctypes.PyDLL(None).fork()"])
@pytest.mark.parametrize("in_constructor", [False, True])
def test_a_fork_that_returns_does_not_reply(tmp_path, monkeypatch, fork, in_constructor):
    monkeypatch.setattr(call_watch, "TIMEOUT_S", 600.0)
    code = f"self.child = {fork}; self.child and os.waitpid(self.child, 0)"
    reply = "return 2.0 if self.child else 3.0"
    file = custom_file(tmp_path, *((reply, code) if in_constructor else (f"{code}; {reply}",)))
    assert outcomes([(file, False)] * 2) == (["2.0"] * 2, [])
    allow_forks(monkeypatch)
    assert forks.call_isolated(lambda: call_custom((file, False)), 1e9) == "2.0"


@pytest.mark.slow
def test_a_fork_keeps_its_exit_code(tmp_path, monkeypatch):
    monkeypatch.setattr(call_watch, "TIMEOUT_S", 600.0)
    call = "return os.waitstatus_to_exitcode(os.waitpid(os.fork() or sys.exit(7), 0)[1])"
    assert outcomes([(custom_file(tmp_path, call), False)]) == (["7.0"], [])


def test_a_crash_is_reported_with_its_source_line(tmp_path, monkeypatch):
    monkeypatch.setattr(call_watch, "TIMEOUT_S", 600.0)
    (result,), _ = outcomes([(custom_file(tmp_path, "ctypes.string_at(0)"), False)])
    assert "code -11" in result
    assert "mine.py:6" in result


def test_an_isolated_call_is_watched(tmp_path, monkeypatch):
    notes, file = [], custom_file(tmp_path, "time.sleep(1e6)")
    allow_forks(monkeypatch)
    monkeypatch.setattr(forks, "print_note", notes.append)
    assert forks.call_isolated(lambda: call_custom((file, False)), 1e9) is None
    (note,) = notes
    assert "mine.py:6" in note


def test_an_overdue_pool_drops_a_hung_constructor(tmp_path):
    begun = tmp_path / "begun"
    hang = f"signal.signal(15, signal.SIG_IGN); os.mkdir({str(begun)!r}); time.sleep(1e6)"
    assert outcomes([(custom_file(tmp_path, "pass", hang), False)], begun.exists) == ([], [])


@pytest.fixture
def polled(monkeypatch):
    """Return a function that polls a watch once per call number, with a given time in between."""
    watch, clock = call_watch.CallWatch(call_watch.Hangs()), SimpleNamespace(now_s=0.0)
    monkeypatch.setattr(suspension, "time", SimpleNamespace(monotonic=lambda: clock.now_s))

    monkeypatch.setattr(service_clock, "_sample", lambda _pid: (0.0, False))

    def poll(calls, step_s=0.02, pid=None, file="mine.py", code=0):
        watch.worker_end.published.code = code
        monkeypatch.setattr(watch, "_stack", lambda _pid: [call_watch.Frame(file, 1, "vote")])
        for call in calls:
            clock.now_s += step_s
            watch.worker_end.published.call = call
            if watch.hang(pid or os.getpid()):
                return "hung"
        return "running"

    poll.replace_worker = lambda: watch._start_timing(0, os.getpid())
    return poll


def test_a_long_run_or_constructor_is_no_hang(polled):
    assert polled(call for call in range(1, 20) for _ in range(10)) == "running"
    assert polled([0] * 100) == "running"
    assert polled([20] * 20) == "hung"


def test_a_shorter_timeout_needs_the_same_code_and_place(polled):
    assert polled([1] * 20) == "hung"
    polled.replace_worker()
    assert polled([2] * 12) == "hung"
    polled.replace_worker()
    assert polled([3] * 12, code=1) == "running"
    assert polled([4] * 12, file="other.py") == "running"


def test_a_slow_call_that_has_returned_keeps_the_timeout_long(polled):
    assert polled([1] * 4 + [2] * 20) == "hung"
    polled.replace_worker()
    assert polled([3] * 12) == "running"


def test_a_wait_for_a_core_is_no_repeated_hang(polled, monkeypatch):
    assert polled([1] * 20) == "hung"
    polled.replace_worker()
    monkeypatch.setattr(service_clock, "_sample", lambda _pid: (0.0, True))
    assert polled([2] * 12) == "running"


def test_a_constructor_may_take_longer_than_a_call(polled):
    assert polled([1] * 100, code=-1) == "running"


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

"""Realtime priority covers all threads, ends under overload, and explains a denial."""

import os
import subprocess
import sys

import pytest

from protocol.process import priority
from protocol.process.priority import Permissions, check_priority, missing_permission
from protocol.robot.scenario import ScenarioError

SPIN = """
import threading
from protocol.process import priority
priority.CORE_SHARE_MAX, priority.GUARD_EVERY_S = 0.01, 0.1
other = threading.Thread(target=threading.Event().wait, daemon=True)
other.start()
with priority.realtime_priority("knee", requested=True):
    assert priority.has_priority() and priority.has_priority(other.native_id)
    while priority.has_priority() or priority.has_priority(other.native_id):
        pass
    for thread in threading.enumerate():
        if thread.name == "priority":
            thread.join()
"""


def test_a_denial_names_only_what_is_missing():
    limit = missing_permission(Permissions(0, cap_sys_nice=False, empty_budget=None))
    assert "RLIMIT_RTPRIO is 0 and the process lacks CAP_SYS_NICE" in limit
    for setting in ("LimitRTPRIO=2", "--ulimit rtprio=2", "ulimits: {rtprio: 2}"):
        assert setting in limit
    assert "--cap-add" not in limit  # It has no effect for the user of a deployed container.
    assert "cgroup" not in limit
    budget = missing_permission(Permissions(0, cap_sys_nice=True, empty_budget="a/rt"))
    assert budget.startswith("the cgroup has no realtime budget; raise a/rt")
    assert "is present" in missing_permission(Permissions(-1, False, None))


def test_lockstep_and_other_systems_are_rejected_by_name(monkeypatch):
    with pytest.raises(ScenarioError, match="--realtime-priority needs realtime mode"):
        check_priority(in_realtime=False)
    monkeypatch.setattr(sys, "platform", "darwin")
    with pytest.raises(ScenarioError, match="SCHED_FIFO, which darwin lacks"):
        check_priority(in_realtime=True)


@pytest.mark.slow
def test_a_busy_process_loses_its_priority():
    try:
        check_priority(in_realtime=True)
    except ScenarioError as error:
        pytest.skip(str(error))
    assert not priority.has_priority()
    env = {**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)}
    result = subprocess.run(
        [sys.executable, "-c", SPIN],
        capture_output=True,
        text=True,
        check=True,
        env=env,
        timeout=60,
    )
    assert "continuing without realtime priority" in result.stderr


@pytest.mark.skipif(sys.platform != "linux", reason="needs Linux")
@pytest.mark.parametrize("has_priority", [False, True])
def test_other_threads_are_deferred_unless_the_process_has_priority(monkeypatch, has_priority):
    policies = {}

    def set_policy(thread, policy, _parameters):
        if thread == 11:
            raise ProcessLookupError
        policies[thread] = policy

    own = os.SCHED_FIFO if has_priority else os.SCHED_OTHER
    monkeypatch.setattr(os, "sched_getscheduler", lambda _thread: own)
    monkeypatch.setattr(os, "sched_setscheduler", set_policy)
    monkeypatch.setattr(priority, "_other_threads", lambda: [11, 12])
    priority.defer_other_threads()
    assert policies == ({} if has_priority else {12: os.SCHED_BATCH})

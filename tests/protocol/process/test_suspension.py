"""Timeouts do not count the time in which a process is suspended."""

import os
import signal
import socket
import subprocess
import time
from types import SimpleNamespace

import pytest

from decmesh.isolation import forks
from plant_server.process.process_state import is_suspended
from protocol.process.suspension import RunningClock
from protocol.process.timed_stream import TimedStream


@pytest.fixture
def wall(monkeypatch):
    clock = SimpleNamespace(now_s=0.0)
    monkeypatch.setattr(time, "monotonic", lambda: clock.now_s)
    return clock


@pytest.mark.parametrize(
    ("step_s", "is_paused", "counted_s"), [(0.25, False, 0.25), (1e4, False, 0.5), (0.25, True, 0)]
)
def test_a_gap_counts_as_one_step_and_a_pause_not_at_all(wall, step_s, is_paused, counted_s):
    clock = RunningClock(0.5, lambda: is_paused)
    for steps in (1, 2):
        wall.now_s += step_s
        assert clock.elapsed_s() == steps * counted_s


def test_a_process_is_suspended_only_until_it_dies():
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as process:
        states = [is_suspended(process.pid)]
        process.send_signal(signal.SIGSTOP)
        os.waitpid(process.pid, os.WUNTRACED)
        states.append(is_suspended(process.pid))
        process.kill()
    assert [*states, is_suspended(process.pid)] == [False, True, False]


def test_a_suspension_before_a_request_leaves_time_for_the_reply(wall):
    near, far = socket.socketpair()
    with near, far:
        stream = TimedStream(near.fileno())
        stream.start_timeout(2.0)
        wall.now_s += 1e4
        stream.write(b"x")
        far.send(far.recv(1))
        assert stream.read() == b"x"


@pytest.mark.parametrize(("polls", "step_s", "has_reply"), [(1, 1e4, True), (8, 0.25, False)])
def test_a_follow_up_times_out_only_while_it_runs(wall, polls, step_s, has_reply):
    def poll(_timeout_s):
        wall.now_s += step_s
        return wall.now_s > polls * step_s

    assert forks._has_reply(SimpleNamespace(poll=poll), 2.0, lambda: None) == has_reply

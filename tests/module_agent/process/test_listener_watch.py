"""A listener counts as blocked only if it has answered for long without connecting."""

import socket
from math import inf

import pytest

from module_agent.process.listener_watch import (
    BLOCKED_AFTER_S,
    PROBE_EVERY_S,
    ListenerWatch,
    is_listening,
)
from protocol.wire.wiring import ProcessAddress

KNEE = {"knee": ProcessAddress("127.0.0.1", 1, "127.0.0.1")}


def detection_s(answers, *, connected=lambda _now_s: False, restart_s=None):
    watch = ListenerWatch(lambda _peer: answers(now_s))
    for step in range(200):
        now_s = step / 2
        if now_s == restart_s:
            watch.restart()
        if watch.blocked_peer({} if connected(now_s) else KNEE, now_s) == "knee":
            return now_s
    return inf


@pytest.mark.parametrize("from_s", [0, 7, 60])
def test_the_wait_counts_from_the_first_answer(from_s):
    waited_s = detection_s(lambda now_s: now_s >= from_s) - from_s
    assert BLOCKED_AFTER_S <= waited_s <= BLOCKED_AFTER_S + 2 * PROBE_EVERY_S


def test_lost_answers_do_not_restart_the_wait():
    assert detection_s(lambda now_s: now_s % 6 == 0) == 24


def test_a_peer_that_is_absent_or_has_left_is_not_blocked():
    assert detection_s(lambda _now_s: False) == detection_s(lambda now_s: now_s < 10) == inf


def test_a_connection_or_a_new_enrolment_restarts_the_wait():
    assert detection_s(lambda _now_s: True, connected=lambda now_s: now_s == 10) == 28
    assert detection_s(lambda _now_s: True, restart_s=10) == 26


def test_neither_a_silent_nor_a_closed_port_is_listening():
    with socket.socket(type=socket.SOCK_DGRAM) as silent:
        silent.bind(("127.0.0.1", 0))
        peer = ProcessAddress(*silent.getsockname(), "127.0.0.1")
        assert not is_listening(peer)
    assert not is_listening(peer)

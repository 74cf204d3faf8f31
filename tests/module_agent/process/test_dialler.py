"""The probe that precedes each handshake, and the pause after a blocked one."""

import socket
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from queue import SimpleQueue

import pytest
import zenoh

from module_agent.process import dialler
from protocol.wire.wiring import ProcessAddress


@pytest.fixture
def udp(monkeypatch):
    monkeypatch.setattr(dialler, "PROBE_EVERY_S", 0.01)
    with socket.socket(type=socket.SOCK_DGRAM) as bound:
        bound.bind(("127.0.0.1", 0))
        bound.settimeout(60)
        yield bound


def test_neither_a_silent_nor_a_closed_port_is_listening(udp):
    peer = ProcessAddress(*udp.getsockname(), "127.0.0.1")
    assert not dialler.is_listening(peer, probes=2)
    udp.close()
    assert not dialler.is_listening(peer, probes=2)


def test_a_late_answer_to_the_first_probe_counts(udp):
    peer = ProcessAddress(*udp.getsockname(), "127.0.0.1")
    with ThreadPoolExecutor() as pool:
        listening = pool.submit(dialler.is_listening, peer, probes=6000)
        senders = [udp.recvfrom(len(dialler.PROBE))[1] for _ in range(3)]
        udp.sendto(b"versions", senders[0])
        assert listening.result()


def test_a_blocked_attempt_is_not_retried_at_once(udp, monkeypatch):
    monkeypatch.setattr(dialler, "is_listening", lambda _peer: True)
    monkeypatch.setattr(dialler, "BLOCKED_AFTER_S", 0.01)
    monkeypatch.setattr(dialler, "BLOCKED_PAUSE_S", 0.1)
    starts_s, ends_s = SimpleQueue(), SimpleQueue()

    def expire(_source):
        starts_s.put(time.monotonic())
        time.sleep(0.02)
        ends_s.put(time.monotonic())
        raise zenoh.ZError("timed out")

    peer = ProcessAddress(*udp.getsockname(), "127.0.0.1")
    with closing(dialler.Dialler(peer, expire, lambda _session: None, lambda: None)):
        starts_s.get(timeout=60)
        assert starts_s.get(timeout=60) - ends_s.get() >= dialler.BLOCKED_PAUSE_S

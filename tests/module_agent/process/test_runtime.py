"""The sessions of a board process."""

import socket
import sys
from types import SimpleNamespace

import pytest

from decmesh.scenario.load import load
from module_agent.firmware.enrolment import EnrolmentTimeoutError
from module_agent.process import runtime
from protocol.process.connections import Connections
from protocol.wire.wiring import rig_of
from tests.module_agent.robot import config

KNEE = 1


@pytest.mark.skipif(sys.platform != "linux", reason="connections are supervised only on Linux")
def test_a_neighbour_is_disconnected_before_the_session_is_reopened(monkeypatch):
    """A plain socket stands for the connection that Zenoh keeps after a race with its closing."""

    def time_out():
        raise EnrolmentTimeoutError

    sessions = iter([(SimpleNamespace(close=lambda: None), None)])
    loop = SimpleNamespace(run=time_out)
    loop.membership = SimpleNamespace(network=SimpleNamespace(boot=1))
    monkeypatch.setattr(runtime, "_join", lambda *_: next(sessions))
    monkeypatch.setattr(runtime, "_attach_loop", lambda *_, **__: loop)
    monkeypatch.setattr(runtime, "handshake_problem", lambda *_: None)
    with (
        socket.create_server(("127.0.0.1", 0)) as listener,
        socket.create_connection(listener.getsockname(), timeout=30) as neighbour,
        listener.accept()[0],
    ):
        connections = Connections(listener.getsockname()[1])
        neighbour.sendall(b"handshake")
        with pytest.raises(StopIteration):  # Raised instead of opening the second session.
            runtime._run_sessions(
                config(KNEE), rig_of(load("paper")), connections, None, priority=False, by_hand=True
            )
        assert neighbour.recv(1) == b""

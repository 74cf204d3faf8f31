"""The plant names the endpoints of a custom configuration that fail, and no others."""

import json
import socket
from contextlib import ExitStack
from pathlib import Path
from unittest.mock import Mock

import pytest
import zenoh

from plant_server.process import custom_endpoints
from plant_server.process.custom_endpoints import (
    DialledEndpoints,
    custom_listen_problem,
    unreached_note,
)
from protocol.wire.datagrams import with_datagrams
from protocol.wire.wiring import Rig, plant_session
from tests.system.rig import TIMEOUT_S, eventually
from tests.system.tools import RunningTool, Tool

FILE = Path("own.json5")
LONG_S = 60.0


def opened(config):
    return zenoh.open(zenoh.Config.from_json5(json.dumps(config)))


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as server:
        return server.getsockname()[1]


def problem(config, *endpoints):
    config["listen"]["endpoints"] += endpoints
    with pytest.raises(zenoh.ZError) as error:
        opened(config)
    return custom_listen_problem(config, FILE, str(error.value))


def plant(port):
    return plant_session(Rig("robot", "127.0.0.1", port, 3))


def session_with(*, routers, peers=0):
    session = Mock()
    session.info.routers_zid.return_value = range(routers)
    session.info.peers_zid.return_value = range(peers)
    return session


@pytest.fixture
def taken():
    with socket.create_server(("127.0.0.1", 0)) as server:
        yield server.getsockname()[1]


@pytest.mark.parametrize("form", ["tcp/127.0.0.1:{}", "tcp/127.0.0.1:{}#so_sndbuf=65000"])
def test_a_taken_endpoint_is_named_among_free_ones(taken, form):
    endpoint = form.format(taken)
    line = problem(plant(free_port()), "tcp/127.0.0.1:0", endpoint)
    assert line.startswith(f"{FILE}: {endpoint} is in use")


def test_the_file_is_not_blamed_for_the_plants_own_port(taken):
    assert problem(plant(taken), f"tcp/127.0.0.1:{taken // 10}") is None
    with socket.socket(type=socket.SOCK_DGRAM) as udp:
        udp.bind(("127.0.0.1", port := free_port()))
        assert problem(with_datagrams(plant(port), keeps_stream=True), "tcp/127.0.0.1:0") is None


@pytest.mark.parametrize(
    ("endpoint", "text"),
    [
        ("tcp/127.0.0.1:{port}", "already listens at tcp/127.0.0.1:"),
        ("unixsock-stream/{folder}/none/socket", "cannot listen at unixsock-stream/"),
        ("udp/127.0.0.1:0", "udp"),
        ("tcp/127.0.0.1", "invalid socket address"),
    ],
)
def test_other_unusable_endpoints_name_the_file(endpoint, text, tmp_path):
    port = free_port()
    line = problem(plant(port), endpoint.format(port=port, folder=tmp_path))
    assert line.startswith(f"{FILE}: ")
    assert text in line
    assert ".rs:" not in line


@pytest.mark.slow
@pytest.mark.parametrize(
    "form", ["tcp/127.0.0.1:{port}", "tcp/localhost:{port}", "unixsock-stream/{folder}/s"]
)
def test_a_router_that_comes_late_and_leaves_counts_as_reached(form, tmp_path, monkeypatch):
    monkeypatch.setattr(custom_endpoints, "CONNECT_WITHIN_S", LONG_S)
    endpoint = form.format(port=free_port(), folder=tmp_path)
    config = plant(0)
    config["connect"]["endpoints"] = [endpoint]
    router = {"mode": "router", "scouting": config["scouting"], "listen": {"endpoints": [endpoint]}}
    with opened(config) as session:
        dialled = DialledEndpoints(session, [endpoint])
        assert dialled.never_reached(may_wait=False) == [], "it has not had enough time"
        monkeypatch.setattr(custom_endpoints, "CONNECT_WITHIN_S", 0.0)
        impatient = DialledEndpoints(session, [endpoint, "tcp/127.0.0.1:1"])
        assert endpoint in impatient.never_reached(may_wait=False)
        with opened(router):
            assert dialled.never_reached(may_wait=True) == []
        assert impatient.never_reached(may_wait=False) == ["tcp/127.0.0.1:1"]


@pytest.mark.processes
@pytest.mark.parametrize("mode", ["router", "peer"])
@pytest.mark.parametrize("form", ["tcp/127.0.0.1:{port}", "unixsock-stream/{folder}/s"])
def test_a_link_that_is_older_than_the_listener_counts(form, mode, tmp_path, monkeypatch):
    monkeypatch.setattr(custom_endpoints, "CONNECT_WITHIN_S", 0.0)
    endpoint = form.format(port=free_port(), folder=tmp_path)
    config = plant(0)
    router = {key: config[key] for key in ("scouting", "transport")}
    router |= {"mode": mode, "listen": {"endpoints": [endpoint]}}
    config["connect"]["endpoints"] = [endpoint]
    with ExitStack() as stack:
        running = RunningTool(Tool("idle"), router, tmp_path / "router.json", stack)
        running.wait_until_ready()
        session = stack.enter_context(opened(config))
        eventually(lambda: session.info.routers_zid() or session.info.peers_zid())
        dialled = DialledEndpoints(session, [endpoint])
        running.process.kill()
        running.process.wait()
        assert dialled.notes(FILE, may_wait=True) == []


@pytest.mark.processes
def test_a_connection_whose_handshake_fails_does_not_count(monkeypatch):
    monkeypatch.setattr(custom_endpoints, "CONNECT_WITHIN_S", 0.0)
    config = plant(0)
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(TIMEOUT_S)
        endpoint = f"tcp/127.0.0.1:{server.getsockname()[1]}"
        config["connect"]["endpoints"] = [endpoint]
        with opened(config) as session:
            with server.accept()[0]:
                dialled = DialledEndpoints(session, [endpoint])
            assert dialled.notes(FILE, may_wait=True) == [unreached_note(endpoint, FILE)]


FIRST, SECOND, BOARD = (f"tcp/127.0.0.1:{port}" for port in (1, 2, 3))


@pytest.mark.parametrize(
    ("routers", "peers", "connections", "missed"),
    [
        pytest.param(0, 0, [[FIRST]], [FIRST, SECOND], id="rejected"),
        pytest.param(0, 1, [[BOARD, FIRST], [BOARD]], [FIRST, SECOND], id="rejected-beside-board"),
        pytest.param(1, 0, [[FIRST, SECOND], [FIRST]], [SECOND], id="rejected-beside-router"),
        pytest.param(0, 1, [[BOARD, FIRST]], [FIRST, SECOND], id="silent-beside-board"),
        pytest.param(1, 0, [[BOARD, FIRST]], [SECOND], id="router-beside-silent-board"),
        pytest.param(0, 2, [[BOARD, FIRST]], [SECOND], id="peer-beside-board"),
    ],
)
def test_only_connections_with_a_transport_count(monkeypatch, routers, peers, connections, missed):
    """`connections` has the system's successive lists. A single one outlasts the wait."""
    monkeypatch.setattr(custom_endpoints, "CONNECT_WITHIN_S", 0.0)
    monkeypatch.setattr(custom_endpoints, "HANDSHAKES_WITHIN_S", LONG_S * (len(connections) - 1))
    monkeypatch.setattr(custom_endpoints, "_tcp_peers", Mock(side_effect=connections))
    session = session_with(routers=routers, peers=peers)
    notes = DialledEndpoints(session, [FIRST, SECOND]).notes(FILE, may_wait=True)
    assert notes == [unreached_note(endpoint, FILE) for endpoint in missed]
    assert not session.info.declare_link_events_listener.call_args.kwargs["history"]


@pytest.mark.parametrize(("strategy", "missed"), [("allOf", ["tcp/127.0.0.1:2"]), ("oneOf", [])])
def test_a_group_is_reached_as_its_strategy_requires(monkeypatch, strategy, missed):
    monkeypatch.setattr(custom_endpoints, "CONNECT_WITHIN_S", 0.0)
    monkeypatch.setattr(custom_endpoints, "_tcp_peers", lambda: ["tcp/127.0.0.1:1"])
    group = {"strategy": strategy, "locators": ["tcp/127.0.0.1:1", "tcp/127.0.0.1:2"]}
    assert DialledEndpoints(session_with(routers=1), [group]).never_reached(may_wait=True) == missed


@pytest.mark.parametrize("step", ["_tcp_peers", "locators"])
def test_a_failure_to_compose_the_notes_is_a_note(monkeypatch, step):
    monkeypatch.setattr(custom_endpoints, step, Mock(side_effect=RuntimeError("denied")))
    notes = DialledEndpoints(session_with(routers=1), [FIRST]).notes(FILE, may_wait=False)
    assert notes == [f"{FILE}: cannot check which endpoints were reached: denied"]

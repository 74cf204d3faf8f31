"""The plant names the endpoints of a custom configuration that fail, and no others."""

import json
import socket
from pathlib import Path
from unittest.mock import Mock

import pytest
import zenoh

from plant_server.process import custom_endpoints
from plant_server.process.custom_endpoints import DialledEndpoints, custom_listen_problem
from protocol.wire.datagrams import with_datagrams
from protocol.wire.wiring import Rig, plant_session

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
def test_a_link_that_is_older_than_the_listener_counts():
    with socket.create_server(("127.0.0.1", 0)) as server:
        endpoint = f"tcp/127.0.0.1:{server.getsockname()[1]}"
        session = Mock()
        with socket.create_connection(server.getsockname()):
            dialled = DialledEndpoints(session, [endpoint])
    assert not session.info.declare_link_events_listener.call_args.kwargs["history"]
    assert dialled.never_reached(may_wait=True) == []


@pytest.mark.parametrize(("strategy", "missed"), [("allOf", ["tcp/127.0.0.1:2"]), ("oneOf", [])])
def test_a_group_is_reached_as_its_strategy_requires(monkeypatch, strategy, missed):
    monkeypatch.setattr(custom_endpoints, "CONNECT_WITHIN_S", 0.0)
    monkeypatch.setattr(custom_endpoints, "_tcp_peers", lambda: ["tcp/127.0.0.1:1"])
    group = {"strategy": strategy, "locators": ["tcp/127.0.0.1:1", "tcp/127.0.0.1:2"]}
    assert DialledEndpoints(Mock(), [group]).never_reached(may_wait=True) == missed


@pytest.mark.parametrize("step", ["_tcp_peers", "locators"])
def test_a_failure_to_compose_the_notes_is_a_note(monkeypatch, step):
    monkeypatch.setattr(custom_endpoints, step, Mock(side_effect=RuntimeError("denied")))
    notes = DialledEndpoints(Mock(), ["tcp/127.0.0.1:1"]).notes(FILE, may_wait=False)
    assert notes == [f"{FILE}: cannot check which endpoints were reached: denied"]

"""Tests that generic Zenoh programs can observe a robot, directly and through a router."""

import json
import os
import sys
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest.mock import MagicMock

import pytest
import zenoh

from decmesh.launch.control_client import find_rig, tools_config
from protocol.process.exit_codes import ExitCode
from protocol.wire.wiring import RUNTIME_THREADS
from tests.commands import decmesh
from tests.docs.documents import CHAPTERS, blocks
from tests.system.rig import SLOWLY, TIMEOUT_S, Launched, eventually

NO_SCOUTING = {"multicast": {"enabled": False}}


def opened(config: dict[str, Any]) -> zenoh.Session:
    return zenoh.open(zenoh.Config.from_json5(json.dumps(config)))


def statuses(session: zenoh.Session, selector: str = "dec/**") -> Iterator[dict[str, Any]]:
    for reply in session.get(selector, timeout=TIMEOUT_S):
        if reply.ok is not None:
            assert reply.ok.encoding == zenoh.Encoding.APPLICATION_JSON
            yield json.loads(reply.ok.payload.to_string())


def test_any_zenoh_program_can_query_the_status(tmp_path: Path) -> None:
    run = Launched(tmp_path / "run", *SLOWLY)
    try:
        with opened(tools_config(find_rig(str(tmp_path / "run")))) as session:
            (status,) = statuses(session)
            assert [board["joint"] for board in status["boards"]] == ["ankle", "knee", "hip"]
            eventually(lambda: any(later["tick"] > status["tick"] for later in statuses(session)))
        assert os.environ.get("ZENOH_RUNTIME") != RUNTIME_THREADS, (
            "the tool keeps its own thread settings"
        )
    finally:
        run.kill()


def test_a_status_query_on_a_board_s_port_does_not_change_the_run(tmp_path: Path) -> None:
    run, frames = Launched(tmp_path / "run", *SLOWLY), list[zenoh.Sample]()
    try:
        rig = find_rig(str(tmp_path / "run"))
        config = tools_config(rig)
        host, port = config["connect"]["endpoints"][0].rsplit(":", 1)
        config["connect"]["endpoints"] = [f"{host}:{int(port) + 2}"]
        with opened(config) as knee:
            _listening = knee.declare_subscriber("dec/*/robot/knee/link/*", frames.append)
            eventually(lambda: frames)
            for selector in ("dec/v3/robot/status", "dec/*/robot/status", "**"):
                assert list(statuses(knee, selector)) == []
        tick = run.status().tick
        eventually(lambda: run.status().tick > tick + 20)
        assert (run.board("knee").state, run.board("knee").incarnation) == ("running", 1)
    finally:
        run.kill()


def test_a_router_shows_the_robot_to_its_clients(tmp_path: Path) -> None:
    """The Zenoh library routes like `zenohd`, which is built on it."""
    endpoint = "tcp/127.0.0.1:17447"
    file = tmp_path / "own.json5"
    file.write_text(f"{{connect: {{endpoints: ['{endpoint}']}}}}")
    router = {"mode": "router", "listen": {"endpoints": [endpoint]}, "scouting": NO_SCOUTING}
    client = {"mode": "client", "connect": {"endpoints": [endpoint]}, "scouting": NO_SCOUTING}
    received: list[zenoh.Sample] = []
    with opened(router):
        options = *SLOWLY, "--zenoh-config", str(file), "--set", "rig.security=open"
        run = Launched(tmp_path / "run", *options)
        try:
            with opened(client) as session:
                _listening = session.declare_subscriber("dec/**", received.append)
                eventually(lambda: list(statuses(session, "dec/*/robot/status")))
                eventually(lambda: len(received) > 100)
        finally:
            run.kill()
    senders = {str(sample.key_expr).split("/")[3] for sample in received}
    assert senders == {"plant"}, "link frames are not routed to other peers"
    assert all(sample.encoding == zenoh.Encoding.APPLICATION_OCTET_STREAM for sample in received)


@pytest.mark.parametrize("text", ["{mode: 'client'}", "{"])
def test_invalid_zenoh_configuration_is_reported_in_one_line(tmp_path: Path, text: str) -> None:
    file = tmp_path / "own.json5"
    file.write_text(text)
    result = decmesh("run", "paper", "--out", str(tmp_path / "run"), "--zenoh-config", str(file))
    assert result.returncode == ExitCode.BAD_INPUT
    (line,) = result.stderr.splitlines()
    assert str(file) in line


def test_example_programs_of_the_manual_work(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """ROS 2 cannot be installed like a library, so the parts that the example uses are mocked."""
    observer, _subscriber, bridge = [  # `test_traffic.py` runs the subscriber.
        block.text for block in blocks(CHAPTERS / "reference/networks.md") if block.kind == "python"
    ]
    published: list[Any] = []
    ros, messages = MagicMock(), MagicMock()
    ros.create_node().create_publisher().publish = published.append
    ros.spin = lambda node: node.create_timer.call_args.args[1]()
    messages.JointState = lambda **fields: SimpleNamespace(**fields, header=SimpleNamespace())
    for name, module in {
        "rclpy": ros,
        "sensor_msgs": MagicMock(),
        "sensor_msgs.msg": messages,
    }.items():
        monkeypatch.setitem(sys.modules, name, module)
    monkeypatch.chdir(tmp_path)
    run = Launched(tmp_path / "run", *SLOWLY)
    try:
        printed = decmesh("status", "--zenoh-config", "--rig", str(tmp_path / "run"))
        Path("look.json5").write_text(printed.stdout)
        exec(observer, {})  # noqa: S102 - code from the manual
        exec(bridge, {})  # noqa: S102
    finally:
        run.kill()
    tick, *angles = capsys.readouterr().out.split(maxsplit=1)
    assert int(tick) > 0
    assert len(json.loads(angles[0])) == 3
    (state,) = published
    assert state.name == ["ankle", "knee", "hip"]
    assert len(state.position) == 3

"""No message of a Zenoh client disconnects a board, on whichever port the client is."""

import json
import zlib
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from random import Random
from typing import Any

import pytest
import zenoh

from decmesh.launch.control_client import ControlClient, find_rig, tools_config
from protocol.wire import keys
from protocol.wire.control_requests import encode_control_request
from protocol.wire.frames import seal
from protocol.wire.wiring import BATCH_BYTES, RELAYED_BYTES_MAX
from tests.system.rig import CRAWL, TIMEOUT_S, Launched, Rig, eventually, status_of

KEY = f"lab/{'k' * 400}"
"""A relay writes out a declared key, so the message grows by this much."""
SIZES = [3000, RELAYED_BYTES_MAX, RELAYED_BYTES_MAX + 1, *range(BATCH_BYTES, 15_800, -192), 40_000]
REQUESTS = [
    "status",
    "events",
    '["pace", null, null]',
    '["heal", []]',
    '["for", 1, ["link", [], {"duplicate": 0.1}]]',
    '["leader", 0, ["cables", ["heal", []], false], null]',
    '["cables", [[[0, 1]]], ["heal", []], null]',
    '["all", "plug", null]',
    "invalid",
]
BLOCK, EVERY_REPLY = zenoh.CongestionControl.BLOCK, zenoh.ConsolidationMode.NONE


@contextmanager
def clients(selector: str, processes: range) -> Iterator[list[zenoh.Session]]:
    """Yield a client on the port of each process. The plant is process 0."""
    rig = find_rig(selector)
    with ExitStack() as stack:
        sessions = []
        for process in processes:
            config = tools_config(rig)
            config["connect"]["endpoints"] = [rig.endpoint(process)]
            session = zenoh.open(zenoh.Config.from_json5(json.dumps(config)))
            sessions.append(stack.enter_context(session))
        yield sessions


def replies(session: zenoh.Session, key: str, request: str | None, number: int = 0) -> list[bytes]:
    payload = None if request is None else encode_control_request(request, number)
    found = session.get(key, payload=payload, timeout=TIMEOUT_S, consolidation=EVERY_REPLY)
    return [reply.ok.payload.to_bytes() for reply in found if reply.ok]


def command_reply(session: zenoh.Session, request: str, number: int) -> dict[str, Any]:
    """Return the joined reply. A new client may not know the plant's queryable yet."""
    parts: list[bytes] = []

    def has_reply() -> bool:
        parts.extend(replies(session, keys.control("robot"), request, number))
        return bool(parts)

    eventually(has_reply)
    reply: dict[str, Any] = json.loads(zlib.decompress(b"".join(parts)))
    return reply


def send_every_size(sender: zenoh.Session, receiver: zenoh.Session) -> list[int]:
    """Send each size as a put, a query and a reply; return the sizes of the puts that arrive."""
    received: list[int] = []

    def answer(query: zenoh.Query) -> None:
        with query:
            query.reply(KEY, bytes(int(str(query.parameters) or 0)))

    with (
        receiver.declare_subscriber("lab/**", lambda sample: received.append(len(sample.payload))),
        receiver.declare_queryable("lab/**", answer),
        sender.declare_publisher(KEY, congestion_control=BLOCK) as publisher,
    ):
        eventually(lambda: publisher.put(b"") or received)
        key, control = (sender.declare_keyexpr(each) for each in (KEY, keys.control("robot")))
        for size in SIZES:
            publisher.put(bytes(size))
            sender.get(key, lambda _: None, payload=bytes(size), timeout=1)
            sender.get(control, lambda _: None, payload=bytes(size), timeout=1)
            sender.get(f"{KEY}?{size}", lambda _: None, timeout=1)
        eventually(lambda: publisher.put(b"x") or 1 in received)
    return [size for size in received if size > 1]


@pytest.mark.parametrize(
    ("source", "settings"),
    [("paper", []), ("biped", []), ("chain", ["--set", "body.modules=30"])],
)
def test_no_message_and_no_request_disconnects_a_board(
    tmp_path: Path, source: str, settings: list[str]
) -> None:
    if source == "biped":
        pytest.importorskip("mujoco")
    run = Launched(tmp_path / "run", "--pace", "0.02", *settings, source=source)
    try:
        joints = [board.joint for board in run.status().boards if not board.socket]
        assert run.command("pace", CRAWL[1]).returncode == 0
        with clients(str(run.folder), range(1 + len(joints))) as (plant, *boards):
            for board in boards:
                for sender, receiver in ((plant, board), (board, plant)):
                    fitting = [size for size in SIZES if size <= RELAYED_BYTES_MAX]
                    assert send_every_size(sender, receiver) == fitting
            numbers = iter(range(10**6))
            for session in (plant, *boards):
                assert command_reply(session, "status", next(numbers))["tick"] > 0
                for request in REQUESTS:
                    assert command_reply(session, request, next(numbers))
                for request in (None, "status", "events"):
                    is_answered = bool(replies(session, keys.status("robot"), request))
                    assert is_answered == (session is plant)
        tick = run.status().tick
        eventually(lambda: run.status().tick > tick + 1)
        assert {board.incarnation for board in run.status().boards if not board.socket} == {1}
    finally:
        run.kill()


def test_a_reply_above_the_batch_arrives_in_parts(
    tmp_path: Path, make_rig: Callable[..., Rig]
) -> None:
    """The recorded stimulus makes the reply to `events` as long as the status of a large robot."""
    rng, file = Random(0), tmp_path / "tilt.csv"
    rows = (f"{index / 1e3},{rng.random() / 100}" for index in range(1, 3000))
    file.write_text("\n".join(["time_s,tilt_deg", "0,0", *rows]))
    stimulus = f"{{kind='file', file='{file}', column='tilt_deg'}}"
    tilt = f"event=[{{at_s=0, do='tilt', stimulus={stimulus}}}]"
    rig = make_rig("run.duration_s=600", "run.pace=0.1", tilt)
    rig.plant()
    for joint in rig.scenario.joints:
        rig.board(joint)
    eventually(lambda: status_of(rig.address)["tick"] > 0)
    with clients(rig.address, range(3)) as (plant, _, knee):
        (whole,) = replies(plant, keys.status("robot"), "events")
        assert len(whole) > BATCH_BYTES
        events = json.loads(zlib.decompress(whole))
        assert command_reply(knee, "events", 1) == events
    with ControlClient(find_rig(rig.address)) as client:
        assert client.newest_events() == events
        tick = client.status().tick
        eventually(lambda: client.status().tick > tick + 1)
        assert [board.incarnation for board in client.status().boards] == [1, 1, 1]


@pytest.mark.parametrize("mode", [["--pace", "0.2"], [], ["--rate", "100"]], ids=str)
@pytest.mark.usefixtures("_long_lease")
def test_a_message_on_a_wildcard_key_ends_no_process(tmp_path: Path, mode: list[str]) -> None:
    """Such a message reaches every subscriber, but its key names no board."""
    run = Launched(tmp_path / "run", *mode)
    try:
        with clients(str(run.folder), range(3)) as sessions:
            for number, session in enumerate(sessions):
                assert command_reply(session, "status", number)
                for key in ("**", "dec/**", keys.torque("robot", "*"), keys.fault("robot", "*")):
                    session.put(key, b"hello")
                    session.put(key, seal(b"hello"))
                    session.delete(key)
                assert command_reply(session, "status", 10 + number)
        tick = run.status().tick
        eventually(lambda: run.status().tick > tick + 20)
        assert [board.incarnation for board in run.status().boards] == [1, 1, 1]
    finally:
        run.kill()

"""Tests that garbage on every key and port changes neither the trajectory nor memory use."""

import json
import operator
import random
import re
import signal
import socket
import threading
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

import psutil
import pytest
import zenoh

from plant_server.spool.spool import read_spool
from protocol.process.credentials import with_credentials
from protocol.robot.states import COUNTERS
from protocol.wire import keys
from protocol.wire.access import OPERATOR, client_access
from protocol.wire.frames import NO_TICK, LinkFrame, TorqueFrame, decode, encode, seal
from protocol.wire.timing import Timing
from protocol.wire.wiring import Rig as Address
from protocol.wire.wiring import client_session, rig_of
from tests.recorded import read_run
from tests.system.rig import (
    CRAWL,
    SLOWLY,
    TIMEOUT_S,
    Process,
    Rig,
    eventually,
    full_speed,
    has_started,
    output_of,
    status_of,
    twin_digest,
)

PAYLOADS = 40_000
BATCH = 500
"""Payloads per tick, at most.

Each waiting sample keeps a receive buffer of Zenoh, and the plant's full queues take about 60 MB.
Without this limit, the host's scheduling would decide how far they fill.
"""
SETTINGS = ("run.duration_s=3",)
GROWTH_MB_MAX = 30.0
"""Far below the size of the payloads if they were retained, and far above the allocator's slack."""


def garbage(rng: random.Random) -> Iterator[bytes]:
    """Yield an endless stream of invalid payloads of every kind."""
    real = encode(LinkFrame(1, 1, 5, 4, 0, 0, 0.5, 1, 3, 1, *(0.1,) * 13))
    while True:
        flipped = bytearray(real)
        flipped[rng.randrange(len(real))] ^= 1 << rng.randrange(8)
        yield rng.randbytes(rng.randrange(257))
        yield real[: rng.randrange(len(real))]
        yield bytes(flipped)
        yield rng.randbytes(rng.randrange(257, 2000))
        yield b"\x91" * rng.randrange(1, 256)
        yield seal(b"\x91" * rng.randrange(1, 250))
        yield seal(rng.randbytes(rng.randrange(1, 250)))
        yield real
        yield encode(
            LinkFrame(1, 1, NO_TICK, 4, 0, 0, float("nan"), 1, 3, 1, *(float("inf"),) * 13)
        )


def every_key(rig: Rig) -> list[str]:
    name, joints = rig.scenario.rig.name, rig.scenario.joints
    return [
        *(keys.observation(name, joint) for joint in joints),
        *(keys.torque(name, joint) for joint in joints),
        *(keys.stalled(name, joint) for joint in joints),
        *(keys.report(name, joint, Timing) for joint in joints),
        *(keys.fault(name, joint) for joint in joints),
        *(keys.link(name, a, b) for a in joints for b in joints if a != b),
        keys.end(name),
    ]


def attacker(address: Address) -> zenoh.Session:
    """Open a session to the plant and all boards, with the credentials of the same user."""
    config = client_session(address)
    config["connect"]["endpoints"] = [address.endpoint(i) for i in range(1 + address.boards)]
    config["transport"]["unicast"]["max_sessions"] = 10
    del config["low_pass_filter"]
    authenticated = with_credentials(config, address, client_access(address.name, OPERATOR))
    return zenoh.open(zenoh.Config.from_json5(json.dumps(authenticated)))


def wait_for_subscribers(session: zenoh.Session, key_names: list[str]) -> None:
    """Wait until the session reaches a subscriber for each of the keys."""
    for key in key_names:
        publisher = session.declare_publisher(key)

        def has_subscriber(publisher: Any = publisher) -> bool:
            return bool(publisher.matching_status.matching)

        eventually(has_subscriber)


def resident_mb(process: Process) -> float:
    """Return the memory in use, which is 0 after the end of the process."""
    try:
        return psutil.Process(process.pid).memory_info().rss / 2**20
    except psutil.NoSuchProcess:
        return 0.0


def wait_for_next_tick(session: zenoh.Session, rig_name: str) -> None:
    """Wait until the plant has handled the queued frames and closed a tick, or has ended."""

    def ticks() -> list[int]:
        replies = session.get(keys.status(rig_name), timeout=TIMEOUT_S)
        return [json.loads(reply.ok.payload.to_bytes())["tick"] for reply in replies if reply.ok]

    first = ticks()
    eventually(lambda: not first or ticks() != first)


def last_counters(answers: list[bytes]) -> dict[str, int]:
    """Return the last value of each counter in a board's torque frames."""
    frames = [decode(TorqueFrame, answer) for answer in answers]
    return {COUNTERS[frame.counter]: frame.counted for frame in frames}


def test_garbage_on_every_key_changes_nothing(make_rig: Callable[..., Rig]) -> None:
    rig = make_rig(*SETTINGS)
    plant = rig.plant("--progress", *CRAWL, "--spool", str(rig.folder / "run.spool"))
    boards = [rig.board(joint) for joint in rig.scenario.joints]
    eventually(lambda: has_started(plant))
    processes = [plant, *boards]
    before, growth_mb = [resident_mb(process) for process in processes], []
    payloads, all_keys = garbage(random.Random(1)), every_key(rig)
    with attacker(rig_of(rig.scenario)) as session:
        name = rig.scenario.rig.name
        wait_for_subscribers(
            session, [keys.observation(name, joint) for joint in rig.scenario.joints]
        )
        wait_for_subscribers(session, list(map(partial(keys.torque, name), rig.scenario.joints)))
        full_speed(rig.address, plant)
        for i in range(PAYLOADS):
            session.put(all_keys[i % len(all_keys)], next(payloads))
            if i % BATCH == BATCH - 1:
                for key in (keys.ENROL, keys.control(name)):
                    session.get(key, payload=next(payloads), timeout=0.5)
                wait_for_next_tick(session, name)
                growth_mb += map(operator.sub, map(resident_mb, processes), before)
    assert [process.wait(TIMEOUT_S) for process in processes] == [0, 0, 0, 0], output_of(plant)
    assert not any("Traceback" in output_of(process) for process in processes)
    assert max(growth_mb) < GROWTH_MB_MAX
    run = read_run(rig.folder)
    assert run is not None
    assert run.state_sha256 == twin_digest(*SETTINGS)


def test_idle_and_noisy_connections_do_not_block_enrolment(
    make_rig: Callable[..., Rig],
) -> None:
    """The plant's port gets 300 idle connections and others that send garbage."""
    rig = make_rig("run.duration_s=0.3")
    address = rig.scenario.rig
    plant = rig.plant("--progress", "--spool", str(rig.folder / "run.spool"))
    eventually(lambda: "waiting for" in output_of(plant))
    rng = random.Random(2)
    silent = [socket.create_connection((address.host, address.base_port)) for _ in range(300)]
    stop = threading.Event()

    def send_garbage() -> None:
        while not stop.is_set():
            try:
                with socket.create_connection((address.host, address.base_port)) as noisy:
                    noisy.sendall(rng.randbytes(500))
            except OSError:
                pass
            stop.wait(0.02)

    thread = threading.Thread(target=send_garbage)
    thread.start()
    try:
        boards = [rig.board(joint) for joint in rig.scenario.joints]
        assert [process.wait(TIMEOUT_S) for process in (plant, *boards)] == [0, 0, 0, 0]
    finally:
        stop.set()
        thread.join()
        for connection in silent:
            connection.close()
    run = read_run(rig.folder)
    assert run is not None
    assert run.state_sha256 == twin_digest("run.duration_s=0.3")


@pytest.mark.parametrize("joint", ["knee"])
def test_boards_count_rejected_frames_by_reason(make_rig: Callable[..., Rig], joint: str) -> None:
    """Each reason has its own counter in the recorded torque frames."""
    rig = make_rig("run.duration_s=0.4")
    spool = rig.folder / "run.spool"
    plant = rig.plant("--progress", *CRAWL, "--spool", str(spool))
    boards = [rig.board(name) for name in rig.scenario.joints]
    eventually(lambda: has_started(plant))
    name = rig.scenario.rig.name
    with attacker(rig_of(rig.scenario)) as session:
        wait_for_subscribers(session, [keys.link(name, "hip", joint)])
        for _ in range(50):
            session.put(keys.link(name, "hip", joint), b"rubbish")
            session.put(keys.link(name, "hip", joint), seal(b"\xc0"))
            session.put(keys.link(name, "hip", joint), b"")
    full_speed(rig.address, plant)
    assert [process.wait(TIMEOUT_S) for process in (plant, *boards)] == [0, 0, 0, 0]
    answers = [record.answers[1] for record in read_spool(spool).ticks]
    counts = last_counters(answers)
    assert counts["refused_corrupt"] > 0
    assert counts["refused_malformed"] > 0
    assert counts["refused_size"] > 0


def test_flood_is_reported_by_each_process_that_receives_it(make_rig: Callable[..., Rig]) -> None:
    """The knee and the plant each log the flood on their key, and the status shows it.

    The hip is stopped meanwhile, so the flood need not outpace any ticks.
    """
    rig = make_rig("run.duration_s=600")
    plant = rig.plant("--progress", *SLOWLY)
    boards = {joint: rig.board(joint) for joint in rig.scenario.joints}
    eventually(lambda: has_started(plant))
    name = rig.scenario.rig.name
    to_knee, to_plant = keys.link(name, "hip", "knee"), keys.torque(name, "hip")
    stop = threading.Event()

    def flood(session: zenoh.Session) -> None:
        while not stop.is_set():
            for _ in range(100):
                session.put(to_knee, b"rubbish")
                session.put(to_plant, b"rubbish")

    def reported_floods() -> dict[str, str]:
        return {entry["origin"]: entry["reason"] for entry in status_of(rig.address)["storms"]}

    with attacker(rig_of(rig.scenario)) as session:
        wait_for_subscribers(session, [to_knee, to_plant])
        boards["hip"].send_signal(signal.SIGSTOP)
        flooder = threading.Thread(target=flood, args=(session,))
        flooder.start()
        try:
            eventually(lambda: "knee: flood: " in output_of(boards["knee"]))
            eventually(lambda: "plant: flood: " in output_of(plant))
            assert re.search(r"[\d,]+ frames of hip per second", output_of(boards["knee"]))
            assert re.search(r"[\d,]+ frames of hip per second", output_of(plant))
            eventually(lambda: reported_floods().get("frames of hip") == "corrupt")
        finally:
            stop.set()
            flooder.join()
            boards["hip"].send_signal(signal.SIGCONT)
    assert output_of(boards["ankle"]).count("flood") == 0
    eventually(lambda: reported_floods() == {}, timeout_s=60.0)

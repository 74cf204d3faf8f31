"""With boards in other processes, the native loop equals the Python plant, whatever they send."""

import math
import os
import signal
from collections import Counter, deque
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from random import Random
from types import SimpleNamespace

import msgpack
import pytest
from msgspec.structs import replace

from decmesh.launch.twin import Twin
from decmesh.scenario.load import load
from module_agent.assembly import build_board
from plant_server.native.obstacle import LOOP_AVAILABLE
from plant_server.native.remote import Gatherer, RemoteLoop, TimeLimits, can_run_remote
from protocol.edits import LOOP_VARIABLE
from protocol.process.stop_signals import StoppedError, signals_deferred
from protocol.robot.scenario import Scenario
from protocol.wire.frames import CRC_BYTES, seal
from tests.decmesh.launch.random_robots import random_scenario
from tests.decmesh.launch.test_native_loop import bits, plant_state, shortened

pytestmark = pytest.mark.skipif(not LOOP_AVAILABLE, reason="installed without a C compiler")

SEEDS = range(int(os.environ.get("DECMESH_LOOP_SEEDS", "16")))
NO_WAIT = TimeLimits(block_s=3600.0, wait_s=0.0)
VALUES = (
    *(-(2**63), -2, -1, 0, 1, 2, 3, 6, 7, 8, 9, 12, 13, 15, 16, 64, 255, 256, 257),
    *(2**31 - 1, 2**31, 2**32 - 1, 2**32, 2**63 - 1, 2**63, 2**64 - 1),
    *(0.0, 1.0, -0.5, 1e30, math.inf, math.nan, None, True, "", b"", [], [0.5], [math.inf]),
    *([0.0] * 4, [0.0] * 5, [0.0] * 9, [0.0] * 17, [[]], [0, 0, 0]),
)
OPTIONAL_FIELDS = ([0.25], 1, 0.5, 0.125, [])


def mutated(frame: bytes, rng: Random) -> bytes:
    """Change a torque frame's fields or bytes. Most results have a valid CRC."""
    if rng.random() < 0.25:
        body, at = frame[:-CRC_BYTES], rng.randrange(len(frame) - CRC_BYTES)
        body = rng.choice(
            (body[:at], body[:at] + rng.randbytes(1) + body[at + 1 :], body + bytes(4 * at))
        )
        return body if rng.random() < 0.2 else seal(body)
    elements = msgpack.unpackb(frame[:-CRC_BYTES])
    fields = elements[2]
    receipts = fields[13]
    if rng.random() < 0.3:
        fields[14:] = OPTIONAL_FIELDS[: rng.randint(1, len(OPTIONAL_FIELDS))]
    part = rng.choice((fields, fields, fields, fields, fields, elements, receipts, *receipts[:1]))
    at = rng.randrange(len(part) + 1)
    part[at : at + 1] = [rng.choice(VALUES)] * rng.choice((0, 1, 1, 1, 1, 1, 1, 2))
    return seal(msgpack.packb(elements, use_single_float=rng.random() < 0.1))


def sample_of(board: int, payload: bytes) -> SimpleNamespace:
    return SimpleNamespace(board=board, payload=SimpleNamespace(to_bytes=lambda: payload))


class Rig:
    """A plant whose boards reply through callbacks. A share of the replies is `disturbed`."""

    def __init__(self, scenario: Scenario, seed: int, disturbed: float, *, native: bool) -> None:
        self.twin = Twin(scenario, build_board)
        self.lockstep, self.plant = self.twin.lockstep, self.twin.lockstep.plant
        self.rng, self.disturbed = Random(seed), disturbed
        self.queue, self.late, self.observations = deque(), [], []
        self.seen = Counter[str]()
        boards = range(self.plant.size)
        self.order = self.rng.sample(boards, len(boards))
        self.on_event, self.on_torque = self.queue.append, [self.queue.append] * len(boards)
        self.loop, self.limits = None, NO_WAIT
        if native:
            gatherer = Gatherer(self.queue.append, lambda: not self.queue)
            self.on_event, self.on_torque = gatherer.on_event, [*map(gatherer.on_torque, boards)]
            senders = [partial(self.observe, board) for board in boards]
            self.loop = RemoteLoop(self.lockstep, gatherer, senders, self.order)

    def observe(self, board: int, observation: bytes) -> None:
        self.observations.append(observation)
        firmware = self.twin.boards[board]
        firmware.observe(observation)
        actuation = firmware.run_tick()
        self.twin.deliver_frames(board, actuation.links)
        for fault in actuation.faults:
            self.on_event((board, fault))
        replies = [actuation.torque]
        if self.rng.random() < self.disturbed:
            match self.rng.randrange(10):
                case 0:
                    self.late.append(sample_of(board, replies.pop()))
                case 1:
                    replies *= 2
                case 2:
                    self.on_event((board, b"an invalid fault report"))
                case _:
                    replies.insert(0, mutated(actuation.torque, self.rng))
        for reply in replies:
            self.on_torque[board](sample_of(board, reply))

    def step(self) -> list:
        """Run a block or a tick, as the plant process does, and return the records."""
        self.twin.apply_hotplug(self.twin.plug)
        records = []
        if self.loop is None or (stop_tick := self.loop.stop_tick()) is None:
            for board, observation in self.lockstep.open(self.order):
                self.observe(board, observation)
            self.seen["Python ticks"] += 1
        else:
            closed, still_open = self.loop.run(stop_tick, self.limits)
            for record, (opened_ns, answered_ns, closed_ns) in closed:
                assert [*map(bool, answered_ns)] == [*map(bool, record.answers)]
                assert all(opened_ns <= each <= closed_ns for each in answered_ns if each)
                records.append(record)
            self.seen.update({"native ticks": len(closed), "continued ticks": bool(still_open)})
            if still_open is None:
                return records
        self.queue += self.late
        self.late.clear()
        while self.lockstep.waiting:
            if type(item := self.queue.popleft()) is tuple:
                self.lockstep.report(*item)
            else:
                self.lockstep.receive_torque(item.board, item.payload.to_bytes())
        return [*records, self.lockstep.close()]

    def state(self) -> bytes:
        plant, telemetry = self.plant, self.plant.telemetry
        boards = [
            (
                telemetry.counters(board),
                telemetry.rounds(board),
                [telemetry.consumed_frames(board, link) for link in range(len(neighbours))],
            )
            for board, neighbours in enumerate(plant.roster.adjacency)
        ]
        return bits((plant_state(self.twin), boards, telemetry.rejected, telemetry.failures))


def compare(scenario: Scenario, seed: int, disturbed: float) -> Counter[str]:
    """Run both paths with the same messages; return what occurred."""
    rig, reference = (Rig(scenario, seed, disturbed, native=native) for native in (True, False))
    while not rig.plant.over:
        records = rig.step()
        assert bits(records) == bits([reference.step()[0] for _ in records])
        assert rig.observations == reference.observations
        assert rig.state() == reference.state()
        rig.observations, reference.observations = [], []
    return rig.seen + Counter(reason.name for reason in rig.plant.rejected.elements())


def fuzz(seed: int, ticks: int) -> Counter[str]:
    return compare(shortened("paper", ticks), seed, disturbed=0.2)


def test_ordinary_ticks_run_in_c() -> None:
    seen = compare(shortened("paper", 100), 0, disturbed=0.0)
    assert seen["native ticks"] >= 99
    assert set(seen) == {"native ticks", "Python ticks"}


@pytest.mark.slow
@pytest.mark.parametrize(("legs", "seeds"), [(1, SEEDS), (2, SEEDS[::8])])
def test_blocks_equal_the_ticks_of_the_python_plant(legs: int, seeds: range) -> None:
    seen = Counter[str]()
    for seed in seeds:
        print("seed", seed)  # Shown after a failure.
        scenario = random_scenario(seed, legs=legs, spare_links=seed % 4 == 3)
        seen += compare(replace(scenario, bus=None), seed, disturbed=0.01 * (seed % 2))
    assert seen["native ticks"] > 2 * (seen["Python ticks"] + seen["continued ticks"])


@pytest.mark.slow
def test_mutated_frames_have_the_same_effect_as_in_python() -> None:
    seen = sum((fuzz(seed, 300) for seed in SEEDS), Counter[str]())
    assert set(seen) >= {"native ticks", "continued ticks"}
    assert set(seen) >= {"SIZE", "CORRUPT", "VERSION", "MALFORMED", "RUN", "INCARNATION", "RANGE"}


def test_replies_from_another_thread_wake_the_loop() -> None:
    scenario = shortened("paper", 100)
    rig, reference = (Rig(scenario, 0, 0.0, native=native) for native in (True, False))
    while rig.plant.tick < 1:
        rig.step()
    rig.limits = TimeLimits(block_s=3600.0, wait_s=3600.0)
    with ThreadPoolExecutor(1) as network:
        rig.on_torque = [partial(network.submit, callback) for callback in rig.on_torque]
        assert len(rig.step()) == 99
    while not reference.plant.over:
        reference.step()
    assert rig.state() == reference.state()


def test_a_block_opens_no_tick_after_its_time() -> None:
    rig = Rig(shortened("paper", 100), 0, 0.0, native=True)
    while rig.plant.tick < 1:
        rig.step()
    rig.limits = TimeLimits(block_s=-1.0, wait_s=0.0)
    assert [record.tick for record in rig.step()] == [1]
    assert rig.loop.stop_tick(held_at_tick=50) == 50


def test_a_block_opens_no_tick_after_a_deferred_stop() -> None:
    rig = Rig(shortened("paper", 100), 0, 0.0, native=True)
    while rig.plant.tick < 1:
        rig.step()
    reply = rig.on_torque[0]

    def interrupt(sample: SimpleNamespace) -> None:
        if rig.loop.tick == 7:
            signal.raise_signal(signal.SIGUSR1)
        reply(sample)

    rig.on_torque[0] = interrupt
    previous = signal.signal(signal.SIGUSR1, lambda *_: signals_deferred.stop())
    try:
        with pytest.raises(StoppedError), signals_deferred:
            rig.step()
    finally:
        signal.signal(signal.SIGUSR1, previous)
    assert rig.plant.tick == 8


@pytest.mark.parametrize("name", ["paper", "lossy", "ring", "biped"])
def test_the_switch_selects_the_python_plant(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    scenario = load(name)
    assert can_run_remote(scenario)
    monkeypatch.setenv(LOOP_VARIABLE, "python")
    assert not can_run_remote(scenario)

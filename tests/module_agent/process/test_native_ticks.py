"""A board's ticks in C send the same bytes and keep the same counts as its Python loop."""

from collections import Counter, deque
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from copy import deepcopy
from functools import cache, partial
from math import inf
from pathlib import Path
from random import Random
from types import SimpleNamespace
from typing import Any, NamedTuple
from unittest.mock import MagicMock, patch

import pytest

from decmesh.launch.twin import Twin
from decmesh.scenario.load import load
from module_agent.assembly import build_board
from module_agent.firmware import stalls
from module_agent.firmware.board_in_c import C_AVAILABLE
from module_agent.firmware.config import board_config
from module_agent.firmware.links.link_history import LinkHistory
from module_agent.firmware.timing import SPAN_NS_MAX
from module_agent.process import lockstep
from module_agent.process.native_ticks import tick_server
from module_agent.process.network import MATCHING, BoardNetwork, LockstepInbox
from protocol.edits import BACKEND_VARIABLE, LOOP_VARIABLE
from protocol.process.machine import ResourceUsage
from protocol.robot.scenario import run_id
from protocol.wire import keys
from protocol.wire.frames import Observation, ProtocolError, checked_body, decode, seal
from protocol.wire.timing import NOT_RECEIVED, Timing
from protocol.wire.wiring import rig_of
from tests.module_agent.c_board import needs_compiler
from tests.sanitizers import run_sanitized

pytestmark = pytest.mark.skipif(not C_AVAILABLE, reason="the C extension is not built")

SCENARIOS = ("paper", "lossy", "ring", "biped")
TICKS = 80
OBSERVATION, RECONNECTION = -1, -2
"""Sources of input other than a link."""
Input = tuple[int, bytes]
"""A source and a payload."""


class TickInput(NamedTuple):
    early: list[Input]
    """Arrives as soon as the previous torque is sent."""
    late: list[Input]
    """Arrives once the board waits, or else with the input of the next tick."""


class Sample:
    def __init__(self, payload: bytes) -> None:
        self.payload = SimpleNamespace(to_bytes=lambda: payload)


scenario_of = cache(load)


@cache
def recorded_input(name: str) -> list[list[list[Input]]]:
    """Return by board and tick the observation and the link frames of the tick before."""
    scenario = scenario_of(name)
    twin, adjacency = Twin(scenario, build_board), scenario.adjacency
    inputs: list[list[list[Input]]] = [[[] for _ in range(TICKS + 1)] for _ in adjacency]
    for tick in range(TICKS):
        twin.apply_hotplug(twin.plug)
        for index, payload in twin.lockstep.open():
            board = twin.boards[index]
            assert board is not None
            board.observe(payload)
            actuation = board.run_tick()
            twin.submit_actuation(index, actuation)
            twin.deliver_frames(index, actuation.links)
            inputs[index][tick].insert(0, (OBSERVATION, payload))
            for other, frame in zip(adjacency[index], actuation.links, strict=True):
                inputs[other][tick + 1].append((adjacency[other].index(index), frame))
        twin.lockstep.close()
    return [ticks[:TICKS] for ticks in inputs]


def mutated(payload: bytes, rng: Random) -> bytes:
    """Return a damaged frame, usually with a valid checksum."""
    body = bytearray(checked_body(payload))
    for _ in range(rng.randint(1, 3)):
        start = rng.randrange(len(body) + 1)
        removed, added = rng.choice([(1, 1), (1, 1), (1, 0), (0, 1), (len(body), 0), (0, 700)])
        body[start : start + removed] = rng.randbytes(added)
    return seal(bytes(body)) if rng.random() < 0.9 else bytes(body)


def is_valid_observation(payload: bytes) -> bool:
    try:
        decode(Observation, payload)
    except ProtocolError:
        return False
    return True


def disturbed(ticks: list[list[Input]], rng: Random, rate: float) -> list[TickInput]:
    """Delay link frames, and add reconnections and repeated, stale and damaged frames."""
    script = []
    for tick, inputs in enumerate(ticks):
        late = [item for item in inputs[1:] if rng.random() < rate / 2]
        early = [item for item in inputs if item not in late]
        while tick > 0 and rng.random() < rate:
            source, payload = rng.choice(ticks[max(0, tick - rng.choice((1, 1, 2, 9)))])
            damaged = mutated(payload, rng)
            if source == OBSERVATION and is_valid_observation(damaged):
                damaged = b""  # Another incarnation or roster would end the run.
            extras = (RECONNECTION, b""), (source, payload), (source, damaged), (source, damaged)
            early.insert(rng.randint(0, len(early)), rng.choice(extras))
        script.append(TickInput(early, late))
    return script


class ScriptedBoard:
    """A board's real loop and network on a fake session, whose peers follow a script."""

    def __init__(self, name: str, index: int, *, in_c: bool) -> None:
        scenario = scenario_of(name)
        config, rig = board_config(scenario, scenario.joints[index]), rig_of(scenario)
        self.sent: list[tuple[str, bytes]] = []
        self.script: deque[TickInput] = deque()
        self.late: list[Input] = []
        self.submit: Callable[[Callable[[], None]], object] = lambda send: send()
        """Runs a function that sends input, by default on the loop's own thread."""
        self.torque_key = keys.torque(rig.name, config.joint)
        self.timing_key = keys.report(rig.name, config.joint, Timing)
        self.stall_key = keys.stalled(rig.name, config.joint)
        self.torques: set[bytes] = set()
        self.inbox = LockstepInbox(len(config.neighbours), tick_server(config) if in_c else None)
        session = MagicMock(declare_publisher=self._publisher)
        network = BoardNetwork(session, self.inbox, config, rig=rig.name, boot=1)
        self.loop = lockstep.BoardLockstepLoop(network, self.inbox, config, rig)
        self.board = self.loop.membership.board = self.loop.make_board(run_id(scenario.digest), 1)
        self.expected_reports: list[bytes] = []
        self.loop.usage = SimpleNamespace(read=self._read_usage)

    def _read_usage(self) -> ResourceUsage:
        """Encode in Python the timing report that either loop is about to send."""
        usage = ResourceUsage(cpu_us=7 ** (len(self.expected_reports) % 12), memory_kb=30_000)
        self.expected_reports.append(deepcopy(self.loop.timing).frame(usage))
        return usage

    def _publisher(self, key: str, **_options: object) -> Any:
        return SimpleNamespace(
            put=partial(self._put, key),
            matching_status=SimpleNamespace(matching=True),
            declare_matching_listener=id,
        )

    def _put(self, key: str, payload: bytes) -> None:
        self.sent.append((key, payload))
        if key == self.torque_key and payload not in self.torques:
            self.torques.add(payload)
            self.start_next_tick()

    def start_next_tick(self) -> None:
        early, late = self.script.popleft() if self.script else ([], [])
        inputs, self.late = [*self.late, *early], late
        self.submit(partial(self.receive, inputs))

    def receive(self, inputs: list[Input]) -> None:
        inbox = self.inbox
        for source, payload in inputs:
            if source == RECONNECTION:
                inbox.events.put_event(MATCHING, (MATCHING, None))
                continue
            is_observation = source == OBSERVATION
            handler: Any = (
                inbox.observation_handler() if is_observation else inbox.frame_handler(source)
            )
            handler.callback(Sample(payload))

    def run(self, script: list[TickInput]) -> None:
        ticks = len(self.torques) + len(script)
        self.script.extend(script)
        self.start_next_tick()
        while len(self.torques) < ticks or not self.inbox.events.empty():
            if self.late and self.loop.pending_tick is not None and self.inbox.events.empty():
                inputs, self.late = self.late, []
                self.receive(inputs)
            self.loop.advance()
        self.loop.end()

    def outcome(self) -> tuple[object, ...]:
        """Return all that does not depend on the clock."""
        reports, timed = [data for key, data in self.sent if key == self.timing_key], []
        assert reports == self.expected_reports
        for frame in (decode(Timing, data) for data in reports):
            for tick, entry in enumerate(frame.ticks, frame.tick):
                assert entry.taken_up_us <= entry.decided_us <= entry.said_us
                assert all(us <= entry.decided_us for us in entry.arrived_us)
                timed.append((tick, [us != NOT_RECEIVED for us in entry.arrived_us]))
        assert len(timed) == len(self.torques)
        sent = [item for item in self.sent if item[0] not in (self.timing_key, self.stall_key)]
        links = None, *range(len(self.inbox.buffers))
        return sent, timed, [self.board.rejection_counts(link) for link in links]


def compare(seed: int, *, threaded: bool = False) -> Counter[str]:
    """Compare both loops on a random board and script. Return counts of what the C loop did."""
    rng, name, seen = Random(seed), SCENARIOS[seed % len(SCENARIOS)], Counter[str]()
    index = rng.randrange(len(recorded_input(name)))
    rate = 0.0 if threaded else rng.choice((0.1, 0.3, 0.7))
    script, run_block = disturbed(recorded_input(name)[index], rng, rate), lockstep.run_block

    def counted(*arguments: Any, **keywords: Any) -> Any:
        ticks, reports = len(native.torques), len(native.expected_reports)
        block = run_block(*arguments, **keywords)
        seen["ticks"] += len(native.torques) - ticks
        seen["reports"] += len(native.expected_reports) - reports
        seen["open ticks"] += block.open_tick is not None
        seen["items left"] += block.has_item_left
        return block

    with (
        patch.object(lockstep, "CHECK_INTERVAL_S", 0.1 if threaded else 0.001),
        # If the host stalls, only the loop that is then running would retransmit.
        patch.object(stalls, "STALL_AFTER_S", inf),
        patch.object(lockstep, "run_block", counted),
        ThreadPoolExecutor(1) as network_thread,
    ):
        reference, native = (ScriptedBoard(name, index, in_c=in_c) for in_c in (False, True))
        reference.run(script)
        assert not seen
        if threaded:
            native.submit = network_thread.submit
        native.run(script)
    assert native.outcome() == reference.outcome(), seed
    return seen


@pytest.mark.slow
@pytest.mark.parametrize("first", range(len(SCENARIOS)), ids=SCENARIOS)
def test_both_loops_agree_on_late_repeated_and_damaged_frames(first: int) -> None:
    seen = sum(map(compare, range(first, 12, len(SCENARIOS))), Counter[str]())
    assert all(seen[path] for path in ("ticks", "reports", "open ticks", "items left")), seen


@pytest.mark.parametrize("seed", range(len(SCENARIOS)), ids=SCENARIOS)
def test_both_loops_agree_on_input_from_another_thread(seed: int) -> None:
    assert compare(seed, threaded=True)["ticks"]


def test_ticks_that_are_far_apart_are_reported_in_separate_frames() -> None:
    knee = ScriptedBoard("paper", 1, in_c=True)
    first, *others = (TickInput(inputs, []) for inputs in recorded_input("paper")[1])
    knee.receive(first.early)
    knee.loop.advance()
    knee.loop.timing.ticks[0][0] -= 2 * SPAN_NS_MAX
    knee.run(others)
    knee.outcome()
    assert len(decode(Timing, knee.expected_reports[0]).ticks) == 1


@pytest.mark.parametrize("fitting", range(1, 10))
def test_c_reports_the_oldest_ticks_that_fit_into_a_frame(fitting: int) -> None:
    knee = ScriptedBoard("paper", 1, in_c=True)
    script = [TickInput(inputs, []) for inputs in recorded_input("paper")[1]]
    with patch.object(knee.loop, "end"):
        knee.run(script[:fitting])
    for age, stamps in enumerate(reversed(knee.loop.timing.ticks)):
        stamps[:] = [SPAN_NS_MAX - 1000 * age] * len(stamps)
    with (
        patch.object(knee.loop, "_report_timing") as report_in_python,
        patch.object(knee.loop, "end"),
    ):
        knee.run(script[fitting:])
    report_in_python.assert_not_called()
    reports = [payload for key, payload in knee.sent if key == knee.timing_key]
    assert reports == knee.expected_reports
    assert len(decode(Timing, reports[0]).ticks) == fitting


def test_no_timing_is_sent_or_kept_unless_the_plant_records() -> None:
    knee = ScriptedBoard("paper", 1, in_c=True)
    with patch.object(BoardNetwork, "records", new=False), patch.object(knee.loop, "end"):
        knee.run([TickInput(inputs, []) for inputs in recorded_input("paper")[1]])
    assert all(key != knee.timing_key for key, _ in knee.sent)
    assert not knee.loop.timing.is_full


def test_ticks_stay_in_python_while_a_neighbour_may_be_spared() -> None:
    """Only Python reads the roster, to resume the frames in the tick of a neighbour's return."""
    knee, (first, *others) = ScriptedBoard("paper", 1, in_c=True), recorded_input("paper")[1]
    knee.run([TickInput(first, [])])
    knee.loop.membership.network.connections = SimpleNamespace(has_backlog=True)
    with (
        patch.object(LinkHistory, "has_frame_since", return_value=False),
        patch.object(lockstep, "run_block") as run_block,
    ):
        knee.loop._find_silent_links(knee.board.next_tick)
        knee.run([TickInput(inputs, []) for inputs in others])
    run_block.assert_not_called()
    assert len(knee.torques) == TICKS


def test_a_missing_frame_is_reported_during_a_flood_on_its_link() -> None:
    knee, (first, second, *_) = ScriptedBoard("paper", 1, in_c=True), recorded_input("paper")[1]
    knee.run([TickInput(first, [])])

    class Flood(Sample):
        """A damaged frame, whose delivery is followed by the arrival of another."""

        def __init__(self) -> None:
            self.payload = SimpleNamespace(to_bytes=self.to_bytes)

        def to_bytes(self) -> bytes:
            knee.inbox.buffers[0][Flood()] = 0  # type: ignore[index]
            return b""

    knee.receive(second[:1])
    knee.inbox.buffers[0][Flood()] = 0  # type: ignore[index]
    while all(key != knee.stall_key for key, _ in knee.sent):
        knee.loop.advance()
    assert knee.loop.pending_tick == decode(Observation, second[0][1]).tick


def test_a_blocked_put_is_reported_with_its_tick(capsys: pytest.CaptureFixture[str]) -> None:
    knee, (first, second, *_) = ScriptedBoard("paper", 1, in_c=True), recorded_input("paper")[1]
    knee.run([TickInput(first, [])])
    knee.submit = lambda _send: knee.loop._report_stuck("put")
    knee.receive(second)
    knee.loop.advance()
    assert f"stuck in tick {decode(Observation, second[0][1]).tick}," in capsys.readouterr().err


@pytest.mark.parametrize("variable", [BACKEND_VARIABLE, LOOP_VARIABLE])
def test_either_switch_selects_the_python_loop(
    variable: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    config = board_config(scenario_of("paper"), "knee")
    assert tick_server(config) is not None
    monkeypatch.setenv(variable, "python")
    assert tick_server(config) is None


SANITIZED_RUN = """
import importlib.util, sys
spec = importlib.util.spec_from_file_location("module_agent.firmware.board_core", sys.argv[1])
sys.modules[spec.name] = importlib.util.module_from_spec(spec)
spec.loader.exec_module(sys.modules[spec.name])
from tests.module_agent.process.test_native_ticks import compare
for seed in range(100, 124):
    assert compare(seed, threaded=seed % 5 == 0)["ticks"]
"""


@pytest.mark.slow
@needs_compiler
def test_the_sanitizers_find_no_error(tmp_path: Path) -> None:
    result = run_sanitized("module_agent.firmware.board_core", SANITIZED_RUN, tmp_path)
    assert result.returncode == 0, result.stderr

"""The C cycle answers every input as the Python cycle does, in random robots on random hosts."""

import os
from random import Random

import pytest

from decmesh.scenario.load import resolved
from decmesh.scenario.reading import read_scenario
from module_agent.assembly import build_cycle
from module_agent.firmware.board_in_c import C_AVAILABLE
from module_agent.firmware.config import board_config
from module_agent.firmware.firmware import RepeatedObservationError, ReplacedError
from module_agent.firmware.realtime.cycle import Cycle
from protocol.wire.frames import LinkFrame, Observation, ProtocolError, decode, encode
from protocol.wire.trace_differences import decode_trace
from tests.decmesh.emulation import needs_mujoco
from tests.module_agent.c_features import ESTIMATORS, OFF_AXIS, RING, SERVO_VARIANTS
from tests.module_agent.firmware.failsafe.runs import BRAKES, MODE, event, sensor
from tests.realtime.robot import MS, Host, RealtimeRobot
from tests.realtime.two_legs import BENT_AND_UNEQUAL, two_legs

pytestmark = pytest.mark.skipif(not C_AVAILABLE, reason="the C extension is not built")

RING_SEEDS = range(15, 15 + int(os.environ.get("DECMESH_SPARE_LINK_SEEDS", "4")))
SOURCES = ("paper", "two-arms", "add-module")
SETTINGS = (
    ["realtime.rate_hz=1000"],
    ["realtime.missed=catch-up"],
    ["board.0.rate_hz=250"],
    ["board.1.clock.skew_ppm=-400"],
    [MODE, BRAKES],
    [MODE],
    ["run.arithmetic=portable"],
    ["link=[{link='all',loss=0.2,duplicate=0.2,jitter_ms=5,reorder=0.1,corrupt=0.05}]"],
    [*ESTIMATORS, OFF_AXIS],
    SERVO_VARIANTS,
)
ELECTIONS = (
    [],
    ["election.protocol=quorum", "election.rounds=10"],
    ["election.incomplete=keep-last"],
    ["election.enabled=false"],
)


def outcome(method, *arguments):
    try:
        return method(*arguments)
    except (ProtocolError, RepeatedObservationError, ReplacedError) as error:
        return type(error), getattr(error, "reason", None)


class PairedCycle:
    """Gives each call to both cycles, and adds the input of a faulty network and neighbour."""

    def __init__(self, python, config, run_id, incarnation, random):
        self.python, self.in_c = python, build_cycle(config, run_id, incarnation)
        assert not isinstance(self.in_c, Cycle)
        self.firmware, self.random = python.firmware, random
        self.traces, self.forwarded = ([], []), (set(), set())

    def both(self, name, *arguments):
        expected, actual = (
            outcome(getattr(cycle, name), *arguments) for cycle in (self.python, self.in_c)
        )
        assert actual == expected, name
        return expected

    @property
    def next_ns(self):
        assert self.in_c.next_ns == self.python.next_ns
        return self.python.next_ns

    def observe(self, payload, arrived_ns):
        self.both("observe", payload, arrived_ns)
        if self.random.random() < 0.03:
            seen = decode(Observation, payload)
            changes = {"tick": seen.tick - 8}, {"run_id": 1}, {"incarnation": 0}, {}
            for invalid in (payload[:-1], *(encode(seen._replace(**each)) for each in changes)):
                assert self.both("observe", invalid, arrived_ns) is not None

    def receive(self, link, payload):
        self.both("receive", link, payload)
        if self.random.random() < 0.02:
            frame = decode(LinkFrame, payload)
            changes = {"tick": frame.tick - 400}, {"tick": frame.tick + 400}, {"run_id": 1}, {}
            for extra in (payload[1:], *(encode(frame._replace(**each)) for each in changes)):
                self.both("receive", link, extra)

    def wake(self, now_ns):
        expected, actual = self.python.wake(now_ns), self.in_c.wake(now_ns)
        assert actual[:3] == expected[:3]
        return expected

    def step(self, slot):
        return self.both("step", slot)

    def record_slot(self, slot, now_ns):
        return self.keep_traces("record_slot", slot, now_ns)

    def flush_trace(self):
        frame = self.keep_traces("flush_trace")
        assert self.traces[1] == self.traces[0]
        return frame

    def keep_traces(self, name, *arguments):
        frames = [getattr(cycle, name)(*arguments) for cycle in (self.python, self.in_c)]
        for trace, frame in zip(self.traces, frames, strict=True):
            trace.extend(decode_trace(frame).lived if frame else ())
        return frames[0]

    def received_frames(self):
        expected, actual = self.python.received_frames(), self.in_c.received_frames()
        self.forwarded[0].update(expected[-16:])
        self.forwarded[1].update(actual)
        return expected

    def end_iteration(self, now_ns, computing_ns):
        self.both("link_reports")
        self.both("is_troubled", now_ns)
        return self.both("end_iteration", now_ns, computing_ns)


class PairedRobot(RealtimeRobot):
    def build_cycle(self, config, incarnation):
        python = super().build_cycle(config, incarnation)
        return PairedCycle(python, config, self.run_id, incarnation, self.random)


def random_scenario(seed):
    random, source = Random(seed), SOURCES[seed % len(SOURCES)]
    written = read_scenario(source)
    events = [
        event("cut", 0.02, random.choice((0.03, 0.1)), link="ankle-knee"),
        sensor("hip.imu", random.choice(("off", "garbage")), 0.05, 0.04),
        event("reference", 0.1, joint="knee", reference_deg=5),
        event("unplug", 0.14, 0.03, joint=random.choice(("ankle", "knee"))),
    ]
    written.tree["event"] = random.sample(events, 3)
    if source == "add-module":
        plug, *_ = read_scenario(source).tree["event"]
        written.tree["event"].append(plug | {"at_s": 0.06})
    settings = [setting for group in SETTINGS if random.random() < 0.35 for setting in group]
    settings += ELECTIONS[seed % len(ELECTIONS)]
    settings += [RING] * (seed in RING_SEEDS)
    if random.random() < 0.5:
        settings.append(f"network.neighbour_timeout_ms={random.choice((1, 5, 10))}")
    return resolved(written, ["run.mode=realtime", "run.duration_s=0.3", *settings])


@pytest.mark.sampling
@pytest.mark.parametrize("seed", range(RING_SEEDS.stop))
def test_both_cycles_give_the_same_frames_traces_and_warnings(seed):
    random = Random(seed)
    busy = {"busy": random.choice((0.0, 0.05)), "busy_ns": random.choice((4, 30)) * MS}
    host = Host(seed=seed, stall=0.003, loss=0.02, ppm={0: 500.0, 1: -400.0}, **busy)
    robot = PairedRobot(random_scenario(seed), host)
    robot.run()
    for node in robot.all_boards:
        node.cycle.flush_trace()
        assert node.cycle.traces[0]
        needed, forwarded = node.cycle.forwarded
        assert needed <= forwarded


@pytest.mark.slow
@pytest.mark.parametrize(("missed", "jitter_ms"), [("skip", 0), ("catch-up", 31)])
def test_long_delays_and_stalls_give_the_same_frames(missed, jitter_ms):
    """A board that wakes up late holds frames that are more than 64 periods apart."""
    link = f"link=[{{link='all',delay_ms=31,jitter_ms={jitter_ms}}}]"
    settings = ["realtime.rate_hz=1000", f"realtime.missed={missed}", link]
    scenario = resolved(
        read_scenario("paper"), ["run.mode=realtime", "run.duration_s=0.8", *settings]
    )
    records, _ = PairedRobot(scenario, Host(busy=0.03, busy_ns=80 * MS)).run()
    assert records[-1].tick > 500


@pytest.mark.slow
@needs_mujoco
@pytest.mark.parametrize(
    "settings",
    [
        [],
        ["realtime.missed=catch-up", "run.link_frame=compact"],
        ['network.spare_links=["left_ankle-left_hip"]'],
    ],
)
def test_two_legs_give_the_same_frames(settings):
    scenario = two_legs(*BENT_AND_UNEQUAL, *settings)
    robot = PairedRobot(scenario, Host(busy=0.03, busy_ns=15 * MS, loss=0.05))
    records, _ = robot.run()
    assert records[-1].tick == scenario.run.ticks - 1
    for node in robot.all_boards:
        node.cycle.flush_trace()


def test_a_custom_controller_keeps_the_python_cycle():
    scenario = resolved(read_scenario("computed-torque"), ["run.mode=realtime"])
    configs = [board_config(scenario, joint) for joint in scenario.joints]
    in_python = [isinstance(build_cycle(config, 1, 1), Cycle) for config in configs]
    assert in_python == [config.controller is not None for config in configs]
    assert any(in_python)


class StalledRobot(PairedRobot):
    """A host that stops all of its processes for 250 ms. The boards resume before the plant."""

    def _schedule(self, when_ns, action):
        if 100 * MS <= when_ns < 350 * MS:
            when_ns = 350 * MS + MS * (action == self._tick)
        super()._schedule(when_ns, action)


@pytest.mark.slow
@pytest.mark.parametrize("missed", ["skip", "catch-up"])
def test_a_stall_of_the_host_counts_as_missed_but_leaves_no_joint_limp(missed):
    settings = ["run.mode=realtime", "run.duration_s=0.5", f"realtime.missed={missed}"]
    robot = StalledRobot(resolved(read_scenario("paper"), [*settings, "realtime.rate_hz=200"]))
    records, _ = robot.run()
    assert all(all(record.torques_nm) for record in records if record.tick > 20)
    assert robot.pace.slipped_s == pytest.approx(0.25, abs=0.01)
    for board in range(3):
        assert 45 <= sum(each.skipped for each in robot.iterations(board)) <= 55

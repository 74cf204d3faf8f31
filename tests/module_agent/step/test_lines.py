"""Step boards on several lines: UARTs, a bus per cable, and rings (S32)."""

import pytest
from msgspec.structs import replace

from decmesh.launch.twin import Twin
from decmesh.scenario.load import load
from module_agent.assembly import build_board
from module_agent.step.engine import StepOutputs
from protocol.robot.bus import bus_settings
from protocol.robot.events import Unplug
from protocol.robot.scenario import ScenarioError
from protocol.wire.user_frames import UserFrame
from tests.decmesh.launch.test_native_step_boards import SOURCE
from tests.module_agent.step.test_user_frames import ANKLE, CAN_FD, HIP, KNEE, Scripted, once

UART, PER_CABLE = "bus.kind=uart", "bus.per=cable"
RING = 'network.spare_links=["ankle-hip"]'


def test_a_uart_sends_unpadded_frames_in_the_order_of_their_queuing():
    frames = [UserFrame(9, bytes(14), 0), UserFrame(1, bytes(9), 0)]
    run = Scripted(once({KNEE: frames}), UART, "bus.bit_rate=1000000")
    assert run.received[ANKLE][6] == run.received[HIP][6] == frames
    # Ten bits per byte; COBS and delimiter, identifier and checksum take six bytes.
    busy_s = run.recording().trajectory.bus.line_busy_s
    assert busy_s == pytest.approx((0.0, 350e-6, 0.0, 350e-6))


def test_frames_of_two_lines_do_not_compete_and_are_received_in_the_order_of_arrival():
    frames = {ANKLE: [UserFrame(1, bytes(64), 0)], HIP: [UserFrame(2, b"", 0)]}
    assert Scripted(once(frames), CAN_FD).arrivals(KNEE) == [(6, 1), (6, 2)]
    assert Scripted(once(frames), CAN_FD, PER_CABLE).arrivals(KNEE) == [(6, 2), (6, 1)]


def test_an_identifier_collides_only_within_a_line():
    def shared(senders, *overrides):
        frames = {board: [UserFrame(7, bytes([board]), 0)] for board in senders}
        run = Scripted(once(frames), CAN_FD, *overrides)
        return run.recording().trajectory.bus.shared_identifiers

    assert shared((ANKLE, HIP)) == {7: [ANKLE, HIP]}
    assert shared((ANKLE, HIP), PER_CABLE) == {}
    assert shared((ANKLE, KNEE), PER_CABLE) == {7: [ANKLE, KNEE]}


class Probe:
    """Runs a scenario of step boards in Python, and notes each board's latest inputs."""

    log = None

    def __init__(self, scenario):
        self.inputs = {}
        list(Twin(scenario, build_board, custom=self).run())

    def engine(self, _config, _run_id, _incarnation):
        return self

    def step(self, inputs):
        self.inputs[inputs.config.index] = inputs
        return StepOutputs(frames=[UserFrame(inputs.config.index, b"", 0)])


def step_boards(source, *overrides):
    return load(source, ["run.duration_s=0.02", f"board.*.source={SOURCE}", *overrides])


def test_the_parent_keeps_its_bit_in_present_beside_a_spare_link():
    unplug = 'event=[{at_s=0.01, do="unplug", joint="ankle"}]'
    scenario = step_boards("paper", RING, CAN_FD, unplug)
    assert scenario.events[0].command == Unplug(ANKLE)
    assert Probe(scenario).inputs[HIP].present == 0b01


def test_a_spare_link_carries_frames_around_a_cut():
    cut = 'event=[{at_s=0.01, do="cut", link="ankle-knee"}]'
    inputs = Probe(step_boards("paper", RING, CAN_FD, cut)).inputs
    assert [frame.identifier for frame in inputs[ANKLE].frames] == [HIP]


def test_a_broadcast_reaches_exactly_the_boards_of_the_senders_lines():
    bus = bus_settings("can-fd", broadcast=True, per="limb")
    scenario = replace(step_boards("two-arms", "event=[]"), bus=bus)
    body = scenario.structure

    def share_a_limb(low, high):
        path = body.path_to_ground(high)
        return low in path and all(len(body.children[i]) == 1 for i in path[1 : path.index(low)])

    for board, inputs in Probe(scenario).inputs.items():
        others = (other for other in scenario.built_in if other != board)
        expected = [other for other in others if share_a_limb(*sorted((board, other)))]
        assert sorted(frame.identifier for frame in inputs.frames) == expected


@pytest.mark.parametrize(
    ("overrides", "problem"),
    [
        ((CAN_FD, RING), "network.spare_links: not supported with bus.broadcast"),
        ((UART,), "bus.broadcast: a uart line has one receiver"),
    ],
)
def test_broadcast_needs_a_can_bus_without_loops(overrides, problem):
    with pytest.raises(ScenarioError, match=problem):
        step_boards("paper", *overrides, "bus.broadcast=true")

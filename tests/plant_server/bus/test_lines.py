"""The grouping of links into lines, and the independence of those lines."""

from random import Random

import pytest
from msgspec.structs import replace

from decmesh.scenario.load import load
from plant_server.bus.links import bus_layout
from plant_server.bus.scheduler import BusFrame, BusScheduler
from protocol.robot.bus import bus_settings
from protocol.robot.scenario import ScenarioError

MS = 1_000_000


def names(source, *overrides):
    return [line.name for line in bus_layout(load(source, list(overrides))).lines]


def test_without_the_key_only_a_uart_has_several_lines():
    assert names("paper", "bus.kind=can") == names("paper", "bus.kind=rs485") == ["robot"]
    directions = ["hip → knee", "knee → ankle", "ankle → knee", "knee → hip"]
    assert names("paper", "bus.kind=uart") == directions
    assert names("paper", "bus.kind=uart", "bus.per=cable") == directions


def test_both_directions_of_a_cable_share_a_can_line():
    lines = bus_layout(load("can-fd", ["bus.per=cable"])).lines
    assert lines == (
        ("ankle-knee", ((1, 0), (0, 1)), (0, 1)),
        ("knee-hip", ((2, 1), (1, 2)), (1, 2)),
    )


def test_each_leg_and_the_ankle_link_have_a_line():
    pytest.importorskip("mujoco")
    lines = names("biped", "bus.kind=can-fd", "bus.per=limb", "failsafe.mode=fail-operational")
    assert lines == ["left_ankle to left_hip", "left_ankle-right_ankle", "right_ankle to right_hip"]


@pytest.mark.parametrize(
    ("segment", "expected"),
    [("trunk", ["ankle to tool"]), ("thigh", ["ankle to hip", "knee-tool"])],
)
def test_a_socket_does_not_split_a_limb(segment, expected):
    socket = f'socket=[{{name="tool", segment="{segment}"}}]'
    assert names("can-fd", "bus.per=limb", socket, "election.rounds=4") == expected


def test_a_limb_ends_where_the_body_branches():
    scenario = load("two-arms", [])
    scenario = replace(scenario, bus=bus_settings("can-fd", per="limb"))
    children = scenario.structure.children
    lines = bus_layout(scenario).lines
    assert len(lines) == 1 + sum(len(above) for above in children if len(above) > 1) > 1
    assert all(len(children[board]) == 1 for line in lines for board in line.senders[1:-1])


@pytest.mark.parametrize("per", ["robot", "limb"])
def test_a_uart_cannot_connect_more_than_two_boards(per):
    with pytest.raises(ScenarioError, match=rf"bus\.per: a uart connects two boards, not a {per}"):
        load("paper", ["bus.kind=uart", f"bus.per={per}"])


@pytest.mark.parametrize("arbitration", ["priority", "slots"])
def test_each_line_behaves_as_a_bus_of_its_own(arbitration):
    rng, bus = Random(1), bus_settings("can", arbitration=arbitration, background_load=0.2)
    lines = [[(1, 0), (0, 1)], [(2, 1), (1, 2)]]
    sizes = {link: 20 for line in lines for link in line}
    frames = [
        BusFrame(*link, rng.randint(1, 20), tick * MS) for tick in range(40) for link in sizes
    ]

    def deliveries(groups):
        links = {link: sizes[link] for line in groups for link in line}
        scheduler = BusScheduler(bus, links, tick_ns=MS, lines=groups)
        for frame in frames:
            if frame[:2] in links:
                scheduler.submit(frame)
        return set(scheduler.run_until(40 * MS).deliveries)

    assert deliveries(lines) == deliveries(lines[:1]) | deliveries(lines[1:])
    assert deliveries(lines) != deliveries([list(sizes)])

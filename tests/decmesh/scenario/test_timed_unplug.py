"""An unplug event with `duration_s` is an unplug and a later plug."""

import pytest

import decmesh
from decmesh.scenario.load import load
from protocol.robot.events import EventError, Plug, Unplug
from protocol.robot.scenario import ScenarioError

UNPLUG = "event=[{at_s=3.0, do='unplug', joint='hip', duration_s=2.0}]"


def test_a_timed_unplug_resolves_like_two_events():
    assert load("hotplug", [UNPLUG]).digest == load("hotplug", []).digest


def test_start_and_duration_can_be_set_independently():
    scenario = load("hotplug", [UNPLUG, "event.unplug.at_s=1", "event.unplug.duration_s=0.25"])
    assert [(e.tick, e.command) for e in scenario.events] == [(1000, Unplug(2)), (1250, Plug(2))]


def test_a_timed_unplug_may_outlast_the_run():
    scenario = load("hotplug", [UNPLUG, "run.duration_s=5"])
    assert [event.command for event in scenario.events] == [Unplug(2)]


@pytest.mark.parametrize("setting", ["do=plug", "duration_s=0.0005", "duration_s=-1"])
def test_an_invalid_duration_is_rejected(setting):
    with pytest.raises(ScenarioError, match=r"event\.0(\.|: )duration_s"):
        load("hotplug", [UNPLUG, f"event.0.{setting}"])


def test_a_module_returns_to_its_socket():
    robot = decmesh.Robot("add-module")
    robot.plug("neck", "head")
    robot.unplug("neck", duration_s=0.01)
    robot.step(20)
    with pytest.raises(EventError, match="holds head"):
        robot.plug("neck", "head")


def test_robot_do_moves_like_the_scenario():
    settings = {"run.duration_s": 0.05}
    event = {"at_s": 0.01, "joint": "hip", "duration_s": 0.02}
    scheduled = decmesh.Robot("paper", set=settings | {"event": [{"do": "unplug", **event}]})
    commanded = decmesh.Robot("paper", set=settings)
    commanded.do("unplug", **event)
    for robot in (scheduled, commanded):
        robot.step(50)
    assert list(scheduled.angles_rad) == list(commanded.angles_rad)


@pytest.mark.parametrize(
    ("kind", "keys"), [("unplug", {"joint": "hip"}), ("cut", {"link": "knee-hip"})]
)
def test_robot_do_accepts_a_fault_that_outlasts_the_run(kind, keys):
    robot = decmesh.Robot("paper", set={"run.duration_s": 0.05})
    robot.step(40)
    robot.do(kind, duration_s=0.02, **keys)
    robot.step(10)
    result = robot.result()
    assert result.ending == "complete"
    assert any(event.tick == 40 for event in result.events)


def test_a_rejected_plug_does_not_replace_the_segment():
    rejected, untouched = decmesh.Robot("paper"), decmesh.Robot("paper")
    with pytest.raises(EventError, match="plugged in already"):
        rejected.do("plug", joint="hip", link={"mass_kg": 20.0, "length_m": 0.5, "com_m": 0.2})
    for robot in (rejected, untouched):
        robot.step(10)
    assert list(rejected.angles_rad) == list(untouched.angles_rad)

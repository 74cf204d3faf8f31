"""`Robot.fork` gives an independent robot with the same past."""

from itertools import count
from math import inf, nan

import pytest

import decmesh
from decmesh.controller import BoardConfig, ServoInput
from protocol.robot.events import EventError


def _robot() -> decmesh.Robot:
    robot = decmesh.Robot("lossy", set={"run.duration_s": 0.3})
    robot.step(20)
    robot.do("cut", link="knee-hip", duration_s=0.15)
    with pytest.raises(EventError):
        robot.push(1.0, segment="tail")
    robot.do("loss", loss=0.6, at_s=0.1, duration_s=0.1)
    robot.step(30)
    return robot


def _finished(robot: decmesh.Robot) -> tuple[object, ...]:
    robot.step(300)
    run = robot.result().ticks
    return run.state_sha256, run.events


def test_a_fork_continues_like_the_original_and_does_not_affect_it() -> None:
    robot = _robot()
    robot.unplug("hip", duration_s=0.02)
    same, pushed = robot.fork().fork(), robot.fork()
    pushed.push(30.0)
    for each in (robot, same, pushed):
        each.do("loss", loss=0.9, duration_s=0.1)
    assert _finished(pushed) != _finished(robot) == _finished(same) == _finished(robot.fork())


def test_an_earlier_fork_has_only_the_calls_before_its_time() -> None:
    robot = _robot()
    robot.push(30.0)
    robot.step(100)
    assert (robot.fork(0).tick, robot.fork(0.05).tick) == (0, 50)
    assert _finished(robot.fork(0.05)) == _finished(_robot()) != _finished(robot)


@pytest.mark.parametrize("at_s", [-0.001, 0.051, 0.0105, nan, inf])
def test_the_time_must_be_a_past_tick(at_s: float) -> None:
    with pytest.raises(ValueError, match=r"multiple of 0\.001 s from 0 to 0\.05 s"):
        _robot().fork(at_s)


def test_nondeterministic_code_is_reported() -> None:
    instances = count()

    class Servo:
        def __init__(self, _config: BoardConfig) -> None:
            self.value_nm = float(next(instances))

        def torque_nm(self, _seen: ServoInput) -> float:
            return self.value_nm

    robot = decmesh.Robot("paper", set={"board.hip.controller": Servo})
    robot.step(30)
    with pytest.raises(RuntimeError, match="moves differently"):
        robot.fork()

"""The body with two legs, against statics, Newton's laws and the planar body on a free foot."""

import json
from math import cos, radians, sin
from random import Random
from typing import Any

import numpy as np
import pytest

import decmesh
from decmesh.launch.twin import Twin
from decmesh.recording.trajectory import Trajectory, simulated
from decmesh.scenario.load import load
from decmesh.scenario.pushes import directed_push, force_and_direction
from module_agent.assembly import build_board
from plant_server.body.stance import STANCE_NAMES
from plant_server.hardware.sensors import truth
from plant_server.session.control import schedule
from plant_server.session.watch import PlantWatch
from protocol.robot.event_text import EventFormatter
from protocol.robot.events import EventError, Push, Sides, SidewaysPush, Tipping
from protocol.robot.hardware import GRAVITY_M_S2
from protocol.robot.scenario import Scenario, ScenarioError
from protocol.robot.sensors import Readings

pytest.importorskip("mujoco")
pytestmark = pytest.mark.slow

UPRIGHT = [f"board.{joint}.initial_deg=0" for joint in ("ankle", "knee", "hip")]
SIDES = ("left", "right")


def biped(
    duration_s: float, *events: dict[str, Any], overrides: list[str] | None = None
) -> Scenario:
    tables = (", ".join(f"{key}={json.dumps(value)}" for key, value in e.items()) for e in events)
    listed = f"event=[{', '.join('{' + table + '}' for table in tables)}]"
    return load("biped", [f"run.duration_s={duration_s}", listed, *(overrides or [])])


def push(force_n: float, direction_deg: float, segment: str = "trunk") -> dict[str, Any]:
    return {
        "at_s": 0.05,
        "do": "push",
        "segment": segment,
        "force_n": force_n,
        "direction_deg": direction_deg,
    }


def column(run: Trajectory, name: str) -> Any:
    assert run.stance is not None
    return run.stance[:, STANCE_NAMES.index(name)]


def both_feet(run: Trajectory, name: str) -> Any:
    return column(run, f"left_foot_{name}") + column(run, f"right_foot_{name}")


def mass_kg(scenario: Scenario) -> float:
    assert scenario.body is not None
    parts = [hinge.part for leg in scenario.body.legs for hinge in leg.hinges if hinge.part]
    return sum(part.mass_kg for part in (scenario.body.trunk, *parts))


def test_an_upright_body_rests_on_its_feet_without_a_drop() -> None:
    run = simulated(biped(0.3, overrides=UPRIGHT))
    weight_n = mass_kg(run.scenario) * GRAVITY_M_S2
    assert both_feet(run, "force_n")[50:] == pytest.approx(weight_n, rel=1e-3)
    assert np.ptp(column(run, "com_z_m")) < 5e-5  # The load moves from mid-sole to the ankle.
    assert not [event for _, event in run.events if isinstance(event, Sides | Tipping)]


@pytest.mark.parametrize("segment", ["trunk", "left_thigh", "right_shank"])
def test_ground_forces_weight_and_push_add_up_to_the_change_of_momentum(segment: str) -> None:
    run = simulated(biped(0.4, push(40.0, 30.0, segment)))
    kg, tick_s = mass_kg(run.scenario), run.tick_s
    pushed_n = np.zeros(run.ticks)
    pushed_n[50:150] = 40.0 * cos(radians(30.0))
    for axis, name, other_n in (("x", "shear_n", pushed_n), ("z", "force_n", -kg * GRAVITY_M_S2)):
        speed_m_s = np.diff(column(run, f"com_{axis}_m")) / tick_s
        impulse_n_s = np.cumsum(both_feet(run, name)[1:] + other_n) * tick_s
        assert kg * speed_m_s == pytest.approx(impulse_n_s, abs=0.05)


def test_the_centre_of_pressure_balances_the_weight_and_a_steady_push() -> None:
    run = simulated(biped(4.0, push(15.0, 45.0) | {"duration_s": 4.0}, overrides=UPRIGHT))
    assert run.scenario.body is not None
    weight_n = mass_kg(run.scenario) * GRAVITY_M_S2
    lever_m = run.scenario.body.trunk.com_m[2] * 15.0 * sin(radians(45.0)) / weight_n
    late = slice(1000, None)  # The mean over several periods of the remaining sway.
    forward_nm = left_nm = 0.0
    for side, leg in zip(SIDES, run.scenario.body.legs, strict=True):
        force_n = column(run, f"{side}_foot_force_n")
        forward_nm += force_n * column(run, f"{side}_foot_cop_m")
        left_nm += force_n * (leg.sole_left_m + column(run, f"{side}_foot_cop_left_m"))
    for moment_nm, com in ((forward_nm, "com_x_m"), (left_nm, "com_y_m")):
        offset_m = (moment_nm / weight_n - column(run, com))[late].mean()
        assert offset_m == pytest.approx(lever_m, abs=2e-3)


@pytest.mark.parametrize("others", ["boards", "rigid"])
@pytest.mark.parametrize("how", ["limp", "braked", "passive"])
def test_a_symmetric_run_agrees_with_the_planar_free_foot(others: str, how: str) -> None:
    events = push(-20.0, 0.0), {"at_s": 0.2, "do": "unplug", "joint": "knee", "duration_s": 0.05}
    spring = ["unattended.stiffness_nm_rad=300", "unattended.damping_nm_s_rad=10"]
    shared = ["failsafe.mode=basic", f"unattended.how={how}", *spring * (how == "passive")]
    run = simulated(biped(0.4, *events, overrides=[*shared, f"body.others={others}"]))
    planar = simulated(biped(0.4, *events, overrides=[*shared, "body.legs=1", "run.engine=mujoco"]))
    for leg in run.scenario.legs:
        assert run.orientations_rad[:, leg] == pytest.approx(planar.orientations_rad, abs=0.01)


def test_the_sensors_agree_with_those_of_the_planar_free_foot() -> None:
    sensors = ["board.ankle.force_plate=true", "board.hip.sensors.imu_height_m=0.3"]
    readings = []
    for legs in (["body.legs=2"], ["body.legs=1", "run.engine=mujoco"]):
        twin = Twin(biped(0.15, overrides=[*sensors, *legs]), build_board)
        body, has = twin.lockstep.plant.body, frozenset(("imu", "foot"))
        rows = [
            (truth(body, 2, has, 0.3), body.force_plate(twin.scenario.ankles[-1]))
            for record in twin.run()
            if record.tick in (-1, 149)
        ]
        readings.append([(Readings._make(row), plate) for row, plate in rows])
    for (own, (force_n, cop_m)), (planar, (planar_n, planar_m)) in zip(*readings, strict=True):
        assert own.imu_rad == pytest.approx(planar.imu_rad, abs=0.005)
        assert own.imu_rad_s == pytest.approx(planar.imu_rad_s, abs=0.02)
        assert own.imu_across_m_s2 == pytest.approx(planar.imu_across_m_s2, abs=0.1)
        assert own.imu_along_m_s2 == pytest.approx(planar.imu_along_m_s2, abs=0.1)
        assert 2.0 * force_n == pytest.approx(planar_n, rel=0.04)  # Only the 3D feet have weight.
        assert cop_m == pytest.approx(planar_m, abs=0.003)


@pytest.mark.parametrize("joint", ["left_ankle", "right_knee", "left_hip", "right_hip_roll"])
def test_a_braked_joint_does_not_creep_and_leaves_the_contacts_intact(joint: str) -> None:
    run = simulated(biped(0.3, {"at_s": 0.1, "do": "unplug", "joint": joint}, push(20.0, 90.0)))
    assert np.ptp(run.angles_rad[100:, run.joints.index(joint)]) == 0.0
    assert run.ending == "complete"
    assert both_feet(run, "force_n").max() < 2.0 * mass_kg(run.scenario) * GRAVITY_M_S2


def test_the_feet_do_not_chatter_while_the_body_rises() -> None:
    run = simulated(biped(0.4))
    assert np.abs(np.diff(both_feet(run, "force_n")[20:], 2)).mean() < 1.0
    assert np.abs(column(run, "left_foot_forward_m")).max() < 1e-4


def test_a_push_moves_the_body_in_its_direction() -> None:
    rng = Random(0)
    for direction_deg in (90.0, -90.0, *(rng.uniform(-180.0, 180.0) for _ in range(4))):
        pushed, still = (
            simulated(biped(0.15, push(force_n, direction_deg), overrides=UPRIGHT))
            for force_n in (30.0, 0.0)
        )
        for axis, share in (("x", cos), ("y", sin)):
            moved_m = (column(pushed, f"com_{axis}_m") - column(still, f"com_{axis}_m"))[-1]
            if abs(expected := share(radians(direction_deg))) > 0.1:
                assert moved_m * expected > 0.0


@pytest.mark.parametrize(("direction_deg", "lifted"), [(90.0, "right"), (-90.0, "left")])
def test_a_large_sideways_push_tips_the_body_over(direction_deg: float, lifted: str) -> None:
    run = simulated(biped(2.0, push(400.0, direction_deg), overrides=UPRIGHT))
    assert run.ending == "fell"
    assert Tipping(begins=True) in [event for _, event in run.events]
    assert column(run, f"{lifted}_foot_force_n")[200] == 0.0
    assert column(run, "com_y_m")[-1] * direction_deg > 0.0


def test_the_feet_slip_only_outside_the_friction_cone() -> None:
    for friction, slips in ((0.02, True), (1.0, False)):
        overrides = [*UPRIGHT, f"run.ground_friction={friction}"]
        run = simulated(biped(0.2, push(40.0, 90.0, "left_shank"), overrides=overrides))
        assert (column(run, "left_foot_left_m")[-1] > 1e-3) == slips


def test_force_and_direction_survive_the_conversion_to_components() -> None:
    rng = Random(0)
    for _ in range(500):
        command = directed_push(2, rng.uniform(-1e3, 1e3), rng.uniform(-360.0, 360.0), 5)
        assert isinstance(command, SidewaysPush)
        assert directed_push(2, *force_and_direction(command), 5) == command
    assert directed_push(2, 40.0, 90.0, 5) == SidewaysPush(2, 0.0, 5, 40.0)
    assert directed_push(2, 40.0, -180.0, 5) == Push(2, -40.0, 5)
    text = EventFormatter.from_scenario(biped(0.1)).event(SidewaysPush(2, 0.0, 5, -40.0))
    assert text == "trunk: pushed with 40 N to the right for 5 ms"


def test_a_planar_robot_rejects_a_sideways_push() -> None:
    with pytest.raises(ScenarioError, match="a sideways push needs two legs"):
        biped(0.2, push(10.0, 90.0), overrides=["body.legs=1"])
    with pytest.raises(EventError, match="a sideways push needs two legs"):
        decmesh.Robot("paper").push(10.0, direction_deg=90.0)


def test_a_running_biped_rejects_an_unsupported_command() -> None:
    planar = biped(
        0.2,
        {"at_s": 0.1, "do": "load", "segment": "trunk", "mass_kg": 1.0},
        overrides=["body.legs=1"],
    )
    twin = Twin(biped(0.2), build_board)
    with pytest.raises(EventError, match=r"a load .* is not supported with two legs"):
        schedule(twin.lockstep.plant, PlantWatch(twin.scenario.joints), planar.events[0].command, 5)

"""In fail-operational mode too, the C board gives the bits of the Python board."""

from itertools import zip_longest
from random import Random

import pytest

from decmesh.launch.twin import Twin
from decmesh.tolerance.plans.fault_tables import event_tables
from decmesh.tolerance.plans.faults import Fault, outage_targets
from module_agent.assembly import build_board
from module_agent.firmware.board_in_c import C_AVAILABLE, BoardInC
from protocol.robot.states import DRIVING, State
from protocol.wire.frames import TorqueFrame, decode
from tests.decmesh.emulation import needs_mujoco
from tests.module_agent.c_features import ESTIMATORS, OFF_AXIS, SERVO_VARIANTS
from tests.module_agent.firmware.failsafe.runs import BRAKES, scenario, sensor

pytestmark = pytest.mark.skipif(not C_AVAILABLE, reason="the C extension is not built")

SOURCES = ("paper", "hardware", "two-arms", "add-module", "can-fd")
SETTINGS = (
    [BRAKES],
    ["run.arithmetic=portable"],
    ["board.0.force_plate=false"],
    ["election.enabled=false"],
    ["election.disabled_holds=link-orientation"],
    ["board.1.controls=body-sway"],
    ["link=[{link='all',loss=0.4,duplicate=0.2,jitter_ms=3}]"],
    ["board.*.passive.stiffness_nm_rad=5", OFF_AXIS],
    ["board.*.actuator.armature_kg_m2=3"],
    ESTIMATORS,
    SERVO_VARIANTS,
    ["board.*.sensors.encoder_offset_deg=1.5", "board.0.reference_deg=1"],
    ["link=[{link='all',burst_start=0.02,burst_end=0.04}]"],
)
TWO_LEG_SETTINGS = (
    ["failsafe.mode=basic"],
    ["election.enabled=false"],
    ["election.incomplete=keep-last", "election.disabled_holds=link-orientation"],
    ["run.link_frame=compact", "bus.kind=can-fd", "bus.every_ticks=3"],
    ["link=[{link='all',loss=0.3,duplicate=0.2,jitter_ms=3}]"],
    ["board.left_hip.sensors.imu_bias_deg=2", "board.right_knee.sensors.encoder_offset_deg=1"],
    ["board.left_ankle.clock.overrun_at_s=[0.05,0.12,0.121]", "unattended.how=limp"],
    ["board.ankle.estimators.tilt_gain=0.5", "board.ankle.actuator.torque_rate_nm_s=2000"],
)
DURATION_S = 0.35


def random_scenario(seed):
    random, source = Random(seed), SOURCES[seed % len(SOURCES)]
    targets = random.sample(outage_targets(scenario([], DURATION_S, source=source)), 4)
    faults = [
        Fault(
            target,
            random.randrange(200),
            random.choice((1, 12, 40, 200)),
            random.choice(target.sensor_faults or [None]),
        )
        for target in targets
    ]
    settings = [setting for group in SETTINGS if random.random() < 0.3 for setting in group]
    events = [table for fault in faults for table in event_tables(fault, 1e-3)]
    for joint, name in random.sample([("knee", "encoder"), ("hip", "imu"), ("hip", "encoder")], 2):
        if random.random() < 0.5:
            missing = {"probability": random.choice((0.05, 0.5))}
            events.append(sensor(f"{joint}.{name}", "intermittent", 0.0) | missing)
    return scenario(events, DURATION_S, *settings, source=source)


def compare(robot):
    """Return the states that the boards reported."""
    twin, states = Twin(robot, build_board), set()
    assert all(isinstance(twin.boards[board], BoardInC) for board in robot.built_in)
    for expected, actual in zip_longest(Twin(robot).run(), twin.run()):
        assert actual == expected
        states |= {decode(TorqueFrame, answer).state for answer in actual.answers if answer}
    return states


@pytest.mark.sampling
def test_random_faults_reach_every_state_with_the_same_bits() -> None:
    assert set().union(*map(compare, map(random_scenario, range(25)))) == {
        *DRIVING,
        State.SYNCING,
        State.SAFE,
    }


def random_biped(seed):
    """Each group of settings comes first in turn. Most faults hit a leg board or a link."""
    random, settings = Random(seed), [*TWO_LEG_SETTINGS[seed % len(TWO_LEG_SETTINGS)]]
    settings += random.choice(TWO_LEG_SETTINGS[2:])
    targets = random.sample(outage_targets(scenario([], DURATION_S, source="biped")), 3)
    faults = [
        Fault(
            target,
            random.randrange(150),
            random.choice((12, 60, 120)),
            random.choice(target.sensor_faults or [None]),
        )
        for target in targets
    ]
    events = [table for fault in faults for table in event_tables(fault, 1e-3)]
    return scenario(events, DURATION_S, *settings, source="biped")


@needs_mujoco
@pytest.mark.slow
@pytest.mark.parametrize("seed", range(len(TWO_LEG_SETTINGS)))
def test_two_legs_give_the_same_bits(seed) -> None:
    assert State.RUNNING in compare(random_biped(seed))

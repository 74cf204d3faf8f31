"""In fail-operational mode too, the C board gives the bits of the Python board."""

from itertools import zip_longest
from random import Random

import pytest

from decmesh.launch.twin import Twin
from decmesh.tolerance.fault_tables import event_tables
from decmesh.tolerance.faults import Fault, outage_targets
from module_agent.assembly import build_board
from module_agent.firmware.board_in_c import C_AVAILABLE, BoardInC
from protocol.robot.states import DRIVING, State
from protocol.wire.frames import TorqueFrame, decode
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
    ["failsafe.rules=1"],
    ["board.*.sensors.encoder_offset_deg=1.5", "board.0.reference_deg=1"],
    ["link=[{link='all',burst_start=0.02,burst_end=0.04}]"],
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


def compare(seed):
    """Return the states that the boards reported."""
    robot, states = random_scenario(seed), set()
    twin = Twin(robot, build_board)
    assert isinstance(twin.boards[0], BoardInC)
    for expected, actual in zip_longest(Twin(robot).run(), twin.run()):
        assert actual == expected, seed
        states |= {decode(TorqueFrame, answer).state for answer in actual.answers if answer}
    return states


@pytest.mark.sampling
def test_random_faults_reach_every_state_with_the_same_bits() -> None:
    assert set().union(*map(compare, range(25))) == {*DRIVING, State.SYNCING, State.SAFE}

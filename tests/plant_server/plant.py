"""A three-joint test plant, and helpers that reply to it in place of real boards."""

import json
from collections.abc import Iterable, Sequence
from typing import Any

from plant_server.session.config import PlantConfig
from plant_server.session.lockstep import Lockstep
from plant_server.session.plant import Plant
from plant_server.session.record import TickRecord
from protocol.robot.events import Command, LinkParameters, values_of
from protocol.robot.hardware import Segment, UnattendedJoint
from protocol.robot.scenario import RunSettings
from protocol.robot.sensors import EXACT, sensors_of
from protocol.robot.states import State
from protocol.robot.structure import in_line
from protocol.wire.frames import (
    NO_EPOCH,
    LinkUse,
    Observation,
    TorqueFrame,
    decode,
    encode,
)

RUN, OTHER_RUN = 0x8000_0001, 0x8000_0002
JOINTS = ("ankle", "knee", "hip")
ANKLE, KNEE, HIP = range(3)
SEGMENT = Segment(10.0, 0.5, 0.25, 10.0 * 0.5**2 / 12.0)
LIMIT_NM = 50.0
POSTURE_RAD = (0.1, -0.2, 0.3)
LIMP = UnattendedJoint("limp", 0.0, 0.0)
BRAKED = UnattendedJoint("braked", 0.0, 0.0)
PASSIVE = UnattendedJoint("passive", 80.0, 4.0)


def plant(
    *,
    warm_up_ticks: int = 0,
    ticks: int = 1000,
    seed: int = 0,
    unattended: UnattendedJoint = LIMP,
    events: Iterable[tuple[int, Command]] = (),
    link_faults: dict[tuple[int, int], LinkParameters] | None = None,
    present: Sequence[int] = (ANKLE, KNEE, HIP),
    **hardware: Any,
) -> Lockstep:
    """Return a plant whose boards have been admitted as incarnation 1.

    `hardware` overrides fields of `PlantConfig`, such as the ideal sensors and motors.
    """
    config = PlantConfig(
        joints=JOINTS,
        segment_names=("shank", "thigh", "trunk"),
        segment_specs=(SEGMENT, SEGMENT, SEGMENT),
        initial_angles_rad=POSTURE_RAD,
        torque_limits_nm=(LIMIT_NM, LIMIT_NM, LIMIT_NM),
        references_rad=(0.0, 0.0, 0.0),
        unattended=(unattended, unattended, unattended),
        initial_link_faults=link_faults or {},
        events=tuple(events),
        run=RunSettings(seed=seed, ticks=ticks, tick_s=1e-3, substeps=1, fallen_below=0.5),
        warm_up_ticks=warm_up_ticks,
        structure=in_line(len(JOINTS)),
        adjacency=in_line(len(JOINTS)).adjacency,
        sensors=tuple(
            sensors_of(EXACT, imu=board == HIP, force_plate=board == ANKLE)
            for board in (ANKLE, KNEE, HIP)
        ),
    )._replace(**hardware)
    lockstep = Lockstep(Plant(config, run_id=RUN))
    for board in present:
        lockstep.plant.admit(board, 1)
    return lockstep


def torque_frame(
    tick: int,
    torque_nm: float = 0.0,
    *,
    board: int = ANKLE,
    incarnation: int = 1,
    state: State = State.RUNNING,
) -> TorqueFrame:
    receipts = tuple(LinkUse(1, 0, 0) for _ in in_line(3).adjacency[board])
    fields = (int(state), 1, 0.0, NO_EPOCH, 0, 0.0, board, 0, 0, receipts)
    return TorqueFrame(RUN, incarnation, tick, torque_nm, *fields)


def answer(
    tick: int,
    torque_nm: float = 0.0,
    *,
    board: int = ANKLE,
    incarnation: int = 1,
    state: State = State.RUNNING,
) -> bytes:
    return encode(torque_frame(tick, torque_nm, board=board, incarnation=incarnation, state=state))


def open_tick(lockstep: Lockstep) -> dict[int, Observation]:
    """Begin and open a tick; return the observation of each present board."""
    lockstep.plant.begin()
    return {board: decode(Observation, payload) for board, payload in lockstep.open()}


def reply(
    lockstep: Lockstep, board: int, torque_nm: float = 0.0, state: State = State.RUNNING
) -> bool:
    """Reply to the open tick as a board's current incarnation."""
    incarnation = lockstep.plant.roster.incarnations[board]
    payload = answer(
        lockstep.plant.tick, torque_nm, board=board, incarnation=incarnation, state=state
    )
    return lockstep.receive_torque(board, payload)


def finish_tick(lockstep: Lockstep, *torques_nm: float) -> TickRecord:
    """Reply for every board that has not yet done so, and close the tick."""
    for board in lockstep.waiting_for:
        assert reply(lockstep, board, torques_nm[board] if torques_nm else 0.0)
    return lockstep.close()


def run_tick(lockstep: Lockstep, *torques_nm: float) -> TickRecord:
    """Run one tick in which every present board replies at once."""
    open_tick(lockstep)
    return finish_tick(lockstep, *torques_nm)


def events_of(record: TickRecord, name: str) -> list[list[Any]]:
    """Return the fields of a tick's events of one kind."""
    values = json.loads(json.dumps([values_of(event) for event in record.events]))
    return [list(content) for kind, *content in values if kind == name]

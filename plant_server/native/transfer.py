"""The state of the Python plant as tables for the C code, and back."""

from array import array
from functools import lru_cache
from typing import NamedTuple

from plant_server.body.table import pack, unpack
from plant_server.bus.frame_times import Fragments, fragments
from plant_server.bus.robot_bus import BusRules, BusState, LineState, LinkState, RobotBus
from plant_server.bus.scheduler import ArbiterState, QueuedFrame
from plant_server.hardware.actuators import MotorState
from plant_server.hardware.foot import SoleState
from plant_server.hardware.sensor_faults import ReadingFault
from plant_server.hardware.sensors import BoardSensors, ReadingNoise, SensorState
from plant_server.session.plant import Plant
from plant_server.session.plant_state import JointState, PlantProgress
from protocol.robot.bus import BusSettings
from protocol.robot.structure import NEIGHBOURS_MAX, Adjacency
from protocol.wire.frames import FRAME_BYTES_MAX


class Cable(NamedTuple):
    """A board's neighbour, and the board's place among that one's neighbours."""

    neighbour: int
    place_there: int


NO_CABLE = Cable(-1, -1)


def cable_table(adjacency: Adjacency) -> bytearray:
    """Return `NEIGHBOURS_MAX` cables for each board."""
    cables = []
    for board, neighbours in enumerate(adjacency):
        cables += [Cable(other, adjacency[other].index(board)) for other in neighbours]
        cables += [NO_CABLE] * (NEIGHBOURS_MAX - len(neighbours))
    return pack(Cable, cables)


class PlantTables(NamedTuple):
    """The plant without its body and its bus, in the order of `take_plant` in C."""

    progress: bytearray
    cables: bytearray
    joints: bytearray
    motors: bytearray
    sole: bytearray
    sensors: bytearray
    noises: bytearray
    faults: bytearray
    fault_memory: bytearray


def export_plant(plant: Plant, cables: bytearray, *, is_open: bool) -> PlantTables:
    """Pack the plant's state; `is_open` means that the boards have replied in its tick."""
    progress, joints = plant.export_state()
    motors, sole = plant.actuators.export_state()
    sensors = plant.sensors.export_state()
    return PlantTables(
        progress=pack(PlantProgress, [progress._replace(is_open=is_open)]),
        cables=cables,
        joints=pack(JointState, joints),
        motors=pack(MotorState, motors),
        sole=pack(SoleState, [sole]),
        sensors=pack(BoardSensors, sensors.boards),
        noises=pack(ReadingNoise, sensors.noises),
        faults=pack(ReadingFault, sensors.faults),
        fault_memory=bytearray(sensors.fault_memory),
    )


def import_plant(plant: Plant, tables: PlantTables) -> bool:
    """Update the plant, whose body is already up to date; return whether its tick is open."""
    (progress,), (sole,) = unpack(PlantProgress, tables.progress), unpack(SoleState, tables.sole)
    plant.actuators.import_state(unpack(MotorState, tables.motors), sole)
    boards, faults = unpack(BoardSensors, tables.sensors), unpack(ReadingFault, tables.faults)
    plant.sensors.import_state(SensorState(boards, [], faults, array("d", tables.fault_memory)))
    plant.import_state(progress, unpack(JointState, tables.joints))
    return bool(progress.is_open)


def export_bus(bus: RobotBus) -> tuple[bytearray, ...]:
    """Pack the state of the bus, in the order of `take_bus` in C."""
    state = bus.export_state()
    return (
        pack(BusRules, [bus.rules]),
        fragment_table(bus.layout.settings),
        pack(LinkState, state.links),
        pack(QueuedFrame, state.queues),
        pack(ArbiterState, state.arbiters),
        pack(LineState, state.lines),
    )


def import_bus(bus: RobotBus, tables: tuple[bytearray, ...], ticks: int) -> None:
    """Update the bus after it has run for some ticks."""
    *_, links, queues, arbiters, lines = tables
    state = BusState(
        unpack(LinkState, links),
        unpack(QueuedFrame, queues),
        unpack(ArbiterState, arbiters),
        unpack(LineState, lines),
    )
    bus.import_state(state, ticks)


@lru_cache(maxsize=16)
def fragment_table(settings: BusSettings) -> bytearray:
    """Return the `Fragments` of each frame size."""
    return pack(Fragments, (fragments(settings, size) for size in range(FRAME_BYTES_MAX + 1)))

"""Random faults, drawn per tick from the seed: commands, crashes, freezes and bad readings."""

import json
from enum import Enum, auto
from math import inf, nan
from random import Random

from plant_server.session.control import Control
from plant_server.session.lockstep import Lockstep
from plant_server.session.watch import PlantWatch
from protocol.robot import sensors
from protocol.robot.events import (
    Command,
    LinkChange,
    LinkRepair,
    Pairs,
    Plug,
    Push,
    ReferenceChange,
    SensorFault,
    Unplug,
    values_of,
)
from protocol.wire.control_requests import STATUS, encode_control_request
from protocol.wire.frames import Observation, decode, encode
from tests.sim.plans import Plan, link_changes


class BoardOutcome(Enum):
    """The outcome of a tick for one board."""

    SURVIVES = auto()
    DIES_BEFORE = auto()
    """The board sends nothing in this tick."""
    DIES_WHILE_SENDING = auto()
    """The board has sent link frames but not its torque."""
    DIES_AFTER = auto()
    """The plant has the board's torque and is still waiting for other boards."""
    FREEZES = auto()
    """The board sends nothing until it resumes, and by then the plant has evicted it."""


class Adversary:
    """The source of random faults, until `healed` is set."""

    def __init__(self, plan: Plan) -> None:
        self.rates = plan.rates
        self.size = len(plan.scenario.joints)
        self.joints = plan.scenario.joints
        self.adjacency = plan.scenario.adjacency
        self.rng = Random(f"faults {plan.seed}")
        self.until = plan.faulty_ticks
        self.healed = False
        self._bad_readings: dict[int, tuple[int, float]] = {}

    def maybe_queue_command(self, lockstep: Lockstep) -> None:
        """Randomly queue a command, as a scenario or a control client would."""
        rng = self.rng
        if self.healed or rng.random() >= self.rates.command:
            return
        command, undo = self._draw_command()
        tick = lockstep.plant.tick
        if rng.random() < 0.5:
            control = Control(lockstep, PlantWatch(self.joints))
            control.answer(encode_control_request(json.dumps(values_of(command)), abs(tick)))
            control.answer(encode_control_request(STATUS, abs(tick)))
        else:
            lockstep.plant.command_queue.add(min(tick + rng.randint(0, 5), self.until), command)
        if undo:
            lockstep.plant.command_queue.add(min(tick + rng.randint(2, 30), self.until), undo)

    def draw_outcome(self) -> BoardOutcome:
        """Draw the outcome of this tick for one board."""
        if self.healed:
            return BoardOutcome.SURVIVES
        draw = self.rng.random()
        if draw < self.rates.freeze:
            return BoardOutcome.FREEZES
        if draw < self.rates.freeze + self.rates.death:
            return self.rng.choice(
                (BoardOutcome.DIES_BEFORE, BoardOutcome.DIES_WHILE_SENDING, BoardOutcome.DIES_AFTER)
            )
        return BoardOutcome.SURVIVES

    def draw_waived_sender(self, senders: tuple[int, ...]) -> int | None:
        """Randomly return a neighbour whose frame the plant stops waiting for, or else None."""
        if self.healed or not senders or self.rates.bad_readings:
            return None
        return self.rng.choice(senders) if self.rng.random() < self.rates.freeze else None

    def wakes(self) -> bool:
        """Return whether a frozen board resumes now."""
        return self.healed or self.rng.random() < self.rates.wake

    def draw_enrolment(self) -> int | None:
        """Return the ticks until a newly enrolled board has its links up; None if none enrols."""
        if self.rng.random() < self.rates.enrol:
            return self.rng.choice((0, 0, 1, 3, 9))
        return None

    def corrupt_readings(self, board: int, payload: bytes) -> bytes:
        """Return a board's observation, randomly with implausible readings."""
        if self.healed or not self.rates.bad_readings:
            return payload
        observation = decode(Observation, payload)
        until, value = self._bad_readings.get(board, (observation.tick, 0.0))
        if until > observation.tick:
            readings = observation.readings
            corrupted = self.rng.choice(
                (readings._replace(imu_rad_s=value), readings._replace(joint_rad=value))
            )
            return encode(observation._replace(readings=corrupted))
        if self.rng.random() < self.rates.bad_readings:
            ticks = self.rng.randint(1, 25)
            value = self.rng.choice((nan, inf, -inf, 1e9, -1e300))
            self._bad_readings[board] = observation.tick + ticks, value
        return payload

    def _draw_command(self) -> tuple[Command, Command | None]:
        """Draw a command, and optionally one that undoes it later."""
        rng, board = self.rng, self.rng.randrange(self.size)
        match rng.randrange(10):
            case 0 | 1 | 2:
                pairs = self._pairs(board)
                changes = link_changes(rng) or {"cut": 0.0}
                return LinkChange(pairs, changes), LinkRepair(pairs)
            case 3:
                return LinkRepair(self._pairs(board)), None
            case 4:
                return ReferenceChange(board, rng.uniform(-0.2, 0.2)), None
            case 5:
                return Push(board, rng.uniform(-60.0, 60.0), rng.randint(1, 20)), None
            case 6 | 7:
                return self._sensor_fault(board), SensorFault(
                    board, sensors.ALL, sensors.OK, 0.0, 0
                )
            case _:
                plug = Plug(board)
                unplug = (Unplug(board), rng.choice((plug, None)))
                return rng.choice((unplug, (plug, None)))

    def _sensor_fault(self, board: int) -> Command:
        """Draw a fault of a sensor that every board has."""
        rng = self.rng
        sensor: sensors.Faultable = rng.choice(("encoder", "gyroscope", "torque", sensors.ALL))
        fault = rng.choice(sensors.FAULTS)
        amount = 0.0
        if fault in ("slow", "delayed"):
            amount = float(rng.randint(1, 30))
        elif fault == "intermittent":
            amount = rng.random()
        elif fault in sensors.SHIFTS:
            sensor, amount = "encoder" if sensor == sensors.ALL else sensor, rng.uniform(-0.1, 0.1)
        return SensorFault(board, sensor, fault, amount, rng.choice((0, 1, 15, 60)))

    def _pairs(self, board: int) -> Pairs:
        neighbours = self.adjacency[board]
        if not neighbours or self.rng.random() < 0.3:
            return ()
        other = self.rng.choice(neighbours)
        forward, backward = (board, other), (other, board)
        return self.rng.choice(((forward,), (forward, backward)))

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
from protocol.wire.control_requests import STATUS, encode_terminal_request
from protocol.wire.frames import Observation, decode, encode
from tests.sim.plans import Plan, link_changes


class Fate(Enum):
    """The outcome of a tick for one board."""

    LIVES = auto()
    DIES_BEFORE = auto()
    """The board sends nothing in this tick."""
    DIES_SPEAKING = auto()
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
        self.near = plan.scenario.near
        self.chance = Random(f"faults {plan.seed}")
        self.until = plan.faulty_ticks
        self.healed = False
        self._blind: dict[int, tuple[int, float]] = {}

    def command(self, lockstep: Lockstep) -> None:
        """Randomly queue a command, as a scenario or a control client would."""
        rng = self.chance
        if self.healed or rng.random() >= self.rates.command:
            return
        command, undo = self._drawn()
        tick = lockstep.plant.tick
        if rng.random() < 0.5:
            control = Control(lockstep, PlantWatch(self.joints))
            control.answer(encode_terminal_request(json.dumps(values_of(command)), abs(tick)))
            control.answer(encode_terminal_request(STATUS, abs(tick)))
        else:
            lockstep.plant.agenda.add(min(tick + rng.randint(0, 5), self.until), command)
        if undo:
            lockstep.plant.agenda.add(min(tick + rng.randint(2, 30), self.until), undo)

    def fate(self) -> Fate:
        """Draw the outcome of this tick for one board."""
        if self.healed:
            return Fate.LIVES
        draw = self.chance.random()
        if draw < self.rates.silence:
            return Fate.FREEZES
        if draw < self.rates.silence + self.rates.death:
            return self.chance.choice((Fate.DIES_BEFORE, Fate.DIES_SPEAKING, Fate.DIES_AFTER))
        return Fate.LIVES

    def excuses(self, senders: tuple[int, ...]) -> int | None:
        """Randomly return a neighbour whose frame the plant stops waiting for, or else None."""
        if self.healed or not senders or self.rates.blindness:
            return None
        return self.chance.choice(senders) if self.chance.random() < self.rates.silence else None

    def wakes(self) -> bool:
        """Return whether a frozen board resumes now."""
        return self.healed or self.chance.random() < self.rates.wake

    def enrols(self) -> int | None:
        """Return the ticks until a newly enrolled board has its links up; None if none enrols."""
        if self.chance.random() < self.rates.enrol:
            return self.chance.choice((0, 0, 1, 3, 9))
        return None

    def sensed(self, board: int, payload: bytes) -> bytes:
        """Return a board's observation, randomly with implausible readings."""
        if self.healed or not self.rates.blindness:
            return payload
        observation = decode(Observation, payload)
        until, value = self._blind.get(board, (observation.tick, 0.0))
        if until > observation.tick:
            readings = observation.readings
            corrupted = self.chance.choice(
                (readings._replace(imu_rad_s=value), readings._replace(joint_rad=value))
            )
            return encode(observation._replace(readings=corrupted))
        if self.chance.random() < self.rates.blindness:
            ticks = self.chance.randint(1, 25)
            value = self.chance.choice((nan, inf, -inf, 1e9, -1e300))
            self._blind[board] = observation.tick + ticks, value
        return payload

    def _drawn(self) -> tuple[Command, Command | None]:
        """Draw a command, and optionally one that undoes it later."""
        rng, board = self.chance, self.chance.randrange(self.size)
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
        rng = self.chance
        sensor: sensors.Faultable = rng.choice(("encoder", "gyroscope", "torque", sensors.ALL))
        fault = rng.choice(sensors.FAULTS)
        amount = 0.0
        if fault in ("slow", "delayed"):
            amount = float(rng.randint(1, 30))
        elif fault == "intermittent":
            amount = rng.random()
        return SensorFault(board, sensor, fault, amount, rng.choice((0, 1, 15, 60)))

    def _pairs(self, board: int) -> Pairs:
        neighbours = self.near[board]
        if not neighbours or self.chance.random() < 0.3:
            return ()
        other = self.chance.choice(neighbours)
        forward, backward = (board, other), (other, board)
        return self.chance.choice(((forward,), (forward, backward)))

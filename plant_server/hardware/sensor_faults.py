"""Fault injection for sensors.

Rule 1: a fault starts in the tick of its command and ends when it expires or is cleared. It is
        applied to the readings, so a board can detect it only from their values.
Rule 2: random values are drawn from seed, board and tick, so a run with faults can be replayed.
Rule 3: overlapping faults each follow the true readings, and `SensorStack` selects one result.
Rule 4: an offset or a drift shifts one reading of its sensor. A drifting IMU also reports the drift
        in its rate, because its angle is the integral of that rate. An encoder's shift reaches the
        joint rate only if that is differentiated: a gyroscope is a separate sensor.

The other kinds follow PX4's failure injection. Readings from before a fault are not kept, so a
delayed sensor repeats its first value until the delay has passed, and lags from then on.
"""

from collections import deque
from collections.abc import Iterator, MutableSequence, Sequence
from itertools import islice
from typing import NamedTuple, assert_never

from protocol.robot.events import SensorFault
from protocol.robot.random_hash import GARBAGE, INTERMITTENT, RandomStream
from protocol.robot.sensor_stack import SensorStack
from protocol.robot.sensors import (
    FAULTS,
    FULL_SCALES,
    READING_INDICES,
    READING_NAMES,
    SHIFTED_READINGS,
    SHIFTS,
    FaultKind,
    SensorName,
)

NAN = float("nan")
NEVER_TICK = 2**63 - 1
IMU_RATES = frozenset(map(READING_NAMES.index, ("imu_rad_s", "imu_roll_rad_s")))
SHIFTED_INDICES = frozenset(map(READING_NAMES.index, SHIFTED_READINGS.values()))

Values = tuple[float, ...]


class ActiveFault(NamedTuple):
    """A sensor's fault and its duration; `until_tick` is None if it is permanent."""

    kind: FaultKind
    amount: float
    since_tick: int
    until_tick: int | None
    memory: deque[Values]
    """Earlier readings, as many as the kind of fault needs."""


class ReadingFault(NamedTuple):
    """An `ActiveFault` of one reading, for the native tick loop."""

    reading: int
    kind: int
    """Index into `FAULTS`."""
    amount: float
    """As in the command, except that a drift is per tick."""
    full_scale: float
    since_tick: int
    until_tick: int
    memory_start: int
    """Position of its ring of earlier values in the memory that all faults share."""
    capacity: int
    filled: int
    oldest: int


class SensorFaults:
    """The faults of one board, whose sensors are named in `has` and read `every_ticks`."""

    def __init__(
        self,
        has: Sequence[SensorName],
        random: RandomStream,
        *,
        tick_s: float,
        every_ticks: int = 1,
    ) -> None:
        self._random = random
        self._tick_s, self._every_ticks = tick_s, every_ticks
        self.stack = SensorStack[ActiveFault](has)

    def apply_command(self, tick: int, command: SensorFault) -> None:
        """Start or clear a fault in a tick. A duration of 0 ticks makes it permanent."""
        kind, amount = command.fault, command.amount
        history = self._readings_in(amount) + 1 if kind == "delayed" else 1
        until_tick = tick + command.ticks if command.ticks else None
        self.stack.apply(
            tick,
            command,
            lambda: ActiveFault(kind, amount, tick, until_tick, deque(maxlen=history)),
        )

    def active(self, tick: int) -> dict[SensorName, FaultKind]:
        """Return the kind of fault that applies to each sensor that is faulty in a tick."""
        return {name: faults[-1].kind for name, faults in self.stack.active(tick).items()}

    def apply(self, tick: int, readings: Values) -> list[float]:
        """Return the readings with the faults applied. Call this once per sample."""
        faulty = list(readings)
        for name, faults in self.stack.active(tick).items():
            indices = READING_INDICES[name]
            values = tuple(readings[index] for index in indices)
            results = [self._faulty_values(tick, fault, indices, values) for fault in faults]
            for index, value in zip(indices, results[-1], strict=True):
                faulty[index] = value
        return faulty

    def _faults(self) -> Iterator[tuple[SensorName, ActiveFault]]:
        for name, faults in self.stack.contents().items():
            yield from ((name, fault) for fault in faults)

    def export_state(self, memory: MutableSequence[float]) -> list[ReadingFault]:
        """Return the faults of each reading in order; append their earlier values to `memory`."""
        rows = []
        for name, fault in self._faults():
            capacity, filled = fault.memory.maxlen or 1, len(fault.memory)
            for place, reading in enumerate(READING_INDICES[name]):
                kind, amount = self._effect(fault, reading)
                row = ReadingFault(
                    reading=reading,
                    kind=FAULTS.index(kind),
                    amount=amount,
                    full_scale=FULL_SCALES[reading],
                    since_tick=fault.since_tick,
                    until_tick=NEVER_TICK if fault.until_tick is None else fault.until_tick,
                    memory_start=len(memory),
                    capacity=capacity,
                    filled=filled,
                    oldest=0,
                )
                rows.append(row)
                memory.extend([values[place] for values in fault.memory])
                memory.extend([0.0] * (capacity - filled))
        return rows

    def import_state(self, rows: Sequence[ReadingFault], memory: Sequence[float]) -> None:
        """Continue from exported faults that the native tick loop has advanced."""
        remaining = iter(rows)
        for name, fault in self._faults():
            histories = []
            for row in islice(remaining, len(READING_INDICES[name])):
                ring = memory[row.memory_start : row.memory_start + row.filled]
                histories.append([*ring[row.oldest :], *ring[: row.oldest]])
            fault.memory.clear()
            fault.memory.extend(zip(*histories, strict=True))

    def _readings_in(self, ticks: float) -> int:
        """Convert ticks to a number of readings, at least 1."""
        return max(1, int(ticks) // self._every_ticks)

    def _effect(self, fault: ActiveFault, index: int) -> tuple[FaultKind, float]:
        """Return the kind and the amount of a fault for one of its sensor's readings."""
        kind, amount = fault.kind, fault.amount
        if kind not in SHIFTS:
            return kind, amount
        if index in SHIFTED_INDICES:
            return kind, amount * self._tick_s if kind == "drift" else amount
        return ("offset", amount) if kind == "drift" and index in IMU_RATES else ("ok", 0.0)

    def _shifted(self, tick: int, fault: ActiveFault, index: int, value: float) -> float:
        kind, amount = self._effect(fault, index)
        if kind == "drift":
            return value + amount * (tick - fault.since_tick)
        return value + amount if kind == "offset" else value

    def _faulty_values(
        self, tick: int, fault: ActiveFault, indices: tuple[int, ...], values: Values
    ) -> Values:
        match fault.kind:
            case "ok" | "offset" | "drift":
                readings = zip(indices, values, strict=True)
                return tuple(self._shifted(tick, fault, *reading) for reading in readings)
            case "off":
                return (NAN,) * len(values)
            case "garbage":
                return tuple(self._garbage(tick, index) for index in indices)
            case "intermittent":
                dropped = self._random.uniform(tick, INTERMITTENT) < fault.amount
                return (NAN,) * len(values) if dropped else values
            case "slow":
                count = (tick - fault.since_tick) // self._every_ticks
                fresh = count % self._readings_in(fault.amount) == 0
            case "stuck":
                fresh = False
            case "delayed":
                fresh = True
            case _:
                assert_never(fault.kind)
        if fresh or not fault.memory:
            fault.memory.append(values)
        return fault.memory[0]

    def _garbage(self, tick: int, index: int) -> float:
        return (2.0 * self._random.uniform(tick, GARBAGE + index) - 1.0) * FULL_SCALES[index]

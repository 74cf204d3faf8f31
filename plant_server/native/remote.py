"""Runs the lockstep ticks of a plant in C, with boards in other processes.

    stop_tick = loop.stop_tick()            the end of the next block, if C can run one
    result = loop.run(stop_tick, limits)    closed ticks, and possibly an open one

Rule 1: C closes a tick only if each board's first message is a valid reply that leaves its joint's
        mode unchanged, and nothing else arrives before the last reply.
Rule 2: otherwise the tick stays open, and `Lockstep` continues it with the replies so far. C
        rejects and counts nothing, and it applies no timeout.
Rule 3: once an arrival has gone to the queue, so do all later ones. Python therefore handles all
        messages in their order of arrival, such as a fault report before its torque frame.
"""

from array import array
from collections.abc import Callable, Sequence
from functools import partial
from typing import Any, NamedTuple

from plant_server.body.native import NativeBody
from plant_server.body.table import pack, unpack
from plant_server.native.block import Block, Detail, Stretch
from plant_server.native.events import record_events
from plant_server.native.obstacle import LOOP_AVAILABLE, loop_obstacle
from plant_server.native.transfer import PlantTables, cable_table, export_plant, import_plant
from plant_server.session.lockstep import Lockstep
from plant_server.session.plant_state import PlantProgress
from plant_server.session.record import TickRecord, TickWallTimes
from protocol.process.stop_signals import signals_deferred
from protocol.robot.scenario import Scenario
from protocol.robot.states import ON_WIRE
from protocol.wire.frames import TorqueFrame, decode_accepted

if LOOP_AVAILABLE:
    from plant_server.native import loop_core

BLOCK_TICKS_MAX = 256
BLOCK_TICKS_MIN = 4
"""A shorter block saves less than it costs to copy the plant's state."""
VALID_STATES = sum(1 << state for state in ON_WIRE)
NO_BOARD = -1
Enqueue = Callable[[Any], None]


def can_run_remote(scenario: Scenario) -> bool:
    """Return whether a plant process can use the native loop for a scenario."""
    needs_python = scenario.bus is not None or scenario.has_step_boards
    return not needs_python and loop_obstacle(scenario) is None


class Gatherer:
    """The callbacks for all arrivals. Outside a block, they only call `enqueue`."""

    def __init__(self, enqueue: Enqueue, is_idle: Callable[[], bool]) -> None:
        self.capsule = loop_core.new_gatherer()
        self.is_idle = is_idle
        """Returns whether the queue is empty."""
        self._enqueue = enqueue
        self.on_event = loop_core.gatherer_callback(self.capsule, NO_BOARD, enqueue)
        """The callback for everything but torque frames. It ends the block."""

    def on_torque(self, board: int) -> Enqueue:
        """Return the callback for the samples on a board's torque key."""
        return loop_core.gatherer_callback(self.capsule, board, self._enqueue)


class TimeLimits(NamedTuple):
    """The wall-clock limits of a block."""

    block_s: float
    """No further tick is opened after this time."""
    wait_s: float
    """Python continues a tick whose replies take longer."""


class RemoteRules(NamedTuple):
    """The constants of a block."""

    run_id: int
    valid_states: int
    """Bit s is set if a board may report the state s."""
    block_ns: int
    wait_ns: int


class Remote(NamedTuple):
    """The boards of a block, in the order of `take_remote` in C."""

    gatherer: object
    tables: tuple[bytearray, array[int], array[int], array[int]]
    """The rules, the incarnations, the order of the boards, and the wall times of each tick."""
    senders: list[Callable[[bytes], None]]
    observations: list[bytes]
    """Those of the last tick that was opened."""
    replies: list[bytes | None]
    """The same for the torque frames; None while one is awaited."""
    is_idle: Callable[[], bool]
    is_stop_pending: Callable[[], bool] = partial(getattr, signals_deferred, "is_stop_pending")
    """Ends the block after a deferred Ctrl-C. C calls it in every tick, so it runs no bytecode."""


class RemoteTicks(NamedTuple):
    """The result of a block. A reply that has not arrived has the time 0."""

    closed: list[tuple[TickRecord, TickWallTimes]]
    still_open: TickWallTimes | None
    """The times so far of a tick that the caller must finish."""


class RemoteLoop:
    """The native loop of one plant. `senders` publish observations, and are called in `order`."""

    def __init__(
        self,
        lockstep: Lockstep,
        gatherer: Gatherer,
        senders: Sequence[Callable[[bytes], None]],
        order: Sequence[int],
    ) -> None:
        self._lockstep, self._plant, self._gatherer = lockstep, lockstep.plant, gatherer
        self._senders, self._order = list(senders), array("q", order)
        self._cables = cable_table(self._plant.roster.adjacency)
        self._running: PlantTables | None = None

    @property
    def tick(self) -> int:
        """The current tick, for other threads. `Plant.tick` lags during a block."""
        tables = self._running
        return (
            self._plant.tick if tables is None else unpack(PlantProgress, tables.progress)[0].tick
        )

    def stop_tick(self, held_at_tick: int | None = None) -> int | None:
        """After `Plant.begin`, return the end of a block; None if Python must run the tick.

        Python runs tick 0, because the caller notes the time of the release.
        """
        plant = self._plant
        if plant.events or not plant.roster.is_quiet or self._lockstep.departing:
            return None
        limits = (
            plant.tick + BLOCK_TICKS_MAX,
            plant.config.run.ticks if plant.tick > 0 else 0,
            plant.command_queue.next_tick,
            plant.actuators.faults.next_change_tick,
            held_at_tick,
        )
        stop_tick = int(min(limit for limit in limits if limit is not None))
        return stop_tick if stop_tick >= plant.tick + BLOCK_TICKS_MIN else None

    def run(self, stop_tick: int, limits: TimeLimits) -> RemoteTicks:
        """Run a block, which opens at least one tick."""
        plant, run = self._plant, self._plant.config.run
        block, remote = Block(plant.tick, plant.size, None), self._remote(stop_tick, limits)
        plant.start_tick()
        body = NativeBody(plant.body, plant.disturbances, plant.platform)
        tables = self._running = export_plant(plant, self._cables, is_open=False)
        settings, local_boards = (run.seed, run.tick_s, run.math.portable), [None] * plant.size
        results = loop_core.run(
            body.capsule, local_boards, tables, (), settings, stop_tick, Detail.RECORDS, (), remote
        )
        stretch = Stretch._make(results)
        body.store()
        import_plant(plant, tables)
        self._running = None
        block.ticks = plant.tick - block.first_tick
        block.extend(stretch)
        record_events(plant, block, block.first_tick, stretch.events)
        records = self._take_replies(block) if block.ticks else []
        *_, times_ns = remote.tables
        rows = zip(*[iter(times_ns)] * (2 + plant.size), strict=True)
        times = (TickWallTimes(row[0], row[2:], row[1]) for row in rows)
        closed = list(zip(records, times, strict=False))
        if None not in remote.replies:
            return RemoteTicks(closed, None)
        plant.begin()  # No command is due before `stop_tick`.
        self._lockstep.resume(remote.observations, remote.replies)
        return RemoteTicks(closed, next(times))

    def _remote(self, stop_tick: int, limits: TimeLimits) -> Remote:
        plant, gatherer = self._plant, self._gatherer
        rules = RemoteRules(plant.run_id, VALID_STATES, *(round(1e9 * each) for each in limits))
        times_ns = array("q", [0]) * ((stop_tick - plant.tick) * (2 + plant.size))
        incarnations = array("q", plant.roster.incarnations)
        tables = pack(RemoteRules, [rules]), incarnations, self._order, times_ns
        observations, replies = [b""] * plant.size, list[bytes | None]([b""] * plant.size)
        return Remote(
            gatherer.capsule, tables, self._senders, observations, replies, gatherer.is_idle
        )

    def _take_replies(self, block: Block) -> list[TickRecord]:
        """Pass the torque frames of the closed ticks to the telemetry; return their records."""
        plant = self._plant
        for board in filter(plant.roster.present, range(plant.size)):
            frames = decode_accepted(TorqueFrame, block.answers[board :: plant.size])
            plant.telemetry.extend(board, frames)
            plant.latest[board] = frames[-1]
        return block.records

"""A realtime robot on a simulated wall clock, with late wake-ups and clock drift.

The plant, the boards and their `Cycle` are product code. Time, network latency and host load are
simulated. The result is the recording that a real run would produce.
"""

from collections.abc import Callable
from dataclasses import dataclass, field
from heapq import heappop, heappush
from random import Random
from typing import Any

from module_agent.assembly import assemble_realtime, build_cycle
from module_agent.firmware.config import BoardConfig, board_config
from module_agent.firmware.firmware import RepeatedObservationError
from module_agent.firmware.realtime.cycle import Cycle, MonitoredCycle
from plant_server.session.config import plant_config
from plant_server.session.pace import Pace
from plant_server.session.plant import Plant
from plant_server.session.realtime import RealtimeDriver
from plant_server.session.record import Outcome, TickRecord, TickWallTimes
from plant_server.spool.spool import PLANT, Spool
from protocol.robot.events import Plug, Unplug
from protocol.robot.scenario import Scenario, run_id
from protocol.wire.frames import ProtocolError
from protocol.wire.trace import TickTrace
from protocol.wire.trace_differences import decode_trace

US, MS = 1_000, 1_000_000


@dataclass(kw_only=True)
class Host:
    """The speed and load of the simulated host. Times are in ns."""

    seed: int = 1
    wake_ns: tuple[int, int] = (20 * US, 120 * US)
    iteration_ns: tuple[int, int] = (150 * US, 300 * US)
    latency_ns: tuple[int, int] = (80 * US, 250 * US)
    plant_ns: tuple[int, int] = (60 * US, 120 * US)
    """Duration of a plant tick. Above the tick length, the host is too slow."""
    stall: float = 0.0
    """Probability that the plant stalls for up to `busy_ns`."""
    busy: float = 0.0
    """Probability that a board wakes up late, by up to `busy_ns`."""
    busy_ns: int = 10 * MS
    loss: float = 0.0
    """Probability that an observation is lost."""
    ppm: dict[int, float] = field(default_factory=dict)
    """Clock skew by board index."""


@dataclass
class SimulatedBoard:
    """One board of the simulated robot."""

    cycle: MonitoredCycle
    boot_ns: int
    ppm: float
    incarnation: int
    iterations: list[TickTrace] = field(default_factory=list)
    dead: bool = False

    def local_ns(self, now_ns: int) -> int:
        return self.boot_ns + now_ns + round(now_ns * self.ppm * 1e-6)

    def wall_ns(self, local_ns: int) -> int:
        return round((local_ns - self.boot_ns) / (1.0 + self.ppm * 1e-6))


class RealtimeRobot:
    """The plant and the boards in a discrete-event simulation."""

    def __init__(self, scenario: Scenario, host: Host | None = None) -> None:
        self.scenario = scenario
        self.host = host or Host()
        self.random = Random(self.host.seed)
        self.run_id = run_id(scenario.digest)
        config = plant_config(scenario)
        self.tick_ns = round(config.run.tick_s * 1e9)
        self.running = RealtimeDriver(Plant(config, run_id=self.run_id))
        self.records: list[TickRecord] = []
        self.traces: list[tuple[int, bytes]] = []
        self.warnings: list[tuple[int, str]] = []
        self.now_ns = 0
        self._queue: list[tuple[int, int, Callable[[], None]]] = []
        self._sequence = 0
        self._release_ns = config.warm_up_ticks * self.tick_ns
        self.boards: list[SimulatedBoard | None] = [None] * len(scenario.joints)
        self.all_boards: list[SimulatedBoard] = []
        self.plugged = [0] * len(scenario.joints)
        for board in scenario.built_in:
            self.plug(board)
        self.pace = Pace(tick_s=config.run.tick_s)
        self.pace.wait_s(self.running.plant.tick, 0.0)
        self._schedule(0, self._tick)

    def run(self) -> tuple[list[TickRecord], Outcome]:
        while not self.running.plant.over:
            self.now_ns, _, action = heappop(self._queue)
            action()
        for board, node in enumerate(self.boards):
            if node is not None:
                self._trace(board, node, node.cycle.flush_trace())
        return self.records, self.running.plant.outcome((self.now_ns - self._release_ns) * 1e-9)

    def plug(self, board: int) -> None:
        self.plugged[board] += 1
        incarnation = self.plugged[board]
        module = self.running.plant.sockets.modules.get(board)
        config = board_config(self.scenario, self.scenario.joints[board], module)
        cycle = self.build_cycle(config, incarnation)
        boot_ns = self.random.randrange(10**12)
        node = SimulatedBoard(cycle, boot_ns, self.host.ppm.get(board, 0.0), incarnation)
        self.boards[board] = node
        self.all_boards.append(node)
        self.running.plant.admit(board, incarnation)

    def build_cycle(self, config: BoardConfig, incarnation: int) -> MonitoredCycle:
        return Cycle(assemble_realtime(config, run_id=self.run_id, incarnation=incarnation), config)

    def unplug(self, board: int) -> None:
        """Kill a board. The unsent part of its trace is lost."""
        node = self.boards[board]
        assert node is not None
        node.dead = True
        self.boards[board] = None
        self.running.remove(board, "unplugged" if board in self.scenario.sockets else "died")

    def spool(self) -> Spool:
        """Run to the end and return the run's recording."""
        records, outcome = self.run()
        pace = self.pace
        pacing = {"behind_ms_max": pace.behind_s_max * 1e3, "slipped_s": pace.slipped_s}
        realtime: list[tuple[int, Any]] = [*self.traces, (PLANT, pacing)]
        walls: list[TickWallTimes | None] = [None] * len(records)
        return Spool(
            self.scenario,
            {},
            records,
            walls,
            [],
            outcome,
            complete=True,
            realtime=tuple(realtime),
        )

    def iterations(self, board: int) -> list[TickTrace]:
        node = self.boards[board]
        assert node is not None
        return node.iterations

    def _schedule(self, when_ns: int, action: Callable[[], None]) -> None:
        heappush(self._queue, (when_ns, self._sequence, action))
        self._sequence += 1

    def _draw_ns(self, bounds_ns: tuple[int, int]) -> int:
        return self.random.randrange(*bounds_ns)

    def _tick(self) -> None:
        running = self.running
        match running.plant.begin():
            case Unplug(board):
                self.unplug(board)
            case Plug(board):
                self.plug(board)
        for board, payload in running.open():
            if self.random.random() >= self.host.loss:
                self._send(self._draw_ns(self.host.latency_ns), self._observe, board, payload)
        self.records.append(running.close())
        spent_ns = self._draw_ns(self.host.plant_ns)
        if self.random.random() < self.host.stall:
            spent_ns += self.random.randrange(self.host.busy_ns)
        now_ns = self.now_ns + spent_ns
        self._schedule(
            now_ns + round(self.pace.wait_s(running.plant.tick, now_ns * 1e-9) * 1e9), self._tick
        )

    def _send(self, after_ns: int, handler: Any, *arguments: Any) -> None:
        self._schedule(self.now_ns + after_ns, lambda: handler(*arguments))

    def _observe(self, board: int, payload: bytes) -> None:
        node = self.boards[board]
        if node is None:
            return
        starts = node.cycle.next_ns is None
        try:
            node.cycle.observe(payload, node.local_ns(self.now_ns))
        except RepeatedObservationError, ProtocolError:
            return
        if starts:
            self._sleep(board, node)

    def _sleep(self, board: int, node: SimulatedBoard) -> None:
        assert node.cycle.next_ns is not None
        wake_ns = max(self.now_ns, node.wall_ns(node.cycle.next_ns) + 1) + self._draw_ns(
            self.host.wake_ns
        )
        if self.random.random() < self.host.busy:
            wake_ns += self.random.randrange(self.host.busy_ns)
        self._schedule(wake_ns, lambda: self._wake(board, node))

    def _wake(self, board: int, node: SimulatedBoard) -> None:
        if node.dead:
            return
        iteration = node.cycle.wake(node.local_ns(self.now_ns))
        assert iteration is not None
        spent_ns = 0
        for slot in iteration.slots:
            spent_ns += self._draw_ns(self.host.iteration_ns)
            actuation = node.cycle.step(slot)
            for neighbour, payload in zip(
                node.cycle.firmware.config.neighbours, actuation.links, strict=True
            ):
                self._send(
                    spent_ns + self._draw_ns(self.host.latency_ns),
                    self._receive,
                    board,
                    neighbour,
                    payload,
                )
            self._send(
                spent_ns + self._draw_ns(self.host.latency_ns),
                self._answer, board, node.incarnation, actuation.torque,
            )  # fmt: skip
            self._trace(
                board, node, node.cycle.record_slot(slot, node.local_ns(self.now_ns + spent_ns))
            )
        self.traces += ((board, frame) for frame in node.cycle.received_frames())
        warning = node.cycle.end_iteration(node.local_ns(self.now_ns + spent_ns), spent_ns)
        if warning is not None:
            self.warnings.append((board, warning))
        self.now_ns += spent_ns
        self._sleep(board, node)
        self.now_ns -= spent_ns

    def _receive(self, sender: int, receiver: int, payload: bytes) -> None:
        node = self.boards[receiver]
        if node is not None:
            node.cycle.receive(node.cycle.firmware.config.neighbours.index(sender), payload)

    def _answer(self, board: int, incarnation: int, payload: bytes) -> None:
        if self.running.plant.roster.incarnations[board] == incarnation:
            self.running.receive_torque(board, payload)

    def _trace(self, board: int, node: SimulatedBoard, payload: bytes | None) -> None:
        if payload is not None:
            self.traces.append((board, payload))
            node.iterations += decode_trace(payload).lived


class NativeRobot(RealtimeRobot):
    """A faster robot for tests of the analysis. It has the C boards of a real run."""

    def build_cycle(self, config: BoardConfig, incarnation: int) -> MonitoredCycle:
        return build_cycle(config, self.run_id, incarnation)

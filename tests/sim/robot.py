"""The simulated robot: an in-process run in which boards crash, freeze and join at any moment.

Boards and plant are the product's own classes; only the network between them is simulated.
`answered` records each reply that reached the plant in time, for the invariants to compare with.
"""

from typing import NamedTuple

from decmesh.launch.twin import Twin
from module_agent.firmware.board import Board
from module_agent.firmware.firmware import ReplacedError
from plant_server.session.record import TickRecord
from protocol.robot import sensors
from protocol.robot.events import LinkRepair, Plug, SensorFault
from protocol.robot.sensors import Readings
from protocol.wire.frames import ProtocolError
from tests.sim.adversary import Adversary, BoardOutcome
from tests.sim.broken import InvariantError
from tests.sim.mutants.mutant import Mutant, MutatedTwin
from tests.sim.noise import PLANT, Noise
from tests.sim.plans import Plan


class Frozen(NamedTuple):
    """A board that has stopped in the middle of a tick."""

    firmware: Board
    observation: bytes
    eviction_notice: bytes
    """The observation that the plant sent it on eviction."""


class PendingBoard(NamedTuple):
    """An enrolled board that is not admitted until its links are up."""

    firmware: Board
    ready_tick: int


class SentFrame(NamedTuple):
    """A link frame in transit."""

    sender: int
    receiver: int
    incarnation: int
    """The sender's incarnation."""
    payload: bytes


class Robot:
    """An in-process robot with injected faults and network noise."""

    def __init__(self, plan: Plan, *, quiet: bool = False, mutant: Mutant | None = None) -> None:
        """Build the robot, optionally with a mutant in the plant or in one joint's board."""
        if mutant is None:
            self.twin = Twin(plan.scenario)
        else:
            joint = plan.seed % len(plan.scenario.joints)
            self.twin = MutatedTwin(plan.scenario, mutant, joint=joint)
        self.adversary = Adversary(plan)
        self.noise = Noise(plan.seed, plan.rates.garbage, quiet=quiet)
        self.pending_boards: dict[int, PendingBoard] = {}
        self.frozen_boards: list[Frozen] = []
        self.answered: dict[int, bytes] = {}
        """The torque frames that reached the plant in time in the last tick."""
        self.ticked: dict[int, Board] = {}
        """The boards that completed the last tick, including those that died after replying."""
        self.rostered: tuple[int, ...] = ()
        """The incarnation at each joint when the last tick opened; 0 if there was no board."""
        self.waived: set[tuple[int, int]] = set()
        """The links (sender, receiver) whose frames the plant waived in the last tick."""
        self.readings: dict[int, Readings] = {}
        """The sensor readings of the boards that completed the last tick."""
        self.corrupted: set[int] = set()
        """The boards whose readings were corrupted in the last tick."""
        self.sent: list[SentFrame] = []
        """The link frames of the last tick, including those of boards that did not complete it."""
        self._late: list[tuple[int, int, bytes]] = []
        """Frames to deliver after their receiver has ticked: sender, receiver and payload."""

    def tick(self) -> TickRecord:
        """Run one tick: hot-plugging first, then the boards in random order, with faults."""
        lockstep = self.twin.lockstep
        self.adversary.maybe_queue_command(lockstep)
        self._boundary()
        self.answered, self.ticked, self.readings = {}, {}, {}
        self.sent, self._late = [], []
        observations = list(lockstep.open())
        self.rostered = tuple(lockstep.plant.roster.incarnations)
        sensed = {
            board: self.adversary.corrupt_readings(board, payload)
            for board, payload in observations
        }
        self.corrupted = {board for board, payload in observations if sensed[board] != payload}
        outcomes = {board: self.adversary.draw_outcome() for board, _ in observations}
        self.waived = set()
        for board, _ in observations:
            sender = self.adversary.draw_waived_sender(lockstep.plant.roster.adjacency[board])
            if sender is not None:
                sensed[board] = lockstep.waive_frame(sender, board)
                self.waived.add((sender, board))
        late = next(
            (board for board, outcome in outcomes.items() if outcome is BoardOutcome.DIES_AFTER),
            None,
        )
        for board, payload in observations:
            if outcomes[board] in (
                BoardOutcome.DIES_BEFORE,
                BoardOutcome.DIES_WHILE_SENDING,
                BoardOutcome.FREEZES,
            ):
                self._fail_board(board, payload, outcomes[board])
        self.noise.disturb_plant(lockstep)
        for board, _payload in self.noise.shuffled(observations):
            if outcomes[board] in (BoardOutcome.SURVIVES, BoardOutcome.DIES_AFTER):
                self._step_board(board, sensed[board])
                if board == late:
                    self.twin.boards[board] = None
                    if lockstep.waiting:
                        lockstep.remove(board, "died")
        self._resume_frozen()
        self._deliver_late()
        record = lockstep.close()
        if late is not None:
            lockstep.remove(late, "died")
        return record

    def heal(self) -> None:
        """End all faults: repair links and sensors, plug in missing boards, resume frozen ones."""
        self.adversary.healed = True
        agenda, tick = self.twin.lockstep.plant.command_queue, self.twin.lockstep.plant.tick
        agenda.add(max(tick, self.adversary.until), LinkRepair(()))
        for board in range(len(self.twin.boards)):
            repair = SensorFault(board, sensors.ALL, sensors.OK, 0.0, 0)
            agenda.add(max(tick, self.adversary.until) + 1, repair)
            agenda.add(max(tick, self.adversary.until) + 1, Plug(board))

    @property
    def healed(self) -> bool:
        """Whether all commands that `heal` queued have taken effect."""
        idle = self.adversary.healed and not self.twin.lockstep.plant.command_queue._entries
        return idle and all(self.twin.boards) and not any(self.twin.lockstep.plant.roster._outboxes)

    def _boundary(self) -> None:
        self.twin.apply_hotplug(self._plug)
        for board, firmware in enumerate(self.twin.boards):
            if firmware is None:
                self._maybe_enrol(board)

    def _maybe_enrol(self, board: int) -> None:
        """Randomly enrol an unannounced board, and admit it when its links are up."""
        pending, tick = self.pending_boards.get(board), self.twin.lockstep.plant.tick
        if pending is None:
            wait_ticks = self.adversary.draw_enrolment()
            if wait_ticks is not None:
                self.pending_boards[board] = PendingBoard(self.twin.boot(board), tick + wait_ticks)
        elif pending.ready_tick <= tick and not self.twin.lockstep.plant.command_queue.expects_plug(
            board
        ):
            self._plug(board)

    def _plug(self, board: int) -> None:
        pending = self.pending_boards.pop(board, None)
        if pending is None:
            self.twin.plug(board)
        else:
            assert self.twin.boards[board] is None
            self.twin.admit(pending.firmware)

    def _step_board(self, board: int, payload: bytes) -> None:
        firmware = self.twin.boards[board]
        assert firmware is not None
        self.noise.disturb_board(firmware)
        observation = firmware.decode_next(payload)
        link = firmware.missing_link(observation)
        if link is not None:
            sender = firmware.config.neighbours[link]
            detail = f"{board} waits for the frame of {sender}, {observation.neighbours[link]}"
            raise InvariantError("S6 no board waits for a frame that cannot come", detail)
        actuation = self.twin.step_python_board(firmware, observation)
        self.answered[board], self.ticked[board] = actuation.torque, firmware
        self.readings[board] = observation.readings
        if self.noise.coin_flip():
            self.twin.lockstep.receive_torque(board, actuation.torque)
        self.noise.remember(board, PLANT, actuation.torque)
        self._send(firmware, actuation.links, drop=False)

    def _fail_board(self, board: int, payload: bytes, outcome: BoardOutcome) -> None:
        firmware = self.twin.boards[board]
        assert firmware is not None
        self.twin.boards[board] = None
        if outcome is BoardOutcome.FREEZES:
            self.twin.lockstep.remove(board, "silent")
            self.frozen_boards.append(
                Frozen(firmware, payload, self.twin.lockstep.observation(board))
            )
            return
        if outcome is BoardOutcome.DIES_WHILE_SENDING:
            actuation = firmware.tick(firmware.decode_next(payload))
            self._send(firmware, actuation.links, drop=self.noise.quiet)
        self.twin.lockstep.remove(board, "died")

    def _resume_frozen(self) -> None:
        """Randomly resume frozen boards. Their late frames must have no effect."""
        still_frozen = []
        for frozen in self.frozen_boards:
            if not self.adversary.wakes():
                still_frozen.append(frozen)
                continue
            firmware = frozen.firmware
            board = firmware.config.index
            actuation = self.twin.step_python_board(
                firmware, firmware.decode_next(frozen.observation)
            )
            self._send(firmware, actuation.links, drop=self.noise.quiet)
            try:
                firmware.decode_next(frozen.eviction_notice)
            except ReplacedError, ProtocolError:
                continue
            raise InvariantError("S2 a board that was replaced stops", f"{board} continues")
        self.frozen_boards = still_frozen

    def _send(self, sender: Board, payloads: tuple[bytes, ...], *, drop: bool) -> None:
        """Send link frames. Some arrive before their receiver ticks, and some arrive twice."""
        if drop:
            return
        for receiver, payload in zip(sender.config.neighbours, payloads, strict=True):
            self.noise.remember(sender.config.index, receiver, payload)
            early = self.noise.coin_flip()
            if early:
                self._deliver(sender.config.index, receiver, payload)
            if not early or self.noise.coin_flip():
                self._late.append((sender.config.index, receiver, payload))
            self.sent.append(SentFrame(sender.config.index, receiver, sender.incarnation, payload))

    def _deliver_late(self) -> None:
        for sender, receiver, payload in self.noise.shuffled(self._late):
            self._deliver(sender, receiver, payload)

    def _deliver(self, sender: int, receiver: int, payload: bytes) -> None:
        self.twin.deliver(sender, receiver, payload)
        pending = self.pending_boards.get(receiver)
        if pending is not None and not self.noise.quiet:
            firmware = pending.firmware
            firmware.receive(firmware.config.neighbours.index(sender), payload)

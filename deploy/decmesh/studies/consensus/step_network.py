"""The election of a step board's firmware on any graph, with one engine per board.

The firmware computes its own urgency, so each board's sensors show an error that is proportional
to the urgency of `flood`. The first frame of a tick is lost exactly when that of `flood` is.

Rule 1: the correct winner is the board with the largest error, whatever the firmware reports.
Rule 2: boards agree from the round in which all name that leader, if they still do after R rounds.
Rule 3: after a fault, this and all further elections of the case count as failed, without a winner.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace

import numpy as np

from decmesh.isolation.machine_errors import note_error
from decmesh.recording.bus_history import IdentifierUse
from decmesh.studies.consensus.case import ConsensusCase, Epoch
from decmesh.studies.consensus.graphs import Topology, arc_table
from decmesh.studies.consensus.round_cost import round_ticks
from decmesh.studies.consensus.step_choice import first_board
from decmesh.studies.labels import loss_label
from decmesh.work_count import count_ticks
from module_agent.firmware.config import BoardConfig, ElectionConfig
from module_agent.firmware.controller import FaultError
from module_agent.firmware.election.elector import urgency
from module_agent.step.board import validate_outputs
from module_agent.step.engine import NO_LEADER, StepEngine, StepInputs, StepOutputs
from module_agent.step.engines import build_engine
from plant_server.bus.broadcast import Cables, Reach
from protocol.robot.bus import padded_data
from protocol.robot.events import LinkParameters
from protocol.robot.scenario import Controls, ScenarioError
from protocol.robot.sensors import Readings
from protocol.robot.structure import NEIGHBOURS_MAX
from protocol.wire.user_frames import RECEIVED_MAX, UserFrame, frame_limits

ERROR_RAD_MAX = 0.125
"""The error at urgency 1. A power of two adds no rounding."""
WARM_UP_TICKS = 10
AT_REST = Readings._make([0.0] * len(Readings._fields))
Vote = tuple[int, float]
"""The leader and the urgency that a board reports."""


class _BoardFailedError(Exception):
    """A board has faulted; the message names the board and the cause."""


def run_step_case(case: ConsensusCase) -> tuple[list[Epoch], str | None]:
    """Return all epochs of a case, and the error message if its firmware has failed."""
    epochs: list[Epoch] = []
    try:
        network = _StepNetwork(case)
        network.warm_up()
        while len(epochs) < case.epochs:
            epochs.append(network.run_epoch(len(epochs)))
            count_ticks(case.boards * case.period_ticks)
    except (_BoardFailedError, ScenarioError) as error:
        note_error(error)
        failed = range(len(epochs), case.epochs)
        epochs += [Epoch(number, None, 0, wrong=False, faulted=True) for number in failed]
        place = f"{case.network} of {case.boards} boards with {loss_label(case.loss)} loss"
        return epochs, f"{case.variant.protocol.label} failed on the {place}: {error}"
    return epochs, None


def senders_of(topology: Topology) -> list[list[int]]:
    """Return the boards from which each board receives, in ascending order."""
    table = arc_table(topology)
    senders: list[list[int]] = [[] for _ in range(topology.boards)]
    for sender, receiver in zip(table.senders.tolist(), table.receivers.tolist(), strict=True):
        senders[receiver].append(sender)
    return senders


def parent_and_children(board: int, senders: Sequence[int]) -> tuple[int, list[int]]:
    """Return the highest neighbour below a board, and all its other neighbours."""
    parent = max((other for other in senders if other < board), default=NO_LEADER)
    return parent, [other for other in senders if other != parent]


def _configs(case: ConsensusCase) -> Iterator[BoardConfig]:
    variant = case.variant
    assert variant.protocol.firmware is not None
    first = first_board(variant.protocol.firmware)
    assert first.step is not None
    step = first.step._replace(
        period_ticks=case.period_ticks, rounds=case.rounds, segment_share=1.0
    )
    for board, senders in enumerate(senders_of(case.topology)):
        parent, children = parent_and_children(board, senders)
        listed = tuple(children[:NEIGHBOURS_MAX])
        yield replace(
            first,
            index=board,
            boards=case.boards,
            neighbours=(*[parent] * (parent != NO_LEADER), *listed),
            above=listed,
            step=step._replace(parent=parent),
            election=ElectionConfig(case.period_ticks, case.rounds, keeps_last=False),
            tick_s=variant.tick_ns / 1e9,
            bus=variant.bus.settings if variant.bus else None,
            controls=Controls.JOINT_ANGLE,
            reference_rad=0.0,
            has_imu=True,
            has_force_plate=False,
            lumped_delay_ticks=0,
        )


class _StepNetwork:
    """The boards of one case."""

    def __init__(self, case: ConsensusCase) -> None:
        self._case, self._table = case, arc_table(case.topology)
        self._configs = list(_configs(case))
        # Later incarnations reuse the build of the first.
        self._engines: list[StepEngine] = [
            build_engine(config, run_id=0, incarnation=1 + config.index) for config in self._configs
        ]
        self._limits = frame_limits(self._configs[0].bus, self._configs[0].tick_s)
        arcs = zip(self._table.senders.tolist(), self._table.receivers.tolist(), strict=True)
        faults = LinkParameters(loss=case.loss, delay_ticks=case.variant.delay_rounds)
        self._cables = Cables(dict.fromkeys(arcs, faults), seed=case.seed)
        self._arcs = list(self._cables.models.values())
        self._inboxes: defaultdict[tuple[int, int], list[UserFrame]] = defaultdict(list)
        """By tick and receiver."""
        self._identifiers = IdentifierUse()
        self._votes: list[Vote] = []
        """The votes at the end of the previous election, or of the warm-up."""

    def warm_up(self) -> None:
        """Run the ticks before the first election, at rest and on perfect links."""
        for tick in range(-WARM_UP_TICKS, 0):
            outputs = self._step(tick, [AT_REST] * self._case.boards)
            self._send(tick, outputs)
            self._votes = _votes(outputs)

    def run_epoch(self, number: int) -> Epoch:
        """Run one election. Raises `_BoardFailedError`."""
        case = self._case
        errors_rad = [
            float(np.float32(ERROR_RAD_MAX * urgency(case.seed, board, number)))
            for board in range(case.boards)
        ]
        readings = [AT_REST._replace(joint_rad=error, imu_rad=error) for error in errors_rad]
        history, ends_ticks, sizes = [], [0], []
        for round_ in range(case.rounds + 1):
            tick = number * case.period_ticks + round_
            outputs = self._step(tick, readings)
            history.append(_votes(outputs))
            sent = self._send(tick, outputs)
            if round_ < case.rounds:
                sizes += sent
                ends_ticks.append(
                    ends_ticks[-1] + round_ticks(case.variant, case.topology, sent, 0)
                )
        self._check_identifiers()
        largest = max(errors_rad)
        correct = {board for board, error in enumerate(errors_rad) if error == largest}
        enabled = {board for board, output in enumerate(outputs) if output.enabled}
        agreed, self._votes = _agreed_round(history, correct, self._votes), history[-1]
        return Epoch(
            number,
            agreed,
            len(enabled),
            messages=len(sizes),
            bytes=sum(sizes),
            agreed_ticks=None if agreed is None else ends_ticks[agreed],
            decided_ticks=ends_ticks[-1],
            wrong=len(enabled) == 1 and not enabled <= correct,
        )

    def _step(self, tick: int, readings: Sequence[Readings]) -> list[StepOutputs]:
        outputs = []
        for board, config in enumerate(self._configs):
            inbox = self._inboxes.pop((tick, board), [])[:RECEIVED_MAX]
            present = (1 << len(config.neighbours)) - 1
            inputs = StepInputs(config, tick, readings[board], present, inbox)
            try:
                outputs.append(self._engines[board].step(inputs))
                validate_outputs(outputs[-1], self._limits, config)
            except FaultError as fault:
                epoch, round_ = divmod(tick, self._case.period_ticks)
                time = "warm-up" if tick < 0 else f"epoch {epoch}, round {round_}"
                place = f"{self._case.topology.label(board)}, {time}"
                raise _BoardFailedError(f"{place}: {fault.summary}") from None
            self._identifiers.add(board, outputs[-1].frames)
        return outputs

    def _check_identifiers(self) -> None:
        """Raise `_BoardFailedError` if frames would have collided on the bus."""
        if self._case.variant.bus is None:
            return
        for identifier, senders in self._identifiers.shared().items():
            first, second = map(self._case.topology.label, senders[:2])
            raise _BoardFailedError(
                f"{first} and {second} sent the identifier {identifier:#x} with different data,"
                " which collides on a real bus; give each board its own identifiers"
            )

    def _send(self, tick: int, outputs: Sequence[StepOutputs]) -> list[int]:
        """Deliver the frames that are not lost; return the size of each transmission."""
        variant, sizes = self._case.variant, []
        exists = self._table.in_round(tick % self._case.period_ticks + 1).tolist()
        first = self._table.first.tolist()
        queued = sorted(
            (0 if variant.bus is None else frame.identifier, sender, place, frame)
            for sender, output in enumerate(outputs)
            for place, frame in enumerate(output.frames)
        )
        for _, sender, place, frame in queued:
            arcs = [arc for arc in range(first[sender], first[sender + 1]) if exists[arc]]
            sizes += [len(frame.data)] * (1 if variant.bus or variant.broadcasts else len(arcs))
            padded = frame._replace(data=padded_data(frame.data)) if variant.bus else frame
            for receiver, copies in self._reach(sender, tick, place, arcs).items():
                for late in copies:
                    self._inboxes[tick + 1 + late, receiver].append(padded)
        return sizes

    def _reach(self, sender: int, tick: int, place: int, arcs: Sequence[int]) -> Reach:
        if self._case.variant.broadcasts:
            return self._cables.reach(sender, tick, place)
        models = (self._arcs[arc] for arc in arcs)
        return {model.receiver: model.frame_delivery(tick, place).late_ticks for model in models}


def _votes(outputs: Sequence[StepOutputs]) -> list[Vote]:
    return [(output.leader, output.urgency) for output in outputs]


def _agreed_round(
    history: Sequence[Sequence[Vote]], correct: set[int], previous: Sequence[Vote]
) -> int | None:
    """Return the first round from which all boards name the same correct leader; None: never.

    A vote that is left over from the previous election can be correct by accident, so it counts
    only in the last round.
    """
    leader, agreed = history[-1][0][0], None
    for round_, votes in reversed(list(enumerate(history))):
        is_stale = agreed is not None and any(map(tuple.__eq__, votes, previous))
        if is_stale or leader not in correct or any(named != leader for named, _ in votes):
            break
        agreed = round_
    return agreed

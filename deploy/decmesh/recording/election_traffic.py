"""Messages and bytes of each election, counted from the torque frames without a replay.

A message is a link frame that carries a vote of rounds 0 to R - 1 to a neighbour that is present;
the vote of round R has no round left to be consumed in. Lost frames count, because they were sent.
Frames of a silent board and frames that a bus skips do not. The size of a message is that of the
whole frame, which also carries the body data; a compact frame counts with all the body data that it
has room for.

A wireless election is analogue: each broadcast is one message, and it has no size.
"""

from collections.abc import Sequence
from functools import partial

import numpy as np

from decmesh.recording.chunk import NO_FRAME, RecordChunk
from decmesh.tabular.columns import ColumnBuffer, Integers
from decmesh.upgrade.origin import Origin
from module_agent.firmware.frame_writer import EMPTY_BODY_FIELDS
from module_agent.firmware.quorum import encode_votes
from protocol.robot.quorum import vote_round
from protocol.robot.scenario import Scenario
from protocol.wire.compact import link_frame_bytes
from protocol.wire.frames import LinkFrame, TorqueFrame, encode


class ElectionTrafficBuilder:
    """Counts the traffic of the elections in a range of ticks, from consecutive chunks."""

    def __init__(self, scenario: Scenario, ticks: range) -> None:
        self._scenario, self._ticks = scenario, ticks
        self._totals = ColumnBuffer(np.int64, 2)
        self._open: dict[int, list[int]] = {}
        """Messages and bytes of the epochs that may continue in the next chunk."""
        self._previous = [NO_FRAME] * len(scenario.boards)

    def add(self, chunk: RecordChunk) -> None:
        """Process the next chunk."""
        election = self._scenario.election
        rows = chunk.rows(self._ticks.start, self._ticks.stop)
        if not election.enabled or not (records := chunk.records.ticks[rows]):
            return
        origin = Origin(chunk.records.facts)
        for record, frames in zip(records, chunk.answers[rows], strict=True):
            # Realtime boards may open an epoch early. A late board repeats a past one.
            epoch = record.tick // election.period_ticks
            for board, frame in enumerate(frames):
                if frame.round < election.rounds and 0 <= frame.epoch - epoch <= 1:
                    self._count(board, frames, origin)
            self._previous = frames
        if self._open:
            self._totals.put(np.array([*self._open]), slice(None), [*self._open.values()])
        self._open = {number: sums for number, sums in self._open.items() if number >= epoch}

    def finish(self) -> Integers:
        """Return messages and bytes by epoch number, (E, 2); trailing epochs may be missing."""
        return self._totals.finish()

    def _count(self, board: int, frames: Sequence[TorqueFrame], origin: Origin) -> None:
        frame, previous = frames[board], self._previous[board]
        if frame.epoch < 0 or frame.tick == previous.tick:  # Realtime: the same frame is in force.
            return
        sums = self._open.setdefault(frame.epoch, [0, 0])
        if self._scenario.election.air is not None:
            sums[0] += _broadcasts(frame, previous)
            return
        bus = self._scenario.bus
        if frame.silent or (bus is not None and frame.tick % bus.every_ticks):
            return
        receivers = [
            other for other in self._scenario.adjacency[board] if frames[other] is not NO_FRAME
        ]
        payload = self._payload(frame)
        sums[0] += len(receivers)
        if self._scenario.run.link_frame == "compact":
            size = partial(link_frame_bytes, compact=True, payload=len(payload))
            sums[1] += sum(size(downward=other < board) for other in receivers)
        else:
            sums[1] += len(receivers) * len(origin.link_frame(_link_frame(frame, payload)))

    def _payload(self, frame: TorqueFrame) -> tuple[float, ...]:
        """Return a payload of the length that was sent; quorum boards do not report theirs."""
        election = self._scenario.election
        if election.has_quorum and frame.round >= vote_round(election.rounds):
            return encode_votes(0, len(self._scenario.built_in))
        return frame.payload


def _broadcasts(frame: TorqueFrame, previous: TorqueFrame) -> bool:
    """Return whether a board broadcasts: once per round, unless the last one raised its level."""
    if (frame.epoch, frame.round) == (previous.epoch, previous.round):
        return False
    raised = (frame.urgency, frame.candidate) != (previous.urgency, previous.candidate)
    return frame.round == 0 or not raised


def _link_frame(frame: TorqueFrame, payload: tuple[float, ...]) -> bytes:
    """Return a link frame of the size that was sent with a torque frame."""
    tick = frame.tick
    head = frame.run_id, frame.incarnation, tick, tick - 1
    vote = frame.epoch, frame.round, 0.0, frame.candidate
    return encode(LinkFrame._make((*head, *vote, tick, 0, *EMPTY_BODY_FIELDS, payload, 0)))

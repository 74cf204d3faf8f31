"""What a recording does not hold, because it follows from what it does: a run in full.

Rule 1: observations and link frames come out of a replay. A link frame is believed only when it has
        the CRC-32 that its sender's receipt in the recording names (S22).
Rule 2: what boards said that was recorded counts, and not what the replay makes of it. So a run of
        foreign boards, or of another machine's arithmetic, still has its frames' fates.
Rule 3: in realtime a link frame has no tick in which it ought to be heard, and so no fate: there
        are observations alone.
"""

from collections import Counter

from msgspec import Struct

from decmesh.recording.chunk import RecordChunk
from decmesh.recording.delivery_status import FrameOutcome
from decmesh.recording.replay.custom import RecordedParts
from decmesh.recording.replay.deliveries import DeliveryTracker
from decmesh.recording.replay.deviation import on_track
from decmesh.recording.replay.differences import TickComparison
from decmesh.recording.replay.engine import Link, Replay
from decmesh.recording.replay.external_boards import ExternalBoards
from decmesh.recording.replay.realtime import BoardReplays, PlantReplay
from decmesh.recording.replay.torque_comparison import REFUSED, crc_of
from decmesh.upgrade.origin import Origin
from plant_server.session.record import TickRecord
from plant_server.spool.spool import Spool
from protocol.robot.states import COUNTERS
from protocol.robot.structure import Near
from protocol.wire.frames import (
    ProtocolError,
    Reason,
    TorqueFrame,
    decode,
)

Answers = tuple[TorqueFrame | None, ...]


class ReconstructedTick(Struct, gc=False):
    """One tick in full."""

    recorded: TickRecord
    answers: Answers
    """Torque frames as recorded; None where a board did not answer."""
    observations: dict[int, bytes]
    """What each board received that answered."""
    links: dict[Link, bytes]
    """Link frames said, as far as their content is known."""
    settled: list[FrameOutcome]
    """Frames, of this tick or before, whose fate is known from now on."""


class Reconstruction:
    """Reconstructs a lockstep run tick by tick. With a `comparison`, it also verifies it."""

    def __init__(
        self,
        head: Spool,
        custom: RecordedParts | None = None,
        comparison: TickComparison | None = None,
        *,
        quick: bool = True,
    ) -> None:
        self._near, self._comparison = head.scenario.near, comparison
        self._custom, self.foreign = custom or RecordedParts(head), ExternalBoards(head)
        self.needs_preview = bool(self._custom.standing_in or head.scenario.foreign)
        self.replay = Replay(
            head.scenario, self._custom, self.foreign, quick=quick, origin=Origin(head.facts)
        )
        self.links = list(self.replay.twin.lockstep.plant.roster.links)
        self._ends = [(link, link[0], self._near[link[0]].index(link[1])) for link in self.links]
        """Each link, its sender, and its place among the links of that."""
        self._all_ours = not head.scenario.foreign
        self._fates = DeliveryTracker(self._near)
        self._refused: dict[tuple[int, int, int], int] = {}
        """Of each board, incarnation and reason: the last count beyond the replay's own."""

    def preview(self, chunk: RecordChunk) -> None:
        """Take the recorded output of custom code and external boards in advance."""
        self._custom.preview(chunk)
        self.foreign.preview(chunk)

    def play(self, chunk: RecordChunk) -> list[ReconstructedTick]:
        """Reconstruct the ticks of the next chunk. Raises as `tick`."""
        ticks = [*map(self.tick, chunk.records.ticks)]
        if self._comparison and chunk.records.outcome:
            self._comparison.end(self.replay, chunk.records.outcome)
        return ticks

    def tick(self, recorded: TickRecord) -> ReconstructedTick:
        """Reconstruct one tick. Raises `ImpossibleRunError`, `MismatchError` or `ProtocolError`."""
        if self._comparison is None:
            played = self.replay.play(recorded)
        else:
            played = self._comparison.play(self.replay, recorded)
        same = played.record.answers == recorded.answers  # Then the plant has just read them.
        latest = self.replay.twin.lockstep.plant.latest
        answers = tuple(latest) if same else _answers(recorded, self._near)
        if self._refused or not same:
            self._count(recorded, played.record, answers)
        links, sure = {}, same and self._all_ours
        for link, sender, place in self._ends:
            answer, said = answers[sender], played.said.get(sender)
            frame = said and said[place]
            if (
                answer
                and frame
                and (
                    sure
                    or crc_of(self.replay.origin.link_frame(frame)) == answer.links[place].sent_crc
                )
            ):
                links[link] = frame
        settled = list(self._fates.tick(played, answers))
        observations = played.observations if on_track(recorded, played.record) else {}
        return ReconstructedTick(recorded, answers, observations, links, settled)

    def end(self) -> list[FrameOutcome]:
        """Tell what became of the frames that were under way when the recording ended."""
        return list(self._fates.end())

    def refused(self, link: Link) -> dict[str, int]:
        """How many frames the receiver of a link refused in the replay, by reason."""
        sender, receiver = link
        counts: Counter[str] = Counter()
        for firmware in self.replay.everybody:
            if firmware.config.index == receiver:
                refused = firmware.refusals(firmware.config.neighbours.index(sender))
                counts.update({str(why): refused[why] for why in Reason if refused.get(why)})
        return dict(counts)

    def refused_by_network(self, board: int) -> dict[str, int]:
        """How many frames a board refused beyond those that the replay's refused, by reason."""
        counts: Counter[str] = Counter()
        for (index, _, counter), beyond in self._refused.items():
            if index == board and beyond > 0:
                counts[COUNTERS[counter].removeprefix("refused_")] += beyond
        return dict(counts)

    def _count(self, found: TickRecord, own: TickRecord, answers: Answers) -> None:
        for board, answer in enumerate(answers):
            if answer is not None and answer.counter in REFUSED:
                beyond = 0
                if found.answers[board] != own.answers[board]:
                    ours = own.answers[board]
                    beyond = answer.counted - (decode(TorqueFrame, ours).counted if ours else 0)
                self._refused[board, answer.incarnation, answer.counter] = beyond


class RealtimeReconstruction:
    """Reconstructs the observations of a realtime run. With `custom`, boards are replayed too."""

    links: tuple[Link, ...] = ()
    needs_preview = True

    def __init__(self, head: Spool, custom: RecordedParts | None = None) -> None:
        self._plant = PlantReplay(head)
        self.boards = None if custom is None else BoardReplays(head, self._plant, custom)

    def preview(self, chunk: RecordChunk) -> None:
        """Take the run's identifier and the traces in advance."""
        self._plant.preview(chunk)
        if self.boards:
            self.boards.preview(chunk)

    def play(self, chunk: RecordChunk) -> list[ReconstructedTick]:
        """Reconstruct the ticks of the next chunk."""
        ticks = []
        for record, frames in zip(chunk.records.ticks, chunk.answers, strict=True):
            observations, valid = self._plant.play(record)
            if self.boards:
                self.boards.add(record.tick, observations, frames)
            ticks.append(ReconstructedTick(record, (), observations if valid else {}, {}, []))
        if self.boards:
            self.boards.advance()
        return ticks

    def end(self) -> list[FrameOutcome]:
        """No frame is under way."""
        return []

    def refused(self, _link: Link) -> dict[str, int]:
        """Not known, as below."""
        return {}

    def refused_by_network(self, _board: int) -> dict[str, int]:
        """Not known: a link model's frames are refused like the network's."""
        return {}


def _answers(recorded: TickRecord, near: Near) -> Answers:
    return tuple(map(_read, recorded.answers, map(len, near)))


def _read(answer: bytes, links: int) -> TorqueFrame | None:
    if not answer:
        return None
    frame = decode(TorqueFrame, answer)
    if len(frame.links) != links:
        raise ProtocolError(Reason.MALFORMED, f"receipts of {len(frame.links)} links")
    return frame

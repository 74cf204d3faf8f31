"""The link frames of a lockstep run in order of time, with their delivery and their votes.

An MCAP file stores them. A spool has only their checksums, so it is replayed while it is read.
Neither executes custom code. The fields of the named tuples are the keys of `log --frames --json`.

- A duplicated frame has one line, for the copy that was consumed first.
- The frames between two external programs have content only if it equals that of built-in boards.
- All CAN frames that a step board sends in a tick share a line, with the status of the worst. Only
  its neighbours are receivers, also with broadcast. In a wireless election, all within range are.
"""

from collections.abc import Iterator
from operator import attrgetter
from typing import Any, NamedTuple

from decmesh.recording.chunk import RecordChunk
from decmesh.recording.delivery_status import NEVER, DeliveryStatus
from decmesh.recording.integrity import UNUSED, require_unaltered
from decmesh.recording.mcap import channels, topics
from decmesh.recording.reading import STATUS_BY_NAME, with_regenerated_links
from decmesh.recording.source import RecordSource
from decmesh.recording.time_range import ALL_TICKS
from protocol.wire.frames import NO_EPOCH

LATE = "late"
OUTCOMES: dict[DeliveryStatus, tuple[str, str | None]] = {
    DeliveryStatus.HEARD: ("delivered", None),
    DeliveryStatus.LATE: (LATE, None),
    DeliveryStatus.LOST: ("lost", "loss"),
    DeliveryStatus.CORRUPT: ("lost", "corrupt"),
    DeliveryStatus.CUT: ("lost", "cut"),
    DeliveryStatus.DROPPED: ("lost", "bus"),
    DeliveryStatus.NOBODY: ("lost", "no-receiver"),
    DeliveryStatus.VOID: ("lost", "discarded"),
    DeliveryStatus.SKIPPED: ("skipped", None),
    DeliveryStatus.PENDING: ("pending", None),
}
"""The status and the cause of a frame, by its stored delivery status."""


class LoggedVote(NamedTuple):
    """The election message in a link frame."""

    epoch: int
    round: int
    silent: bool
    """Whether the sender has no message in this round; the other fields are then empty."""
    candidate: str | None
    """A joint; None also if an external program named a board that does not exist."""
    urgency_rad: float | None
    payload: tuple[float, ...]


class LoggedUserFrame(NamedTuple):
    """One CAN frame of a step board."""

    identifier: int
    data_hex: str


class LoggedFrame(NamedTuple):
    """The frame of one tick on one directed link."""

    time_s: float
    """Simulated time at which it was sent; negative during warm-up."""
    tick: int
    sender: str
    receiver: str
    status: str
    cause: str | None
    """The reason why it was lost."""
    late_ticks: int | None
    """0 if it was consumed in the tick after it was sent; None if it was never consumed."""
    size_bytes: int | None
    """None if it is unknown."""
    vote: LoggedVote | None
    """That of the torque frame, if the recording lacks the content."""
    user_frames: tuple[LoggedUserFrame, ...]


def link_frames(
    source: RecordSource, ticks: range = ALL_TICKS, joint: str | None = None
) -> Iterator[LoggedFrame]:
    """Yield the frames that are sent in a range of ticks, from or to a joint.

    A range from tick 0 includes the warm-up. Raises `UnreadableError`.
    """
    require_unaltered(source, UNUSED)
    joints = source.scenario.joints
    links = [
        (sender, receiver)
        for sender, neighbours in enumerate(source.scenario.adjacency)
        for receiver in neighbours
        if joint in (None, joints[sender], joints[receiver])
    ]
    if source.mcap is None:
        chunks = with_regenerated_links(source)
    else:  # A warm-up can be longer than the margin that is read before a range.
        chunks = source.chunks(ticks if ticks.start else ALL_TICKS, UNUSED)
    with source.validating():
        for chunk in chunks:
            if not chunk.records.ticks or max(chunk.records.ticks[-1].tick, 0) < ticks.start:
                continue
            frames = [frame for link in links for frame in _frames(chunk, *link, ticks)]
            yield from sorted(frames, key=attrgetter("tick"))
            if chunk.records.ticks[-1].tick + 1 >= ticks.stop:
                return


def _frames(chunk: RecordChunk, sender: int, receiver: int, ticks: range) -> Iterator[LoggedFrame]:
    scenario = chunk.records.scenario
    joints, tick_s, has_step_boards = scenario.joints, scenario.run.tick_s, scenario.has_step_boards
    ends, first_tick = (joints[sender], joints[receiver]), chunk.records.ticks[0].tick
    has_votes = any(sender in leg and receiver in leg for leg in scenario.legs)
    for message in channels.LINK.decode(chunk.stored.get(topics.link(*ends), [])):
        tick = message.tick
        if max(tick, 0) not in ticks:
            continue
        size_bytes, vote = message.frame_bytes, None
        user_frames: tuple[LoggedUserFrame, ...] = ()
        if has_step_boards:
            sent = chunk.answers[tick - first_tick][sender].frames
            user_frames = tuple(LoggedUserFrame(one.identifier, one.data.hex()) for one in sent)
        elif message.epoch is None:
            size_bytes = size_bytes or None
            answer = chunk.answers[tick - first_tick][sender]
            answer = answer._replace(payload=message.payload or answer.payload)
            vote = _vote(answer, joints) if has_votes else None
        else:
            vote = _vote(message, joints)
        yield LoggedFrame(
            round(tick * tick_s, 9),
            tick,
            *ends,
            *OUTCOMES[DeliveryStatus(STATUS_BY_NAME[message.fate])],
            None if message.heard_tick == NEVER else message.heard_tick - tick - 1,
            size_bytes,
            vote,
            user_frames,
        )


def _vote(frame: Any, joints: list[str]) -> LoggedVote | None:
    """Return the vote of a link message, or of the torque frame that repeats it."""
    if frame.epoch == NO_EPOCH:
        return None
    if frame.silent:
        return LoggedVote(frame.epoch, frame.round, True, None, None, ())
    candidate = joints[frame.candidate] if 0 <= frame.candidate < len(joints) else None
    payload = frame.payload or ()
    return LoggedVote(frame.epoch, frame.round, False, candidate, frame.urgency, payload)

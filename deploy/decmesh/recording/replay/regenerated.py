"""The messages that only a replay can produce: observations, link frames and rejection counts.

A link frame is logged at the tick in which it was sent, but its delivery status is known later.
A chunk is therefore held back until the status of all its frames is known.
"""

from collections import defaultdict, deque
from collections.abc import Iterator

from decmesh.recording.chunk import RecordChunk
from decmesh.recording.delivery_status import DeliveryStatus, FrameOutcome
from decmesh.recording.mcap import messages, topics
from decmesh.recording.mcap.messages import Series
from decmesh.recording.replay.reconstruction import (
    RealtimeReconstruction,
    ReconstructedTick,
    Reconstruction,
)
from decmesh.recording.replay.window import previewed
from decmesh.recording.source import RecordSource
from decmesh.upgrade.origin import Origin
from plant_server.spool.spool import Spool

AnyReconstruction = Reconstruction | RealtimeReconstruction
Deliveries = defaultdict[int, list[FrameOutcome]]
"""Frames of known delivery status, by the tick in which they were sent."""


def regenerated_messages(source: RecordSource) -> Iterator[list[Series]]:
    """Yield the regenerated messages of each chunk of a source."""
    return (series for _, series in regenerate(source))


def regenerate(
    source: RecordSource, replay: AnyReconstruction | None = None
) -> Iterator[tuple[RecordChunk, list[Series]]]:
    """Yield each chunk with its regenerated messages. Raises as `Reconstruction.tick`."""
    head, chunks = source.head, source.chunks()
    replay = replay or (RealtimeReconstruction if head.in_realtime else Reconstruction)(head)
    held: deque[tuple[RecordChunk, list[ReconstructedTick]]] = deque()
    deliveries: Deliveries = defaultdict(list)
    links, last_tick = len(replay.links), 0
    for chunk in previewed(chunks, replay.preview) if replay.needs_preview else chunks:
        held.append((chunk, replay.reconstruct(chunk)))
        for tick in held[-1][1]:
            last_tick = tick.recorded.tick
            for frame in tick.settled:
                deliveries[frame.sent_tick].append(frame)
        while len(held) > 1 and all(
            len(deliveries[held_tick.recorded.tick]) == links for held_tick in held[0][1]
        ):
            oldest, ticks = held.popleft()
            yield oldest, _frames(head, ticks, deliveries)
    for frame in replay.end():
        deliveries[frame.sent_tick].append(frame)
    while held:
        oldest, ticks = held.popleft()
        closing = [] if held else [_rejections(replay, head.scenario.joints, last_tick)]
        yield oldest, _frames(head, ticks, deliveries) + closing


def _frames(head: Spool, ticks: list[ReconstructedTick], deliveries: Deliveries) -> list[Series]:
    joints, adjacency, origin = head.scenario.joints, head.scenario.adjacency, Origin(head.facts)
    observations, links = defaultdict(list), defaultdict(list)
    unsent = DeliveryStatus.UNSAID
    for tick in ticks:
        for board, observation in tick.observations.items():
            observations[board].append(messages.observation_message(observation))
        for frame in deliveries.pop(tick.recorded.tick, ()):
            if frame.delivery is unsent:
                continue
            sender, receiver = link = frame.link
            answer, payload = tick.answers[sender], tick.links.get(link)
            sent_crc = answer and answer.links[adjacency[sender].index(receiver)].sent_crc
            size = len(origin.link_frame(payload)) if payload else 0
            size = 0 if frame.delivery is DeliveryStatus.SKIPPED else size
            links[link].append(messages.link_message(frame, sent_crc, payload, size))
    return [
        *(messages.series(topics.observation(joints[i]), m) for i, m in observations.items()),
        *(messages.series(topics.link(joints[a], joints[b]), m) for (a, b), m in links.items()),
    ]


def _rejections(replay: AnyReconstruction, joints: list[str], tick: int) -> Series:
    counts = messages.rejections_message(
        {(joints[a], joints[b]): replay.link_rejections((a, b)) for a, b in replay.links},
        {joint: replay.network_rejections(board) for board, joint in enumerate(joints)},
    )
    return messages.single(topics.REJECTIONS, tick, counts)

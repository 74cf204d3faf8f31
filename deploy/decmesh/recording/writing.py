"""Atomic writing of chunks to `run.mcap`, which holds everything that the spool held.

The metadata precede the messages but depend on the whole run, so the caller first reads the source
into a `Recording`; writing is the second pass.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import Any

import msgspec

from decmesh.atomic_file import atomic_file
from decmesh.launch.twin import gc_disabled
from decmesh.recording.arrays import Recording
from decmesh.recording.chunk import RecordChunk
from decmesh.recording.mcap import messages, topics
from decmesh.recording.mcap.channel import ChannelKind
from decmesh.recording.mcap.channels import channels
from decmesh.recording.mcap.log_time import RELEASE_NS, log_time_ns
from decmesh.recording.mcap.messages import Series, single
from decmesh.recording.mcap.non_finite import find_non_finite, non_finite_schema
from decmesh.recording.mcap.reader import FORMAT, METADATA, read_batches
from decmesh.recording.mcap.viewer_messages import ViewerPublisher
from decmesh.recording.mcap.writer import MessageWriter
from decmesh.recording.replay.regenerated import regenerated_messages
from decmesh.recording.source import RecordSource
from decmesh.tabular.columns import release_pages
from decmesh.upgrade.origin import Origin
from plant_server.session.record import CUT_OFF
from protocol.version import RELEASE
from protocol.wire.frames import VERSION

Moments = Iterator[tuple[int, list[tuple[str, bytes]]]]
"""Ticks, each with the topics and data of the messages that are logged at it."""


def write_recording(
    source: RecordSource,
    recording: Recording,
    path: Path,
    on_tick: Callable[[int], None] = lambda _tick: None,
    regenerated: Iterator[list[Series]] | None = None,
) -> None:
    """Write a source as MCAP. `regenerated` is its replay, if the caller has started one.

    The messages of an MCAP source are copied, because this machine or version may be unable to
    regenerate them bit for bit. Raises OSError or `UnreadableError`.
    """
    tick_s = recording.trajectory.tick_s
    with atomic_file(path) as file, source.validating(), gc_disabled():
        writer = MessageWriter(file, library="decmesh")
        _write_metadata(writer, recording)
        declared = _DeclaredChannels(writer, recording)
        if source.mcap is not None:
            for _, batch in read_batches(source.mcap, whole=False):
                for topic, time_ns, data in batch:
                    declared.add(time_ns, [(topic, data)] if topic in declared.kinds else [])
                on_tick(round((time_ns - RELEASE_NS) / 1e9 / tick_s))
        else:
            replay = regenerated or regenerated_messages(source)
            for tick, logged in _moments(source, recording, replay, on_tick):
                declared.add(log_time_ns(tick, tick_s), logged)
        writer.finish()


def description(recording: Recording) -> dict[str, str]:
    """Return the metadata that follow from the records."""
    run = recording.trajectory
    return {
        "format": str(FORMAT),
        "wire": str(VERSION),
        "complete": str(recording.complete and run.ending != CUT_OFF).lower(),
        "logical_sha256": recording.logical_sha256,
        "scenario": run.scenario.name,
        "digest": run.scenario.digest.hex(),
        "ticks": str(max(0, recording.next_tick)),
    }


def _write_metadata(writer: MessageWriter, recording: Recording) -> None:
    encode = msgspec.json.encode
    writer.add_metadata(METADATA, {**description(recording), "version": RELEASE})
    facts = {k: v if isinstance(v, str) else encode(v).decode() for k, v in recording.facts.items()}
    writer.add_metadata("facts", facts)


class _DeclaredChannels:
    """Declares the channels of a recording, and writes each message to one whose schema it fits."""

    def __init__(self, writer: MessageWriter, recording: Recording) -> None:
        scenario = recording.trajectory.scenario
        self.kinds = channels(
            scenario.joints,
            scenario.adjacency,
            in_realtime=scenario.realtime is not None,
            external=scenario.external,
            emulated=scenario.emulated,
        )
        self._writer = writer
        # Upgraded messages lack the fields that were added since.
        relaxed: dict[str, list[str]] = {"required": []} if Origin(recording.facts).upgraded else {}
        self._schemas = {
            kind: kind.schema(scenario.joints) | relaxed
            for kind in dict.fromkeys(self.kinds.values())
        }
        numbers = {kind: self._add_schema(schema) for kind, schema in self._schemas.items()}
        for topic, kind in self.kinds.items():
            writer.add_channel(topic, numbers[kind])
        self._non_finite_schemas: dict[ChannelKind[Any], int] = {}
        self._non_finite_keys: dict[str, str] = {}

    def add(self, time_ns: int, logged: Iterable[tuple[str, bytes]]) -> None:
        """Write messages of one time, each with its topic."""
        keyed = (
            (self._non_finite_key(topic) if find_non_finite(data) else topic, data)
            for topic, data in logged
        )
        self._writer.add_messages(time_ns, keyed)

    def _non_finite_key(self, topic: str) -> str:
        """Return the key of a topic's second channel, which is declared on first use."""
        if topic not in self._non_finite_keys:
            kind, schemas = self.kinds[topic], self._non_finite_schemas
            if kind not in schemas:
                schemas[kind] = self._add_schema(non_finite_schema(self._schemas[kind]))
            key = self._non_finite_keys[topic] = f"{topic} non-finite"
            self._writer.add_channel(topic, schemas[kind], key)
        return self._non_finite_keys[topic]

    def _add_schema(self, schema: dict[str, Any]) -> int:
        return self._writer.add_schema(schema["title"], msgspec.json.encode(schema))


def _moments(
    source: RecordSource,
    recording: Recording,
    regenerated: Iterator[list[Series]],
    on_tick: Callable[[int], None],
) -> Moments:
    scenario, support = source.scenario, recording.trajectory.support
    viewers, first_tick = ViewerPublisher(scenario), source.head.ticks[0].tick
    yield from _by_tick(messages.opening(scenario, recording.facts, first_tick))
    yield from _by_tick(single(topic, first_tick, log) for topic, log in viewers.begin(first_tick))
    for chunk, frames in zip(source.chunks(), regenerated, strict=True):
        ticks, outcome = [record.tick for record in chunk.records.ticks], chunk.records.outcome
        if support is not None:  # During warm-up it rests in its initial position.
            states = [*ticks, outcome.tick] if outcome else ticks
            chunk.support = {tick: support[max(tick, 0)].tolist() for tick in states}
        per_tick = *messages.tick_series(chunk, frames), *_derived(chunk, recording, viewers)
        yield from _by_tick(per_tick)
        for topic, logged_at, data in messages.trailing_series(chunk, ticks[-1]):
            yield from (
                (tick, [(topic, message)]) for tick, message in zip(logged_at, data, strict=True)
            )
        if outcome:
            yield from _by_tick(
                [single(topic, outcome.tick, log) for topic, log in viewers.end(outcome)]
            )
        release_pages()
        on_tick(ticks[-1])


def _derived(
    chunk: RecordChunk, recording: Recording, viewers: ViewerPublisher
) -> Iterator[Series]:
    """Yield the messages for viewers and the elections that end within a chunk."""
    ticks, epochs = chunk.records.ticks, recording.epochs
    for record, frames in zip(ticks, chunk.answers, strict=True):
        for topic, body in viewers.tick(record, frames, messages.support_at(chunk, record.tick)):
            yield single(topic, record.tick, body)
    if epochs is None:
        return
    for row in range(*epochs.latch_tick.searchsorted([ticks[0].tick, ticks[-1].tick + 1])):
        election = messages.epoch_message(epochs, row, recording.trajectory.joints)
        yield messages.series(topics.EPOCH, [election])
        for topic, body in viewers.election(election):
            yield single(topic, election.tick, body)


def _by_tick(all_series: Iterable[Series]) -> Moments:
    """Merge series by tick; within a tick they keep their order."""
    moments = defaultdict(list)
    for topic, ticks, data in all_series:
        for tick, message in zip(ticks, data, strict=True):
            moments[tick].append((topic, message))
    return iter(sorted(moments.items()))

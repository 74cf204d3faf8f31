"""Rejection of an MCAP file whose messages another tool has reordered, removed or changed.

Such a copy can be well-formed, and give another verdict: without its boards' frames, a run has no
failed election. A file with a valid seal is no copy, and needs no check. Any other file is read
to its end, even for a time range, and must have:

- the `logical_sha256` in its metadata;
- the recorded number of messages in each topic that the caller reads, if it has these counts.
  They cover the reports, traces and link frames, which are not hashed.

Replay does not use this check, because it compares every message and names the first difference.
"""

from collections import Counter, deque
from collections.abc import Iterable, Iterator
from itertools import chain

import msgspec

from decmesh.launch.twin import gc_disabled
from decmesh.recording.chunk import RecordChunk
from decmesh.recording.files import UnreadableError
from decmesh.recording.logical_digest import LogicalDigest
from decmesh.recording.mcap import channels, viewer_schema
from decmesh.recording.mcap.reader import COUNTS, HASH
from decmesh.recording.mcap.seal import is_sealed
from decmesh.recording.source import RecordSource
from protocol.process.streams import one_line

UNUSED = frozenset(
    kind.name for kind in (channels.OBSERVATION, channels.EPOCH, *viewer_schema.CHANNELS.values())
)
"""Schemas that no column is made from."""
OPTIONAL = UNUSED | {channels.LINK.name}
"""Schemas that no verdict depends on."""


class AlteredError(UnreadableError):
    """A well-formed file lacks messages of its run, or has others."""

    def __init__(self, source: RecordSource, problem: str, fix: str = "use the original") -> None:
        super().__init__(f"{source.name} is not a valid recording: {one_line(problem)}; {fix}")


def require_unaltered(source: RecordSource, skipped: frozenset[str]) -> None:
    """Check all but the `skipped` schemas before a partial read. Raises `UnreadableError`.

    Damage is left to that read, which may end before it.
    """
    if not _needs_check(source):
        return
    try:
        with source.validating(), gc_disabled():
            deque(_checked(source, source.chunks(skipped=skipped), skipped), maxlen=0)
    except UnreadableError as error:
        if isinstance(error, AlteredError):
            raise


def unaltered(
    source: RecordSource, chunks: Iterator[RecordChunk], skipped: frozenset[str]
) -> Iterator[RecordChunk]:
    """Check all chunks of a source as they pass. Raises `AlteredError` after the last one."""
    return _checked(source, chunks, skipped) if _needs_check(source) else chunks


def _needs_check(source: RecordSource) -> bool:
    return source.mcap is not None and not is_sealed(source.mcap)


def _checked(
    source: RecordSource, chunks: Iterable[RecordChunk], skipped: frozenset[str]
) -> Iterator[RecordChunk]:
    digest, counts, ticks = LogicalDigest(source.scenario), Counter[str](), 0
    metadata: dict[str, str] = {}
    for chunk in chunks:
        digest.add(chunk)
        counts.update({topic: len(messages) for topic, messages in chunk.stored.items()})
        metadata = chunk.metadata
        if chunk.records.ticks:
            ticks = max(0, chunk.records.ticks[-1].tick + 1)
        yield chunk
    if HASH not in metadata:  # The file is damaged, and the caller has asked for its intact part.
        return
    if ticks < int(metadata["ticks"]):
        if source.whole:
            fix = "use the original, or let decmesh recover save this part"
            raise AlteredError(source, f"it has only {ticks} of its {metadata['ticks']} ticks", fix)
        return
    recorded = msgspec.json.decode(metadata.get(COUNTS, "{}"), type=dict[str, dict[str, int]])
    read = (topics.items() for schema, topics in recorded.items() if schema not in skipped)
    for topic, count in chain.from_iterable(read):
        if counts[topic] != count:
            problem = f"it has {counts[topic]} instead of {count} messages on {topic}"
            raise AlteredError(source, problem)
    if digest.finish() != metadata[HASH]:
        raise AlteredError(source, "its messages were reordered, removed or changed")

"""Reading of `run.mcap` in batches of whole ticks, with older formats upgraded on the fly."""

from collections.abc import Container, Iterator
from pathlib import Path

from decmesh.recording.mcap import topics
from decmesh.recording.mcap.container import (
    CompressionError,
    DamagedError,
    McapContainer,
    StoredMessage,
)
from decmesh.upgrade.mcap1 import NEW_METADATA, OLD_FORMAT, MessageUpgrade
from plant_server.spool.spool import check_version
from protocol.wire.frames import VERSION

FORMAT = 4
METADATA = "decmesh"
"""The name of the metadata record that describes the file."""
HASH, COUNTS = "logical_sha256", "message_counts"
"""Keys of a batch's metadata. The counts, as JSON, have their own record after the messages."""
TIMELESS = frozenset({topics.SCENARIO, topics.FACTS, topics.EVENT, topics.REJECTIONS, topics.PACE})
"""Topics that are read regardless of the time range."""
Batch = tuple[dict[str, str], list[StoredMessage]]
"""The file's metadata and a batch of messages."""


def read_batches(
    path: Path, *, skipped: Container[str] = (), span_ns: range | None = None, whole: bool = True
) -> Iterator[Batch]:
    """Yield batches that never divide a tick. The selection is that of `McapContainer`.

    Unless `whole` is set, a damaged file ends with its last complete tick, is marked as
    incomplete, and has no hash. Raises OSError or ValueError.
    """
    metadata: dict[str, str] = {}
    pending: list[StoredMessage] = []
    has_ticks = False
    try:
        with path.open("rb") as file:
            for metadata, messages in _upgraded(McapContainer(file, skipped, span_ns, TIMELESS)):
                start, new = len(pending), _end_of_last_tick(messages)
                pending += messages
                if 0 < new < len(messages):
                    has_ticks = True
                    yield metadata, pending[: start + new]
                    del pending[: start + new]
    except (DamagedError, CompressionError) as error:
        del pending[_end_of_last_tick(pending) :]
        # After readable ticks, an unknown compression is a damaged name.
        if isinstance(error, CompressionError) and not has_ticks and not pending:
            raise
        if not has_ticks and not pending:
            raise ValueError("it is corrupt or truncated before its first tick") from error
        if whole:
            raise ValueError(
                "it is corrupt or truncated; decmesh recover saves the intact part"
            ) from error
        metadata = {**metadata, "complete": "false"}
        metadata.pop(HASH, None)
    yield metadata, pending


def _end_of_last_tick(messages: list[StoredMessage]) -> int:
    """Return the index of the first message that is later than the last plant tick; 0 if none."""
    for last in reversed(range(len(messages))):
        topic, time_ns, _ = messages[last]
        if topic == topics.PLANT_TICK:
            later = (at for at in range(last, len(messages)) if messages[at][1] > time_ns)
            return next(later, len(messages))
    return 0


def _upgraded(container: McapContainer) -> Iterator[Batch]:
    upgrade = MessageUpgrade()
    for messages in container.batches():
        metadata = _metadata(container)
        if container.metadata[METADATA]["format"] != OLD_FORMAT:
            yield metadata, messages
            continue
        converted = [
            (new_topic, time_ns, new_data)
            for topic, time_ns, data in messages
            for new_topic, new_data in upgrade.convert(container.schemas[topic], topic, data)
        ]
        yield metadata, converted
    # A file without messages must be rejected for the right reason too.
    yield _metadata(container) | container.metadata.get(COUNTS, {}), []


def _metadata(container: McapContainer) -> dict[str, str]:
    metadata = container.metadata.get(METADATA)
    if metadata is None:
        raise ValueError("it is an MCAP file that was not written by decmesh")
    if metadata["format"] == OLD_FORMAT:
        return metadata | NEW_METADATA
    check_version("recording format", int(metadata["format"]), FORMAT)
    check_version("wire version", int(metadata["wire"]), VERSION)
    return metadata

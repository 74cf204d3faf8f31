"""The paragraphs of a transcript that prints only what has changed in a tick."""

from collections.abc import Iterable, Iterator

from plant_server.session.record import TickRecord
from protocol.robot.event_text import EventFormatter
from tests.transcripts.stored import JOINTS

Facts = dict[tuple[str, str], str]
"""Descriptions by joint and subject, such as `state`, `y` or the name of a neighbour."""


def only_changes(ticks: Iterable[tuple[TickRecord, Facts]]) -> Iterator[tuple[TickRecord, Facts]]:
    """Yield each tick with the facts that differ from the tick before."""
    before: Facts = {}
    for record, facts in ticks:
        yield record, {key: text for key, text in facts.items() if before.get(key) != text}
        before = facts


def describe_tick(record: TickRecord, changes: Facts, formatter: EventFormatter) -> Iterator[str]:
    yield f"tick {record.tick}"
    yield from (f"  event  {formatter.event(event)}" for event in record.events)
    for joint in JOINTS:
        texts = [text for (owner, _), text in changes.items() if owner == joint]
        yield from (f"  {'' if index else joint:6} {text}" for index, text in enumerate(texts))

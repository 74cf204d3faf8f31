"""Decoding of messages to records. It inverts `messages` and restores every frame's bytes."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import repeat
from operator import itemgetter
from typing import Any

from msgspec import to_builtins
from msgspec.structs import asdict, astuple

from decmesh.recording.chunk import RecordChunk
from decmesh.recording.mcap import channels, topics
from decmesh.recording.mcap.container import StoredMessage
from decmesh.recording.mcap.reader import Batch
from plant_server.body.foot_state import FootState
from plant_server.body.stance import Stance
from plant_server.session.record import Outcome, TickRecord, TickWallTimes, UndrivenJoint
from plant_server.spool.spool import PLANT, Spool, recorded_scenario
from protocol.robot.canonical_json import canonical_json
from protocol.robot.events import Event
from protocol.robot.named_events import event_from_fields
from protocol.robot.states import COUNTERS
from protocol.wire.fields import fields
from protocol.wire.frames import TORQUE_REQUIRED, Report, TorqueFrame, encode_fields
from protocol.wire.signals import Signals
from protocol.wire.trace import TickTrace, Trace
from protocol.wire.trace_differences import encode_trace

_COUNTER_NUMBERS = {name: number for number, name in enumerate(COUNTERS)}
_NO_OPTIONAL_FIELDS = (None,) * len(channels.TORQUE.message.__struct_fields__[TORQUE_REQUIRED:])


def decode_chunks(batches: Iterable[Batch]) -> Iterator[RecordChunk]:
    """Decode the batches of one file. An absent channel counts as one without messages."""
    decoder = None
    for metadata, messages in batches:
        decoder = decoder or _ChunkDecoder(messages)
        yield decoder.decode(metadata, messages)


class _ChunkDecoder:
    def __init__(self, first: list[StoredMessage]) -> None:
        head = {topic: [data] for topic, _, data in first}
        if topics.SCENARIO not in head:
            raise ValueError(
                "it contains no scenario before its ticks; if a tool has sorted or filtered it,"
                " use the original"
            )
        (scenario,) = channels.SCENARIO.decode(head[topics.SCENARIO], "resolved")
        facts = channels.FACTS.decode(head.get(topics.FACTS, []), "all")
        self._scenario = recorded_scenario(canonical_json(scenario.resolved))
        self._facts = facts[0].all if facts else {}
        self._joints = joints = self._scenario.joints
        self._report_topics = {
            topics.report(joint, kind): (board, kind)
            for board, joint in enumerate(joints)
            for kind in channels.REPORTS
        }
        self._iteration_topics = {
            topics.iteration(joint): board for board, joint in enumerate(joints)
        }
        self._forwarded_topics = {
            topics.forwarded(joint): board for board, joint in enumerate(joints)
        }
        self._realtime_topics = {*self._iteration_topics, *self._forwarded_topics, topics.PACE}
        self._open_traces: defaultdict[str, list[TickTrace]] = defaultdict(list)

    def decode(self, metadata: dict[str, str], messages: list[StoredMessage]) -> RecordChunk:
        stored, rows, in_order = self._by_topic(messages)
        states = channels.PLANT_TICK.decode(stored[topics.PLANT_TICK])
        ends = channels.OUTCOME.decode(stored[topics.OUTCOME])
        answers = [
            _torque_frames(stored[topic], board_rows, len(states))
            for topic, board_rows in rows.items()
        ]
        events, walls = self._events(stored[topics.EVENT]), self._walls(stored[topics.TIMING])
        numbers = [state.tick for state in states]
        columns = (
            numbers,
            self._all_by_joint([state.angles_rad for state in states]),
            self._all_by_joint([state.rates_rad_s for state in states]),
            self._all_by_joint([state.torques_nm for state in states]),
            zip(*answers, strict=True),
            map(events.pop, numbers, repeat(())),
            [state.foot and _foot(state.foot) for state in states],
            [state.stance and _stance(state.stance) for state in states],
        )
        ticks = [*map(TickRecord._make, zip(*columns, strict=True))]
        records = Spool(
            self._scenario,
            self._facts,
            ticks,
            [*map(walls.get, numbers)],
            [self._report(message) for message in in_order if message[0] in self._report_topics],
            self._outcome(ends[-1]) if ends else None,
            complete=metadata["complete"] == "true",
            realtime=tuple(self._realtime([m for m in in_order if m[0] in self._realtime_topics])),
        )
        others = [(tick, event) for tick, tick_events in events.items() for event in tick_events]
        support = {state.tick: astuple(state.support) for state in states + ends if state.support}
        return RecordChunk(records, stored, metadata, others, support)

    def _by_topic(
        self, messages: list[StoredMessage]
    ) -> tuple[dict[str, list[bytes]], dict[str, list[int]], list[StoredMessage]]:
        """Return the data by topic, the row of each torque frame, and the reports and traces."""
        stored: defaultdict[str, list[bytes]] = defaultdict(list)
        rows: dict[str, list[int]] = {topics.torque(joint): [] for joint in self._joints}
        plant_ticks = stored[topics.PLANT_TICK]
        for topic, _, data in messages:
            stored[topic].append(data)
            if topic in rows:
                rows[topic].append(len(plant_ticks))  # Torque frames precede their plant tick.
        ordered = stored.keys() & {*self._report_topics, *self._realtime_topics}
        return stored, rows, [m for m in messages if m[0] in ordered] if ordered else []

    def _by_joint(self, values: Mapping[str, Any]) -> tuple[Any, ...]:
        if len(values) != len(self._joints):
            raise ValueError(f"expected values for {len(self._joints)} joints, got {len(values)}")
        return tuple(map(values.__getitem__, self._joints))

    def _all_by_joint(self, rows: Sequence[Mapping[str, Any]]) -> Iterator[tuple[Any, ...]]:
        if {*map(len, rows)} != {len(self._joints)}:
            return map(self._by_joint, rows)
        return zip(*(map(itemgetter(joint), rows) for joint in self._joints), strict=True)

    def _events(self, messages: Sequence[bytes]) -> dict[int, tuple[Event, ...]]:
        events: defaultdict[int, tuple[Event, ...]] = defaultdict(tuple)
        for message in channels.EVENT.decode(messages):
            events[message.tick] += (
                event_from_fields(message.what, to_builtins(message), self._scenario),
            )
        return events

    def _walls(self, messages: Sequence[bytes]) -> dict[int, TickWallTimes]:
        return {
            times.tick: TickWallTimes(
                times.opened_ns, self._by_joint(times.answered_ns), times.closed_ns
            )
            for times in channels.TIMING.decode(messages)
        }

    def _report(self, message: StoredMessage) -> tuple[int, Report]:
        topic, _, data = message
        board, kind = self._report_topics[topic]
        (report,) = channels.REPORTS[kind].decode([data])
        if kind is Signals:
            *head, values = astuple(report)
            return board, Signals._make((*head, (*values,), (*values.values(),)))
        return board, _wire_form(kind, report)

    def _outcome(self, end: channels.OutcomeMessage) -> Outcome:
        undriven = tuple(
            UndrivenJoint(joint.joint, joint.since_tick, joint.how, bool(joint.has_board))
            for joint in end.undriven
        )
        state = self._by_joint(end.angles_rad), self._by_joint(end.rates_rad_s)
        feet = _foot(end.foot), _stance(end.stance)
        return Outcome(end.tick, *state, end.ending, end.wall_s, undriven, *feet)

    def _realtime(self, messages: list[StoredMessage]) -> Iterator[tuple[int, Any]]:
        for topic, _, data in messages:
            if topic == topics.PACE:
                lag = asdict(channels.PACE.decode([data])[0])
                yield PLANT, {name: value for name, value in lag.items() if value is not None}
            elif topic in self._forwarded_topics:
                (forwarded,) = channels.FORWARDED_FRAME.decode([data])
                yield self._forwarded_topics[topic], bytes.fromhex(forwarded.frame_hex)
            else:
                (iteration,) = channels.ITERATION.decode([data])
                self._open_traces[topic].append(_wire_form(TickTrace, iteration))
                if not iteration.follow:
                    trace = Trace(
                        iteration.run_id, iteration.incarnation, (*self._open_traces.pop(topic),)
                    )
                    frame = bytes.fromhex(iteration.frame_hex or "") or encode_trace(trace)
                    yield self._iteration_topics[topic], frame


def _foot(message: channels.FootMessage | None) -> FootState | None:
    return None if message is None else FootState._make(astuple(message))


def _stance(message: channels.StanceMessage | None) -> Stance | None:
    if message is None:
        return None
    return Stance.from_row([value for part in astuple(message) for value in astuple(part)])


def _torque_frames(messages: Sequence[bytes], rows: Sequence[int], ticks: int) -> list[bytes]:
    """Return one board's frame for each tick; empty where there is none."""
    frames = [b""] * (ticks + 1)
    for row, message in zip(rows, channels.TORQUE.decode(messages), strict=True):
        message.counter = _COUNTER_NUMBERS[message.counter]
        message.links = [use if use[-1] else use[:-1] for use in map(astuple, message.links)]
        values = astuple(message)
        required, optional = values[:TORQUE_REQUIRED], values[TORQUE_REQUIRED:]
        if optional == _NO_OPTIONAL_FIELDS:
            frames[row] = encode_fields(TorqueFrame, required)
        else:
            frames[row] = _extended_frame(required, *optional)
    return frames[:ticks]


def _extended_frame(values: tuple[Any, ...], *optional: Any) -> bytes:
    """Return the torque frame of a message that has optional fields."""
    *vote, sent, raw = optional
    if vote[0] is not None:
        values += tuple(value for value in vote if value is not None)
    if sent:
        values += ([(one.identifier, bytes.fromhex(one.data_hex), one.queued_ns) for one in sent],)
    return bytes.fromhex(raw) if raw else encode_fields(TorqueFrame, values)


def _wire_form(kind: Any, message: Any) -> Any:
    """Convert a message to the wire frame, or frame entry, that it mirrors."""
    values = []
    for field in fields(kind):
        value = getattr(message, field.name)
        if field.repeats and issubclass(field.type, tuple):
            value = tuple(map(field.type._make, map(astuple, value)))
        values.append(value)
    return kind._make(values)

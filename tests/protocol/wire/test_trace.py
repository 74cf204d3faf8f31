"""Traces round-trip, and their frames never exceed the size limit."""

import json
import random
import re
from pathlib import Path
from typing import Any

import msgpack
import pytest
from hypothesis import given
from hypothesis import strategies as st

from protocol.wire import keys
from protocol.wire.frames import (
    FRAME_BYTES_MAX,
    KINDS,
    NO_TICK,
    VERSION,
    ProtocolError,
    Reason,
    TorqueFrame,
    decode,
    encode,
    seal,
)
from protocol.wire.trace import HeardFrame, TakenFrames, TickTrace, Trace
from protocol.wire.trace_differences import (
    TraceSummary,
    TraceWriter,
    decode_trace,
    decode_trace_message,
    summarise_trace_message,
)

RUN = 2**31 + 5
TRACE, FORWARDED_FRAME = KINDS[Trace], KINDS[HeardFrame]
TICKS = st.integers(-(2**31), 2**31 - 1)
SPANS = st.integers(-(2**40), 2**40)


def iterations(links: int) -> st.SearchStrategy[TickTrace]:
    return st.builds(
        TickTrace,
        slot=TICKS,
        woke_us=st.integers(0, 2**62),
        late_us=SPANS,
        busy_us=SPANS,
        phase_us=SPANS,
        seen_tick=TICKS,
        skipped=st.integers(0, 2**31),
        marks=st.integers(0, 15),
        taken=st.tuples(*[st.builds(TakenFrames, TICKS, st.integers(0, 2**62))] * links),
    )


def encode_frames(ticks: list[TickTrace], links: int) -> list[bytes]:
    writer = TraceWriter(run_id=RUN, incarnation=3, links=links)
    frames = [writer.add(tick) for tick in ticks] + [writer.flush()]
    assert writer.flush() is None, "no iteration is sent twice"
    return [frame for frame in frames if frame is not None]


@given(st.data())
@pytest.mark.parametrize("links", [0, 1, 2, 4])
def test_trace_round_trips(links: int, data: st.DataObject) -> None:
    ticks = data.draw(st.lists(iterations(links), max_size=20))
    frames = encode_frames(ticks, links)
    assert all(len(frame) <= FRAME_BYTES_MAX for frame in frames)
    traces = [decode_trace(frame) for frame in frames]
    assert [tick for trace in traces for tick in trace.lived] == ticks
    assert {(trace.run_id, trace.incarnation) for trace in traces} <= {(RUN, 3)}


def steady(ticks: int) -> list[TickTrace]:
    """Return typical iterations of a board at 500 Hz."""
    return [
        TickTrace(n, 10**12 + 2000 * n, 80, 310, 700, 2 * n, 0, 0, (TakenFrames(2 * n - 2, 0),) * 2)
        for n in range(ticks)
    ]


def test_frame_holds_at_least_nine_typical_iterations() -> None:
    frames = encode_frames(steady(500), 2)
    assert len(frames) <= 500 / 9


def test_each_frame_decodes_independently() -> None:
    ticks = steady(100)
    first, second, *_ = encode_frames(ticks, 2)
    count = len(decode_trace(first).lived)
    trace = decode_trace(second)
    assert trace == Trace(RUN, 3, tuple(ticks[count : count + len(trace.lived)]))


def test_unchanged_neighbour_ticks_round_trip() -> None:
    tick = TickTrace(1, 5, 0, 0, 0, 2, 0, 0, (TakenFrames(NO_TICK, 0), TakenFrames(4, 1)))
    (frame,) = encode_frames([tick, tick], 2)
    assert [iteration.taken for iteration in decode_trace(frame).lived] == [tick.taken] * 2


def sealed(*fields: Any) -> bytes:
    return seal(msgpack.packb(fields))


def raw_entry(slot: int = 0, woke_us: int = 0, *links: list[int]) -> list[Any]:
    return [slot, woke_us, 0, 0, 0, 0, 0, 0, list(links)]


@pytest.mark.parametrize(
    ("payload", "reason"),
    [
        (b"", Reason.SIZE),
        (bytes(300), Reason.SIZE),
        (sealed(VERSION, TRACE, [RUN, 1, [raw_entry()]])[:-1] + b"\x00", Reason.CORRUPT),
        (sealed(VERSION - 1, TRACE, [RUN, 1, [raw_entry()]]), Reason.VERSION),
        (sealed(VERSION, 3, [RUN, 1, [raw_entry()]]), Reason.MALFORMED),
        (sealed(VERSION, TRACE, [RUN, 1]), Reason.MALFORMED),
        (sealed(VERSION, TRACE, [RUN, 1, 1]), Reason.MALFORMED),
        (sealed(VERSION, TRACE, [RUN, 1, []]), Reason.MALFORMED),
        (sealed(VERSION, TRACE, [RUN, 1, [raw_entry(1, 0, *[[0, 0]] * 5)]]), Reason.MALFORMED),
        (
            sealed(VERSION, TRACE, [RUN, 1, [raw_entry(1, 0, [0, 0]), raw_entry()]]),
            Reason.MALFORMED,
        ),
        (sealed(VERSION, TRACE, [RUN, 1, [[1.0] * 8 + [[]]]]), Reason.MALFORMED),
        (sealed(VERSION, TRACE, [RUN, True, [raw_entry()]]), Reason.MALFORMED),
        (sealed(VERSION, TRACE, [RUN, 1, [raw_entry(2**31)]]), Reason.RANGE),
        (sealed(VERSION, TRACE, [RUN, 1, [raw_entry(0, 2**62)] * 2]), Reason.RANGE),
        (sealed(VERSION, TRACE, [RUN, 1, [raw_entry(0, 0, [-(2**31) - 1, 0])]]), Reason.RANGE),
    ],
)
def test_invalid_trace_is_rejected(payload: bytes, reason: Reason) -> None:
    with pytest.raises(ProtocolError) as rejected:
        decode_trace(payload)
    assert rejected.value.reason is reason


def test_trace_does_not_decode_as_a_torque_frame() -> None:
    (frame,) = encode_frames(steady(1), 2)
    with pytest.raises(ProtocolError):
        decode(TorqueFrame, frame)


def vectors() -> list[dict[str, Any]]:
    readme = Path(keys.__file__).parents[1].joinpath("README.md").read_text(encoding="utf-8")
    (block,) = re.findall(r"^```json traces\n(.*?)^```", readme, re.DOTALL | re.MULTILINE)
    parsed: list[dict[str, Any]] = json.loads(block)
    return parsed


@pytest.mark.parametrize("vector", vectors(), ids=lambda vector: vector["about"])
def test_a_vector_of_the_specification_holds_in_both_directions(vector: dict[str, Any]) -> None:
    values, frame = vector["values"], bytes.fromhex(vector["frame"])
    if vector["kind"] == "HeardFrame":
        values["frame"] = bytes.fromhex(values["frame"])
        assert decode_trace_message(frame) == HeardFrame(**values)
        assert encode(HeardFrame(**values)) == frame
        return
    ticks = [
        TickTrace._make([*numbers, tuple(TakenFrames(*link) for link in links)])
        for *numbers, links in values["lived"]
    ]
    run_id, incarnation = values["run_id"], values["incarnation"]
    assert decode_trace_message(frame) == Trace(run_id, incarnation, tuple(ticks))
    writer = TraceWriter(run_id=run_id, incarnation=incarnation, links=2)
    assert [writer.add(tick) for tick in ticks] == [None, None]
    assert writer.flush() == frame


def test_forwarded_frame_holds_the_largest_link_frame() -> None:
    largest = HeardFrame(2**32 - 1, 2**63 - 1, 2**31, bytes(160))
    payload = encode(largest)
    assert len(payload) <= FRAME_BYTES_MAX
    assert decode_trace_message(payload) == largest


@pytest.mark.parametrize(
    "fields", [(1, 2, 3), (1, 2, 3, "frame"), (1, 2, 3.0, b""), (1, 2, 3, b"", 4)]
)
def test_malformed_forwarded_frame_is_rejected(fields: tuple[Any, ...]) -> None:
    with pytest.raises(ProtocolError) as rejected:
        decode_trace_message(sealed(VERSION, FORWARDED_FRAME, fields))
    assert rejected.value.reason is Reason.MALFORMED


def test_summary_agrees_with_the_expanded_trace() -> None:
    """Both accept the same frames, also where sums of deltas approach the limits."""
    rng, outcomes = random.Random(1), set[Reason | None]()

    def step(end: int) -> int:
        return rng.choice((end - 1, -end, end // 2)) if rng.random() < 0.05 else rng.randint(-2, 2)

    def delta(links: int) -> TickTrace:
        taken = tuple(TakenFrames(step(2**31), 0) for _ in range(links + (rng.random() < 0.03)))
        times = step(2**63), rng.randrange(99), 0, 0
        return TickTrace(step(2**31), *times, step(2**31), *rng.choices(range(16), k=2), taken)

    for _ in range(600):
        links = rng.randrange(3)
        payload = encode(Trace(RUN, 3, tuple(delta(links) for _ in range(rng.randrange(5)))))
        reason = None
        try:
            lived = decode_trace(payload).lived
        except ProtocolError as error:
            reason = error.reason
        outcomes.add(reason)
        if reason is not None:
            with pytest.raises(ProtocolError) as raised:
                summarise_trace_message(payload)
            assert raised.value.reason == reason
            continue
        assert summarise_trace_message(payload) == TraceSummary(
            RUN,
            sum(1 + tick.skipped for tick in lived),
            sum(tick.skipped + tick.marks % 2 for tick in lived),
            max(tick.late_us for tick in lived),
            max(tick.seen_tick for tick in lived),
        )
    assert outcomes == {None, Reason.RANGE, Reason.MALFORMED}

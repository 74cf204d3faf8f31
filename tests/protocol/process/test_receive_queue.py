"""The receive queue is bounded and never drops an awaited sample."""

import random
import time
from collections.abc import Hashable
from contextlib import suppress
from queue import Empty
from threading import Event, Timer
from typing import Any

import pytest

from protocol.process.receive_queue import (
    BACKLOG_MAX,
    EVENTS_MAX,
    POLL_S,
    SAMPLES_MAX,
    ReceiveQueue,
)

Sample = str
FLOOD = 50_000


def sample_key(sample: Any) -> Hashable | None:
    """Return the board of a sample such as "knee 7", or None for "rubbish"."""
    board, _, _ = sample.partition(" ")
    return None if board == "rubbish" else board


def new_queue() -> ReceiveQueue:
    return ReceiveQueue(sample_key)


def drain(queue: ReceiveQueue) -> list[Any]:
    items = []
    while not queue.empty():
        items.append(queue.get(timeout=0.0))
    return items


@pytest.mark.slow
def test_very_short_timeout_does_not_hang() -> None:
    """A hang would make a board miss its neighbour's frame, or stall a paced plant."""
    queue = new_queue()
    rescue = Timer(60.0, queue.put, ["get hung"])
    rescue.start()
    try:
        for attempt in range(20_000):
            queue.put("knee 1")
            queue.get()
            with pytest.raises(Empty):
                queue.get(attempt % 30 * 1e-7)
    finally:
        rescue.cancel()
        rescue.join()


def test_items_are_returned_in_arrival_order() -> None:
    queue = new_queue()
    queue.put("knee 1")
    queue.put_event("hip", (1, "fault"))
    queue.put("hip 1")
    queue.put_event("terminal", (2, "status"), query=True)
    assert drain(queue) == ["knee 1", (1, "fault"), "hip 1", (2, "status")]
    with pytest.raises(Empty):
        queue.get(timeout=0.0)


def test_event_limit_applies_per_origin() -> None:
    queue = new_queue()
    for i in range(FLOOD):
        queue.put_event("hip", (1, i))
    queue.put_event("knee", (1, "died"))
    for i in range(10):
        queue.put_event("joint", (2, i), limit=4)
    assert len(queue) == EVENTS_MAX + 1 + 4
    assert queue.dropped == {"hip": FLOOD - EVENTS_MAX, "joint": 6}
    assert (1, "died") in drain(queue)
    queue.put_event("hip", (1, "again"))
    assert drain(queue) == [(1, "again")], "consumed events free the origin's quota"


def test_flood_does_not_displace_a_usable_sample() -> None:
    """Invalid samples surround it, and events keep their order."""
    queue = new_queue()
    for i in range(FLOOD):
        queue.put("rubbish")
        if i % 1000 == 0:
            queue.put(f"hip {i}")
        if i == FLOOD // 2:
            queue.put("knee 7")
            queue.put_event("knee", (1, "fault"))
            queue.put("ankle 7")
    first = queue.get()
    assert len(queue) < 3 + SAMPLES_MAX
    items = [first, *drain(queue)]
    index = items.index("knee 7")
    assert items[index : index + 3] == ["knee 7", (1, "fault"), "ankle 7"]
    hips = [item for item in items if str(item).startswith("hip")]
    assert hips == [f"hip {i}" for i in range(0, FLOOD, 1000)][-SAMPLES_MAX:]
    assert queue.dropped["samples"] == FLOOD + FLOOD // 1000 - SAMPLES_MAX


def test_short_backlog_is_not_filtered() -> None:
    queue = new_queue()
    for _ in range(BACKLOG_MAX):
        queue.put("rubbish")
    assert len(drain(queue)) == BACKLOG_MAX


def test_queries_do_not_starve_ticks() -> None:
    """One query is served per tick, and the rest when the queue is idle."""
    queue = new_queue()
    for i in range(10):
        queue.put_event(i, (2, i), query=True)
    for tick in range(3):
        queue.put(f"knee {tick}")
        queue.put(f"hip {tick}")
        queue.open_tick()
        taken = [queue.get(timeout=0.0) for _ in range(3)]
        assert set(taken) == {f"knee {tick}", f"hip {tick}", (2, tick)}
        with pytest.raises(Empty):
            queue.get(timeout=0.0)
    assert queue.get(timeout=30.0) == (2, 3), "an idle queue serves another query"
    queue.close_tick()
    assert drain(queue) == [(2, i) for i in range(4, 10)]


@pytest.mark.slow
def test_unread_queue_stays_bounded() -> None:
    """The main thread is blocked while samples keep arriving."""
    queue, timer = new_queue(), Event()
    with queue.watched():
        deadline_s = time.monotonic() + 30.0
        for round_ in range(20):
            for _ in range(2 * BACKLOG_MAX):
                queue.put("rubbish")
            queue.put(f"knee {round_}")
            while len(queue) > BACKLOG_MAX:
                assert time.monotonic() < deadline_s, (
                    "the background thread did not filter the queue"
                )
                timer.wait(POLL_S / 4)
    assert f"knee {round_}" in drain(queue)


@pytest.mark.parametrize("seed", range(5))
def test_drain_handles_what_get_would_return(seed: int) -> None:
    """The order and all limits are the same, with floods of samples, events and queries."""
    rng = random.Random(seed)
    drained, reference = (ReceiveQueue(sample_key, backlog_max=40) for _ in range(2))
    for tick in range(30):
        for number in range(rng.choice((0, 3, 100))):
            kind = rng.choice(("knee", "knee", "hip", "rubbish", "event"))
            query = rng.random() < 0.05
            for queue in (drained, reference):
                if kind == "event":
                    queue.put_event(query, (tick, number), query=query, limit=8)
                else:
                    queue.put(f"{kind} {tick} {number}")
        handled, expected = list[Any](), list[Any]()
        drained.drain(handled.append, handled.append)
        reference.open_tick()
        with suppress(Empty):
            for _ in range(len(reference)):
                expected.append(reference.get(timeout=0.0))
        assert handled == expected
    assert drained.dropped == reference.dropped


def test_drain_leaves_later_arrivals_queued() -> None:
    queue, events = new_queue(), list[Any]()
    queue.put("knee 1")
    queue.put_event("hip", (1, "fault"))
    queue.drain(queue.put, events.append)
    assert events == [(1, "fault")]
    assert drain(queue) == ["knee 1"]

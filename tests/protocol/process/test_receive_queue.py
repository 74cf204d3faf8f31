"""The queue between network and thread: bounded, and what is waited for comes through."""

import time
from collections.abc import Hashable
from queue import Empty
from threading import Event, Timer
from typing import Any

import pytest

from protocol.process.receive_queue import (
    BACKLOG_MAX,
    EVENTS_MAX,
    LOOK_S,
    SAMPLES_MAX,
    ReceiveQueue,
)

Sample = str
FLOOD = 50_000


def could_use(sample: Any) -> Hashable | None:
    """Samples are words such as "knee 7"; rubbish is nobody's."""
    board, _, _ = sample.partition(" ")
    return None if board == "rubbish" else board


def intake() -> ReceiveQueue:
    return ReceiveQueue(could_use)


def rest(of: ReceiveQueue) -> list[Any]:
    found = []
    while not of.empty():
        found.append(of.get(timeout=0.0))
    return found


def test_a_wait_ends_whose_time_runs_out_while_it_begins() -> None:
    """Else a board misses its neighbour's frame, and a plant that keeps a pace stands still."""
    queue = intake()
    rescue = Timer(60.0, queue.put, ["it would have waited for ever"])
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


def test_everything_comes_in_the_order_in_which_it_was_left() -> None:
    queue = intake()
    queue.put("knee 1")
    queue.leave("hip", (1, "fault"))
    queue.put("hip 1")
    queue.leave("terminal", (2, "status"), query=True)
    assert rest(queue) == ["knee 1", (1, "fault"), "hip 1", (2, "status")]
    with pytest.raises(Empty):
        queue.get(timeout=0.0)


def test_who_leaves_too_much_crowds_out_nobody_else() -> None:
    queue = intake()
    for i in range(FLOOD):
        queue.leave("hip", (1, i))
    queue.leave("knee", (1, "died"))
    for i in range(10):
        queue.leave("joint", (2, i), most=4)
    assert len(queue) == EVENTS_MAX + 1 + 4
    assert queue.left_out == {"hip": FLOOD - EVENTS_MAX, "joint": 6}
    assert (1, "died") in rest(queue)
    queue.leave("hip", (1, "again"))
    assert rest(queue) == [(1, "again")], "what has been taken makes room"


def test_a_flood_displaces_no_sample_that_is_waited_for() -> None:
    """Rubbish before and after it, on its own key too; and events keep their places."""
    queue = intake()
    for i in range(FLOOD):
        queue.put("rubbish")
        if i % 1000 == 0:
            queue.put(f"hip {i}")
        if i == FLOOD // 2:
            queue.put("knee 7")
            queue.leave("knee", (1, "fault"))
            queue.put("ankle 7")
    first = queue.get()
    assert len(queue) < 3 + SAMPLES_MAX
    found = [first, *rest(queue)]
    at = found.index("knee 7")
    assert found[at : at + 3] == ["knee 7", (1, "fault"), "ankle 7"]
    hips = [one for one in found if str(one).startswith("hip")]
    assert hips == [f"hip {i}" for i in range(0, FLOOD, 1000)][-SAMPLES_MAX:]
    assert queue.left_out["samples"] == FLOOD + FLOOD // 1000 - SAMPLES_MAX


def test_few_samples_are_not_looked_at() -> None:
    queue = intake()
    for _ in range(BACKLOG_MAX):
        queue.put("rubbish")
    assert len(rest(queue)) == BACKLOG_MAX


def test_ticks_go_on_however_many_queries_there_are() -> None:
    """One in each tick, and those that are left when nothing else comes."""
    queue = intake()
    for i in range(10):
        queue.leave(i, (2, i), query=True)
    for tick in range(3):
        queue.put(f"knee {tick}")
        queue.put(f"hip {tick}")
        queue.open_tick()
        taken = [queue.get(timeout=0.0) for _ in range(3)]
        assert set(taken) == {f"knee {tick}", f"hip {tick}", (2, tick)}
        with pytest.raises(Empty):
            queue.get(timeout=0.0)
    assert queue.get(timeout=1.0) == (2, 3), "nothing else has come for a while"
    queue.close_tick()
    assert rest(queue) == [(2, i) for i in range(4, 10)]


@pytest.mark.slow
def test_a_queue_of_which_nobody_takes_stays_small() -> None:
    """Its thread hangs, and the network does not."""
    queue, over = intake(), Event()
    with queue.watched():
        deadline_s = time.monotonic() + 30.0
        for round_ in range(20):
            for _ in range(2 * BACKLOG_MAX):
                queue.put("rubbish")
            queue.put(f"knee {round_}")
            while len(queue) > BACKLOG_MAX:
                assert time.monotonic() < deadline_s, "nobody looks after it"
                over.wait(LOOK_S / 4)
    assert f"knee {round_}" in rest(queue)

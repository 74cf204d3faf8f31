"""Intake: the one queue from the threads of the network to the thread that thinks, and its bounds.

What comes in every tick is a sample, left by a function written in C (`put`). All else is an event,
a kind and what came of it, left by `leave` under the name of whom it is from.

Rule 1: no origin has more than so many events here. What comes beyond is left out: whoever means it
        says it again.
Rule 2: samples are taken faster than they come, or else examined: what the receiver could not use
        goes, and of the rest stay the newest `SAMPLES_MAX` of each key. So a flood displaces
        nothing that is waited for. Whoever watches the thread sees to that while it hangs.
Rule 3: a query waits while a tick is open: one is taken in each, and whenever nothing else comes.
        However many there are, ticks go on.
"""

import time
from collections import Counter, deque
from collections.abc import Callable, Hashable, Iterator
from contextlib import contextmanager, suppress
from queue import Empty, SimpleQueue
from threading import Event, Lock, Thread
from typing import Any

BACKLOG_MAX = 512
"""More than this in the queue, and samples are examined before they are taken."""
SAMPLES_MAX = 16
EVENTS_MAX = 64
LOOK_S, LOOK_S_MIN = 0.1, 0.01
"""How often somebody looks whether samples are taken, and how often during a storm."""
IDLE_S = 0.002
"""For so long nothing else has come when a query is taken out of its turn."""
BRIEF_S = 0.1
"""A shorter wait may be over before it has begun, if the thread is interrupted."""
FOR_LONG_S = 3600.0

CouldUse = Callable[[Any], Hashable | None]
"""Whose a sample is, such as a board; None if it could not be used. By whichever thread."""


class ReceiveQueue:
    """One queue; `get` is for the thread that thinks alone."""

    def __init__(self, could_use: CouldUse, *, backlog_max: int = BACKLOG_MAX) -> None:
        self.could_use = could_use
        self.backlog_max = backlog_max
        self.left_out: Counter[Hashable] = Counter()
        """How many events, by their origin, and samples, under "samples", were left out."""
        self.rounds = 0
        """How often something was asked for."""
        self._arrived: SimpleQueue[Any] = SimpleQueue()
        self.put = self._arrived.put
        self._kept: deque[Any] = deque()
        """What has been examined, and comes before what has arrived since."""
        self._queries: deque[Any] = deque()
        self._rationed, self._ration = False, 0
        self._pending: Counter[Hashable] = Counter()
        self._lock = Lock()

    def leave(
        self,
        origin: Hashable,
        event: tuple[Any, ...],
        *,
        query: bool = False,
        most: int = EVENTS_MAX,
    ) -> None:
        """Leave an event, on whichever thread, unless its origin has left so many already."""
        with self._lock:
            if self._pending[origin] >= most:
                self.left_out[origin] += 1
                return
            self._pending[origin] += 1
        self._arrived.put((origin, query, event))

    def __len__(self) -> int:
        return len(self._kept) + len(self._queries) + self._arrived.qsize()

    def empty(self) -> bool:
        """Whether nothing is here."""
        return not len(self)

    def open_tick(self) -> None:
        """From here on one query is taken, and others when nothing else comes."""
        self._rationed, self._ration = True, 1

    def close_tick(self) -> None:
        """From here on everything is taken as it comes."""
        self._rationed = False

    def get(self, timeout: float = FOR_LONG_S) -> Any:
        """Take the next sample or event, or wait for one. Raises `Empty`."""
        self.rounds += 1
        behind = self._kept or self._queries or self._arrived.qsize() > self.backlog_max
        if behind or timeout < BRIEF_S:
            return self._get(timeout)
        item = self._arrived.get(True, timeout)  # By name it takes twice as long.
        if type(item) is not tuple:
            return item
        return self._get(timeout, item)

    def _get(self, timeout: float, item: Any = None) -> Any:
        """The same where there is more than a sample, or little time."""
        until_s = time.monotonic() + timeout
        if self._arrived.qsize() > self.backlog_max:
            self.examine()
        while True:
            if item is None:
                item = self._next(max(0.0, until_s - time.monotonic()))
            if type(item) is not tuple:
                return item
            origin, query, event = item
            if not (query and self._rationed and self._ration == 0):
                self._ration -= query
                with self._lock:
                    self._pending[origin] -= 1
                    if not self._pending[origin]:
                        del self._pending[origin]
                return event
            self._queries.append(item)
            item = None

    def _next(self, timeout: float) -> Any:
        if self._kept:
            return self._kept.popleft()
        if not self._queries:
            return self._wait(timeout)
        if self._rationed and self._ration <= 0:
            try:
                return self._wait(min(timeout, IDLE_S))
            except Empty:
                if timeout <= IDLE_S:
                    raise
        self._ration = max(self._ration, 1)
        return self._queries.popleft()

    def _wait(self, timeout: float) -> Any:
        """Take what arrives within a time, however short.

        In Python 3.11 a `SimpleQueue` that has just been emptied looks twice, and waits for ever
        if its time has run out in between. Once it was found empty it does not.
        """
        try:
            return self._arrived.get_nowait()
        except Empty:
            return self._arrived.get(True, timeout)

    def examine(self) -> None:
        """Keep of what has arrived all events, and the newest samples that could be used.

        By the thread that thinks, or by another while that one hangs.
        """
        kept, counts, arrived = deque[Any](), Counter[Hashable](), list[Any]()
        with suppress(Empty):  # Should the other thread take from it just now.
            for _ in range(self._arrived.qsize()):
                arrived.append(self._arrived.get_nowait())
        for item in reversed(arrived):
            if type(item) is not tuple:
                key = self.could_use(item)
                if key is None or counts[key] >= SAMPLES_MAX:
                    self.left_out["samples"] += 1
                    continue
                counts[key] += 1
            kept.appendleft(item)
        self._kept += kept

    def relieve(self) -> bool:
        """Examine what has arrived while the thread that thinks hangs, if it is much; say if so."""
        much = self._arrived.qsize() > self.backlog_max
        if much:
            self.examine()
        return much

    @contextmanager
    def watched(self) -> Iterator[None]:
        """Have a thread look after this queue meanwhile, which acts when nobody takes from it."""
        over = Event()

        def look() -> None:
            seen, look_s = -1, LOOK_S
            while not over.wait(look_s):
                now = self.rounds
                look_s = LOOK_S_MIN if now == seen and self.relieve() else LOOK_S
                seen = now

        thread = Thread(target=look, name="intake", daemon=True)
        thread.start()
        try:
            yield
        finally:
            over.set()
            thread.join()

"""Run a board program whose link frames are held up once: `late_links.py PROGRAM BOARD.json`.

The neighbour then reports a stall, although the program has answered the plant. The tick of each
observation that the program receives is printed.
"""

import runpy
import sys
import threading
from unittest.mock import patch

import zenoh

from protocol.wire.frames import LinkFrame, Observation, decode

LATE_TICK, LATE_S = 50, 1.0


class Session:
    """A Zenoh session with the two changes."""

    def __init__(self, session):
        self._session = session

    def __getattr__(self, name):
        return getattr(self._session, name)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._session.close()

    def declare_subscriber(self, key, callback):
        def receive(sample):
            if key.endswith("observation"):
                tick = decode(Observation, sample.payload.to_bytes()).tick
                print(f"observed {tick}", file=sys.stderr, flush=True)
            callback(sample)

        return self._session.declare_subscriber(key, receive)

    def declare_publisher(self, key, **options):
        publisher = self._session.declare_publisher(key, **options)
        return Link(publisher) if "/link/" in key else publisher


class Link:
    """A publisher that delays each copy of the frame of `LATE_TICK`, and loses none."""

    def __init__(self, publisher):
        self._publisher = publisher

    def __getattr__(self, name):
        return getattr(self._publisher, name)

    def put(self, payload):
        if decode(LinkFrame, payload).tick == LATE_TICK:
            timer = threading.Timer(LATE_S, self._publisher.put, [payload])
            timer.daemon = True
            timer.start()
        else:
            self._publisher.put(payload)


if __name__ == "__main__":
    del sys.argv[0]
    open_session = zenoh.open
    with patch.object(zenoh, "open", lambda config: Session(open_session(config))):
        runpy.run_path(sys.argv[0], run_name="__main__")

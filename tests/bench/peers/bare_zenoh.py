"""Bare Zenoh with the topology of decmesh, 64-byte frames and no computation.

It uses Zenoh's defaults or, with the option `tuned`, the settings of decmesh. Further options:

    lowlatency      false: with priorities and fragmentation
    link            "unixsock-stream" instead of tcp
    `hear`          "queue": a callback into a queue, as in decmesh, instead of a channel
    rate_hz         the rate of `paced_job`; a callback buffers the frames for `poll`
    express         false: frames may be batched
    observations    "one": the plant sends one frame that every board receives
    boards          "one": a board sends one frame that plant and neighbours receive
"""

import json
import time
from collections import deque
from collections.abc import Callable
from queue import SimpleQueue
from typing import Any

import zenoh

from protocol.robot.structure import in_line
from protocol.wire.wiring import Rig, board_session, plant_session, set_runtime_threads
from tests.bench.job import PLANT, POLL_INTERVAL_S, JobSetup, partners


class BareZenoh:
    """A session with a publisher and a subscriber for each partner."""

    def __init__(self, setup: JobSetup, role: int) -> None:
        options = setup.options
        self._session = zenoh.open(zenoh.Config.from_json5(json.dumps(_config(setup, role))))
        others = partners(role, setup.boards)
        self._declared: list[Any] = []
        self._arrived: deque[zenoh.Sample] = deque()
        self._get = {
            other: self._subscribe(_key(options, other, role), options) for other in others
        }
        keys = {other: _key(options, role, other) for other in others}
        express = options.get("express", True)
        publishers = {key: self._publisher(key, express=express) for key in set(keys.values())}
        self._put: dict[int, Callable[[bytes], Any]] = {
            other: publishers[keys[other]].put for other in others
        }
        if len(publishers) < len(others):  # With a shared key, only the last put of a tick sends.
            last = others[-1] if role == PLANT else PLANT
            self._put = {other: self._put[other] if other == last else _skip for other in others}
        # Declared last and on the same link, so a peer that matches it has matched the others.
        hello: Any = zenoh.handlers.RingChannel(1)
        for other in others:
            key = f"dec/hello/{other}/{role}"
            self._declared.append(self._session.declare_subscriber(key, hello))
        for other in others:
            _wait_for(self._publisher(f"dec/hello/{role}/{other}", express=True))

    def put(self, receiver: int, frame: bytes) -> None:
        """Send a frame."""
        self._put[receiver](frame)

    def get(self, sender: int) -> bytes:
        """Wait for a frame."""
        return self._get[sender]().payload.to_bytes()

    def poll(self) -> list[bytes]:
        """Return the frames that have arrived; needs the option `rate_hz`."""
        arrived = self._arrived
        return [arrived.popleft().payload.to_bytes() for _ in range(len(arrived))]

    def close(self) -> None:
        """Close the session; otherwise the process would not exit."""
        time.sleep(0.1)  # Let frames in flight arrive.
        self._session.close()  # type: ignore[no-untyped-call]

    def _subscribe(self, key: str, options: dict[str, Any]) -> Callable[[], zenoh.Sample]:
        if "rate_hz" in options:
            append = zenoh.handlers.Callback(self._arrived.append, indirect=False)
            self._declared.append(self._session.declare_subscriber(key, append))
            return self._arrived.popleft
        if options.get("hear") == "queue":
            queue: SimpleQueue[zenoh.Sample] = SimpleQueue()
            callback = zenoh.handlers.Callback(queue.put, indirect=False)
            self._declared.append(self._session.declare_subscriber(key, callback))
            return queue.get
        subscriber = self._session.declare_subscriber(key)
        self._declared.append(subscriber)
        return subscriber.recv

    def _publisher(self, key: str, *, express: bool) -> zenoh.Publisher:
        return self._session.declare_publisher(
            key,
            express=express,
            priority=zenoh.Priority.REAL_TIME,
            congestion_control=zenoh.CongestionControl.BLOCK,
        )


def _key(options: dict[str, Any], sender: int, receiver: int) -> str:
    shared = options.get("observations" if sender == PLANT else "boards") == "one"
    return f"dec/{sender}" if shared else f"dec/{sender}/{receiver}"


def _config(setup: JobSetup, role: int) -> dict[str, Any]:
    options, rig = setup.options, Rig("bare", "127.0.0.1", setup.port, setup.boards)
    config = (
        plant_session(rig)
        if role == PLANT
        else board_session(rig, role - 1, in_line(setup.boards).adjacency[role - 1])
    )
    unicast = config["transport"]["unicast"]
    if options.get("tuned"):
        set_runtime_threads()
    if not options.get("tuned") or options.get("lowlatency") is False:
        del unicast["lowlatency"], unicast["qos"]
    if options.get("link") == "unixsock-stream":
        for part in ("listen", "connect"):
            ports = [endpoint.rpartition(":")[2] for endpoint in config[part]["endpoints"]]
            path = f"unixsock-stream/{setup.folder}/zenoh"
            config[part]["endpoints"] = [f"{path}-{port}" for port in ports]
    return config


def _skip(_frame: bytes) -> None:
    """Send nothing, because the put to another partner reaches this one too."""


def _wait_for(publisher: zenoh.Publisher) -> None:
    """Wait until a publisher has its subscriber."""
    status: Any = publisher.matching_status  # The type stub wrongly declares a bool.
    while not status.matching:
        time.sleep(POLL_INTERVAL_S)
        status = publisher.matching_status


open_endpoint = BareZenoh

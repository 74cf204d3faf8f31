"""Relay between a wire-1 board on a private network and the robot.

The bridge is plant and neighbours to the board, and an ordinary board to the robot. It joins the
robot only once the board requests enrolment, so no neighbour sends before the board can receive.
Zenoh callbacks only enqueue; one thread translates, in order of arrival.

The bridge enrols as an external program, so that a neighbour's stall makes the plant repeat no
observation: the board might compute that tick twice. The bridge retransmits in its place.
"""

import sys
import time
from collections.abc import Callable
from contextlib import ExitStack
from functools import partial
from queue import Empty
from typing import Any

import zenoh

from decmesh.upgrade import wire1
from decmesh.upgrade.adapter import translation
from decmesh.upgrade.adapter.translation import BoardTranslation, old_key
from module_agent.firmware.config import BoardConfig
from module_agent.firmware.stalls import RetransmissionTimer
from module_agent.process.network import END, MATCHING, PLANT, REPLY, BoardNetwork, is_up, publisher
from protocol.process.receive_queue import ReceiveQueue
from protocol.process.stop_signals import restarted_when_stuck, uninterruptible
from protocol.process.streams import one_line
from protocol.wire import keys
from protocol.wire.enrolment import EnrolmentRequest, decode_reply, encode_enrolment
from protocol.wire.frames import ProtocolError, Reason, StallReport
from protocol.wire.timing import Timing

POLL_S = 0.1
ENROLMENT_TIMEOUT_S = 0.5
PENDING_MAX = 1024
"""Queued frames per key."""


class Bridge:
    """Joins the adapter's two networks, and serves as the inbox of its `BoardNetwork`."""

    def __init__(
        self, private: zenoh.Session, robot: zenoh.Config, config: BoardConfig, *, rig: str
    ) -> None:
        self.events = ReceiveQueue(lambda _sample: None, backlog_max=sys.maxsize)
        self._private, self._robot, self._config, self._rig = private, robot, config, rig
        self._translation = BoardTranslation(len(config.neighbours))
        self._connection = ExitStack()
        self._network: BoardNetwork | None = None
        self._request: EnrolmentRequest | None = None
        self._query: zenoh.Query | None = None
        self._plant_token = ExitStack()
        self._sent_s = 0.0
        self._retransmission = RetransmissionTimer()
        self._reported: set[Reason] = set()
        self._handlers: dict[int, Callable[[Any], None]] = {
            END: self._on_end,
            PLANT: self._on_plant,
            REPLY: self._on_reply,
            MATCHING: self._on_matching,
        }
        self._observation = publisher(private, old_key(keys.observation(rig, config.joint)))
        self._end = publisher(private, old_key(keys.end(rig)))
        self._links = [
            publisher(private, old_key(keys.link(rig, neighbour, config.joint)))
            for neighbour in config.neighbour_joints
        ]
        self._subscribe()

    def step(self) -> None:
        """Relay one event, waiting at most `POLL_S` for it."""
        self._retransmit_if_overdue()
        try:
            kind, content = self.events.get(POLL_S)
            (self._handlers[kind] if isinstance(kind, int) else kind)(content)
        except Empty:
            return
        except ProtocolError as error:
            if error.reason not in self._reported:
                self._reported.add(error.reason)
                print(f"dropping invalid frames: {one_line(str(error))}", file=sys.stderr)

    def close(self) -> None:
        """Leave the robot's network."""
        self._connection.close()

    def observation_handler(self) -> "zenoh.handlers.Callback[zenoh.Sample]":
        """Return the callback for the plant's observations."""
        return self._on_payload(
            lambda frame: self._observation.put(translation.downgrade_observation(frame))
        )

    def frame_handler(self, link: int) -> "zenoh.handlers.Callback[zenoh.Sample]":
        """Return the callback for a neighbour's frames."""
        return self._on_payload(
            lambda frame: self._links[link].put(self._translation.incoming_link(link, frame))
        )

    def clear(self) -> None:
        """Discard the output kept for retransmission."""
        self._translation.recent.clear()

    def _subscribe(self) -> None:
        rig, joint = self._rig, self._config.joint
        handlers: dict[str, Callable[[bytes], None]] = {
            keys.torque(rig, joint): self._on_torque,
            keys.fault(rig, joint): self._translation.add_fault,
            keys.stalled(rig, joint): self._on_stall,
            keys.report(rig, joint, Timing): self._on_timing,
        }
        if self._config.cadence is not None:
            handlers[keys.trace(rig, joint)] = self._on_trace
        for link, neighbour in enumerate(self._config.neighbour_joints):
            handlers[keys.link(rig, joint, neighbour)] = partial(self._translation.add_link, link)
        for key, handler in handlers.items():
            self._private.declare_subscriber(old_key(key), self._on_payload(handler))
        self._private.declare_queryable(keys.ENROL, self._queued(self._on_request))

    def _queued(self, handler: Callable[[Any], None]) -> "zenoh.handlers.Callback[Any]":
        def enqueue(content: Any) -> None:
            self.events.put_event(handler, (handler, content), limit=PENDING_MAX)

        return zenoh.handlers.Callback(uninterruptible(enqueue), indirect=False)

    def _on_payload(self, handler: Callable[[bytes], None]) -> "zenoh.handlers.Callback[Any]":
        return self._queued(lambda sample: handler(sample.payload.to_bytes()))

    @property
    def _joined(self) -> BoardNetwork:
        if self._network is None:
            raise ProtocolError(Reason.RUN, "frame sent before enrolment")
        return self._network

    def _on_request(self, query: zenoh.Query) -> None:
        request = translation.upgrade_request(query.payload.to_bytes() if query.payload else b"")
        if not all(map(is_up, [self._observation, *self._links])):
            return  # The board retries; by then its subscriptions have arrived.
        self._request, self._query = request, query
        if request.incarnation == 0:
            self.clear()
        if self._network is None or self._network.boot != request.boot:
            self.close()
            with restarted_when_stuck():
                session = self._connection.enter_context(zenoh.open(self._robot))
                self._network = BoardNetwork(
                    session, self, self._config, rig=self._rig, boot=request.boot, is_built_in=False
                )
        self._enrol()

    def _enrol(self) -> None:
        """Forward the latest request. A link is up only if both of its halves are."""
        assert self._request is not None
        links_up = sum(up << link for link, up in enumerate(self._joined.links_up()))
        request = self._request._replace(links_up=self._request.links_up & links_up)
        self._joined.request_enrolment(encode_enrolment(request), ENROLMENT_TIMEOUT_S)

    def _on_reply(self, reply: zenoh.Reply) -> None:
        if reply.ok is None or self._query is None or self._request is None:
            return
        decoded = decode_reply(reply.ok.payload.to_bytes())
        self._request = self._request._replace(incarnation=decoded.incarnation)
        self._query.reply(keys.ENROL, encode_enrolment(decoded._replace(version=wire1.OLD_VERSION)))
        self._query = None  # Releasing the query completes it.

    def _on_matching(self, _status: object) -> None:
        """Report a changed link and retransmit, since the board cannot see the change."""
        self._enrol()
        self._retransmit_links()
        if self._translation.recent:
            self._joined.send_to_plant(self._translation.recent[-1])

    def _retransmit_if_overdue(self) -> None:
        """Retransmit while a neighbour is behind in lockstep, because it may lack a frame."""
        is_due = self._retransmission.is_due(self._sent_s, time.monotonic())
        if is_due and self._config.cadence is None and self._translation.is_neighbour_behind():
            self._retransmit_links()

    def _retransmit_links(self) -> None:
        for actuation in self._translation.recent:
            self._joined.send_to_neighbours(actuation.links)

    def _on_plant(self, token: zenoh.Sample) -> None:
        if token.kind == zenoh.SampleKind.DELETE:
            self._plant_token.close()
        else:
            key = old_key(keys.plant_alive(self._rig))
            self._plant_token.enter_context(self._private.liveliness().declare_token(key))

    def _on_end(self, sample: zenoh.Sample) -> None:
        self._end.put(translation.downgrade_end(sample.payload.to_bytes()))

    def _on_torque(self, payload: bytes) -> None:
        self._joined.send(self._translation.complete_tick(payload))
        self._sent_s = time.monotonic()

    def _on_stall(self, payload: bytes) -> None:
        self._joined.report_stall(wire1.upgrade_version(StallReport, payload))

    def _on_timing(self, payload: bytes) -> None:
        for frame in self._translation.timing(payload):
            self._joined.report(Timing, frame)

    def _on_trace(self, payload: bytes) -> None:
        for frame in self._translation.trace(payload):
            self._joined.report_trace(frame)

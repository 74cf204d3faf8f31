"""A board's place on the network: what it declares, and where it leaves what comes.

What comes each tick is left by a function written in C: a Python function, called from a thread
that Python did not start, costs more than the tick. Observations go through `SimpleQueue.put`.
Frames of neighbours are looked up in a dictionary that gives each key that it has not seen, and so
each frame that comes, a reading of the clock: they are kept in order, with their times of arrival.
"""

import time
from collections import defaultdict
from collections.abc import Callable, Sequence
from typing import Any, Protocol

import zenoh

from module_agent.firmware.config import BoardConfig
from module_agent.firmware.firmware import Actuation, Firmware
from module_agent.firmware.timing import BoardTiming
from protocol.process.connections import Connections
from protocol.process.fingerprint import BOARD_FUNCTIONS, libm_fingerprint
from protocol.process.receive_queue import SAMPLES_MAX, ReceiveQueue
from protocol.wire import keys
from protocol.wire.frames import Report, reports_of
from protocol.wire.timing import Timing

END, PLANT, REPLY, MATCHING = range(4)
Event = tuple[int, Any]
"""A kind, and what the network brought of it."""


class Inbox(Protocol):
    """Where observations and link frames are left for the loop of a board."""

    events: ReceiveQueue
    """Everything else, each with its kind."""

    def observation_handler(self) -> "zenoh.handlers.Callback[zenoh.Sample]":
        """What leaves an observation."""
        ...

    def frame_handler(self, link: int) -> "zenoh.handlers.Callback[zenoh.Sample]":
        """What leaves a frame of a neighbour."""
        ...

    def forget(self) -> None:
        """Throw away what has come and was not looked at."""
        ...


BACKLOG_MAX = 256
"""Observations, or frames of a neighbour, that wait while a board hangs. It needs one of each."""


class LockstepInbox:
    """An inbox whose observations wake the loop; link frames wake nobody."""

    def __init__(self, links: int) -> None:
        self.events = ReceiveQueue(lambda _sample: 0, backlog_max=BACKLOG_MAX)
        """Observations as they come, everything else with its kind."""
        self.could_hear: Callable[[bytes], bool] = lambda _payload: False
        """Whether a neighbour's frame may be one that this board needs."""
        self.on_dropped: Callable[[int, int], None] = lambda _link, _count: None
        """Gets how many frames of a link were dropped."""
        self._frames = [
            (link, defaultdict[zenoh.Sample, int](time.monotonic_ns)) for link in range(links)
        ]
        """Of each neighbour. Without an observation they are no use."""

    def observation_handler(self) -> "zenoh.handlers.Callback[zenoh.Sample]":
        """What leaves an observation."""
        return zenoh.handlers.Callback(self.events.put, indirect=False)

    def frame_handler(self, link: int) -> "zenoh.handlers.Callback[zenoh.Sample]":
        """What leaves a frame of a neighbour, with its time of arrival."""
        _, frames = self._frames[link]
        return zenoh.handlers.Callback(frames.__getitem__, indirect=False)

    def hand_over(self, board: Firmware, timing: BoardTiming) -> None:
        """Let a board hear what neighbours have said since the last look, and note when it came."""
        for link, frames in self._frames:
            for sample in [*frames]:  # At one go: more may come at any time.
                arrived_ns = frames.pop(sample, None)
                if arrived_ns is not None:  # Else it was let go of meanwhile.
                    timing.arrived(link, board.hear(link, sample.payload.to_bytes()), arrived_ns)

    def relieve(self) -> bool:
        """Let go of what nobody could use, while the thread that thinks hangs; say if much."""
        much = self.events.relieve()
        for link, frames in self._frames:
            if len(frames) > BACKLOG_MAX:
                waiting = list(frames)
                useful = [one for one in waiting if self.could_hear(one.payload.to_bytes())]
                newest = set(useful[-SAMPLES_MAX:])
                for sample in waiting:
                    if sample not in newest:
                        frames.pop(sample, None)
                self.on_dropped(link, len(waiting) - len(newest))
                much = True
        return much

    def forget(self) -> None:
        """Throw away what has come and was not looked at."""
        while not self.events.empty():
            self.events.get()
        for _, frames in self._frames:
            frames.clear()


class BoardNetwork:
    """Publishers and subscribers of one board."""

    def __init__(
        self,
        session: zenoh.Session,
        inbox: Inbox,
        config: BoardConfig,
        *,
        rig: str,
        boot: int,
        datagram: bool = False,
    ) -> None:
        self.session = session
        self.connections: Connections | None = None
        """The session's TCP connections, if they are supervised."""
        self._attachment = f"{session.zid()} {config.module}".rstrip()
        self.boot = boot
        """Names this start of the firmware."""
        self.inbox = inbox
        self._neighbours = config.neighbour_joints
        fingerprint = "" if config.math.portable else libm_fingerprint(BOARD_FUNCTIONS)
        self._enrol_selector = zenoh.Selector(keys.enrol(config.joint), fingerprint)
        joint, alive = config.joint, session.liveliness()
        self._torque = publisher(session, keys.torque(rig, joint), datagram=datagram)
        self._stalled = publisher(session, keys.stalled(rig, joint))
        self._reports: dict[type, zenoh.Publisher] = {
            kind: publisher(session, keys.report(rig, joint, kind))
            for kind in reports_of(emulated=config.mcu is not None)
        }
        self._fault = publisher(session, keys.fault(rig, joint))
        tells = config.cadence is not None or config.foreign_links
        self._trace = publisher(session, keys.trace(rig, joint)) if tells else None
        self._links = [
            publisher(session, keys.link(rig, joint, neighbour), datagram=datagram)
            for neighbour in config.neighbour_joints
        ]
        self._puts = [(link, towards.put) for link, towards in enumerate(self._links)]
        self._declared = [
            session.declare_subscriber(keys.observation(rig, joint), inbox.observation_handler()),
            session.declare_subscriber(keys.end(rig), self._left(END)),
            *[
                session.declare_subscriber(
                    keys.link(rig, neighbour, joint), inbox.frame_handler(link)
                )
                for link, neighbour in enumerate(config.neighbour_joints)
            ],
            *[link.declare_matching_listener(self._left(MATCHING)) for link in self._links],
            alive.declare_subscriber(keys.plant_alive(rig), self._left(PLANT), history=True),
            alive.declare_token(keys.alive(rig, joint, self.boot)),
        ]

    def say(self, actuation: Actuation) -> None:
        """Send what a tick says."""
        # Neighbours first: with its torque in hand, the plant may unplug this board (S10, S16).
        for link, put in self._puts:
            put(actuation.links[link])
        for payload in actuation.faults:
            self._fault.put(payload)  # Before the torque, so that the tick is still open.
        self._torque.put(actuation.torque)

    def say_to_neighbours(self, payloads: Sequence[bytes]) -> None:
        """Send each neighbour its link frame."""
        for link, put in self._puts:
            put(payloads[link])

    def report_trace(self, payload: bytes | None) -> None:
        """Tell the plant what this board has gone through, if there is a frame."""
        if payload is not None:
            assert self._trace is not None, "built-in boards in lockstep need no trace"
            self._trace.put(payload)

    def report(self, kind: type[Report], payload: bytes) -> None:
        """Tell the plant what is for the recording alone."""
        self._reports[kind].put(payload)

    @property
    def records(self) -> bool:
        """Whether a plant wants to have reports of this board."""
        return is_up(self._reports[Timing])

    def report_stall(self, payload: bytes) -> None:
        """Tell the plant that a neighbour's frame is missing."""
        self._stalled.put(payload)

    def ask(self, request: bytes, timeout_s: float) -> None:
        """Send an enrolment request; the reply arrives as an event.

        The attachment tells the plant which connection to probe if another board claims the joint.
        A socket's board appends a space and its module.
        """
        self.session.get(
            self._enrol_selector,
            self._left(REPLY),
            payload=request,
            attachment=self._attachment,
            timeout=timeout_s,
        )

    @property
    def round_trip_s(self) -> float:
        """The round-trip time to the plant; 0 if unknown."""
        return 0.0 if self.connections is None else self.connections.round_trip_s

    def links_down(self) -> list[str]:
        """Neighbours that would not hear what is said to them."""
        links = zip(self._neighbours, self.links_up(), strict=True)
        return [joint for joint, up in links if not up]

    def links_up(self) -> list[bool]:
        """For each link, whether what is said on it is heard at the other end."""
        return [is_up(link) for link in self._links]

    def forget(self) -> None:
        """Throw away what has come and was not looked at."""
        self.inbox.forget()

    def _left(self, kind: int) -> "zenoh.handlers.Callback[Any]":
        leave = self.inbox.events.leave
        return zenoh.handlers.Callback(lambda content: leave(kind, (kind, content)), indirect=False)


def publisher(session: zenoh.Session, key: str, *, datagram: bool = False) -> zenoh.Publisher:
    """Declare a publisher that sends at once: reliably, or as datagrams that may be lost."""
    return session.declare_publisher(
        key,
        encoding=zenoh.Encoding.APPLICATION_OCTET_STREAM,
        express=True,
        priority=zenoh.Priority.REAL_TIME,
        congestion_control=(
            zenoh.CongestionControl.DROP if datagram else zenoh.CongestionControl.BLOCK
        ),
        reliability=zenoh.Reliability.BEST_EFFORT if datagram else zenoh.Reliability.RELIABLE,
    )


def is_up(link: zenoh.Publisher) -> bool:
    """Whether what is said on a link is heard at its other end."""
    untyped: Any = link  # The stub calls its status a bool; it is an object.
    return bool(untyped.matching_status.matching)

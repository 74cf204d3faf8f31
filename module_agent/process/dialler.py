"""Connects to one peer over datagrams, but only while packets pass in both directions.

A QUIC listener answers a packet of an unknown version with the versions that it supports (RFC 9000,
section 6). This probe leaves no state behind, so unlike a handshake it can be repeated throughout
an outage (`protocol.wire.datagrams`).
"""

import re
import socket
import threading
import time
from collections.abc import Callable
from contextlib import suppress

import zenoh

from protocol.process.addresses import DialError, addresses, name_problem
from protocol.process.connections import hold_udp_port
from protocol.process.stop_signals import uninterruptible
from protocol.process.streams import one_line
from protocol.wire.wiring import ProcessAddress

PROBE_EVERY_S = 0.1
PROBES = 20
"""Probes per socket and name lookup. An answer to any of them counts, however slow the link."""
_RESERVED_VERSION, _CONNECTION_ID = b"\x1a\x2a\x3a\x4a", b"\x08decmesh?"
PROBE = (b"\xc0" + _RESERVED_VERSION + 2 * _CONNECTION_ID).ljust(1200, b"\0")
"""A long header with both connection IDs. A server may ignore a shorter packet."""
BLOCKED_AFTER_S = 15.0
"""Longer than almost every handshake at 25 % loss, and well below QUIC's idle timeout."""
BLOCKED_PAUSE_S = 2.0
"""The pause after a blocked attempt has failed.

The listener may have accepted that attempt just as it expired, and is then blocked for another idle
timeout. An immediate retry would again expire at the moment when the listener is free, and so on.
"""
NO_ANSWER = "no answer over UDP"
_SOURCE_LINE = re.compile(r" at /\S+\.rs:\d+\.?")
"""Zenoh appends the place in its own source to each error."""


def is_listening(peer: ProcessAddress, probes: int = PROBES) -> bool:
    """Return whether a QUIC listener answers at the address that Zenoh would dial."""
    with suppress(OSError):
        family, (ip, _, *rest) = addresses(peer.host)[0]
        with socket.socket(family, socket.SOCK_DGRAM) as udp:
            udp.settimeout(PROBE_EVERY_S)
            udp.connect((ip, peer.port, *rest))
            for _ in range(probes):
                with suppress(TimeoutError):
                    udp.send(PROBE)
                    udp.recv(len(PROBE))
                    return True
    return False


class Dialler:
    """A thread that opens a new session whenever a peer is reachable but not connected.

    `connect` makes one attempt from a local `HOST:PORT`, and raises `zenoh.ZError` if it fails.
    `hand_over` gets each new session, and returns once the previous one is no longer in use.
    `on_blocked` is called if an attempt takes unusually long.
    """

    def __init__(
        self,
        peer: ProcessAddress,
        connect: Callable[[str], zenoh.Session],
        hand_over: Callable[[zenoh.Session], None],
        on_blocked: Callable[[], None],
    ) -> None:
        self._peer = peer
        self._connect = connect
        self._hand_over = hand_over
        self._on_blocked = on_blocked
        self._session: zenoh.Session | None = None
        self._port: socket.socket | None = None
        """Keeps the session's source port bound, which stops Zenoh from redialling."""
        self.error: DialError | None = DialError(NO_ANSWER)
        """The reason why the last attempt has failed; None if it has succeeded."""
        self._closed = threading.Event()
        threading.Thread(target=self._run, name="dialler", daemon=True).start()

    def close(self) -> None:
        """Stop dialling and close the connection."""
        self._closed.set()
        close_session(self._session)

    def _run(self) -> None:
        while not self._closed.is_set():
            if not is_listening(self._peer):
                self.error = DialError(name_problem(self._peer.host) or NO_ANSWER)
            elif not self._closed.is_set():
                try:
                    session, self.error = self._replace_session(), None
                    _wait_until_lost(session)
                except (zenoh.ZError, OSError) as error:
                    text = one_line(_SOURCE_LINE.sub("", str(error)))
                    self.error = DialError(text, in_handshake=isinstance(error, zenoh.ZError))
            self._closed.wait(PROBE_EVERY_S)

    def _replace_session(self) -> zenoh.Session:
        host, port = _free_source(self._peer)
        session = self._attempt(f"{host}:{port}")
        previous, previous_port = self._session, self._port
        self._session, self._port = session, hold_udp_port(port)
        self._hand_over(session)
        close_session(previous)
        if previous_port is not None:
            previous_port.close()
        return session

    def _attempt(self, source: str) -> zenoh.Session:
        started_s = time.monotonic()
        timer = threading.Timer(BLOCKED_AFTER_S, self._on_blocked)
        timer.start()
        try:
            return self._connect(source)
        except zenoh.ZError:
            if time.monotonic() - started_s > BLOCKED_AFTER_S:
                self._closed.wait(BLOCKED_PAUSE_S)
            raise
        finally:
            timer.cancel()


def _free_source(peer: ProcessAddress) -> tuple[str, int]:
    """Return the wildcard address of a peer's family, and an unused UDP port."""
    family, _ = addresses(peer.host)[0]
    with socket.socket(family, socket.SOCK_DGRAM) as udp:
        udp.bind(("", 0))
        host, port, *_ = udp.getsockname()
    return f"[{host}]" if family == socket.AF_INET6 else host, port


def _wait_until_lost(session: zenoh.Session) -> None:
    lost = threading.Event()

    def on_event(event: zenoh.TransportEvent) -> None:
        if event.kind == zenoh.SampleKind.DELETE:
            lost.set()

    callback = zenoh.handlers.Callback(uninterruptible(on_event), drop=lost.set, indirect=False)
    with session.info.declare_transport_events_listener(callback):
        if session.info.transports():
            lost.wait()


def close_session(session: zenoh.Session | None) -> None:
    """Close a session whose peers may be unreachable."""
    if session is not None:
        with suppress(zenoh.ZError):
            session.close()  # type: ignore[no-untyped-call]

"""Detection of a peer whose QUIC listener is blocked (`protocol.wire.datagrams`).

A blocked listener still answers a packet of an unknown QUIC version with the versions that it
supports (RFC 9000, section 6). That distinguishes it from a peer that is absent or unreachable.
"""

import socket
from collections.abc import Callable, Mapping

from protocol.process.addresses import addresses
from protocol.wire.wiring import ProcessAddress

BLOCKED_AFTER_S = 15.0
"""Longer than almost every handshake at 25 % loss, and well below QUIC's idle timeout."""
PROBE_EVERY_S = 2.0
PROBE_TIMEOUT_S = 0.3
PROBE_COPIES = 4
_RESERVED_VERSION, _CONNECTION_ID = b"\x1a\x2a\x3a\x4a", b"\x08decmesh?"
PROBE = (b"\xc0" + _RESERVED_VERSION + 2 * _CONNECTION_ID).ljust(1200, b"\0")
"""A long header with both connection IDs. A server may ignore a shorter packet."""


def is_listening(peer: ProcessAddress) -> bool:
    """Return whether a QUIC listener answers at an address. The probe starts no handshake."""
    try:
        family, address = addresses(peer.host)[0]
        with socket.socket(family, socket.SOCK_DGRAM) as probe:
            probe.settimeout(PROBE_TIMEOUT_S)
            probe.connect((address[0], peer.port, *address[2:]))
            for _ in range(PROBE_COPIES):
                probe.send(PROBE)
            probe.recv(len(PROBE))
    except OSError:
        return False
    return True


class ListenerWatch:
    """Tracks how long each unconnected peer has been listening."""

    def __init__(self, probe: Callable[[ProcessAddress], bool] = is_listening) -> None:
        self._probe = probe
        self._answered_s: dict[str, float] = {}
        """The time of each peer's first answer."""
        self._due_s: float | None = None

    def restart(self) -> None:
        """Forget all answers, because they may have come from an earlier process."""
        self._answered_s.clear()

    def blocked_peer(self, unconnected: Mapping[str, ProcessAddress], now_s: float) -> str | None:
        """Probe the peers if that is due, and return the name of one that is blocked."""
        self._answered_s = {
            name: at for name, at in self._answered_s.items() if name in unconnected
        }
        if self._due_s is None or not unconnected:
            self._due_s = now_s + PROBE_EVERY_S
        if now_s < self._due_s:
            return None
        self._due_s = now_s + PROBE_EVERY_S
        for name, peer in unconnected.items():
            if self._probe(peer):
                since_s = self._answered_s.setdefault(name, now_s)
                if now_s - since_s >= BLOCKED_AFTER_S:
                    return name
        return None

"""The datagram transport: one QUIC connection per cable, with a stream and datagrams.

Observations, torques and link frames travel as datagrams. A lost one is not retransmitted and
delays no later frame. Everything else uses the stream: Zenoh's handshake and declarations,
enrolment, faults, traces and the end of the run. Sessions therefore come up under loss. The stream
recovers within tens of milliseconds, because the periodic datagrams keep acknowledgements flowing.

Zenoh calls such a link `quic` with mutual TLS, and `udp` with `rel=1` without it.

Zenoh's QUIC listener completes one handshake at a time (eclipse-zenoh/zenoh#2719). If a client
abandons a handshake and its closing packet is lost, the listener is blocked until QUIC's idle
timeout. Zenoh's own redialling causes this in an outage. A board therefore dials only a peer that
has just answered a probe, and never abandons an attempt.

A long lease is no remedy: such a link is still silent 10 s after an outage of 10 s.
"""

from copy import deepcopy
from typing import Any

from protocol.wire.wiring import realtime_lease_ms, without_brackets

LOCATORS = {"tcp": "udp/{}?rel=1;mixed_rel=1", "tls": "quic/{}?mixed_rel=1"}
"""The replacement for each stream protocol."""
LEASE_MS = 1000
"""UDP has no connection reset, so this is also the time to detect a killed process.

A longer lease would prolong outages: QUIC doubles the interval of its retransmissions, so a
connection that survives an outage can stay silent for as long again. It would also keep a board
from dialling a killed neighbour's replacement.
"""
KEEP_ALIVE_EVERY_MS = 50
"""Keep-alives can be lost, and on an idle link they drive QUIC's loss detection."""
HANDSHAKE_MS = 4000
"""QUIC retransmits its first packet after 1 s and again after 3 s."""
QUEUED_HANDSHAKE_MS = 120_000
"""An attempt then ends only by QUIC's idle timeout of 30 s, when the listener discards it too."""
DAY_MS = 86_400_000
QUEUED_FRAMES = 16
"""Zenoh's maximum. With its default of 2, a busy host drops frames before they are sent."""


def with_datagrams(session: dict[str, Any], *, keeps_stream: bool) -> dict[str, Any]:
    """Convert a Zenoh configuration, including its credentials, to the datagram transport.

    With `keeps_stream`, the process also listens on TCP or TLS, as the plant does for clients.
    """
    config = deepcopy(session)
    listen, connect = config["listen"], config["connect"]
    kept = listen["endpoints"] if keeps_stream else []
    listen["endpoints"] = [*kept, *map(_datagram_endpoint, listen["endpoints"])]
    connect["endpoints"] = [*map(_dialled_endpoint, connect["endpoints"])]
    unicast, link = config["transport"]["unicast"], config["transport"]["link"]
    unicast["lowlatency"] = False  # That mode has one link per peer and no datagrams.
    unicast["open_timeout"] = unicast["accept_timeout"] = HANDSHAKE_MS
    link["protocols"] = [*link["protocols"], "quic" if "tls" in link else "udp"]
    lease_ms = realtime_lease_ms(LEASE_MS)
    link["tx"] |= {"lease": lease_ms, "keep_alive": lease_ms // KEEP_ALIVE_EVERY_MS}
    link["tx"]["queue"] = {
        "size": {"data": QUEUED_FRAMES},
        "congestion_control": {"block": {"wait_before_close": 1000 * lease_ms}},
    }
    return config


def with_single_attempt(session: dict[str, Any], endpoint: str, source: str) -> dict[str, Any]:
    """Convert a datagram configuration to one that dials a peer once, when the session opens.

    `endpoint` is the peer's stream endpoint. Zenoh redials a lost connection at once, whatever its
    settings. That fails without sending a packet while `source`, the local `HOST:PORT`, is still
    bound, and the next retry is a day later.
    """
    config = deepcopy(session)
    config["listen"]["endpoints"] = []
    config["connect"] = {
        "endpoints": [f"{_dialled_endpoint(endpoint)}#bind={source}"],
        "timeout_ms": 0,
        "exit_on_failure": True,
        "retry": {"period_init_ms": DAY_MS, "period_max_ms": DAY_MS},
    }
    config["transport"]["unicast"]["open_timeout"] = QUEUED_HANDSHAKE_MS
    return config


def _dialled_endpoint(endpoint: str) -> str:
    return _datagram_endpoint(without_brackets(endpoint))


def _datagram_endpoint(endpoint: str) -> str:
    protocol, _, address = endpoint.partition("/")
    return LOCATORS[protocol].format(address)

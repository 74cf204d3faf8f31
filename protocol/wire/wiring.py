"""Wiring: who listens where, who dials whom, and the Zenoh configuration that makes it so.

Peers do not relay, so the list of endpoints to dial *is* the wiring of the robot: a board has a
cable to the plant and one to each mechanical neighbour, and hears nobody else. One side of each
pair dials (zenoh issue 2806): a board dials neighbours of lower index, and every board the plant.
"""

import os
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from protocol.robot.scenario import BoardAddress, Scenario, Security

LEASE_LOCKSTEP_MS = 3_600_000
"""A stopped process keeps its place; a killed one shows in milliseconds all the same."""
LEASE_REALTIME_MS = 400
"""A stopped process has lost its place when it has been silent for so long (S7)."""

HANDSHAKE_TIMEOUT_MS = 10_000
"""Mutual TLS takes four round trips. A timeout late in the handshake can also leave Zenoh with a
connection that it never reads. `process.connections` handles the drawbacks of a long timeout."""

SPARE_SESSIONS_PLANT = 16
SPARE_SESSIONS_BOARD = 4

RUNTIME_THREADS = (
    "(rx:(worker_threads:2),net:(handover:rx),acc:(handover:rx),app:(handover:rx),tx:(handover:rx))"
)
"""Two transport threads instead of five: a fifth less time per tick, and 10 MB less memory.

One would be as fast, but where it waits for a lock while a link is set up, whoever holds the lock
may need another (zenoh-c issue 1308).
"""


BESIDE_THE_PLANT = BoardAddress()


class ProcessAddress(NamedTuple):
    """Where one process of a robot lives on the network."""

    host: str
    """What others dial."""
    port: int
    listens_on: str
    """The host again, or what stands for it on the process's own machine."""
    transport: str = "tcp"
    """As Zenoh calls it: tcp or tls."""

    @property
    def endpoint(self) -> str:
        """What others dial, for Zenoh."""
        return _endpoint(self.transport, self.host, self.port)

    @property
    def own_endpoint(self) -> str:
        """What the process listens on, for Zenoh."""
        return _endpoint(self.transport, self.listens_on, self.port)


class Rig(NamedTuple):
    """Where one robot lives on the network; process 0 is the plant, process 1 + i is board i.

    Unless they have addresses of their own, all live at one host: the plant on the base port, and
    board i on base + 1 + i.
    """

    name: str
    host: str
    base_port: int
    boards: int
    lease_ms: int = LEASE_LOCKSTEP_MS
    listens_on: str | None = None
    """What the plant listens on, if not its host."""
    own_addresses: Mapping[int, BoardAddress] = {}
    """Of processes that do not live beside the plant."""
    security: Security = Security.OPEN
    """Who may take part."""
    keys: str | None = None
    """Folder with the certificates that this machine needs, if it needs any."""
    datagram: bool = False
    """Whether periodic frames travel as datagrams (`protocol.wire.datagrams`)."""

    def address(self, process: int) -> ProcessAddress:
        """Where a process lives."""
        own = self.own_addresses.get(process, BESIDE_THE_PLANT)
        beside = self.host if self.listens_on is None else self.listens_on
        host = own.host or self.host
        listens_on = own.listen or own.host or beside
        transport = "tls" if self.security is Security.MTLS else "tcp"
        return ProcessAddress(host, own.port or self.base_port + process, listens_on, transport)

    def endpoint(self, process: int) -> str:
        """What others dial a process at."""
        return self.address(process).endpoint


def rig_of(scenario: Scenario) -> Rig:
    """Where the robot of a scenario lives."""
    rig = scenario.rig
    lease_ms = LEASE_LOCKSTEP_MS if scenario.realtime is None else LEASE_REALTIME_MS
    own = {1 + scenario.joints.index(joint): one for joint, one in rig.addresses.items()}
    boards = len(scenario.boards)
    return Rig(
        rig.name,
        rig.host,
        rig.base_port,
        boards,
        lease_ms,
        listens_on=rig.listen,
        own_addresses=own,
        security=rig.security,
        keys=rig.keys,
        datagram=rig.transport == "datagram",
    )


def plant_session(rig: Rig) -> dict[str, Any]:
    """Zenoh configuration of the plant: it listens, boards dial in."""
    return _config(
        listen=[rig.address(0).own_endpoint],
        dial=[],
        sessions_max=rig.boards + SPARE_SESSIONS_PLANT,
        lease_ms=rig.lease_ms,
    )


def board_session(
    rig: Rig, board: int, near: Sequence[int], *, listens: bool = True
) -> dict[str, Any]:
    """Zenoh configuration of one board: it dials the plant and its neighbours of lower index."""
    return _config(
        listen=[rig.address(1 + board).own_endpoint] if listens else [],
        dial=[rig.endpoint(0), *_lower(rig, board, near)],
        sessions_max=len(near) + 1 + SPARE_SESSIONS_BOARD,
        lease_ms=rig.lease_ms,
    )


def elector_session(rig: Rig, board: int, near: Sequence[int]) -> dict[str, Any]:
    """Zenoh configuration of a board without a plant: it dials its neighbours of lower index."""
    return _config(
        listen=[rig.address(1 + board).own_endpoint],
        dial=_lower(rig, board, near),
        sessions_max=len(near) + SPARE_SESSIONS_BOARD,
        lease_ms=rig.lease_ms,
    )


def terminal_session(rig: Rig) -> dict[str, Any]:
    """Zenoh configuration of whoever asks the plant something: it dials, nobody dials it."""
    return _config(listen=[], dial=[rig.endpoint(0)], sessions_max=1, lease_ms=rig.lease_ms)


def set_runtime_threads() -> None:
    """Choose how many threads Zenoh starts; must come before its first session.

    Only for a process that is all ours: it holds for every session, and one without `lowlatency`,
    such as a router's, can lock itself up with these.
    """
    os.environ.setdefault("ZENOH_RUNTIME", RUNTIME_THREADS)


def _endpoint(transport: str, host: str, port: int) -> str:
    if ":" in host and not host.startswith("["):
        host = f"[{host}]"  # An IPv6 address.
    return f"{transport}/{host}:{port}"


def _lower(rig: Rig, board: int, near: Sequence[int]) -> list[str]:
    return [rig.endpoint(1 + other) for other in near if other < board]


def _config(
    *, listen: list[str], dial: list[str], sessions_max: int, lease_ms: int
) -> dict[str, Any]:
    return {
        "mode": "peer",
        "listen": {"endpoints": listen, "exit_on_failure": True},
        "connect": {
            "endpoints": dial,
            "timeout_ms": -1,
            "exit_on_failure": False,
            "retry": {"period_init_ms": 50, "period_max_ms": 200, "period_increase_factor": 1.5},
        },
        "scouting": {
            "delay": 0,
            "multicast": {"enabled": False},
            "gossip": {"enabled": False},
        },
        "queries_default_timeout": 500,
        "low_pass_filter": [
            {
                "id": "mtu",
                "messages": ["put"],
                "flows": ["ingress", "egress"],
                "key_exprs": ["dec/**"],
                "size_limit": 256,
            }
        ],
        "transport": {
            "unicast": {
                "open_timeout": HANDSHAKE_TIMEOUT_MS,
                "accept_timeout": HANDSHAKE_TIMEOUT_MS,
                "max_links": 1,
                "max_sessions": sessions_max,
                "lowlatency": True,
                "qos": {"enabled": False},
            },
            "link": {
                "protocols": ["tcp", "unixsock-stream"],
                "tx": {
                    "lease": lease_ms,
                    "keep_alive": 4,
                    "batch_size": 2048,
                    "queue": {"congestion_control": {"block": {"wait_before_close": 50_000}}},
                },
                "rx": {"max_message_size": 4096},
            },
            "shared_memory": {"enabled": False},
        },
    }

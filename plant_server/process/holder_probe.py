"""Probes the board that holds a joint when another board claims it (S2).

The plant never takes a joint away here. It only resets a connection whose host is unreachable.
If that was the holder's, its token disappears as if the process had died, and the claimant's next
request is accepted.
"""

import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from protocol.process.connections import PROBE_EVERY_S, SILENT_S, Connection, abort

PROBE_S = PROBE_EVERY_S + 0.5
"""The holder gets this long after a claim, in case the network has only just recovered."""
CONFIRM_S = 0.3
"""A holder's token disappears shortly after its connection; a rejection waits for that."""
UNDECIDED_S = 2.0 * SILENT_S
CLAIM_LAPSES_S = 2.0
"""A claimant repeats its request every 100 ms."""
CLAIMS_MAX = 1024
SCAN_VALID_S = 0.05
"""A scan of the connections is reused for this long, so a flood of claims stays cheap."""


class Peer(NamedTuple):
    """A process that is connected to the plant."""

    session: str | None
    """Its Zenoh ID, if known."""
    certificate: str | None
    """The name in its certificate, with mutual TLS."""
    connection: Connection | None
    """None if it is closing, or cannot be inspected on this system."""


@dataclass(slots=True)
class _Claim:
    since_s: float
    repeated_s: float
    answering_since_s: float | None = None


class Holders:
    """The sessions that hold the joints, and the claims against them."""

    def __init__(
        self,
        peers: Callable[[], Sequence[Peer]],
        reset: Callable[[Connection], None] = abort,
    ) -> None:
        self._peers = peers
        self._reset = reset
        self._sessions: dict[str, str | None] = {}
        self._claims: dict[tuple[str, int], _Claim] = {}
        """By joint and boot, least recently repeated first."""
        self._scanned: tuple[float, Sequence[Peer]] = -math.inf, ()

    def enrolled(self, joint: str, session: str | None) -> None:
        """Note the session of a joint's holder; None if the board does not name it."""
        self._sessions[joint] = session

    def defends(self, joint: str, boot: int, now_s: float) -> bool:
        """Probe a joint's holder. Return True to reject the claim, False to leave it unanswered."""
        claim = self._claims.pop((joint, boot), None)
        if claim is None or now_s - claim.repeated_s > CLAIM_LAPSES_S:
            claim = _Claim(now_s, now_s)
        claim.repeated_s = now_s
        self._claims[joint, boot] = claim
        if len(self._claims) > CLAIMS_MAX:
            del self._claims[next(iter(self._claims))]
        if now_s - self._scanned[0] >= SCAN_VALID_S:
            self._scanned = now_s, self._peers()
        scanned_s, peers = self._scanned
        age_s = now_s - claim.since_s
        connections = [peer.connection for peer in self._candidates(joint, peers)]
        inspectable = [connection for connection in connections if connection is not None]
        if age_s >= PROBE_S:
            for connection in inspectable:
                if connection.unreachable:
                    self._reset(connection)
        if not inspectable:
            return age_s >= PROBE_S
        if len(inspectable) < len(connections) or any(
            scanned_s - connection.silent_s < claim.since_s for connection in inspectable
        ):
            claim.answering_since_s = None
            return age_s >= UNDECIDED_S
        if claim.answering_since_s is None:
            claim.answering_since_s = now_s
        return now_s - claim.answering_since_s >= CONFIRM_S

    def contested(self, joint: str, now_s: float) -> bool:
        """Return whether another board has claimed a joint recently."""
        claims = (claim for (claimed, _), claim in self._claims.items() if claimed == joint)
        return any(
            now_s - claim.repeated_s <= CLAIM_LAPSES_S and now_s - claim.since_s < UNDECIDED_S
            for claim in claims
        )

    def released(self, joint: str) -> None:
        """Forget a holder that has gone, so that its successor is probed afresh."""
        self._sessions.pop(joint, None)
        self._claims = {key: claim for key, claim in self._claims.items() if key[0] != joint}

    def _candidates(self, joint: str, peers: Sequence[Peer]) -> list[Peer]:
        """Return the peers that may be a joint's holder."""
        peers = [peer for peer in peers if peer.certificate in (None, joint)]
        holders = {session: held for held, session in self._sessions.items() if session}
        exact = [peer for peer in peers if holders.get(peer.session or "") == joint]
        return exact or [peer for peer in peers if peer.session not in holders]

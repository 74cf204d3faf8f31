"""Copies of body data, which a robot with spare links carries in `LinkFrame.copies`.

A copy is a packed record, so a board forwards it without decoding its values. Each link that is not
a bridge has a detour in each direction, and a frame holds at most one copy per detour and one
backfill. The copies of a spare link have no values; they show that its ends are still connected.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from functools import lru_cache
from itertools import pairwise
from struct import Struct, pack, unpack_from
from typing import NamedTuple

from protocol.robot.network import Link, Network, Route, cables
from protocol.wire.errors import ProtocolError, Reason
from protocol.wire.link_frame import (
    BODY_VALUES,
    COPIES_BYTES_MAX,
    MAGNITUDE_MAX,
    NO_EPOCH,
    NO_TICK,
    LinkFrame,
)

DETOURS_MAX = 32
"""The most detours that can start at, pass or end at one board."""
FELT, BACKFILL = 1, 2
"""The flags of a copy. A backfill is a second sample for the parent."""
DOWNWARD_VALUES = BODY_VALUES.stop - BODY_VALUES.start
UPWARD_VALUES = 3
"""The orientation, its rate, and `mass_kg`, which can hold a pause request."""
_HEADER = Struct("<4B3i")
_VALUE_BYTES = 8


class CopyHeader(NamedTuple):
    """The start of a copy. The boards and the ticks are those of the original frame."""

    sender: int
    receiver: int
    values: int
    """The number of body values that follow. The remaining ones are 0."""
    flags: int
    tick: int
    heard_tick: int
    sample_tick: int


class Detour(NamedTuple):
    """One board's routing entry for the detour of a directed link."""

    sender: int
    receiver: int
    next_board: int
    """The neighbour that gets the copy, or the board itself if it is the receiver."""


def pack_copy(link: Link, frame: LinkFrame, flags: int = 0) -> bytes:
    """Encode the body data of a frame on a directed link."""
    count = 0 if frame.sample_tick == NO_TICK else _value_count(link)
    ticks = frame.tick, frame.body_heard_tick, frame.sample_tick
    header = _HEADER.pack(*link, count, flags | frame.felt, *ticks)
    values = frame[BODY_VALUES.start : BODY_VALUES.start + count]
    return header + pack(f"<{count}d", *values)


def split_copies(copies: bytes) -> Iterator[tuple[CopyHeader, bytes]]:
    """Yield each copy's header and all its bytes. Raises `ProtocolError` at a malformed one."""
    start = 0
    while start < len(copies):
        if start + _HEADER.size > len(copies):
            raise ProtocolError(Reason.MALFORMED, f"truncated copy at byte {start}")
        header = CopyHeader._make(_HEADER.unpack_from(copies, start))
        end = start + _copy_bytes(header.values)
        if end > len(copies) or header.values > DOWNWARD_VALUES or header.flags > FELT | BACKFILL:
            raise ProtocolError(Reason.MALFORMED, f"invalid copy at byte {start}")
        yield header, copies[start:end]
        start = end


def unpack_copy(header: CopyHeader, copy: bytes) -> LinkFrame | None:
    """Return a copy as a frame without identity and vote, or None if a value is out of range."""
    values = unpack_from(f"<{header.values}d", copy, _HEADER.size)
    head = 0, 0, header.tick, header.heard_tick, NO_EPOCH, 0, 0.0, 0
    padded = values + (0.0,) * (DOWNWARD_VALUES - header.values)
    frame = LinkFrame(*head, header.sample_tick, header.flags & FELT, *padded)
    in_range = frame.mass_kg >= 0.0 and all(abs(value) <= MAGNITUDE_MAX for value in values)
    return frame if in_range else None


def detours_of(network: Network, board: int) -> tuple[Detour, ...]:
    """Return a board's routing table, sorted by link."""
    if not network.spare_links:
        return ()
    return tuple(
        Detour(*link, (*route, board)[route.index(board) + 1])
        for link, route in _routes(network).items()
        if board in route
    )


def copies_bytes(network: Network, *, backfill: bool = False) -> Counter[Link]:
    """Return the size of `copies` on each directed link: without faults, or with a backfill."""
    sizes: Counter[Link] = Counter()
    for link, route in _routes(network).items():
        size = _copy_bytes(_value_count(link) if link in network.detours else 0)
        sizes.update(dict.fromkeys(pairwise(route), size))
    if backfill and network.spare_links:
        downward = [(high, low) for low, high in cables(network.structure.adjacency)]
        hops = [hop for link in downward for hop in pairwise(network.detours.get(link, ()))]
        sizes.update(dict.fromkeys(downward + hops, _copy_bytes(DOWNWARD_VALUES)))
    return sizes


def capacity_problem(network: Network, joints: Sequence[str]) -> str | None:
    """Return the reason why the boards cannot forward the copies of a network, if any."""
    for (sender, receiver), size in copies_bytes(network, backfill=True).most_common(1):
        if size > COPIES_BYTES_MAX:
            return (
                f"network.spare_links: the frames from {joints[sender]} to {joints[receiver]} would"
                f" carry {size} bytes of copies, above the limit of {COPIES_BYTES_MAX}; use several"
                " shorter rings"
            )
    on_routes = Counter(board for route in _routes(network).values() for board in route)
    for board, count in on_routes.most_common(1):
        if count > DETOURS_MAX:
            return (
                f"network.spare_links: {joints[board]} is on {count} detours, above the limit of"
                f" {DETOURS_MAX}; use shorter rings"
            )
    return None


@lru_cache(maxsize=16)
def _routes(network: Network) -> dict[Link, Route]:
    """Return the detours of the body links and of the spare links."""
    spares = [ends for link in network.spare_links for ends in (link, link[::-1])]
    links = sorted([*network.detours, *spares])
    return {link: route for link in links if (route := network.detour(link))}


def _value_count(link: Link) -> int:
    sender, receiver = link
    return DOWNWARD_VALUES if receiver < sender else UPWARD_VALUES


def _copy_bytes(values: int) -> int:
    return _HEADER.size + _VALUE_BYTES * values

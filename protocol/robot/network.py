"""The network of a robot with spare links: detours, bridges and distances after a fault.

    body        ankle - knee - hip
    spare link  ankle - hip
    detour      (ankle, hip, knee) for the body link from the ankle to the knee

Votes use every link. Body data follows the body's links, and also each link's detour. The link
between the ankles of two legs carries neither, so it is not part of this graph.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from functools import cached_property, lru_cache

from protocol.robot.structure import Adjacency, Structure, all_pairs

Link = tuple[int, int]
"""Two board indices: ascending for a cable, or (sender, receiver) for one direction."""
Route = tuple[int, ...]
"""The boards on a path, including both ends."""
MESH_BOARDS_MAX = 64
"""Limit for a robot with spare links. The cost of `hops_after_fault` is cubic in the boards."""


@dataclass(frozen=True)
class Network:
    """The cables of one robot: the body's links and the spare links."""

    structure: Structure
    spare_links: tuple[Link, ...] = ()

    @cached_property
    def adjacency(self) -> Adjacency:
        """Neighbour indices of each board, ascending."""
        return with_links(self.structure.adjacency, self.spare_links)

    @cached_property
    def detours(self) -> dict[Link, Route]:
        """For each directed body link, the shortest route that avoids it. A bridge has none.

        Both directions use the same boards.
        """
        links = all_pairs(self.structure.adjacency) if self.spare_links else ()
        return {link: route for link in links if (route := self.detour(link))}

    @cached_property
    def bridges(self) -> tuple[Link, ...]:
        """The cables whose loss splits the network."""
        return tuple(link for link in cables(self.structure.adjacency) if link not in self.detours)

    @cached_property
    def hops(self) -> int:
        """Diameter of the intact network."""
        return diameter(self.adjacency) if self.spare_links else self.structure.diameter

    @cached_property
    def hops_after_fault(self) -> int:
        """Largest diameter of a connected part, with at most one cut or one unplugged board."""
        if not self.spare_links:
            return self.hops
        return max(map(diameter, self.after_faults()))

    def after_faults(self) -> Iterator[Adjacency]:
        """Yield the intact network, then that without each cable and without each board."""
        faults = [[link] for link in cables(self.adjacency)]
        faults += [[(i, other) for other in others] for i, others in enumerate(self.adjacency)]
        return (without_links(self.adjacency, lost) for lost in ([], *faults))

    def detour(self, link: Link) -> Route | None:
        """Return the shortest route that avoids a directed link; None for a bridge."""
        route = routes_from(without_links(self.adjacency, [link]), min(link)).get(max(link))
        return route if route is None or link[0] < link[1] else route[::-1]


@lru_cache(maxsize=16)
def network_of(structure: Structure, spare_links: tuple[Link, ...]) -> Network:
    """Return a shared `Network`, so that variants of a scenario do not repeat its searches."""
    return Network(structure, spare_links)


def cables(adjacency: Adjacency) -> tuple[Link, ...]:
    """Return each link once, with the lower index first."""
    return tuple((low, high) for low, high in all_pairs(adjacency) if low < high)


def with_links(adjacency: Adjacency, links: Iterable[Link]) -> Adjacency:
    """Return the adjacency with more links, in both directions."""
    extended = list(adjacency)
    for link in links:
        for board, other in (link, link[::-1]):
            extended[board] = tuple(sorted({*extended[board], other}))
    return tuple(extended)


def without_links(adjacency: Adjacency, links: Iterable[Link]) -> Adjacency:
    """Return the adjacency without some links, in both directions."""
    reduced = list(adjacency)
    for link in links:
        for board, other in (link, link[::-1]):
            reduced[board] = tuple(i for i in reduced[board] if i != other)
    return tuple(reduced)


def routes_from(adjacency: Adjacency | Mapping[int, list[int]], source: int) -> dict[int, Route]:
    """Return a shortest route to each reachable board. Ties go to the lower indices."""
    routes: dict[int, Route] = {source: (source,)}
    queue = [source]
    for board in queue:
        for other in adjacency[board]:
            if other not in routes:
                routes[other] = (*routes[board], other)
                queue.append(other)
    return routes


def reached_among(boards: set[int], sources: set[int], links: Iterable[Link]) -> set[int]:
    """Return the boards that a source reaches over directed links, if no other board relays."""
    origin = -1  # It stands for all sources, so that one search suffices.
    receivers: dict[int, list[int]] = {board: [] for board in boards | sources}
    for sender, receiver in links:
        if sender in receivers and receiver in boards:
            receivers[sender].append(receiver)
    return routes_from({**receivers, origin: [*sources]}, origin).keys() & boards


def diameter(adjacency: Adjacency) -> int:
    """Return the most hops between two boards that can reach each other."""
    sources = range(len(adjacency))
    return max(max(map(len, routes_from(adjacency, i).values())) for i in sources) - 1

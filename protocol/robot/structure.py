"""Structure: which link each joint stands on, and so which boards have a cable between them.

    parents   (GROUND, 0, 1)           ankle, knee and hip, one on the other
    near      ((1,), (0, 2), (1,))     of each board, the one below and those above

Rule: a board comes after the one whose link it stands on. So whoever goes through them in order has
been at the link below, and in the opposite order at all links above.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache, cached_property
from typing import Any

GROUND = -1
"""The parent of the joint on the ground."""
NEIGHBOURS_MAX = 4
"""What a board is told of so many, in the longest observation, fits into a frame."""
Near = tuple[tuple[int, ...], ...]
"""Of each board, its neighbours, ascending."""


@dataclass(frozen=True)
class Structure:
    """Of one body."""

    parents: tuple[int, ...]
    """Of each joint, the link that it stands on, which has the number of its own joint."""
    sockets: frozenset[int] = frozenset()
    """Joints that exist only while a module is attached. They come last and carry no joints."""

    @cached_property
    def children(self) -> Near:
        """Of each link, the joints that stand on it."""
        found: list[list[int]] = [[] for _ in self.parents]
        for joint, parent in enumerate(self.parents):
            if parent != GROUND:
                found[parent].append(joint)
        return tuple(map(tuple, found))

    @cached_property
    def near(self) -> Near:
        """Of each board, the one below it and then those above."""
        below = [() if parent == GROUND else (parent,) for parent in self.parents]
        return tuple(a + b for a, b in zip(below, self.children, strict=True))

    @cached_property
    def heights(self) -> tuple[int, ...]:
        """Of each joint, how many hops it is to the farthest one above it."""
        found = [0] * len(self.parents)
        for joint in range(len(found) - 1, 0, -1):
            parent = self.parents[joint]
            found[parent] = max(found[parent], found[joint] + 1)
        return tuple(found)

    @cached_property
    def diameter(self) -> int:
        """Hops between the two boards that are farthest apart."""
        widest = 0
        for above in self.children:
            longest = sorted(self.heights[child] + 1 for child in above)[-2:]
            widest = max(widest, sum(longest))
        return widest

    @cached_property
    def is_line(self) -> bool:
        """Whether one joint stands on the other."""
        return self.parents == in_line(len(self.parents)).parents

    def in_space(self, joints: Sequence[Any]) -> list[Any]:
        """Angles of links in space from those of joints, or rates, or arrays of them."""
        found: list[Any] = []
        for parent, joint in zip(self.parents, joints, strict=True):
            found.append(joint if parent == GROUND else found[parent] + joint)
        return found

    def between(self, links: Sequence[float]) -> list[float]:
        """Angles of joints from those of links in space: the inverse of `in_space`."""
        return [
            link if parent == GROUND else link - links[parent]
            for parent, link in zip(self.parents, links, strict=True)
        ]

    def gathered(self, links: Sequence[float]) -> list[float]:
        """Of each joint, the sum over all links that it carries."""
        found = list(links)
        for joint in range(len(found) - 1, 0, -1):
            if self.parents[joint] != GROUND:
                found[self.parents[joint]] += found[joint]
        return found

    def above(self, links: Sequence[float]) -> list[float]:
        """Of each link, the sum over all that stands on it."""
        found = [0.0] * len(self.parents)
        for parent, carried in zip(self.parents, self.gathered(links), strict=True):
            if parent != GROUND:
                found[parent] += carried
        return found

    def way_down(self, joint: int) -> list[int]:
        """The joints between a link and the ground, its own first."""
        found = [joint]
        while (joint := self.parents[joint]) != GROUND:
            found.append(joint)
        return found

    @cached_property
    def trunk(self) -> int:
        """The highest link that carries all that is above it: where the body branches, or ends."""
        link = 0
        while len(above := set(self.children[link]) - self.sockets) == 1:
            (link,) = above
        return link

    def lines(self) -> list[list[int]]:
        """The links as lines that can be drawn, each from the link, or the ground, it stands on."""
        found: list[list[int]] = []
        for joint, parent in enumerate(self.parents):
            line = next((line for line in found if line[-1] == parent), None)
            if line is None:
                found.append([parent, joint])
            else:
                line.append(joint)
        return found

    def carried(self, joint: int) -> list[int]:
        """The links that a joint carries, its own first."""
        found = {joint}
        for other in range(joint + 1, len(self.parents)):
            if self.parents[other] in found:
                found.add(other)
        return sorted(found)

    def within(self, hops: int) -> Near:
        """Of each board, those that are at most so many joints away, ascending."""
        found = []
        for board in range(len(self.parents)):
            reached = {board}
            for _ in range(min(hops, len(self.parents))):
                reached |= {other for one in reached for other in self.near[one]}
            found.append(tuple(sorted(reached - {board})))
        return tuple(found)


def all_pairs(near: Near) -> tuple[tuple[int, int], ...]:
    """Every directed link, as sender and receiver."""
    return tuple((sender, receiver) for sender, others in enumerate(near) for receiver in others)


@cache
def in_line(boards: int) -> Structure:
    """One joint on the other."""
    return Structure(tuple(range(GROUND, boards - 1)))

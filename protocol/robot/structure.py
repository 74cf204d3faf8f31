"""The body's tree of joints and segments, which also defines the cables between boards.

    parents     (GROUND, 0, 1)           ankle, knee and hip in a chain
    adjacency   ((1,), (0, 2), (1,))     each board's parent, then its children

Joint i, its board and the segment above it share the index i. A parent precedes its children, so
ascending order visits a segment before those that it carries, and descending order after them.

A planar body has one root. With two legs, each leg and each holder has its own (`biped`).
"""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache, cached_property
from typing import Any

GROUND = -1
"""The parent of a root: a joint that no board's segment carries."""
NEIGHBOURS_MAX = 4
"""The largest roster with which the longest observation still fits into a frame."""
Adjacency = tuple[tuple[int, ...], ...]
"""Neighbour indices of each board, ascending."""


@dataclass(frozen=True)
class Structure:
    """The tree of one body."""

    parents: tuple[int, ...]
    """Index of the segment on which each joint is mounted."""
    sockets: frozenset[int] = frozenset()
    """Joints that exist only while a module is attached. They come last and carry no joints."""

    @cached_property
    def children(self) -> Adjacency:
        """The joints mounted on each segment."""
        children: list[list[int]] = [[] for _ in self.parents]
        for joint, parent in enumerate(self.parents):
            if parent != GROUND:
                children[parent].append(joint)
        return tuple(map(tuple, children))

    @cached_property
    def adjacency(self) -> Adjacency:
        """Neighbour indices of each board: its parent, then its children."""
        below = [() if parent == GROUND else (parent,) for parent in self.parents]
        return tuple(a + b for a, b in zip(below, self.children, strict=True))

    @cached_property
    def heights(self) -> tuple[int, ...]:
        """Number of hops from each joint to the farthest joint above it."""
        heights = [0] * len(self.parents)
        for joint in range(len(heights) - 1, 0, -1):
            if (parent := self.parents[joint]) != GROUND:
                heights[parent] = max(heights[parent], heights[joint] + 1)
        return tuple(heights)

    @cached_property
    def diameter(self) -> int:
        """Number of hops between the two boards that are farthest apart."""
        diameter = 0
        for children in self.children:
            longest = sorted(self.heights[child] + 1 for child in children)[-2:]
            diameter = max(diameter, sum(longest))
        return diameter

    @cached_property
    def is_line(self) -> bool:
        """Whether the body is a chain without branches."""
        return self.parents == in_line(len(self.parents)).parents

    def in_space(self, joints: Sequence[Any]) -> list[Any]:
        """Convert joint angles to segment angles in space. Also works on rates and arrays."""
        segments: list[Any] = []
        for parent, joint in zip(self.parents, joints, strict=True):
            segments.append(joint if parent == GROUND else segments[parent] + joint)
        return segments

    def joint_angles(self, segments: Sequence[float]) -> list[float]:
        """Convert segment angles in space to joint angles; the inverse of `in_space`."""
        return [
            segment if parent == GROUND else segment - segments[parent]
            for parent, segment in zip(self.parents, segments, strict=True)
        ]

    def subtree_sums(self, values: Sequence[float]) -> list[float]:
        """Sum a per-segment value over all segments that each joint carries."""
        sums = list(values)
        for joint in range(len(sums) - 1, 0, -1):
            if self.parents[joint] != GROUND:
                sums[self.parents[joint]] += sums[joint]
        return sums

    def sums_above(self, values: Sequence[float]) -> list[float]:
        """Sum a per-segment value over the segments above each segment, excluding itself."""
        sums = [0.0] * len(self.parents)
        for parent, carried in zip(self.parents, self.subtree_sums(values), strict=True):
            if parent != GROUND:
                sums[parent] += carried
        return sums

    def path_to_ground(self, joint: int) -> list[int]:
        """Return the joints on the path from a joint to the ground, starting with that joint."""
        path = [joint]
        while (joint := self.parents[joint]) != GROUND:
            path.append(joint)
        return path

    @cached_property
    def trunk(self) -> int:
        """The highest segment below all branches: the first that branches, or the last."""
        segment = 0
        while len(above := set(self.children[segment]) - self.sockets) == 1:
            (segment,) = above
        return segment

    def lines(self) -> list[list[int]]:
        """Split the tree into polylines for drawing, each starting at its parent or the ground."""
        lines: list[list[int]] = []
        for joint, parent in enumerate(self.parents):
            line = next((line for line in lines if line[-1] == parent), None)
            if line is None:
                lines.append([parent, joint])
            else:
                line.append(joint)
        return lines

    def carried(self, joint: int) -> list[int]:
        """Return the segments that a joint carries, starting with its own."""
        segments, unvisited = [], [joint]
        while unvisited:
            segments.append(unvisited.pop())
            unvisited += self.children[segments[-1]]
        return sorted(segments)

    def within(self, hops: int) -> Adjacency:
        """Return for each board the other boards at most `hops` joints away, ascending."""
        adjacency = []
        for board in range(len(self.parents)):
            reached = {board}
            for _ in range(min(hops, len(self.parents))):
                reached |= {neighbour for source in reached for neighbour in self.adjacency[source]}
            adjacency.append(tuple(sorted(reached - {board})))
        return tuple(adjacency)


def all_pairs(adjacency: Adjacency) -> tuple[tuple[int, int], ...]:
    """Return every directed link as (sender, receiver)."""
    return tuple(
        (sender, receiver) for sender, neighbours in enumerate(adjacency) for receiver in neighbours
    )


@cache
def in_line(boards: int) -> Structure:
    """Return the structure of a chain without branches."""
    return Structure(tuple(range(GROUND, boards - 1)))

"""The cables of a robot, by the names of its joints."""

from typing import NamedTuple, Self

from protocol.robot.scenario import Scenario

Cable = tuple[str, str]
URGENCY_MAX_DEG = 4.0


class Network(NamedTuple):
    """The boards from the ground up, and their cables. Each cable starts at its lower board."""

    joints: list[str]
    tree: list[Cable]
    spares: list[Cable]

    @classmethod
    def of(cls, scenario: Scenario) -> Self:
        """Return the network of a planar robot, without its sockets."""
        joints, parents = scenario.joints[: len(scenario.built_in)], scenario.structure.parents
        tree = [(joints[parents[board]], joints[board]) for board in scenario.built_in[1:]]
        spares = [(joints[min(link)], joints[max(link)]) for link in scenario.spare_links]
        return cls(joints, tree, spares)

    @property
    def cables(self) -> list[Cable]:
        """All cables."""
        return self.tree + self.spares

    @property
    def diameter(self) -> int:
        """The most hops between two boards."""
        return max(max(self.hops(joint).values()) for joint in self.joints)

    @property
    def dispensable(self) -> list[str]:
        """The boards without which the others are still a connected majority."""
        found = []
        for joint in self.joints:
            others = [each for each in self.joints if each != joint]
            if 1 < len(others) == len(self.hops(others[0], without=joint)):
                found.append(joint)
        return found

    @property
    def references_deg(self) -> dict[str, float]:
        """Urgencies that put the top board first, and its rival as far from it as possible."""
        top = self.joints[-1]
        rival = max(self.joints, key=self.hops(top).__getitem__)
        order = [*(joint for joint in self.joints if joint not in (rival, top)), rival, top]
        step_deg = URGENCY_MAX_DEG / len(order)
        return {joint: round(step_deg * (order.index(joint) + 1), 1) for joint in self.joints}

    def hops(self, start: str, without: str | None = None) -> dict[str, int]:
        """Return the distance of each board that `start` can reach."""
        arcs = [arc for cable in self.cables for arc in (cable, cable[::-1]) if arc[1] != without]
        found = {start: 0}
        for distance in range(len(self.joints)):
            found = {end: distance + 1 for near, end in arcs if found.get(near) == distance} | found
        return found

    def with_board(self, joint: str) -> Self:
        """Add a board at the top. A ring stays a ring."""
        top = self.joints[-1]
        spares = [(lower, joint if upper == top else upper) for lower, upper in self.spares]
        return type(self)([*self.joints, joint], [*self.tree, (top, joint)], spares)

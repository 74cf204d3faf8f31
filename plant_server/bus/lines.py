"""The lines of a robot's bus: the groups of links whose frames compete for one medium.

Rule 1: `bus.per` gives the whole robot, each limb or each cable a line. A limb ends where the body
        branches. A socket extends the limb that ends at it, and is otherwise a limb of its own.
Rule 2: a spare link always has its own line, because a bus cannot form a loop.
Rule 3: on a full-duplex bus, each direction of a cable is a line.
"""

from collections.abc import Iterable
from typing import NamedTuple

from plant_server.bus.scheduler import Link
from protocol.robot.scenario import Scenario
from protocol.robot.structure import GROUND, Structure

ROBOT = "robot"
"""The name of the line that connects the whole robot."""


class BusLine(NamedTuple):
    """One medium, which carries one frame at a time."""

    name: str
    """`robot`, a limb (`ankle to hip`), a cable (`ankle-knee`) or a direction (`ankle → knee`)."""
    links: tuple[Link, ...]
    """In order of priority."""
    senders: tuple[int, ...]
    """The boards that can transmit on it, ascending."""


def bus_lines(scenario: Scenario, links: Iterable[Link]) -> tuple[BusLine, ...]:
    """Group links, which are in order of priority, into lines."""
    assert scenario.bus is not None
    joints, links = scenario.joints, list(links)
    if scenario.bus.is_full_duplex:
        return tuple(BusLine(f"{joints[a]} → {joints[b]}", ((a, b),), (a,)) for a, b in links)
    has_common_line = scenario.bus.scope == "robot"
    groups: dict[Link | None, list[Link]] = {None: []} if has_common_line else {}
    for link in sorted(links, key=sorted):
        groups.setdefault(_first_cable(scenario, (min(link), max(link))), []).append(link)
    priority = {link: place for place, link in enumerate(links)}
    return tuple(
        _line(scenario, tuple(sorted(group, key=priority.__getitem__)), is_common=first is None)
        for first, group in groups.items()
    )


def _first_cable(scenario: Scenario, cable: Link) -> Link | None:
    """Return the lowest cable of a cable's line; None for the line of the whole robot."""
    assert scenario.bus is not None
    if scenario.bus.scope == "cable" or cable in scenario.spare_links:
        return cable
    if scenario.bus.scope == "robot":
        return None
    body, (low, high) = scenario.structure, cable
    while _continues_limb(body, low, high):
        low, high = body.parents[low], low
    return low, high


def _continues_limb(body: Structure, low: int, high: int) -> bool:
    """Return whether a cable belongs to the same limb as the cable below it."""
    children = body.children[low]
    permanent = tuple(child for child in children if child not in body.sockets)
    return body.parents[low] != GROUND and (permanent or children) == (high,)


def _line(scenario: Scenario, links: tuple[Link, ...], *, is_common: bool) -> BusLine:
    if is_common:
        return BusLine(ROBOT, links, tuple(range(len(scenario.boards))))
    first, *between, last = boards = tuple(sorted({sender for sender, _ in links}))
    limb = f"{scenario.joints[first]} to {scenario.joints[last]}"
    return BusLine(limb if between else scenario.link_name((first, last)), links, boards)

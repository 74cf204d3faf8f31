"""Hunts for planted bugs: which seed finds each, and by which law."""

from typing import NamedTuple

from tests.sim.campaign import find
from tests.sim.mutants import buses, driving, elections, links, plants, quorums, samples
from tests.sim.mutants.mutant import Bug
from tests.sim.plans import has_bus, has_quorum

BUGS = {
    **{
        spoil.__name__: Bug(spoil.__name__, spoil_board=spoil)
        for part in (elections, samples, driving, links)
        for spoil in part.ALL
    },
    **{spoil.__name__: Bug(spoil.__name__, spoil_plant=spoil) for spoil in plants.ALL},
    **{spoil.__name__: Bug(spoil.__name__, spoil, quorum=True) for spoil in quorums.ALL},
    **{spoil.__name__: Bug(spoil.__name__, spoil, bus=True) for spoil in buses.ALL},
}
"""By name."""
FOUND_WITHIN = 300
"""So many seeds, from 0, find each of them."""


class Caught(NamedTuple):
    """What became of a planted bug."""

    name: str
    seed: int | None
    """None: nothing was found."""
    law: str
    """What broke."""


def catch(name: str) -> Caught:
    """Play seeds from 0 until one finds the bug; never raises."""
    for seed in range(FOUND_WITHIN):
        if has_quorum(seed) != BUGS[name].quorum or (BUGS[name].bus and not has_bus(seed)):
            continue
        found = find(seed, BUGS[name])
        if found.broken:
            return Caught(name, seed, found.law)
    return Caught(name, None, "")

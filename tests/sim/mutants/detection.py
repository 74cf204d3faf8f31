"""Searches for the seed and the invariant that detect each mutant."""

from typing import NamedTuple

from tests.sim.campaign import find
from tests.sim.mutants import buses, driving, elections, links, plants, quorums, samples
from tests.sim.mutants.mutant import Bug
from tests.sim.plans import has_bus, has_quorum

BUGS = {
    **{
        mutate.__name__: Bug(mutate.__name__, spoil_board=mutate)
        for module in (elections, samples, driving, links)
        for mutate in module.ALL
    },
    **{mutate.__name__: Bug(mutate.__name__, spoil_plant=mutate) for mutate in plants.ALL},
    **{mutate.__name__: Bug(mutate.__name__, mutate, quorum=True) for mutate in quorums.ALL},
    **{mutate.__name__: Bug(mutate.__name__, mutate, bus=True) for mutate in buses.ALL},
}
"""All mutants by name."""
FOUND_WITHIN = 300
"""Each mutant is detected by a seed below this number."""


class Caught(NamedTuple):
    """The result of searching for one mutant."""

    name: str
    seed: int | None
    """The detecting seed, or None if there is none."""
    law: str
    """The name of the violated invariant."""


def catch(name: str) -> Caught:
    """Run seeds from 0 until one detects the mutant. Never raises."""
    for seed in range(FOUND_WITHIN):
        if has_quorum(seed) != BUGS[name].quorum or (BUGS[name].bus and not has_bus(seed)):
            continue
        result = find(seed, BUGS[name])
        if result.broken:
            return Caught(name, seed, result.law)
    return Caught(name, None, "")

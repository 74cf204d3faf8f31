"""Searches for the seed and the invariant that detect each mutant."""

from typing import NamedTuple

from tests.sim.campaign import run_seed
from tests.sim.mutants import buses, driving, elections, links, plants, quorums, samples
from tests.sim.mutants.mutant import Mutant
from tests.sim.plans import has_bus, has_quorum

MUTANTS = {
    **{
        mutate.__name__: Mutant(mutate.__name__, mutate_board=mutate)
        for module in (elections, samples, driving, links)
        for mutate in module.ALL
    },
    **{mutate.__name__: Mutant(mutate.__name__, mutate_plant=mutate) for mutate in plants.ALL},
    **{mutate.__name__: Mutant(mutate.__name__, mutate, quorum=True) for mutate in quorums.ALL},
    **{mutate.__name__: Mutant(mutate.__name__, mutate, bus=True) for mutate in buses.ALL},
}
"""All mutants by name."""
DETECTED_WITHIN = 300
"""Each mutant is detected by a seed below this number."""


class Detection(NamedTuple):
    """The result of searching for one mutant."""

    name: str
    seed: int | None
    """The detecting seed, or None if there is none."""
    invariant_name: str
    """The name of the violated invariant."""


def detect(name: str) -> Detection:
    """Run seeds from 0 until one detects the mutant. Never raises."""
    for seed in range(DETECTED_WITHIN):
        if has_quorum(seed) != MUTANTS[name].quorum or (MUTANTS[name].bus and not has_bus(seed)):
            continue
        result = run_seed(seed, MUTANTS[name])
        if result.violation:
            return Detection(name, seed, result.invariant_name)
    return Detection(name, None, "")

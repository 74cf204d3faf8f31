"""Detours, bridges and distances against brute force. DECMESH_NETWORK_SEEDS sets the seeds."""

import os
import random
from itertools import combinations, pairwise, permutations

import numpy as np
import pytest

from protocol.robot.network import Link, Network, reached_among
from protocol.robot.structure import GROUND, Structure


def _distances(boards: int, links: set[Link]) -> dict[Link, int]:
    """Try every sequence of distinct boards, the shortest first."""
    arcs, found = links | {link[::-1] for link in links}, dict[Link, int]()
    for size in range(1, boards + 1):
        for path in permutations(range(boards), size):
            if arcs.issuperset(pairwise(path)):
                found.setdefault((path[0], path[-1]), size - 1)
    return found


@pytest.mark.parametrize("seed", range(int(os.environ.get("DECMESH_NETWORK_SEEDS", "40"))))
def test_a_random_network_agrees_with_brute_force(seed: int) -> None:
    draw = random.Random(seed)
    boards = draw.randint(3, 6)
    parents = (GROUND, *(draw.randrange(i) for i in range(1, boards)))
    body = {(parents[i], i) for i in range(1, boards)}
    free = sorted(set(combinations(range(boards), 2)) - body)
    spares = tuple(sorted(draw.sample(free, draw.randint(0, min(4, len(free))))))
    network, links = Network(Structure(parents), spares), body | set(spares)

    intact = _distances(boards, links)
    cut = {link: _distances(boards, links - {link}) for link in links}
    unplugged = [_distances(boards, {e for e in links if i not in e}) for i in range(boards)]
    assert network.hops == max(intact.values())
    cases = intact, *cut.values(), *unplugged
    assert network.hops_after_fault == max(max(case.values()) for case in cases)
    assert set(network.bridges) == {link for link in links if link not in cut[link]}
    for link in body - set(network.bridges):
        route = network.detours[link]
        assert (route[0], route[-1], len(route) - 1) == (*link, cut[link][link])
        assert {(min(hop), max(hop)) for hop in pairwise(route)} <= links - {link}
        assert network.detours[link[::-1]] == route[::-1]


def test_reached_boards_match_the_transitive_closure():
    for rng in map(random.Random, range(200)):
        order = rng.sample(range(7), 7)
        sources, boards = order[: rng.randrange(3)], order[3:]
        links = [(a, b) for a in order for b in order if a != b and rng.random() < 0.25]
        hop = np.eye(7, dtype=bool)
        for sender, receiver in links:
            hop[sender, receiver] = receiver in boards
        closure = np.linalg.matrix_power(hop, 7)
        expected = {board for board in boards if closure[sources, board].any()}
        assert reached_among({*boards}, {*sources}, links) == expected

"""The families of networks that consensus is measured on: who hears whom in them."""

import numpy as np
import pytest
from scipy.sparse import csr_array
from scipy.sparse.csgraph import connected_components

from decmesh.studies.consensus.draws import draws, link_roots, uniform
from decmesh.studies.consensus.graphs import GRAPHS, Topology, arc_table
from protocol.robot.random_hash import draw

SIZES = (2, 3, 4, 7, 20, 61)
RANDOM = ("random", "small-world")


def near(graph: str, boards: int, seed: int) -> tuple[tuple[int, ...], ...]:
    """Of each board, whom it hears."""
    table = arc_table(Topology(graph, boards, seed))
    return tuple(
        tuple(table.speakers[table.listeners == board].tolist()) for board in range(boards)
    )


def test_arrays_draw_what_boards_draw() -> None:
    senders, receivers, ticks = (np.array(some) for some in ([0, 7, 9999], [1, 7, 3], [5, -1, 0]))
    for seed in (0, 1, 2**63 + 5):
        found = draws(link_roots(seed, senders, receivers), ticks, 4).tolist()
        expected = [
            draw(seed, *each, 4)
            for each in zip(senders.tolist(), receivers.tolist(), ticks.tolist(), strict=True)
        ]
        assert found == expected
        shares = uniform(link_roots(seed, senders, receivers), ticks, 4)
        assert shares.tolist() == [(bits >> 11) * 2.0**-53 for bits in expected]


@pytest.mark.parametrize("graph", GRAPHS)
@pytest.mark.parametrize("boards", SIZES)
def test_links_go_both_ways_and_reach_everybody(graph: str, boards: int) -> None:
    table = arc_table(Topology(graph, boards, 3))
    arcs = csr_array((np.ones(len(table.speakers)), (table.speakers, table.listeners)))
    assert arcs.shape == (boards, boards)
    assert arcs.max() == 1.0, "none is there twice"
    assert arcs.diagonal().sum() == 0.0, "nobody hears itself"
    assert abs(arcs - arcs.T).max() == 0.0
    assert connected_components(arcs)[0] == 1


def test_they_have_the_links_that_they_are_named_after() -> None:
    assert near("line", 4, 1) == ((1,), (0, 2), (1, 3), (2,))
    assert near("ring", 4, 1) == ((1, 3), (0, 2), (1, 3), (0, 2))
    assert near("tree", 6, 1) == ((1, 2), (0, 3, 4), (0, 5), (1,), (1,), (2,))
    small_world = near("small-world", 40, 1)
    assert all({(i + n) % 40 for n in (-2, -1, 1, 2)} <= {*small_world[i]} for i in range(40))


def test_only_the_random_ones_depend_on_the_seed() -> None:
    for graph in GRAPHS:
        drawn = {near(graph, 30, seed) for seed in range(5)}
        assert len(drawn) == (5 if graph in RANDOM else 1)


@pytest.mark.parametrize(
    ("graph", "least", "mean"), [("random", 49, 97), ("small-world", 100, 110)]
)
def test_how_many_links_a_random_network_of_50_has(graph: str, least: int, mean: int) -> None:
    """Some of those that are drawn are there already, or go from a board to itself."""
    links = [len(arc_table(Topology(graph, 50, seed)).speakers) / 2 for seed in range(40)]
    assert min(links) >= least
    assert abs(np.mean(links) - mean) < 3

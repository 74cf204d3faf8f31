"""Network diameters, checked against a direct max-plus matrix product."""

import random

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from scipy.stats import binom

from decmesh.studies.consensus import diameter
from decmesh.studies.consensus.case import ConsensusCase
from decmesh.studies.consensus.diameter import (
    MISS_PROBABILITY_MAX,
    find_unreachable,
    rounds_needed,
    rounds_to_observe,
)
from decmesh.studies.consensus.graphs import GRAPHS, Arc, Topology, arc_table
from decmesh.studies.consensus.network import EpochBatch, run_batch
from decmesh.tabular.columns import Floats

pytestmark = pytest.mark.sampling


def tropical_rounds(topology: Topology) -> int | None:
    """Return the number of matrices after which their max-plus product has no minus infinity."""
    table = arc_table(topology)
    product: Floats = np.full((topology.boards, topology.boards), -np.inf)
    np.fill_diagonal(product, 0.0)
    for rounds in range(1, topology.boards * len(table.present) + 1):
        present = table.in_round(rounds)
        matrix = np.full_like(product, -np.inf)
        np.fill_diagonal(matrix, 0.0)
        matrix[table.receivers[present], table.senders[present]] = 0.0
        product = (matrix[:, :, None] + product[None, :, :]).max(axis=1)
        if np.isfinite(product).all():
            return rounds
    return None


@pytest.mark.parametrize("graph", GRAPHS)
@pytest.mark.parametrize("boards", [2, 3, 4, 7, 20, 61])
def test_diameter_matches_the_max_plus_product(graph: str, boards: int) -> None:
    topology = Topology(graph, boards, 3)
    assert rounds_needed(topology) == tropical_rounds(topology)
    assert find_unreachable(topology) is None


@st.composite
def networks(draw: st.DrawFn) -> Topology:
    """Generate arbitrary arcs, each permanent or scheduled within up to three rounds."""
    boards = draw(st.integers(2, 8))
    pairs = [(a, b) for a in range(boards) for b in range(boards) if a != b]
    chosen = draw(st.lists(st.sampled_from(pairs), unique=True, min_size=1))
    rounds = st.sampled_from([(), (), (1,), (2,), (1, 3)])
    return Topology("any", boards, arcs=tuple(Arc(a, b, draw(rounds)) for a, b in chosen))


@given(networks())
@settings(max_examples=300, deadline=None, derandomize=True)
def test_diameter_matches_the_max_plus_product_for_directed_scheduled_arcs(
    topology: Topology,
) -> None:
    """If the product never becomes finite, a source and its unreachable boards are reported."""
    missing = find_unreachable(topology)
    needed = tropical_rounds(topology)
    if missing is None:
        assert rounds_needed(topology) == needed
        return
    assert needed is None
    source, boards = missing
    arcs = {arc[:2] for arc in topology.arcs}
    reached, before = {source}, set[int]()
    while reached != before:
        before = set(reached)
        reached |= {receiver for sender, receiver in arcs if sender in reached}
    assert {*boards.tolist()} == {*range(topology.boards)} - reached != set()


def test_estimate_for_large_networks_is_close_to_the_exact_diameter(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """In a random graph the searches give weak bounds, and are at most two rounds short."""
    for seed in range(5):
        topology = Topology("random", 300, 100 + seed)
        exact = rounds_needed(topology)
        with monkeypatch.context() as patch:
            patch.setattr(diameter, "SWEPT_BOARDS_MAX", 100)
            assert exact - 2 <= rounds_needed.__wrapped__(topology) <= exact


@pytest.mark.parametrize("boards", [2, 3, 50, 1000])
@pytest.mark.parametrize("loss", [0.0, 0.1, 0.5, 0.9])
def test_an_epoch_is_observed_until_agreement_is_almost_certain(boards: int, loss: float) -> None:
    """The rounds cover the diameter, and SciPy's binomial tail confirms the bound."""
    for graph in ("line", "tree"):
        topology = Topology(graph, boards)
        hops = rounds_needed(topology)
        rounds = rounds_to_observe(topology, loss)
        assert rounds >= hops
        assert boards * binom.cdf(hops - 1, rounds, 1.0 - loss) <= MISS_PROBABILITY_MAX
        assert rounds_to_observe(topology, 0.0) == hops


def flooded_rounds(topology):
    """Flood all values round by round, with a set of sources per board as the bits of a number."""
    period = max(max(arc.rounds, default=1) for arc in topology.arcs)
    known, rounds = [1 << board for board in range(topology.boards)], 0
    everything = (1 << topology.boards) - 1
    while any(bits != everything for bits in known):
        sent = known.copy()
        for sender, receiver, present in topology.arcs:
            if not present or rounds % period + 1 in present:
                known[receiver] |= sent[sender]
        rounds += 1
    return rounds


def scheduled_network(rng, boards, shape, period):
    """Return a tree, line, ring or one-way ring with a few more arcs and a random schedule."""
    pairs = {(i, rng.randrange(i) if shape == "tree" else i - 1) for i in range(1, boards)}
    pairs |= {(0, boards - 1)} if "ring" in shape else set()
    pairs |= set() if shape == "one-way ring" else {pair[::-1] for pair in pairs}
    pairs |= {tuple(rng.sample(range(boards), 2)) for _ in range(rng.choice([0, 0, 5]))}
    counts = [0, 1, 1, 1, min(2, period)]
    arcs = (
        Arc(*pair, tuple(rng.sample(range(1, period + 1), rng.choice(counts))))
        for pair in sorted(pairs)
    )
    return Topology("any", boards, arcs=tuple(arcs))


@pytest.mark.parametrize("swept_rounds_max", [0, 10**9])
@pytest.mark.parametrize("shape", ["tree", "line", "ring", "one-way ring"])
def test_both_methods_match_a_flood(monkeypatch, shape, swept_rounds_max):
    """Few searches leave many boards to the method. With a schedule, the size limit is ignored."""
    monkeypatch.setattr(diameter, "SWEPT_ROUNDS_MAX", swept_rounds_max)
    monkeypatch.setattr(diameter, "SEARCHED_PLACES_MAX", 1000)
    for seed in range(30):
        rng = random.Random(seed)
        topology = scheduled_network(rng, rng.randint(2, 90), shape, rng.choice([1, 2, 3, 11]))
        limit = 1 if arc_table(topology).is_scheduled else 100
        monkeypatch.setattr(diameter, "SWEPT_BOARDS_MAX", limit)
        monkeypatch.setattr(diameter, "SEARCHES_MAX", rng.choice([1, 3, 20]))
        assert rounds_needed.__wrapped__(topology) == flooded_rounds(topology), seed


@pytest.mark.slow
@pytest.mark.parametrize("boards", [10_000, 10_001])
def test_large_scheduled_networks_agree_within_their_exact_diameter(boards):
    topology = scheduled_network(random.Random(boards), boards, "tree", 2)
    needed = rounds_needed(topology)
    assert needed == flooded_rounds(topology)
    case = ConsensusCase(topology, 0.0, needed, 3, 1, needed, rounds_to_observe(topology, 0.0))
    for epoch in run_batch(EpochBatch(case, 0, 3)).epochs:
        assert epoch.enabled == 1
        assert epoch.agreed_round <= needed

"""The vectorised network matches boards that exchange frames, and agrees with theory."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from decmesh.studies.consensus.case import ConsensusCase, Epoch
from decmesh.studies.consensus.diameter import find_unreachable, rounds_needed, rounds_to_observe
from decmesh.studies.consensus.flood import Flood
from decmesh.studies.consensus.graphs import GRAPHS, Arc, Topology, arc_table
from decmesh.studies.consensus.network import (
    EpochBatch,
    elector_configs,
    run_batch,
    split_into_batches,
)
from decmesh.studies.consensus.run import by_case, grid
from decmesh.studies.consensus.theory import (
    PLACES,
    compare_with_theory,
    theory_applies,
)
from module_agent.firmware.controller import Candidate, Round
from module_agent.firmware.election.elector import Elector, urgency
from module_agent.firmware.election.max_consensus import MaxConsensus
from module_agent.firmware.links.link_model import LinkModel
from protocol.robot.events import PERFECT

EPOCHS = 4


def case(
    graph: str, boards: int, loss: float, *, rounds: int | None = None, epochs: int = EPOCHS
) -> ConsensusCase:
    (single,) = grid(
        graphs=[graph], boards=[boards], losses=[loss], rounds=rounds, epochs=epochs, seed=9
    )
    return single


def with_frames(network_case: ConsensusCase) -> list[Epoch]:
    """Run a case with boards that encode, decode and validate each other's frames."""
    boards = [Elector(config, run_id=0x8000_0001) for config in elector_configs(network_case)]
    epochs = []
    for tick in range(network_case.epochs * network_case.period_ticks):
        assert all(board.missing_link() is None for board in boards)
        for sender, payloads in [(board, board.tick()) for board in boards]:
            for other, payload in zip(sender.config.neighbours, payloads, strict=True):
                link = boards[other].config.neighbours.index(sender.config.index)
                boards[other].receive(link, payload)
        ballots = [ballot for board in boards if (ballot := board.ballot()) is not None]
        if ballots:
            largest = max((ballot.urgency, board) for board, ballot in enumerate(ballots))
            agreed = all(ballot.best == largest for ballot in ballots)
            learned = max(ballot.learned_round for ballot in ballots)
            elected = sum(ballot.elected for ballot in ballots)
            epochs.append(
                Epoch(tick // network_case.period_ticks, learned if agreed else None, elected)
            )
    return epochs


@given(
    st.sampled_from(GRAPHS),
    st.integers(2, 9),
    st.sampled_from([0.0, 0.1, 0.6]),
    st.none() | st.integers(1, 6),
)
@settings(max_examples=60, deadline=None, derandomize=True)
def test_vectorised_epochs_match_boards_that_exchange_frames(
    graph: str, boards: int, loss: float, rounds: int | None
) -> None:
    """Simulating only the active arcs, without frames, gives the same epochs."""
    network_case = case(graph, boards, loss, rounds=rounds)
    assert run_batch(EpochBatch(network_case, 0, EPOCHS)).epochs == with_frames(network_case)


@st.composite
def schedules(draw: st.DrawFn) -> Topology:
    """Generate an arbitrary directed network whose arcs change from round to round."""
    boards = draw(st.integers(2, 6))
    pairs = [(a, b) for a in range(boards) for b in range(boards) if a != b]
    chosen = draw(st.lists(st.sampled_from(pairs), unique=True, min_size=boards))
    rounds = st.lists(st.integers(1, 3), unique=True, max_size=3).map(sorted).map(tuple)
    return Topology("any", boards, arcs=tuple(Arc(a, b, draw(rounds)) for a, b in chosen))


@given(schedules(), st.sampled_from([0.0, 0.2]))
@settings(max_examples=60, deadline=None, derandomize=True)
def test_vectorised_epochs_match_boards_on_directed_scheduled_arcs(
    topology: Topology, loss: float
) -> None:
    """An absent arc is a cut link for the boards. Without loss, all agree within the diameter."""
    if find_unreachable(topology) is not None:
        return
    needed = rounds_needed(topology)
    observed = rounds_to_observe(topology, loss)
    network_case = ConsensusCase(topology, loss, needed, EPOCHS, 5, needed, observed)
    epochs = run_batch(EpochBatch(network_case, 0, EPOCHS)).epochs
    assert epochs == with_frames(network_case)
    if loss == 0.0:
        assert all(epoch.agreed_round and epoch.agreed_round <= needed for epoch in epochs)
        assert {epoch.enabled for epoch in epochs} == {1}


@pytest.mark.parametrize("graph", GRAPHS)
@pytest.mark.parametrize("boards", [17, 200])
def test_vectorised_state_matches_the_firmware_after_every_round(graph: str, boards: int) -> None:
    """The reference is `MaxConsensus` with `LinkModel`, on all arcs and with the same draws."""
    network_case = case(graph, boards, 0.3)
    table = arc_table(network_case.topology)
    number = 3
    flood = Flood(
        table,
        seed=network_case.seed,
        loss=0.3,
        epochs=range(1, 5),
        period_ticks=network_case.period_ticks,
    )
    rules = [MaxConsensus(config) for config in elector_configs(network_case)]
    faults = PERFECT._replace(loss=0.3)
    links = [
        (
            sender,
            receiver,
            LinkModel(seed=9, sender=sender, receiver=receiver, initial_faults=faults),
        )
        for sender, receiver in zip(table.senders.tolist(), table.receivers.tolist(), strict=True)
    ]
    first_tick = number * network_case.period_ticks
    inboxes: list[list[Candidate]] = [[] for _ in rules]
    ranked = sorted(
        Candidate(urgency(network_case.seed, board, number), board) for board in range(boards)
    )
    for round_ in range(12):
        if round_:
            flood.step()
            sent = [board.best for board in rules]
            inboxes = [[] for _ in rules]
            for sender, receiver, model in links:
                if model.delivery(first_tick + round_ - 1).late_ticks:
                    inboxes[receiver].append(sent[sender])
        for board, inbox in zip(rules, inboxes, strict=True):
            board_urgency = urgency(network_case.seed, board.board, number) if round_ == 0 else 0.0
            current = Round(0, 0, round_, False, board_urgency, inbox, True, False)
            board.vote(current)
        ranks = flood.best.reshape(-1, boards)[number - 1]
        assert [ranked[rank] for rank in ranks] == [board.best for board in rules]


@pytest.mark.parametrize("graph", GRAPHS)
def test_without_loss_all_agree_within_the_diameter_and_enable_one(graph: str) -> None:
    network_case = case(graph, 30, 0.0, epochs=50)
    epochs = run_batch(EpochBatch(network_case, 0, 50)).epochs
    assert {epoch.enabled for epoch in epochs} == {1}
    rounds = [epoch.agreed_round or 0 for epoch in epochs]
    assert 0 < max(rounds) <= network_case.diameter


def test_fewer_rounds_than_the_diameter_enable_several() -> None:
    network_case = case("line", 20, 0.0, rounds=3, epochs=50)
    epochs = run_batch(EpochBatch(network_case, 0, 50)).epochs
    assert max(epoch.enabled for epoch in epochs) > 1
    assert {epoch.agreed_round for epoch in epochs} == {
        epoch.agreed_round
        for epoch in run_batch(EpochBatch(case("line", 20, 0.0, epochs=50), 0, 50)).epochs
    }


def test_an_epoch_is_independent_of_its_batch() -> None:
    network_case = case("random", 12, 0.3, epochs=20)
    whole = run_batch(EpochBatch(network_case, 0, 20)).epochs
    assert run_batch(EpochBatch(network_case, 7, 5)).epochs == whole[7:12]


def test_batches_cover_every_epoch_of_every_case_once() -> None:
    cases = grid(graphs=["tree"], boards=[3, 50_000], losses=[0.0], rounds=None, epochs=9, seed=1)
    covered = [
        (batch.case, n)
        for batch in split_into_batches(cases)
        for n in range(batch.first, batch.first + batch.epochs)
    ]
    assert sorted(covered) == sorted((network_case, n) for network_case in cases for n in range(9))
    assert len(split_into_batches(cases)) > 2, "large cases are split"


@pytest.mark.parametrize("loss", [0.1, 0.2, 0.5])
def test_the_line_of_three_matches_the_closed_forms(loss: float) -> None:
    """Every placement is checked with a 99.9 % interval; at 95 %, some would fail by chance."""
    network_case = case("line", 3, loss, epochs=6000)
    assert theory_applies(network_case)
    (epochs,) = by_case([network_case], [run_batch(EpochBatch(network_case, 0, 6000))]).values()
    comparisons = list(compare_with_theory(network_case, epochs))
    assert [row.place for row in comparisons] == list(PLACES)
    assert sum(row.epochs for row in comparisons) == 6000
    for row in comparisons:
        for pair in (row.several_enabled, row.agreed, row.mean_rounds):
            assert abs(pair.measured - pair.theory) <= 3.29 / 1.96 * pair.margin


def test_theory_applies_only_to_a_lossy_line_of_three_with_two_rounds() -> None:
    assert not theory_applies(case("line", 3, 0.0))
    assert not theory_applies(case("line", 3, 0.1, rounds=3))
    assert not theory_applies(case("line", 4, 0.1, rounds=2))
    assert not theory_applies(case("ring", 3, 0.1, rounds=2))

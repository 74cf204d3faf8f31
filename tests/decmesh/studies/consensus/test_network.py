"""The twin of a network equals boards that exchange frames, epoch by epoch, and meets theory."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from decmesh.studies.consensus.case import ConsensusCase, Epoch
from decmesh.studies.consensus.diameter import rounds_needed, rounds_to_watch, unheard
from decmesh.studies.consensus.flood import Flood
from decmesh.studies.consensus.graphs import GRAPHS, Arc, Topology, arc_table
from decmesh.studies.consensus.network import EpochBatch, elector_configs, pieces, play
from decmesh.studies.consensus.run import by_case, grid
from decmesh.studies.consensus.theory import (
    PLACES,
    applies,
    beside,
)
from module_agent.firmware.consensus import MaxConsensus
from module_agent.firmware.controller import Candidate, Round
from module_agent.firmware.elector import Elector, urgency
from module_agent.firmware.link_model import LinkModel
from protocol.robot.events import PERFECT

pytestmark = pytest.mark.sampling

EPOCHS = 4


def case(
    graph: str, boards: int, loss: float, *, rounds: int | None = None, epochs: int = EPOCHS
) -> ConsensusCase:
    (made,) = grid(
        graphs=[graph], boards=[boards], losses=[loss], rounds=rounds, epochs=epochs, seed=9
    )
    return made


def with_frames(wanted: ConsensusCase) -> list[Epoch]:
    """The same case by boards that encode, decode, check and wait for each other's frames."""
    boards = [Elector(config, run_id=0x8000_0001) for config in elector_configs(wanted)]
    epochs = []
    for tick in range(wanted.epochs * wanted.period_ticks):
        assert all(board.missing() is None for board in boards)
        for sender, said in [(board, board.tick()) for board in boards]:
            for other, payload in zip(sender.config.neighbours, said, strict=True):
                link = boards[other].config.neighbours.index(sender.config.index)
                boards[other].hear(link, payload)
        ballots = [ballot for board in boards if (ballot := board.ballot()) is not None]
        if ballots:
            largest = max((ballot.urgency, board) for board, ballot in enumerate(ballots))
            agreed = all(ballot.best == largest for ballot in ballots)
            learned = max(ballot.learned_round for ballot in ballots)
            elected = sum(ballot.elected for ballot in ballots)
            epochs.append(Epoch(tick // wanted.period_ticks, learned if agreed else None, elected))
    return epochs


@given(
    st.sampled_from(GRAPHS),
    st.integers(2, 9),
    st.sampled_from([0.0, 0.1, 0.6]),
    st.none() | st.integers(1, 6),
)
@settings(max_examples=60, deadline=None, derandomize=True)
def test_it_counts_what_boards_that_exchange_frames_count(
    graph: str, boards: int, loss: float, rounds: int | None
) -> None:
    """To play only the arcs that have news, by arrays and without frames, leaves nothing out."""
    wanted = case(graph, boards, loss, rounds=rounds)
    assert play(EpochBatch(wanted, 0, EPOCHS)).epochs == with_frames(wanted)


@st.composite
def schedules(draw: st.DrawFn) -> Topology:
    """Any network with directions that changes from round to round."""
    boards = draw(st.integers(2, 6))
    pairs = [(a, b) for a in range(boards) for b in range(boards) if a != b]
    chosen = draw(st.lists(st.sampled_from(pairs), unique=True, min_size=boards))
    rounds = st.lists(st.integers(1, 3), unique=True, max_size=3).map(sorted).map(tuple)
    return Topology("any", boards, arcs=tuple(Arc(a, b, draw(rounds)) for a, b in chosen))


@given(schedules(), st.sampled_from([0.0, 0.2]))
@settings(max_examples=60, deadline=None, derandomize=True)
def test_so_it_does_with_directions_and_a_schedule(topology: Topology, loss: float) -> None:
    """All that is cut for the boards is no arc here; and theory says when all agree at last."""
    if unheard(topology) is not None:
        return
    needed = rounds_needed(topology)
    watched = rounds_to_watch(topology, loss)
    wanted = ConsensusCase(topology, loss, needed, EPOCHS, 5, needed, watched)
    epochs = play(EpochBatch(wanted, 0, EPOCHS)).epochs
    assert epochs == with_frames(wanted)
    if loss == 0.0:
        assert all(epoch.agreed_round and epoch.agreed_round <= needed for epoch in epochs)
        assert {epoch.enabled for epoch in epochs} == {1}


@pytest.mark.parametrize("graph", GRAPHS)
@pytest.mark.parametrize("boards", [17, 200])
def test_after_every_round_every_board_knows_what_the_boards_own_code_knows(
    graph: str, boards: int
) -> None:
    """Round by round for the same draws, with nothing left out: `MaxConsensus` and `LinkModel`."""
    wanted = case(graph, boards, 0.3)
    table = arc_table(wanted.topology)
    number = 3
    flood = Flood(
        table, seed=wanted.seed, loss=0.3, epochs=range(1, 5), period_ticks=wanted.period_ticks
    )
    own = [MaxConsensus(config) for config in elector_configs(wanted)]
    standing = PERFECT._replace(loss=0.3)
    links = [
        (speaker, listener, LinkModel(seed=9, sender=speaker, receiver=listener, standing=standing))
        for speaker, listener in zip(table.speakers.tolist(), table.listeners.tolist(), strict=True)
    ]
    first_tick = number * wanted.period_ticks
    heard: list[list[Candidate]] = [[] for _ in own]
    stood = sorted(Candidate(urgency(wanted.seed, board, number), board) for board in range(boards))
    for round_ in range(12):
        if round_:
            flood.play()
            said = [board.best for board in own]
            heard = [[] for _ in own]
            for speaker, listener, model in links:
                if model.fate(first_tick + round_ - 1).late_ticks:
                    heard[listener].append(said[speaker])
        for board, some in zip(own, heard, strict=True):
            now = urgency(wanted.seed, board.board, number) if round_ == 0 else 0.0
            told = Round(0, 0, round_, False, now, some, True, False)
            board.vote(told)
        known = flood.known.reshape(-1, boards)[number - 1]
        assert [stood[rank] for rank in known] == [board.best for board in own]


@pytest.mark.parametrize("graph", GRAPHS)
def test_without_loss_all_agree_within_the_diameter_and_enable_one(graph: str) -> None:
    wanted = case(graph, 30, 0.0, epochs=50)
    epochs = play(EpochBatch(wanted, 0, 50)).epochs
    assert {epoch.enabled for epoch in epochs} == {1}
    taken = [epoch.agreed_round or 0 for epoch in epochs]
    assert 0 < max(taken) <= wanted.diameter


def test_fewer_rounds_than_the_diameter_enable_several() -> None:
    wanted = case("line", 20, 0.0, rounds=3, epochs=50)
    epochs = play(EpochBatch(wanted, 0, 50)).epochs
    assert max(epoch.enabled for epoch in epochs) > 1
    assert {epoch.agreed_round for epoch in epochs} == {
        epoch.agreed_round
        for epoch in play(EpochBatch(case("line", 20, 0.0, epochs=50), 0, 50)).epochs
    }


def test_an_epoch_is_the_same_in_any_piece_of_work() -> None:
    wanted = case("random", 12, 0.3, epochs=20)
    whole = play(EpochBatch(wanted, 0, 20)).epochs
    assert play(EpochBatch(wanted, 7, 5)).epochs == whole[7:12]


def test_pieces_are_every_epoch_of_every_case_once() -> None:
    cases = grid(graphs=["tree"], boards=[3, 50_000], losses=[0.0], rounds=None, epochs=9, seed=1)
    found = [(p.case, n) for p in pieces(cases) for n in range(p.first, p.first + p.epochs)]
    assert sorted(found) == sorted((made, n) for made in cases for n in range(9))
    assert len(pieces(cases)) > 2, "large ones are cut"


@pytest.mark.parametrize("loss", [0.1, 0.2, 0.5])
def test_the_line_of_three_meets_the_closed_forms(loss: float) -> None:
    """For each place of the largest and the second; 99.9 %, not 95 %, so that none is off."""
    wanted = case("line", 3, loss, epochs=6000)
    assert applies(wanted)
    (epochs,) = by_case([wanted], [play(EpochBatch(wanted, 0, 6000))]).values()
    found = list(beside(wanted, epochs))
    assert [row.place for row in found] == list(PLACES)
    assert sum(row.epochs for row in found) == 6000
    for row in found:
        for pair in (row.several_enabled, row.agreed, row.mean_rounds):
            assert abs(pair.measured - pair.theory) <= 3.29 / 1.96 * pair.margin


def test_there_is_a_closed_form_for_the_lossy_line_of_three_at_r_2_only() -> None:
    assert not applies(case("line", 3, 0.0))
    assert not applies(case("line", 3, 0.1, rounds=3))
    assert not applies(case("line", 4, 0.1, rounds=2))
    assert not applies(case("ring", 3, 0.1, rounds=2))

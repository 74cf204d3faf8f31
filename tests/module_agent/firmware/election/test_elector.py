"""An election-only board elects like a normal board, on any graph."""

from collections.abc import Sequence
from dataclasses import replace
from unittest.mock import Mock

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from module_agent.firmware.config import ElectionConfig
from module_agent.firmware.controller import Candidate, FaultError, Vote
from module_agent.firmware.election.elector import Ballot, Elector, ElectorConfig, urgency
from module_agent.firmware.election.max_consensus import MaxConsensus
from module_agent.firmware.election.protocols import NodeConfig
from module_agent.firmware.election.rule_elector import rule_elector
from protocol.robot.random_hash import draw
from protocol.robot.states import FaultCode
from protocol.wire.frames import LinkFrame, Reason, decode

RUN = 0x8000_0001
Adjacency = Sequence[tuple[int, ...]]
GRAPHS: dict[str, tuple[Adjacency, int]] = {
    "pair": ([(1,), (0,)], 1),
    "line": ([(1,), (0, 2), (1, 3), (2,)], 3),
    "ring": ([(1, 4), (0, 2), (1, 3), (2, 4), (0, 3)], 2),
    "star": ([(1, 2, 3, 4), (0,), (0,), (0,), (0,)], 2),
    "all": ([(1, 2, 3), (0, 2, 3), (0, 1, 3), (0, 1, 2)], 1),
}
"""Each graph's neighbour indices per board, and its diameter."""


def electors(
    adjacency: Adjacency, *, rounds: int, watched: int = 0, loss: float = 0.0
) -> list[Elector]:
    return [
        Elector(
            ElectorConfig(
                index=board,
                neighbours=neighbours,
                boards=len(adjacency),
                seed=5,
                loss=loss,
                rounds=rounds,
                watched_rounds=max(rounds, watched),
            ),
            run_id=RUN,
        )
        for board, neighbours in enumerate(adjacency)
    ]


def run_epochs(boards: list[Elector], epochs: int) -> list[list[Ballot]]:
    """Tick all boards and deliver all frames, repeatedly. Return the ballots of each epoch."""
    results = []
    for _ in range(epochs * boards[0].config.period_ticks):
        frames = [board.tick() for board in boards]
        for board in boards:
            for link, sender in enumerate(board.config.neighbours):
                position = boards[sender].config.neighbours.index(board.config.index)
                board.receive(link, frames[sender][position])
        ballots = [board.ballot() for board in boards]
        if ballots[0] is not None:
            results.append([ballot for ballot in ballots if ballot is not None])
    return results


@pytest.mark.parametrize("graph", GRAPHS)
def test_all_agree_after_as_many_rounds_as_the_diameter(graph: str) -> None:
    """Equation 6, with encoded frames. Exactly one board considers itself the winner."""
    adjacency, hops = GRAPHS[graph]
    epochs = run_epochs(electors(adjacency, rounds=hops), 40)
    assert [ballots[0].epoch for ballots in epochs] == list(range(40))
    for ballots in epochs:
        largest = max((ballot.urgency, board) for board, ballot in enumerate(ballots))
        assert {ballot.best for ballot in ballots} == {largest}
        assert [ballot.elected for ballot in ballots].count(True) == 1
        assert ballots[largest[1]].elected
    assert max(ballot.learned_round for ballots in epochs for ballot in ballots) == hops


def test_learned_round_is_the_distance_to_the_winner() -> None:
    adjacency, _ = GRAPHS["line"]
    for ballots in run_epochs(electors(adjacency, rounds=3), 30):
        best = ballots[0].best.board
        assert [b.learned_round for b in ballots] == [abs(board - best) for board in range(4)]


def test_extra_watched_rounds_do_not_change_the_winner() -> None:
    """Frame loss is drawn per tick, so epoch 0 is the same however long it is watched."""
    adjacency, hops = GRAPHS["ring"]
    elected = [
        [
            b.elected
            for b in run_epochs(electors(adjacency, rounds=hops, watched=watched, loss=0.5), 1)[0]
        ]
        for watched in (hops, 30)
    ]
    assert elected[0] == elected[1]
    assert elected[0].count(True) > 1, "this seed gives several winners"
    assert (
        len({b.best for b in run_epochs(electors(adjacency, rounds=2, watched=30, loss=0.5), 1)[0]})
        == 1
    )


def test_barrier_is_the_neighbours_frames_of_the_previous_tick() -> None:
    adjacency, _ = GRAPHS["line"]
    boards = electors(adjacency, rounds=3)
    frames = [board.tick() for board in boards]
    assert boards[1].missing_link() == 0
    boards[1].receive(1, frames[2][0])
    assert boards[1].missing_link() == 0
    boards[1].receive(0, frames[0][0])
    assert boards[1].missing_link() is None
    boards[1].tick()
    assert boards[1].missing_link() == 0


def test_first_tick_waits_for_no_frame() -> None:
    adjacency, _ = GRAPHS["line"]
    assert [board.missing_link() for board in electors(adjacency, rounds=3)] == [None] * 4


def test_uses_normal_link_frames_and_rejects_another_run() -> None:
    adjacency, _ = GRAPHS["pair"]
    receiver, sender = electors(adjacency, rounds=1)
    (payload,) = sender.tick()
    frame = decode(LinkFrame, payload)
    assert (frame.run_id, frame.tick, frame.candidate) == (RUN, 0, 1)
    receiver.tick()
    other_run = Elector(sender.config, run_id=RUN + 1)
    receiver.receive(0, other_run.tick()[0])
    assert receiver.missing_link() == 0
    assert receiver.receivers[0].rejected[Reason.RUN] == 1


@given(st.integers(0, 2**63 - 1), st.integers(0, 99), st.integers(0, 9999))
@settings(max_examples=100, deadline=None, derandomize=True)
def test_urgencies_are_independent_of_link_faults(seed: int, board: int, epoch: int) -> None:
    """They are drawn on a board's link to itself, which does not exist."""
    drawn = urgency(seed, board, epoch)
    assert 0.0 <= drawn < 1.0
    assert drawn == (draw(seed, board, board, epoch, 0) >> 11) * 2.0**-53


def test_urgencies_are_uniform() -> None:
    drawn = sorted(urgency(1, board, epoch) for board in range(10) for epoch in range(1000))
    assert len(set(drawn)) == len(drawn)
    worst = max(abs(value - (n + 0.5) / len(drawn)) for n, value in enumerate(drawn))
    assert worst < 1.95 / len(drawn) ** 0.5  # Kolmogorov-Smirnov test at 99.9 %.


MIDDLE = ElectorConfig(1, (0, 2), boards=3, seed=5, loss=0.0, rounds=3, watched_rounds=3)


def test_a_rule_receives_only_on_the_links_of_each_scheduled_round() -> None:
    assert MIDDLE.senders == (0, 2)
    config = replace(MIDDLE, schedule_rounds=2, deaf_rounds=((1, 2), (2,)))
    inner = Mock(wraps=MaxConsensus(config))
    build, boards = Mock(return_value=inner), electors([(1,), (0, 2), (1,)], rounds=3)
    boards[1], rule = rule_elector(config, build, 2, run_id=RUN)
    build.assert_called_once_with(
        NodeConfig(1, 3, (2,), ElectionConfig(4, 3, keeps_last=False, voters=2), 5)
    )
    run_epochs(boards, 2)
    rounds = [call.args[0] for call in inner.vote.call_args_list]
    assert [[each.sender for each in now.messages] for now in rounds] == [[], [2], [], [2]] * 2
    assert all(now.complete for now in rounds)
    assert rule.failure is None


def test_a_rule_is_silent_from_its_first_failure_on() -> None:
    inner, vote = Mock(), Vote(Candidate(0.5, 1), enabled=True)
    fault = FaultError(FaultCode(4), summary="no vote", trace="trace")
    inner.vote.side_effect = [*[vote] * 6, fault, vote]
    board, rule = rule_elector(MIDDLE, lambda _: inner, 0, run_id=RUN)
    assert [decode(LinkFrame, board.tick()[0]).silent for _ in range(9)] == [0] * 6 + [1] * 3
    assert rule.failure == (2, "no vote")
    assert not board.election.enabled

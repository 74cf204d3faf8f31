"""Elections on a board (S11, S12), and their failure rate on lossy links."""

import random
from collections import Counter
from math import sqrt
from unittest.mock import Mock

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from module_agent.firmware.config import ElectionConfig
from module_agent.firmware.controller import Candidate, Vote
from module_agent.firmware.election.epochs import Election, Gossip, ReceivedGossip
from module_agent.firmware.election.max_consensus import MaxConsensus
from module_agent.firmware.links.link_model import LinkModel
from module_agent.firmware.links.link_receiver import LinkReceiver
from protocol.robot.events import (
    ANY,
    PERFECT,
    LinkOrder,
    LinkParameters,
    ReferenceOrder,
    encode_board_command,
)
from protocol.robot.states import State
from protocol.robot.structure import in_line
from protocol.wire.frames import NO_TICK, LinkFrame, Neighbour, encode
from protocol.wire.trace import Mark
from tests.module_agent.robot import (
    DELAY_TICKS,
    PERIOD_TICKS,
    PROPORTIONAL,
    ROUNDS,
    RUN,
    Robot,
    still,
    torque,
)
from tests.module_agent.robot import config as board_config

PROPERTY = settings(max_examples=200, deadline=None, derandomize=True)
Z_99 = 2.576  # Half width of a 99 % interval, in standard deviations.
PERIOD = 10


def election(*, keeps_last: bool, rounds: int = 3, board: int = 1) -> Election:
    config = ElectionConfig(period_rounds=PERIOD, rounds=rounds, keeps_last=keeps_last)
    return Election(config, MaxConsensus(board_config(board)), board=board)


def received(link: int, urgency: float, epoch: int = 0, round_: int = 0) -> ReceivedGossip:
    return ReceivedGossip(link, Gossip(epoch, round_, Candidate(urgency, 2 * link)))


# --- S11 and S12, one board ----------------------------------------------------------------------


@pytest.mark.parametrize("rounds", [1, 2, 5, 9])
def test_y_is_latched_at_the_end_of_the_last_round_and_at_no_other_time(rounds: int) -> None:
    """S11: y changes only in tick e T + R. It is 1 before the first latch."""
    knee = election(keeps_last=False, rounds=rounds)
    larger = [9.0, 0.0, 9.0, 9.0, 0.0]
    expected = True
    for tick in range(5 * PERIOD):
        epoch, round_ = divmod(tick, PERIOD)
        arrived = [received(0, larger[epoch], epoch), received(1, 0.1, epoch)]
        knee.tick(tick, 1.0, arrived, [0, 1])
        if round_ == rounds:
            expected = larger[epoch] < 1.0
        assert knee.enabled == expected, tick
    assert knee.incomplete_epochs == 0


def test_gossip_of_the_previous_epoch_is_ignored() -> None:
    knee = election(keeps_last=False, rounds=PERIOD - 1)
    for tick in range(2 * PERIOD):
        late = [received(0, 9.0, 0)] if tick >= PERIOD else []
        knee.tick(tick, 1.0, late, [])
    assert knee.enabled


ARRIVALS = st.lists(
    st.tuples(st.integers(0, 1), st.integers(-1, 2), st.sampled_from([0.1, 9.0])), max_size=4
)
"""The gossip received in one tick, as (link, epoch, urgency)."""


@PROPERTY
@given(
    st.lists(ARRIVALS, min_size=2 * PERIOD, max_size=2 * PERIOD),
    st.lists(st.sets(st.integers(0, 1)), min_size=2 * PERIOD, max_size=2 * PERIOD),
    st.booleans(),
)
def test_complete_epoch_needs_a_frame_from_every_present_neighbour_in_each_round(
    ticks: list[list[tuple[int, int, float]]], rosters: list[set[int]], keeps_last: bool
) -> None:
    """A literal model of S12, with a roster that can change in every round."""
    rounds = 3
    knee = election(keeps_last=keeps_last, rounds=rounds)
    y, incomplete = True, 0
    for tick, (arrivals, roster) in enumerate(zip(ticks, rosters, strict=True)):
        knee.tick(tick, 1.0, [received(link, w, e) for link, e, w in arrivals], sorted(roster))
        epoch, round_ = divmod(tick, PERIOD)
        if round_ == rounds:
            round_ticks = range(epoch * PERIOD + 1, tick + 1)
            complete = all(
                rosters[t] <= {link for link, e, _ in ticks[t] if e == epoch} for t in round_ticks
            )
            elected = all(w < 1.0 for t in round_ticks for _, e, w in ticks[t] if e == epoch)
            incomplete += not complete
            if complete or not keeps_last:
                y = elected
        assert (knee.enabled, knee.incomplete_epochs) == (y, incomplete)


@pytest.mark.parametrize(("keeps_last", "after"), [(False, True), (True, False)])
def test_the_policies_differ_in_an_incomplete_epoch_only(keeps_last: bool, after: bool) -> None:
    """The neighbour wins epoch 0, is not received in epoch 1, and loses epoch 2."""
    knee = election(keeps_last=keeps_last)
    y = []
    for tick in range(3 * PERIOD):
        epoch = tick // PERIOD
        arrived = [] if epoch == 1 else [received(0, 9.0 if epoch == 0 else 0.1, epoch)]
        knee.tick(tick, 1.0, arrived, [0])
        if tick % PERIOD == PERIOD - 1:
            y.append(knee.enabled)
    assert y == [False, after, True]
    assert knee.incomplete_epochs == 1


def test_a_frame_of_an_earlier_round_counts_when_it_comes_late() -> None:
    """S12 requires a frame of this epoch, not of this round, so a delayed link is complete."""
    knee = election(keeps_last=True)
    knee.tick(0, 1.0, [], [0])
    for tick in (1, 2, 3):
        knee.tick(tick, 1.0, [received(0, 9.0, 0, 0)], [0])
    assert (knee.enabled, knee.incomplete_epochs) == (False, 0)


def test_board_without_neighbours_elects_itself() -> None:
    for keeps_last in (False, True):
        lone = election(keeps_last=keeps_last)
        lone.enabled = False
        for tick in range(4):
            lone.tick(tick, 0.0, [], [])
        assert (lone.enabled, lone.incomplete_epochs) == (True, 0)


@PROPERTY
@given(st.lists(ARRIVALS, min_size=30, max_size=30), st.booleans())
def test_a_tick_in_which_nothing_is_due_changes_nothing(
    ticks: list[list[tuple[int, int, float]]], keeps_last: bool
) -> None:
    """A board can therefore skip decoding the gossip in such a tick."""
    always, when_due = election(keeps_last=keeps_last), election(keeps_last=keeps_last)
    for tick, arrivals in enumerate(ticks):
        arrived = [received(link, urgency, epoch) for link, epoch, urgency in arrivals]
        always.tick(tick, 1.0, arrived, [0, 1])
        if when_due.due(tick):
            when_due.tick(tick, 1.0, arrived, [0, 1])
        assert when_due.enabled == always.enabled
        assert when_due.incomplete_epochs == always.incomplete_epochs
        assert when_due.gossip == always.gossip


# --- Three boards on lossy links -----------------------------------------------------------------


class Chain:
    """The receivers and elections of three boards. Frames are encoded and lost as in a run."""

    def __init__(self, *, faults: LinkParameters, rounds: int, seed: int, period: int) -> None:
        config = ElectionConfig(period, rounds, keeps_last=False)
        self.period = period
        self.elections = [
            Election(config, MaxConsensus(board_config(board)), board=board) for board in range(3)
        ]
        self.receivers = [
            [
                LinkReceiver(
                    LinkModel(seed=seed, sender=sender, receiver=receiver, initial_faults=faults),
                    run_id=RUN,
                    boards=3,
                )
                for sender in in_line(3).adjacency[receiver]
            ]
            for receiver in range(3)
        ]

    def epoch(self, epoch: int, urgencies: list[float]) -> list[bool]:
        """Run one epoch and return each board's y at its end."""
        for tick in range(epoch * self.period, (epoch + 1) * self.period):
            roster = Neighbour(1, tick - 1, 1)
            for node, receivers, urgency in zip(
                self.elections, self.receivers, urgencies, strict=True
            ):
                arrived = [
                    ReceivedGossip(
                        link, Gossip(f.epoch, f.round, Candidate(f.urgency, f.candidate))
                    )
                    for link, receiver in enumerate(receivers)
                    for f in receiver.take(tick, roster)
                ]
                node.tick(tick, urgency, arrived, range(len(receivers)))
            for sender in range(3):
                self._send(tick, sender)
        return [node.enabled for node in self.elections]

    def _send(self, tick: int, sender: int) -> None:
        epoch, round_, (urgency, candidate) = self.elections[sender].gossip[:3]
        header = RUN, 1, tick, NO_TICK, epoch, round_, urgency, candidate
        frame = LinkFrame(*header, NO_TICK, 0, *(0.0,) * 13)
        for receiver in in_line(3).adjacency[sender]:
            self.receivers[receiver][in_line(3).adjacency[receiver].index(sender)].put(
                encode(frame)
            )


EPOCHS = 7000
"""Enough for over 2,000 epochs of each of the three kinds."""


@pytest.mark.sampling
@pytest.mark.parametrize("p", [0.9, 0.8, 0.5])
def test_rate_of_several_winners_after_two_rounds_follows_theory(p: float) -> None:
    """Urgencies are random and each frame is received with probability p.

    Several boards win in 1 - (1 - q^2)^2 of the epochs. If the maximum and the runner-up are at the
    two ends, the rate is 1 - p^2, because the maximum must make two hops in two rounds. The
    tolerance is the binomial 99 % interval.
    """
    rng = random.Random(f"urgencies {p}")
    chain = Chain(faults=PERFECT._replace(loss=1.0 - p), rounds=2, seed=11, period=3)
    epochs: Counter[str] = Counter()
    several: Counter[str] = Counter()
    for epoch in range(EPOCHS):
        urgencies = [rng.random() for _ in range(3)]
        enabled = chain.epoch(epoch, urgencies)
        _, runner_up, winner = sorted(range(3), key=urgencies.__getitem__)
        assert enabled[winner], "the maximum always wins"
        kind = "middle" if winner == 1 else "end" if runner_up == 1 else "two ends"
        epochs[kind] += 1
        several[kind] += sum(enabled) > 1
    q = 1.0 - p
    for kind, trials in epochs.items():
        assert trials >= 2000
        expected = 1.0 - p * p if kind == "two ends" else 1.0 - (1.0 - q * q) ** 2
        margin = Z_99 * sqrt(expected * (1.0 - expected) / trials)
        assert abs(several[kind] / trials - expected) <= margin, kind


@pytest.mark.sampling
def test_more_rounds_make_failures_rare() -> None:
    """At 20 % loss, each extra round is a retry, so the rate falls by a factor of about q."""
    shares = []
    for rounds in (2, 3, 5, 8):
        rng = random.Random(rounds)
        chain = Chain(faults=PERFECT._replace(loss=0.2), rounds=rounds, seed=3, period=9)
        several = 0
        for epoch in range(700):
            several += sum(chain.epoch(epoch, [rng.random() for _ in range(3)])) > 1
        shares.append(several / 700)
    assert shares == sorted(shares, reverse=True)
    assert shares[0] > 0.1
    assert shares[-1] < 0.005


def test_without_loss_exactly_one_is_enabled_ties_included() -> None:
    """S13."""
    rng = random.Random(4)
    chain = Chain(faults=PERFECT, rounds=2, seed=1, period=3)
    for epoch in range(500):
        urgencies = [rng.choice([0.0, 0.5, 1.0]) for _ in range(3)]
        enabled = chain.epoch(epoch, urgencies)
        winner = max(range(3), key=lambda i: (urgencies[i], i))
        assert enabled == [board == winner for board in range(3)]


# --- Complete boards: cut links -------------------------------------------------------------------


def bad_link(sender: int, **changes: float) -> bytes:
    return encode_board_command(LinkOrder(sender, PERFECT._replace(**changes)))


CUT, HEALED = 2 * PERIOD_TICKS + 5, 5 * PERIOD_TICKS + 5


def run(robot: Robot, commands: dict[int, dict[int, bytes]]) -> dict[int, list[int]]:
    """Return each board's y by tick. `commands` is indexed by tick and board."""
    enabled = {}
    for tick in range(-DELAY_TICKS, 7 * PERIOD_TICKS):
        acts = robot.tick(tick, commands.get(tick))
        enabled[tick] = [torque(act).enabled for act in acts]
    return enabled


@pytest.mark.parametrize(
    ("keeps_last", "meanwhile"), [(False, [0, 1, 1]), (True, [0, 0, 1])], ids=["each", "keep"]
)
def test_cut_chain_follows_its_policy_and_recovers(keeps_last: bool, meanwhile: list[int]) -> None:
    """S12: knee-hip is cut while the hip leads. The first epoch after the repair has one winner."""
    config = Robot().boards[0].config.election
    assert config is not None
    robot = Robot(sensors=still, election=config._replace(keeps_last=keeps_last))
    second_to_the_hip = encode_board_command(ReferenceOrder(0.4))
    enabled = run(
        robot,
        {
            0: {1: second_to_the_hip},
            CUT: {1: bad_link(2, cut=1.0), 2: bad_link(1, cut=1.0)},
            HEALED: {1: bad_link(2), 2: bad_link(ANY)},
        },
    )
    assert enabled[CUT] == [0, 0, 1]
    for epoch in (3, 4, 5):
        assert enabled[epoch * PERIOD_TICKS + ROUNDS] == meanwhile
    assert enabled[6 * PERIOD_TICKS + ROUNDS] == [0, 0, 1]
    counts = [node.election.incomplete_epochs for node in robot.boards]
    assert counts == [0, 3, 3]


def test_command_is_applied_in_the_tick_of_its_observation() -> None:
    """S14, S15: the cut already affects the frame sent in the previous tick."""
    robot = Robot()
    for tick in range(-DELAY_TICKS, 10):
        acts = robot.tick(tick, {1: bad_link(0, cut=1.0)} if tick == 5 else None)
        masks = [use.heard_mask for use in torque(acts[1]).links]
        assert masks == [int(-DELAY_TICKS < tick < 5), int(tick > -DELAY_TICKS)]


def test_enabled_board_follows_a_new_reference() -> None:
    robot = Robot(gains=PROPORTIONAL, sensors=still)
    command = encode_board_command(ReferenceOrder(0.2))
    for tick in range(-DELAY_TICKS, PERIOD_TICKS):
        hip = torque(robot.tick(tick, {2: command} if tick == 20 else None)[2])
        if tick >= ROUNDS:
            assert hip.torque_nm == -100.0 * (hip.controlled_rad - (0.2 if tick >= 20 else 0.0))


def test_sender_detects_a_one_way_cut() -> None:
    """The knee's frames show that it receives nothing from the ankle, which counts the ticks."""
    robot = Robot()
    ack_ages = []
    for tick in range(-DELAY_TICKS, 400):
        commands = {20: {1: bad_link(0, cut=1.0)}, 350: {1: bad_link(0)}}.get(tick)
        acts = robot.tick(tick, commands)
        ankle, knee, hip = (torque(act) for act in acts)
        if tick > 2 - DELAY_TICKS:
            ack_ages.append(ankle.links[0].unheard_ticks)
            others = [*knee.links, *hip.links]
            assert [use.unheard_ticks for use in others] == [0] * len(others)
    age_at = dict(zip(range(3 - DELAY_TICKS, 400), ack_ages, strict=True))
    assert [age_at[tick] for tick in (20, 21, 22, 23, 41, 276, 349)] == [0, 1, 2, 3, 21, 255, 255]
    assert age_at[351] == age_at[399] == 0
    assert robot.boards[0].receivers[0].heard_mask == 1, "the other direction works"


def test_malformed_command_is_counted_and_ignored() -> None:
    robot, untouched = Robot(), Robot()
    for tick in range(-DELAY_TICKS, 30):
        acts = robot.tick(tick, {1: b"\xc1garbage"} if tick == 7 else None)
        plain = untouched.tick(tick)
        assert [act.links for act in acts] == [act.links for act in plain]
        same = [torque(act)._replace(counted=0) for act in acts]
        assert same == [torque(act)._replace(counted=0) for act in plain]
    assert dict(robot.boards[1].rejected) == {"malformed": 1}


# --- Changing membership --------------------------------------------------------------------------


@pytest.mark.parametrize("last_tick", range(PERIOD))
def test_departed_winner_is_replaced_at_the_next_latch(last_tick: int) -> None:
    """Plain max-consensus would keep the maximum for ever, but each epoch starts afresh.

    The maximum is at one end of a line of three boards. That board sends its last frame in
    `last_tick`.
    """
    urgencies = [4.0, 1.0, 3.0]
    boards = [election(keeps_last=False, board=board) for board in range(3)]
    enabled = []
    sent: list[Gossip] = []
    for tick in range(PERIOD + 4):
        for board, urgency in enumerate(urgencies):
            neighbours = [other for other in (board - 1, board + 1) if 0 <= other < len(sent)]
            present = [other for other in neighbours if other > 0 or tick - 1 <= last_tick]
            arrived = [ReceivedGossip(other, sent[other]) for other in present]
            boards[board].tick(tick, urgency, arrived, neighbours)
        sent = [node.gossip for node in boards]
        enabled.append([node.enabled for node in boards[1:]])
    assert enabled[3] == [False, False], "the winner has left"
    assert enabled[PERIOD + 2] == enabled[3], "no other board is enabled"
    assert enabled[PERIOD + 3] == [False, True], "until the next latch"


def test_a_board_that_fails_in_mid_epoch_forwards_its_best_and_does_not_win() -> None:
    knee = election(keeps_last=False)
    knee.tick(0, 1.0, [], [])
    knee.relay(board_config(1))
    assert not knee.enabled
    for tick in (1, 2, 3):
        knee.tick(tick, 0.0, [received(0, 0.5)], [0])
    assert (knee.sent.best, knee.enabled) == ((1.0, 1), False)


@pytest.mark.parametrize(
    ("rounds", "gossip", "marks", "incomplete"),
    [
        pytest.param([10], (1, 0, (1.0, 1)), Mark.BEGAN, 0, id="on time"),
        pytest.param([10, 10], (1, 0, (1.0, 1)), Mark(0), 0, id="same round"),
        pytest.param([12], (1, 2, (0.5, 0)), Mark.MISSED_EPOCH, 0, id="joins without urgency"),
        pytest.param([13], (0, 3, (1.0, 1)), Mark.MISSED_EPOCH, 0, id="too late"),
        pytest.param([10, 13], (1, 3, (1.0, 1)), Mark.LATCHED, 1, id="missed rounds"),
        pytest.param([10, 15], (1, 3, (1.0, 1)), Mark.LATCHED, 1, id="missed latch"),
        pytest.param([10, 13, 14], (1, 3, (1.0, 1)), Mark(0), 1, id="after the latch"),
    ],
)
def test_a_board_catches_up_on_missed_rounds(
    rounds: list[int], gossip: tuple[object, ...], marks: Mark, incomplete: int
) -> None:
    knee = election(keeps_last=False)
    for round_ in [0, 1, 2, 3, *rounds]:
        knee.tick(round_, 1.0, [received(0, 0.5, round_ // PERIOD)], [0])
    assert (knee.gossip[:3], knee.marks, knee.incomplete_epochs) == (gossip, marks, incomplete)


def test_missed_rounds_are_not_repeated_after_a_rule_has_failed() -> None:
    knee = election(keeps_last=False, rounds=5)
    knee.rule = Mock()
    knee.rule.vote.side_effect = [*[Vote(Candidate(1.0, 1), enabled=True)] * 2, KeyError]
    knee.tick(0, 1.0, [], [])
    with pytest.raises(KeyError):
        knee.tick(3, 1.0, [], [])
    knee.relay(board_config(1))
    knee.tick(3, 0.0, [], [])
    assert knee.gossip.round == 3


def test_a_rule_gets_one_message_per_round_and_link_and_none_for_silence() -> None:
    knee = election(keeps_last=False)
    knee.rule, knee.board_state = Mock(wraps=knee.rule), State.SAFE
    silent = ReceivedGossip(2, Gossip(0, 0, Candidate(0.0, 0), silent=True))
    knee.tick(0, 1.0, [received(0, 9.0)], [])
    knee.tick(0, 1.0, [received(0, 0.3, round_=1), received(1, 0.2)], [])
    knee.tick(1, 1.0, [received(1, 0.2), silent, received(0, 0.1)], [0, 1, 2])
    (now,) = knee.rule.vote.call_args.args
    assert [(each.sender, each.best.urgency) for each in now.messages] == [
        (0, 0.1),
        (1, 0.2),
        (0, 0.3),
    ]
    assert {each.urgency for each in now.heard} == {0.1, 0.2, 0.3}
    assert (now.complete, now.state) == (True, State.SAFE)


def test_a_silent_board_reports_its_candidate_only_to_the_plant() -> None:
    knee, best = election(keeps_last=False), Candidate(1.0, 1)
    knee.rule = Mock()
    knee.rule.vote.return_value = Vote(
        best, enabled=True, speaks=False, payload=(2.0,), estimate=3.0, tolerance=0.5
    )
    knee.tick(0, 1.0, [], [])
    assert knee.sent == Gossip(0, 0, Candidate(0.0, 0), silent=True)
    assert knee.gossip == Gossip(0, 0, best, silent=True, estimate=3.0, tolerance=0.5)


@pytest.mark.parametrize("buffers", [False, True])
def test_between_elections_only_a_buffering_board_is_due(buffers: bool) -> None:
    plain = election(keeps_last=False)
    knee = Election(plain.config, plain.rule, board=1, always_buffers=buffers)
    for round_ in range(2 * PERIOD):
        assert knee.due(round_) == (buffers or round_ % PERIOD <= 3)
        knee.tick(round_, 1.0, [], [])

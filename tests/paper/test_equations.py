"""One test per claim of the paper, named after the label of its equation.

A board's y, round and urgency are read from its torque frames in an in-process run, once with the
Python firmware and once with its copy in C. The paper's epoch k begins at tick k T_e, where its w
are frozen. Its two iterations are the next two ticks, and y is latched in the second.
"""

from collections.abc import Iterator
from itertools import combinations, permutations, product

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from numpy.typing import NDArray

from decmesh.recording.trajectory import Trajectory
from decmesh.scenario.load import load
from module_agent.firmware.controller import Candidate
from module_agent.firmware.election.epochs import Gossip
from protocol.edits import BACKEND_VARIABLE
from protocol.wire.frames import TorqueFrame, decode
from tests.backends import on_both_backends, run_on
from tests.decmesh.reference_runs import run_twin
from tests.module_agent.player import ElectionDriver

Floats = NDArray[np.float64]
Graph = tuple[tuple[int, ...], ...]
"""Neighbours of each node: the paper's N_i."""

LINE: Graph = ((1,), (0, 2), (1,))
ROUNDS, PERIOD_TICKS, DELAY_TICKS = 2, 100, 10
EPOCHS = 20


def run(backend: str, *overrides: str) -> Trajectory:
    return run_on(backend, "paper", "run.duration_s=2", *overrides)


def latch_ticks() -> range:
    """Return the ticks in which epochs 0 to 19 latch their y."""
    return range(ROUNDS, EPOCHS * PERIOD_TICKS, PERIOD_TICKS)


def errors_rad(result: Trajectory) -> Floats:
    """Return each module's w in each tick: |BS|, |KNEE| and |TS| for an upright reference.

    The segments are uniform, so each centre of mass is half way up.
    """
    theta = result.orientations_rad
    mass, length = np.array([10.0, 10.0, 30.0]), 0.5
    above = np.array([mass[i] / 2.0 + mass[i + 1 :].sum() for i in range(3)])
    sway = np.arctan2(np.sin(theta) @ (above * length), np.cos(theta) @ (above * length))
    alpha = np.stack([sway, result.angles_rad[:, 1], theta[:, 2]], axis=1)
    return np.asarray(np.abs(alpha), dtype=np.float64)


def iterations(
    urgencies: tuple[float, ...], graph: Graph, rounds: int
) -> Iterator[list[ElectionDriver]]:
    """Run one epoch, and yield the nodes for kappa = 0 ... rounds."""
    nodes = [start_election(board, urgency, rounds) for board, urgency in enumerate(urgencies)]
    yield nodes
    for _ in range(rounds):
        gossips = [node.gossip for node in nodes]
        for node, neighbours in zip(nodes, graph, strict=True):
            for neighbour in neighbours:
                node.receive(gossips[neighbour])
            node.advance()
        yield nodes


def consensus(urgencies: tuple[float, ...], graph: Graph, rounds: int) -> list[list[Candidate]]:
    """Return each node's best candidate for kappa = 0 ... rounds."""
    return [[node.best for node in nodes] for nodes in iterations(urgencies, graph, rounds)]


def start_election(board: int, urgency: float, rounds: int) -> ElectionDriver:
    """Return one board's election state at the start of epoch 3."""
    node = ElectionDriver(board=board, period_ticks=PERIOD_TICKS, rounds=rounds)
    node.begin(3 * PERIOD_TICKS, urgency)
    return node


def elected(urgencies: tuple[float, ...], graph: Graph, rounds: int) -> list[int]:
    """Return the boards with y = 1 after an epoch of `rounds` rounds."""
    *_, nodes = iterations(urgencies, graph, rounds)
    return [board for board, node in enumerate(nodes) if node.elected]


def connected_graphs(size: int) -> list[tuple[Graph, int]]:
    """Return all connected undirected graphs on `size` labelled nodes, with diameters."""
    edges = list(combinations(range(size), 2))
    graphs = []
    for chosen in product([False, True], repeat=len(edges)):
        hops = np.where(np.eye(size, dtype=bool), 0.0, np.inf)
        for (i, j), present in zip(edges, chosen, strict=True):
            if present:
                hops[i, j] = hops[j, i] = 1.0
        graph = tuple(tuple(np.flatnonzero(row == 1.0).tolist()) for row in hops)
        for via in range(size):
            hops = np.minimum(hops, hops[:, via : via + 1] + hops[via : via + 1, :])
        if np.isfinite(hops).all():
            graphs.append((graph, int(hops.max())))
    return graphs


@pytest.mark.slow
@on_both_backends
def test_auth_var(backend: str) -> None:
    """eq. 2: y_i(k) is 0 or 1, and constant over I_k.

    The interval is (k T_e, (k+1) T_e]. The protocol's two iterations take place at its beginning,
    so here it runs from one latch to the next.
    """
    enabled = run(backend).enabled
    assert set(enabled.ravel().tolist()) == {0, 1}
    changes = np.flatnonzero(np.any(enabled[1:] != enabled[:-1], axis=1)) + 1
    assert set(changes.tolist()) <= set(latch_ticks())


@pytest.mark.slow
@on_both_backends
def test_exclusive_y(backend: str) -> None:
    """eq. 3: from the first election on, exactly one module is enabled at any time."""
    assert (run(backend).enabled[ROUNDS:].sum(axis=1) == 1).all()


@on_both_backends
def test_y_is_one_for_all_before_the_first_election(backend, monkeypatch) -> None:
    """y_i(0) = 1 for all i: during warm-up and until the first latch, and not a tick longer."""
    monkeypatch.setenv(BACKEND_VARIABLE, backend)
    records, _ = run_twin(load("paper", ["run.duration_s=0.2"]))
    first_latch = latch_ticks()[0]
    enabled = {r.tick: [decode(TorqueFrame, a).enabled for a in r.answers] for r in records}
    assert min(enabled) == -DELAY_TICKS
    assert all(enabled[tick] == [1, 1, 1] for tick in range(-DELAY_TICKS, first_latch))
    assert sum(enabled[first_latch]) == 1


@pytest.mark.slow
@on_both_backends
def test_without_elections_all_stay_enabled(backend: str) -> None:
    """This is the original DEC, the paper's baseline."""
    assert (run(backend, "election.enabled=false").enabled == 1).all()


@on_both_backends
def test_choose_y(backend: str) -> None:
    """eq. 4: the module whose controlled variable has the largest error is enabled.

    The errors are computed from the whole body as sampled one lumped delay before k T_e, or from
    the initial posture during the first delay. The references are upright, as in the figure.
    """
    result = run(backend)
    errors = errors_rad(result)
    for tick in latch_ticks():
        w_0 = errors[max(0, tick - ROUNDS - DELAY_TICKS)]
        assert result.enabled[tick].tolist() == [int(i == w_0.argmax()) for i in range(3)]
    assert len(set(result.enabled[ROUNDS:].argmax(axis=1).tolist())) > 1  # The winner changes.


@on_both_backends
def test_w_is_the_error_of_the_controlled_variable(backend: str) -> None:
    """w_i0 equals the errors of eq. 4, BS, KNEE and TS, up to rounding.

    Each board sums angles in its own order. Angles are below 1 rad, so 1e-14 is about 50 roundings.
    """
    result = run(backend)
    errors = errors_rad(result)
    for epoch in range(EPOCHS):
        begin = epoch * PERIOD_TICKS
        assert result.round[begin].tolist() == [0, 0, 0]
        w_0 = errors[max(0, begin - DELAY_TICKS)]
        assert np.abs(result.urgency[begin] - w_0).max() < 1e-14


@on_both_backends
def test_cons_prot(backend: str) -> None:
    """eq. 5: w_i(kappa+1) is the maximum of w_j(kappa) over i and its neighbours.

    This holds exactly in every iteration of every epoch, at one iteration per tick.
    """
    result = run(backend)
    for epoch in range(EPOCHS):
        for kappa in range(ROUNDS):
            tick = epoch * PERIOD_TICKS + kappa
            before, after = result.urgency[tick], result.urgency[tick + 1]
            assert result.epoch[tick + 1].tolist() == [epoch] * 3
            assert result.round[tick + 1].tolist() == [kappa + 1] * 3
            maxima = [max(before[j] for j in (i, *LINE[i])) for i in range(3)]
            assert after.tolist() == maxima


@on_both_backends
def test_achieved_max_cons(backend: str) -> None:
    """eq. 6: after two iterations every module of the paper's chain knows w*.

    The value then stays constant until the next epoch.
    """
    result = run(backend)
    for epoch in range(EPOCHS):
        begin, end = epoch * PERIOD_TICKS, (epoch + 1) * PERIOD_TICKS
        largest = result.urgency[begin].max()
        assert (result.urgency[begin + ROUNDS : end] == largest).all()


@pytest.mark.parametrize("order", list(permutations((0.1, 0.2, 0.3))))
def test_proposition_1_kappa_bar_is_two(order: tuple[float, ...]) -> None:
    """Prop. 1 for the chain: two iterations suffice, and one only if the middle wins."""
    history = consensus(order, LINE, rounds=ROUNDS)
    largest = Candidate(0.3, order.index(0.3))
    assert history[2] == [largest] * 3
    assert (history[1] == [largest] * 3) == (order.index(0.3) == 1)


@pytest.mark.slow
@pytest.mark.parametrize("size", [2, 3, 4])
def test_proposition_1_holds_for_every_connected_topology(size: int) -> None:
    """Prop. 1: consensus after a number of steps that depends on the topology alone.

    That number is the diameter. It suffices in all connected graphs of up to four modules, and one
    step fewer fails for some position of the maximum.
    """
    for graph, diameter in connected_graphs(size):
        late = 0
        for order in permutations(range(1, size + 1)):
            urgencies = tuple(0.1 * rank for rank in order)
            history = consensus(urgencies, graph, rounds=diameter)
            assert {best.urgency for best in history[diameter]} == {max(urgencies)}
            late += len(set(history[diameter - 1])) > 1
        assert late > 0


urgencies_st = st.tuples(*[st.floats(0.0, 4.0)] * 3)


@settings(deadline=None)
@given(urgencies_st)
def test_compute_y(urgencies: tuple[float, ...]) -> None:
    """eq. 7: y_i = 1 if and only if w_i0 = w*.

    In a tie, which the paper excludes, only the highest of the tied boards wins.
    """
    largest = max(urgencies)
    winner = max(board for board, urgency in enumerate(urgencies) if urgency == largest)
    assert elected(urgencies, LINE, ROUNDS) == [winner]
    if urgencies.count(largest) == 1:
        assert [w == largest for w in urgencies] == [i == winner for i in range(3)]


@settings(deadline=None)
@given(st.lists(st.floats(0.0, 4.0), min_size=2, max_size=7, unique=True))
def test_proposition_2(urgencies: list[float]) -> None:
    """Prop. 2: where no two w are equal, eq. 7 implies eq. 3; for chains of any length."""
    size = len(urgencies)
    line = tuple(tuple(j for j in (i - 1, i + 1) if 0 <= j < size) for i in range(size))
    assert len(elected(tuple(urgencies), line, size - 1)) == 1


def test_exclusive_y_does_not_need_assumption_2() -> None:
    """With equal errors, even all zero, exactly one module is enabled."""
    for urgencies in ((0.0, 0.0, 0.0), (0.5, 0.5, 0.5), (0.5, 0.1, 0.5), (0.5, 0.5, 0.1)):
        assert len(elected(urgencies, LINE, ROUNDS)) == 1


@on_both_backends
@pytest.mark.parametrize(
    ("references_deg", "y"),
    [
        ((0, 0, 0), [0, 0, 1]),
        ((1, -1, 0), [0, 1, 0]),
        ((-1, 0, 1), [0, 0, 1]),
        ((-2, 1, 1), [1, 0, 0]),
    ],
)
def test_compute_y_in_a_tie(backend: str, references_deg: tuple[int, ...], y: list[int]) -> None:
    """eq. 7 on whole boards: the errors of an upright body are exactly its references."""
    references = [f"board.{i}.reference_deg={deg}" for i, deg in enumerate(references_deg)]
    result = run(backend, "run.duration_s=0.01", "board.*.initial_deg=0", *references)
    assert result.urgency[0].tolist() == np.radians(np.abs(references_deg)).tolist()
    assert result.enabled[ROUNDS].tolist() == y


def test_gossip_of_another_epoch_is_ignored() -> None:
    """w^(k) belongs to epoch k (eq. 5's superscript), so late gossip has no effect."""
    node = start_election(0, 0.1, ROUNDS)
    for epoch in (2, 4, -1):
        node.receive(Gossip(epoch, 0, Candidate(9.9, 1)))
    node.advance()
    assert node.best == Candidate(0.1, 0)
    node.receive(Gossip(3, 0, Candidate(9.9, 1)))
    node.advance()
    assert node.best == Candidate(9.9, 1)


def run_with_bare_servos(backend: str) -> Trajectory:
    """Run with K_d, K_i and G_g at 0, so that each torque is exactly -K_p epsilon.

    The body does not balance, but it falls slowly. The references are close to the initial posture,
    so the errors overtake each other and every board wins and loses elections.
    """
    bare = [
        f"board.{board}.{setting}"
        for board in range(3)
        for setting in ("servo.kd_nm_s_rad=0", "servo.ki_per_s=0", "servo.gravity_weight=0")
    ]
    references = [f"board.{board}.reference_deg={deg}" for board, deg in enumerate((2, -6, 35))]
    result = run(backend, "run.duration_s=0.6", "election.period_s=0.01", *bare, *references)
    assert result.ending == "complete"
    return result


@on_both_backends
def test_epsilon(backend: str) -> None:
    """epsilon is alpha - alpha_ref while y = 1, and alpha - alpha_bar while y = 0.

    alpha_bar is the value of alpha when y changed from 1 to 0.
    """
    result = run_with_bare_servos(backend)
    for i, board in enumerate(result.scenario.boards):
        alpha_bar, was_enabled = np.nan, 1
        switched_off = 0
        for alpha, y, tau in zip(
            result.controlled_rad[:, i], result.enabled[:, i], result.torques_nm[:, i], strict=True
        ):
            if was_enabled and not y:
                alpha_bar = alpha
                switched_off += 1
            was_enabled = y
            epsilon = alpha - board.reference_rad if y else alpha - alpha_bar
            assert tau == -board.servo.kp_nm_rad * epsilon
        assert switched_off >= 2


@on_both_backends
def test_epsilon_is_zero_at_the_moment_of_deactivation(backend: str) -> None:
    """A disabled board holds its current value, so its torque is 0 in that tick."""
    result = run_with_bare_servos(backend)
    ticks, boards = np.nonzero((result.enabled[:-1] == 1) & (result.enabled[1:] == 0))
    assert set(boards.tolist()) == {0, 1, 2}
    assert (result.torques_nm[ticks + 1, boards] == 0.0).all()
    assert (result.torques_nm[ticks, boards] != 0.0).all()

"""Tests that an in-process run depends only on its scenario and seed."""

import random
from collections.abc import Sequence

import pytest

from decmesh.launch.twin import Twin
from decmesh.scenario.load import load
from plant_server.session.record import FELL, TickRecord
from protocol.robot.scenario import Scenario
from tests.decmesh.reference_runs import run_twin

pytestmark = pytest.mark.sampling


def short(*settings: str) -> Scenario:
    return load("paper", ["run.duration_s=0.3", *settings])


def tick_in_order(twin: Twin, order: Sequence[int]) -> TickRecord:
    """Run one tick with the boards in `order`, so that some frames arrive a tick early."""
    twin.lockstep.plant.begin()
    observations = dict(twin.lockstep.open())
    replies = []
    for index in order:
        board = twin.boards[index]
        assert board is not None
        actuation = board.tick(board.decode_next(observations[index]))
        for receiver, frame in zip(board.config.neighbours, actuation.links, strict=True):
            twin.deliver(index, receiver, frame)
        replies.append((index, actuation.torque))
    for index, torque in reversed(replies):
        twin.lockstep.receive_torque(index, torque)
        twin.lockstep.receive_torque(index, torque)  # A duplicate reply has no effect.
    return twin.lockstep.close()


@pytest.mark.parametrize("elects", ["true", "false"])
def test_the_same_scenario_and_seed_give_the_same_bytes(elects: str) -> None:
    scenario = short(f"election.enabled={elects}")
    (records, outcome), (again, other) = run_twin(scenario), run_twin(scenario)
    assert records == again
    assert outcome._replace(wall_s=0.0) == other._replace(wall_s=0.0)


def test_seed_changes_the_frames_but_not_the_motion() -> None:
    """Without faults nothing is random, so only the run ID in the frames changes."""
    (records, _), (others, _) = run_twin(short()), run_twin(short("run.seed=2"))
    assert [record.angles_rad for record in records] == [other.angles_rad for other in others]
    assert all(a.answers != b.answers for a, b in zip(records, others, strict=True))


@pytest.mark.parametrize("seed", range(5))
def test_s4_the_order_in_which_boards_tick_does_not_matter(seed: int) -> None:
    scenario, rng = short(), random.Random(seed)
    expected, _ = run_twin(scenario)
    twin = Twin(scenario)
    orders = [rng.sample(range(3), 3) for _ in expected]
    assert [tick_in_order(twin, order) for order in orders] == expected


def test_s8_the_body_stays_in_its_posture_until_tick_0() -> None:
    records, outcome = run_twin(short())
    warm_up = [record for record in records if record.tick < 0]
    assert [record.tick for record in warm_up] == list(range(-10, 0))
    assert {record.angles_rad for record in warm_up} == {records[0].angles_rad}
    assert {record.torques_nm for record in warm_up} == {(0.0, 0.0, 0.0)}
    assert records[10].angles_rad == records[0].angles_rad
    assert records[11].angles_rad != records[0].angles_rad
    assert (outcome.tick, len(records)) == (300, 310)


def test_s21_a_fallen_body_ends_the_run() -> None:
    scenario = load("paper", ["board.0.servo.torque_limit_nm=1"])
    records, outcome = run_twin(scenario)
    assert outcome.ending == FELL
    assert 0 < outcome.tick < scenario.run.ticks
    assert records[-1].tick == outcome.tick - 1

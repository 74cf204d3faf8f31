"""Lockstep, link faults, hot-plug, rounds and latency of whole runs, against `election_model`."""

from functools import cache
from math import ceil, inf
from random import Random
from typing import NamedTuple

import numpy as np
import pytest

import decmesh
from decmesh.recording.epochs import epochs
from decmesh.recording.trajectory import Trajectory
from decmesh.verdict.analysis import RunAnalysis
from tests.backends import on_both_backends, simulated_on
from tests.paper import election_model as model
from tests.paper.election_model import LUMPED_DELAY_TICKS, PERIOD_TICKS, Plan

SEEDS, EPOCHS = range(8), 20
on_each_plan = pytest.mark.parametrize("seed", SEEDS)


def random_plan(seed):
    """The impairment begins before the plug, so the plant must send it to the new board."""
    rng = Random(seed)
    boards, rounds = rng.randint(3, 5), rng.randint(5, 9)
    low = rng.randrange(boards - 1)

    def tick_in(epoch, earliest=0):
        return epoch * PERIOD_TICKS + rng.randrange(earliest, PERIOD_TICKS)

    return Plan(
        seed=seed,
        boards=boards,
        rounds=rounds,
        ticks=EPOCHS * PERIOD_TICKS,
        tick_ms=1 + seed % 2,
        loss=rng.choice((0.2, 0.4)),
        delay_ticks=seed // 2 % 2,
        jitter_ticks=seed // 4 % 2,
        impaired=range(tick_in(1), tick_in(17)),
        cut_link=rng.choice(((low, low + 1), (low + 1, low))),
        cut=range(tick_in(13), tick_in(15)),
        replaced_board=(0, 1, boards - 1)[seed % 3],
        unplugged=range(tick_in(3, earliest=rounds + 1), tick_in(7)),
    )


def scenario_of(plan):
    """The references change in some epochs, so that the winner does."""
    tick_ms, rng = plan.tick_ms, Random(plan.seed)

    def event(do, ticks, **keys):
        times = {"at_s": ticks.start * tick_ms / 1e3, "duration_s": len(ticks) * tick_ms / 1e3}
        return {"do": do, **times, **keys}

    late = {"delay_ms": plan.delay_ticks * tick_ms, "jitter_ms": plan.jitter_ticks * tick_ms}
    events = [
        event("faults", plan.impaired, link="all", loss=plan.loss, **late),
        event("cut", plan.cut, link="j{}-j{}".format(*plan.cut_link), one_way=True),
        event("unplug", plan.unplugged, joint=f"j{plan.replaced_board}"),
    ]
    for epoch in (2, 8, 10, 12):
        at_s, joint = epoch * PERIOD_TICKS * tick_ms / 1e3, f"j{rng.randrange(plan.boards)}"
        events.append({"do": "reference", "at_s": at_s, "joint": joint, "reference_deg": epoch})
    boards = [
        {
            "joint": f"j{i}",
            "controls": "link-orientation",
            "imu": True,
            "reference_deg": 1,
            "lumped_delay_ms": LUMPED_DELAY_TICKS * tick_ms,
            "servo": {"kp_nm_rad": 1, "kd_nm_s_rad": 1},
            "link": {"name": f"s{i}", "mass_kg": 100, "length_m": 2, "com_m": 1},
        }
        for i in range(plan.boards)
    ]
    run = {"seed": plan.seed, "tick_ms": tick_ms, "duration_s": plan.ticks * tick_ms / 1e3}
    election = {"rounds": plan.rounds, "period_s": PERIOD_TICKS * tick_ms / 1e3}
    tables = {"run": run, "election": election, "board": boards, "event": events}
    return decmesh.Scenario(tables).resolved()


class Case(NamedTuple):
    plan: Plan
    run: Trajectory
    summary: dict
    expected: list[model.Election]


@cache
def case(backend, seed):
    plan = random_plan(seed)
    run = simulated_on(backend, scenario_of(plan))
    first_ticks = range(0, plan.ticks, PERIOD_TICKS)
    expected = [model.elect(plan, tick, run.urgency[tick].tolist()) for tick in first_ticks]
    return Case(plan, run, RunAnalysis(run).summary, expected)


def indices(flags):
    return [np.flatnonzero(row).tolist() for row in flags]


def percentiles(values):
    """Return the percentiles in the form of a summary, which has None for an infinite one."""
    ordered, shares = sorted(values), {"p50": 0.5, "p99": 0.99, "max": 1.0}
    ranked = {name: ordered[ceil(share * len(ordered)) - 1] for name, share in shares.items()}
    return {name: None if value == inf else value for name, value in ranked.items()}


def latch_ticks(plan, elections, condition):
    return [i * PERIOD_TICKS + plan.rounds for i, each in enumerate(elections) if condition(each)]


def has_agreed(election):
    return election.rounds_to_agreement >= 0


@on_both_backends
@on_each_plan
def test_y_of_every_tick(backend, seed):
    plan, run, _, expected = case(backend, seed)
    assert indices(run.enabled) == list(model.enabled_boards(plan, expected))


@on_both_backends
@on_each_plan
def test_members_rounds_and_winners_of_every_election(backend, seed):
    _, run, _, expected = case(backend, seed)
    found = epochs(run)
    columns = indices(found.members), found.rounds_to_agreement.tolist(), indices(found.enabled)
    assert list(zip(*columns, strict=True)) == expected
    assert (~found.failed(run.scenario.election)).tolist() == list(map(has_agreed, expected))


@on_both_backends
@on_each_plan
def test_latency_and_time_to_leader(backend, seed):
    plan, _, summary, expected = case(backend, seed)
    consensus, correct = summary["consensus"], latch_ticks(plan, expected, has_agreed)
    rounds = [each.rounds_to_agreement for each in filter(has_agreed, expected)]
    waits = [
        min(tick for tick in correct if tick > start) - start
        for start in range(0, plan.ticks, PERIOD_TICKS)
    ]
    expected_ticks = {
        "latency_ms": [each.rounds_to_agreement if has_agreed(each) else inf for each in expected],
        "decision_ms": [plan.rounds],
        "time_to_leader_ms": waits,
    }
    for key, ticks in expected_ticks.items():
        assert consensus[key] == percentiles(plan.tick_ms * each for each in ticks), key
    assert consensus["elections_covered"]["latency_ms"] == len(rounds)
    assert consensus["enabled_1"] == sum(len(each.winners) == 1 for each in expected)
    for number in set(rounds):
        assert consensus["rounds_to_agreement"][str(number)] == rounds.count(number)


@on_both_backends
@on_each_plan
def test_recovery_after_the_plug(backend, seed):
    plan, run, summary, expected = case(backend, seed)
    board, plugged = plan.replaced_board, plan.unplugged.stop
    took_part = latch_ticks(plan, expected, lambda each: board in each.members)
    later = {tick for tick in took_part if tick > plugged}
    milestones = {
        "first_torque_s": plugged + LUMPED_DELAY_TICKS,
        "first_election_s": min(later),
        "correct_election_s": min(later & set(latch_ticks(plan, expected, has_agreed))),
    }
    (plug,) = summary["plugs"]
    for key, tick in milestones.items():
        assert plug[key] == pytest.approx((tick - plugged) * plan.tick_ms / 1e3), key
    assert np.flatnonzero(run.state[:, board] == 0).tolist() == list(plan.unplugged)
    assert not run.torques_nm[plan.unplugged.start : milestones["first_torque_s"], board].any()


def test_the_plans_have_every_kind_of_election():
    kinds = {
        (len(each.members) == plan.boards, has_agreed(each), len(each.winners) == 1)
        for plan, _, _, expected in (case("python", seed) for seed in SEEDS)
        for each in expected
    }
    outcomes = (True, True), (False, True), (False, False)
    assert kinds == {(is_whole, *outcome) for is_whole in (True, False) for outcome in outcomes}

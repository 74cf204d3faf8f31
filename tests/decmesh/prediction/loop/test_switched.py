"""The verdict on stability with elections agrees with runs of the plant and the firmware."""

from itertools import islice
from math import log

import numpy as np
import pytest
from msgspec import structs

from decmesh.prediction.loop.closed_loop import ClosedLoop
from decmesh.prediction.loop.switched import switched_stability
from decmesh.prediction.loop.switched_loop import SwitchedLoop
from decmesh.prediction.network.election_network import Deliveries, deliveries
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from tests.decmesh.prediction.random_bodies import long_run, random_body

BENT = [f"board.{i}.initial_deg={deg}" for i, deg in enumerate((0.1, -0.1, 0.4))]
RATCHET = ["board.*.servo.gravity_weight=0.3", "election.period_s=0.02"]


@pytest.mark.slow
def test_elections_destabilise_a_loop_that_is_stable_without_them():
    scenario = load("paper", [*RATCHET, "board.*.initial_deg=0.1"])
    assert switched_stability(scenario).stable is False
    assert long_run(scenario)[0] == "grows"
    assert switched_stability(load("paper", [*RATCHET, "election.enabled=false"])).stable is True


@pytest.mark.parametrize(
    "settings",
    [
        [],
        RATCHET,
        ["election.disabled_holds=link-orientation"],
        ["board.0.lumped_delay_ms=30", "board.2.lumped_delay_ms=0", "election.period_s=0.02"],
        ["link.delay_ms=1"],
        ["link.delay_ms=1", "election.incomplete=keep-last"],
    ],
)
def test_the_model_elects_the_same_boards_as_the_firmware(settings):
    scenario = load("paper", [*BENT, "run.duration_s=2", *settings])
    period, rounds = scenario.election.period_ticks, scenario.election.rounds
    run = simulated(scenario)
    actual = (run.enabled[rounds::period] > 0).tolist()
    system = SwitchedLoop(ClosedLoop(scenario))
    start = system.at_rest(run.angles_rad[:1])
    epochs = system.epochs(start, deliveries(scenario, scenario.initial_link_faults))
    modelled = [enabled[0].tolist() for _, enabled in islice(epochs, len(actual))]
    assert modelled == actual


@pytest.mark.slow
def test_growth_rate_matches_a_run():
    scenario = load("paper", [*RATCHET, "board.*.initial_deg=1e-6", "run.duration_s=10"])
    sizes = np.abs(simulated(scenario).angles_rad).max(axis=1)
    rate = log(max(sizes[-2000:]) / max(sizes[-7000:-5000])) / 5.0
    assert switched_stability(scenario).growth_per_s == pytest.approx(rate, rel=0.15)


@pytest.mark.slow
@pytest.mark.parametrize("seed", [0, 1, 3, 6])
def test_random_bodies_converge_exactly_if_judged_stable(seed):
    scenario = random_body(seed, duration_s=70.0)
    assert switched_stability(scenario).stable is (long_run(scenario)[0] == "converges")


@pytest.mark.parametrize(
    ("name", "settings", "fact"),
    [
        ("computed-torque", [], "hip"),
        ("hysteresis", [], "custom rule"),
        ("paper", ["link.delay_ms=8"], "18 ms"),
        ("paper", ["link.loss=0.9"], "lost"),
        ("paper", ["board.0.lumped_delay_ms=900"], "2,715"),
    ],
)
def test_no_verdict_outside_the_model(name, settings, fact):
    result = switched_stability(load(name, settings, lambda _source: False))
    assert result.stable is None
    assert fact in result.basis


@pytest.mark.slow
def test_the_verdict_is_deterministic_and_ignores_the_initial_posture():
    scenario = load("lossy")
    boards = tuple(structs.replace(board, initial_rad=0.0) for board in scenario.boards)
    upright = structs.replace(scenario, boards=boards)
    assert switched_stability(scenario) == switched_stability(upright)


def first_winners(reached):
    """Return the sets of winners of one election among equal urgencies, over sampled epochs."""
    system = SwitchedLoop(ClosedLoop(load("paper")))
    states = np.zeros((20, system.size))
    states[:, -1] = 1.0  # A servo's previous error is no part of an urgency.
    network = Deliveries(np.array(reached, bool), np.ones((len(reached), 3), bool))
    _, enabled = next(system.epochs(states, network))
    return {tuple(np.flatnonzero(row)) for row in enabled}


def test_a_tie_goes_to_the_highest_board():
    assert first_winners([np.ones((3, 3))]) == {(2,)}


def test_a_network_that_fails_in_some_epochs_gives_both_outcomes():
    assert first_winners([np.ones((3, 3)), np.eye(3)]) == {(2,), (0, 1, 2)}

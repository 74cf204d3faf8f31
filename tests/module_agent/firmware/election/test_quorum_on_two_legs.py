"""Each of two legs holds its own quorum election. `DECMESH_QUORUM_SEEDS` sets the seeds."""

import os
from random import Random

import pytest

from decmesh.recording.trajectory import simulated
from decmesh.verdict.analysis import RunAnalysis
from module_agent.backend import BACKEND_VARIABLE
from protocol.robot.biped import CHAIN_JOINTS, LEGS, SIDES
from tests.plant_server.body.test_biped_body import UPRIGHT, biped

pytestmark = pytest.mark.slow
SEEDS = range(int(os.environ.get("DECMESH_QUORUM_SEEDS", "20")))
QUORUM = ["election.protocol=quorum", "election.period_s=0.02"]
LINKS = [f"{side}_knee-{side}_{other}" for side in SIDES for other in ("ankle", "hip")]


def winners(run):
    return [(run.enabled[:, leg] > 0).sum(axis=1) for leg in LEGS]


def with_random_faults(seed, duration_s):
    rng, events = Random(seed), []
    faults = [{"do": "unplug", "joint": rng.choice(CHAIN_JOINTS)}]
    for link in LINKS:
        random = {"do": "faults", "loss": 0.6 * rng.random(), "jitter_ms": rng.randint(0, 4)}
        faults.append(
            {"link": link, "one_way": rng.random() < 0.5} | rng.choice(({"do": "cut"}, random))
        )
    for fault in faults:
        start_s, length_s = (round(rng.uniform(0.2, 0.6) * duration_s, 3) for _ in range(2))
        events.append(fault | {"at_s": start_s, "duration_s": length_s})
    mode = ("basic", "fail-operational")[seed % 2]
    settings = [*QUORUM, *UPRIGHT, f"run.seed={seed}", f"failsafe.mode={mode}"]
    return biped(duration_s, *events, overrides=settings)


@pytest.mark.parametrize("seed", SEEDS)
def test_a_leg_never_has_two_winners(seed):
    assert [leg.max() for leg in winners(simulated(with_random_faults(seed, 0.5)))] == [1, 1]


@pytest.mark.parametrize("seed", range(2))
def test_python_boards_equal_those_in_c(seed, monkeypatch):
    scenario = with_random_faults(seed, 0.15)
    in_c = simulated(scenario)
    monkeypatch.setenv(BACKEND_VARIABLE, "python")
    in_python = simulated(scenario)
    assert in_python.state_sha256 == in_c.state_sha256
    assert (in_python.enabled == in_c.enabled).all()


@pytest.mark.parametrize(
    "setting",
    [
        "election.rounds=4",
        "election.rounds=auto",
        "run.link_frame=compact",
        'network.spare_links=["ankle-hip"]',
    ],
)
def test_one_winner_in_each_leg_is_no_warning(setting):
    run = simulated(biped(0.1, overrides=[*QUORUM, *UPRIGHT, setting]))
    assert [leg[-1] for leg in winners(run)] == [1, 1]
    assert not RunAnalysis(run).verdicts


@pytest.mark.parametrize(("links", "expected"), [(LINKS[2:3], [1, 1]), (LINKS[2:], [1, 0])])
def test_two_boards_of_a_leg_are_a_majority(links, expected):
    cuts = ({"at_s": 0.0, "do": "cut", "link": link} for link in links)
    run = simulated(biped(0.1, *cuts, overrides=[*QUORUM, *UPRIGHT, "failsafe.mode=basic"]))
    assert [leg[-1] for leg in winners(run)] == expected

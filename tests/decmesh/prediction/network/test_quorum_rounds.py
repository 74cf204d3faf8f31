"""The rounds without loss and the failure rate of a quorum count the failures of real runs."""

import json
import os
from random import Random

import pytest
from scipy.stats import binom

from decmesh.check.text.election_text import NO_BOUND
from decmesh.prediction.network.rounds import round_advice, round_overrides
from decmesh.recording.epochs import epochs
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from tests.commands import decmesh

pytestmark = pytest.mark.slow

ROBOTS = int(os.environ.get("DECMESH_ROUNDS_ROBOTS", "8"))
SLOW_BUS = ["bus.every_ticks=2", "election.protocol=quorum", "election.timer=gossip"]
START_ELECTIONS, FALSE_ALARMS = 3, 1e-4
"""The first elections are omitted, because timers that gossip listen first."""


def failed(name, settings, duration_s):
    scenario = load(name, [*settings, f"run.duration_s={duration_s}"])
    return epochs(simulated(scenario)).failed(scenario.election)[START_ELECTIONS:]


def check(settings, *options):
    done = decmesh("check", "can-fd", *(f"--set={each}" for each in settings), *options)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def test_the_rounds_without_loss_and_the_bound_agree_with_runs():
    lossy = [*SLOW_BUS, "link.loss=0.05"]
    report = json.loads(check(lossy, "--json"))
    agreement = report["loop"]["agreement"]
    assert (report["warnings"], agreement["fix"]) == ([], [])
    assert not failed(
        "can-fd", [*SLOW_BUS, f"election.rounds={agreement['rounds_needed']}"], 60
    ).any()
    observed, bound = failed("can-fd", lossy, 200), agreement["under_loss"]["worst"]["rate"]
    assert observed.sum() <= binom.isf(FALSE_ALARMS, len(observed), bound)


def test_a_worst_case_that_runs_do_not_reach_gives_no_rate_and_no_error_code():
    settings = [*SLOW_BUS, "link.loss=0.05", "election.rounds=28"]
    printed = check(settings)
    assert printed.startswith("can-fd: elections can fail;")
    assert f"failed elections with 28 rounds: {NO_BOUND}" in printed
    assert failed("can-fd", settings, 20).mean() < 0.01


@pytest.mark.parametrize("seed", range(ROBOTS))
def test_the_rounds_without_loss_suffice_for_a_random_robot(seed):
    draw = Random(seed)
    name, settings = draw.choice(
        [("paper", []), ("two-arms", []), ("chain", [f"body.modules={draw.randint(2, 6)}"])]
    )
    timer = draw.choice(["plant", "gossip", "free"])
    settings += [
        *(f"run.seed={seed}", "election.protocol=quorum", f"election.timer={timer}"),
        *(f"link.delay_ms={draw.randint(0, 2)}", f"link.jitter_ms={draw.randint(0, 1)}"),
        *[f"board.1.clock.offset_ms={draw.randint(0, 2)}"] * (timer != "plant"),
        *[f"board.1.clock.skew_ppm={draw.choice([0, 500])}"] * (timer == "gossip"),
    ]
    scenario = load(name, [*settings, "election.rounds=auto"])
    advised = round_overrides(scenario, round_advice(scenario).rounds_needed)
    outcomes = failed(name, [*settings, *advised], 6)
    assert len(outcomes) > 10
    assert not outcomes.any(), (name, settings)

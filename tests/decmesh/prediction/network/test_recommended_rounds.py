"""The rounds that `check` recommends, against runs of the robots that apply them."""

import json
import os
import random
from itertools import pairwise, product

import pytest
from msgspec.structs import replace
from scipy.stats import binom

from decmesh.prediction.network.loss_rounds import loss_rounds
from decmesh.prediction.network.recommended_rounds import recommendation
from decmesh.prediction.network.rounds import round_advice
from decmesh.prediction.network.rounds_study import study_arguments
from decmesh.recording.epochs import epochs
from decmesh.recording.trajectory import simulated
from decmesh.scenario.prepare import prepare
from decmesh.scenario.uses import INSPECT
from protocol.robot.election_protocols import BUILT_IN_PROTOCOLS
from tests.commands import decmesh

ROBOTS = int(os.environ.get("DECMESH_ROUNDS_ROBOTS", "4"))
PROTOCOLS = "max-consensus", "quorum", "max-consensus", "quorum", "event-triggered"
ELECTIONS, START_ELECTIONS = 2000, 3
"""The first elections are omitted, because timers that gossip listen first."""
LONG_ELECTIONS = 500
FALSE_ALARMS = 1e-4
SHORT, LONG = (2, 5), (12, 20)
"""Ranges of modules. The rounds of a long chain can exceed the default period."""
QUORUM_WITH_GOSSIP = "election.protocol=quorum", "election.timer=gossip"


def robot(settings):
    return prepare("chain", settings, INSPECT).scenario


def recommended(settings):
    """Start without the reserve of a chain, which the recommendation would keep."""
    scenario = robot(settings)
    lossless = round_advice(scenario).rounds_needed
    election = replace(scenario.election, rounds=min(scenario.election.rounds, lossless))
    scenario = replace(scenario, election=election)
    return recommendation(scenario, loss_rounds(scenario), lossless)


def random_settings(seed, sizes):
    draw, protocol = random.Random(seed), PROTOCOLS[seed % len(PROTOCOLS)]
    modules, timer = draw.randint(*sizes), draw.choice(["plant", "plant", "gossip", "free"])
    networks = [
        [],
        ["link.delay_ms=1"],
        ["link.jitter_ms=1"],
        ["link.burst_start=0.01", "link.burst_end=0.5"],
        ["bus.kind=can-fd", "run.link_frame=compact", "bus.every_ticks=2", "bus.per=cable"],
        [f'network.spare_links=["j1-j{modules}"]'] * (modules > 2),
    ]
    return [
        f"run.seed={seed}",
        f"body.modules={modules}",
        f"election.protocol={protocol}",
        f"election.timer={timer}",
        f"link.loss={draw.uniform(0.02, 0.25):.3f}",
        *["board.j2.clock.offset_ms=1"] * (timer != "plant"),
        *draw.choice(networks),
    ]


def failed_elections(settings, rounds, count):
    """Run at rest, where the last board wins, with a short period for more elections."""
    period_ms = rounds + 4 - rounds % 2
    timing = f"election.period_s={period_ms / 1e3}", f"run.duration_s={count * period_ms / 1e3}"
    scenario = robot([*settings, f"election.rounds={rounds}", "board.*.initial_deg=0", *timing])
    failed = epochs(simulated(scenario)).failed(scenario.election)[START_ELECTIONS:]
    assert len(failed) > 0.9 * count
    return failed


def assert_reaches_the_goal(settings, elections):
    advice = recommended(settings)
    advised = [*settings, *advice.overrides]
    assert robot(advised).election.rounds == advice.rounds  # The run below has its own period.
    failed = failed_elections(advised, advice.rounds, elections)
    assert failed.sum() <= binom.isf(FALSE_ALARMS, len(failed), 1e-3), settings


@pytest.mark.quick_cases(0)
@pytest.mark.parametrize("seed", range(ROBOTS))
def test_a_random_robot_reaches_the_goal_with_the_recommendation(seed):
    assert_reaches_the_goal(random_settings(seed, SHORT), ELECTIONS)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(ROBOTS))
def test_a_random_long_chain_reaches_the_goal_with_the_recommendation(seed):
    assert_reaches_the_goal(random_settings(seed, LONG), LONG_ELECTIONS)


@pytest.mark.slow
def test_twelve_modules_with_a_quorum_and_gossip_reach_the_goal():
    settings = ["body.modules=12", "link.loss=0.01", *QUORUM_WITH_GOSSIP]
    assert_reaches_the_goal(settings, LONG_ELECTIONS)


@pytest.mark.slow
@pytest.mark.parametrize("modules", [12, 13, 24])
def test_a_long_chain_accepts_the_recommendation_for_every_protocol_and_timer(modules):
    for protocol, timer in product(BUILT_IN_PROTOCOLS, ("plant", "gossip", "free")):
        election = f"election.protocol={protocol}", f"election.timer={timer}"
        settings = [f"body.modules={modules}", "link.loss=0.05", "link.delay_ms=1", *election]
        advice = recommended(settings)
        assert robot([*settings, *advice.overrides]).election.rounds == advice.rounds, settings


def test_a_long_wireless_chain_accepts_every_point_of_its_study():
    settings = ["body.modules=20", "election.medium=wireless"]
    arguments = study_arguments(robot(settings), settings, None)
    key, counts = arguments[arguments.index("--vary") + 1].split("=")
    stated = [value for option, value in pairwise(arguments) if option == "--set"]
    accepted = [robot([*stated, f"{key}={count}"]).election.rounds for count in counts.split(",")]
    assert max(accepted) > 100


@pytest.mark.slow
@pytest.mark.parametrize("protocol", ["max-consensus", "quorum"])
def test_a_line_misses_the_goal_with_three_rounds_fewer(protocol):
    settings = ["body.modules=4", "link.loss=0.15", f"election.protocol={protocol}"]
    failed = failed_elections(settings, recommended(settings).rounds - 3, 2 * ELECTIONS)
    assert failed.sum() > binom.isf(FALSE_ALARMS, len(failed), 1e-3)


@pytest.mark.slow
def test_the_cost_is_that_of_the_robot_with_the_advice():
    """With fewer rounds, the default period of this chain is half as long."""

    def checked(*settings):
        options = [word for setting in settings for word in ("--set", setting)]
        return json.loads(decmesh("check", "chain", "--json", *options).stdout)["loop"]

    chain = "body.modules=5", "link.loss=0.1", "election.protocol=quorum", "election.timer=gossip"
    before = checked(*chain)["agreement"]["recommended"]
    assert checked(*chain, *before["overrides"])["agreement"]["recommended"] == before

"""`check` reports that elections must fail only if the boards fail every one of them."""

import random

import pytest

from decmesh.prediction.network.rounds import must_fail
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.follow_up_policy import FollowUpPolicy
from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh

HELD = ["run.duration_s=0.45", "unattended.how=braked", "event=[]"]
QUORUM = "election.protocol=quorum"


def failed_share(scenario):
    analysis = RunAnalysis(simulated(scenario), follow_up=FollowUpPolicy.NEVER)
    return analysis.failed_elections / analysis.election_count


def with_random_delays(rng, name, protocol):
    chosen = f"election.protocol={protocol}"
    robot = load(name, [chosen, "election.rounds=auto"])
    late, joints = robot.election.rounds + 3, robot.joints
    links = [
        f"{{link='{joints[i]}-{joints[j]}', one_way=true, delay_ms={rng.randrange(late)}}}"
        for i, neighbours in enumerate(robot.adjacency)
        for j in neighbours
    ]
    rounds = robot.election.rounds + rng.randrange(4)
    return load(name, [*HELD, chosen, f"election.rounds={rounds}", f"link=[{','.join(links)}]"])


@pytest.mark.quick_cases(0)
@pytest.mark.parametrize("name", ["paper", "ring", "two-arms"])
@pytest.mark.parametrize("protocol", ["quorum", "max-consensus"])
def test_every_election_fails_if_it_must(protocol, name):
    rng = random.Random(f"{protocol} {name}")
    robots = [with_random_delays(rng, name, protocol) for _ in range(20)]
    certain = list(filter(must_fail, robots))
    assert 0 < len(certain) < len(robots)
    assert {failed_share(robot) for robot in certain} == {1.0}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("settings", "is_certain"),
    [
        (["link.delay_ms=2"], True),
        (["link.delay_ms=2", "election.rounds=6"], False),
        (["link.delay_ms=2", QUORUM, "election.rounds=4"], True),
        (["link.delay_ms=1", QUORUM, "election.rounds=8"], False),
    ],
)
def test_two_legs_are_judged_by_their_own_elections(settings, is_certain):
    robot = load("biped", [*HELD, *settings])
    assert must_fail(robot) == is_certain
    assert failed_share(robot) == float(is_certain)


@pytest.mark.slow
@pytest.mark.parametrize("protocol", ["quorum", "max-consensus"])
def test_one_leg_that_always_fails_suffices(protocol):
    rng = random.Random(7)
    robots = [with_random_delays(rng, "biped", protocol) for _ in range(8)]
    assert 0.5 <= min(map(failed_share, filter(must_fail, robots))) < 1.0


@pytest.mark.slow
def test_a_quorum_without_any_winner_fails_check():
    settings = QUORUM, "election.rounds=4", "link.delay_ms=2"
    result = decmesh("check", "paper", "--json", *(f"--set={each}" for each in settings))
    assert result.returncode == ExitCode.VIOLATED
    assert '"elections fail"' in result.stdout

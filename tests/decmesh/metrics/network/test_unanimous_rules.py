"""A custom rule whose boards all name the one enabled board gets the advice on `estimate`."""

import random
import re

import pytest

import decmesh
from decmesh import Candidate, Vote
from tests.decmesh.studies.without_figures import without_figures

pytestmark = pytest.mark.slow

ADVICE = "estimate=best.board"


class Smallest:
    choose = staticmethod(min)

    def __init__(self, config):
        self.best = self.own = Candidate(0.0, config.index)

    def vote(self, now):
        if now.number == 0:
            self.best = self.own = Candidate(now.urgency, self.own.board)
        self.best = self.choose([self.best, *now.heard])
        return Vote(self.best, enabled=self.best == self.own, estimate=self.estimate())

    def estimate(self):
        return None


class Advised(Smallest):
    def estimate(self):
        return self.best.board


class Largest(Smallest):
    choose = staticmethod(max)


class OwnEstimates(Smallest):
    def estimate(self):
        return self.own.board


def run(rule, scenario="paper", **settings):
    return decmesh.run(scenario, set={"election": rule, "run.duration_s": 1.0, **settings})


def warnings(result):
    return [v.message for v in result.verdicts if v.kind in ("failed-elections", "wrong-winner")]


def test_following_the_advice_gives_agreement():
    (message,) = warnings(run(Smallest))
    assert ADVICE in message
    assert "unknown" not in message
    assert not warnings(run(Advised))


def test_each_of_two_legs_gets_the_advice():
    pytest.importorskip("mujoco")
    settings = {"event": [], "run.duration_s": 0.3}
    assert [ADVICE in line for line in warnings(run(Smallest, "biped", **settings))] == [True] * 2
    assert not warnings(run(Advised, "biped", **settings))


def test_a_rule_with_estimates_does_not_get_it():
    (message,) = warnings(run(OwnEstimates))
    assert ADVICE not in message


@pytest.mark.parametrize("seed", range(8))
def test_it_counts_the_elections_that_estimates_repair_and_blames_faults_for_the_rest(seed):
    draw = random.Random(seed)
    fault = draw.choice([{"do": "cut", "link": "knee-hip"}, {"do": "unplug", "joint": "knee"}])
    settings = {
        "run.seed": seed,
        "link.loss": draw.choice([0.0, 0.2]),
        "unattended.how": "braked",
        "event": [{"at_s": 0.2 + draw.randrange(4) / 1000, "duration_s": 0.15, **fault}],
    }
    plain, advised = run(Smallest, **settings), run(Advised, **settings)
    (message,) = warnings(plain)
    election = plain.ticks.scenario.election
    repaired = plain.epochs.failed(election) & ~advised.epochs.failed(election)
    assert re.search(r"; in (\d+), all boards", message)[1] == str(repaired.sum())
    (rest,) = warnings(advised)
    texts = (each.partition("elections failed: ")[2].split("; ")[1] for each in (message, rest))
    causes = [re.sub(r"\d+ (caused )?by |caused by ", "", text) for text in texts]
    assert causes[0] == causes[1]
    assert ADVICE not in " ".join([rest, *warnings(run(Largest, **settings))])


@pytest.mark.parametrize("rules", [[Smallest], [Advised, Largest]])
def test_measure_consensus_gives_the_advice(tmp_path, rules):
    options = "--graph", "line", "--boards", "4", "--epochs", "10", "--loss", "0,0.3"
    protocol = ",".join(f"{__name__}:{rule.__name__}" for rule in rules)
    done = without_figures(
        "measure", "consensus", "--protocol", protocol, *options, "--workers=1", "--out", tmp_path
    )
    assert done.exit_code == 0, done.stderr
    assert (ADVICE in done.stdout) == (Smallest in rules)

"""Loss excuses the failed elections of a custom rule only if it dropped their votes."""

import pytest

import decmesh
from decmesh import Candidate, Vote

pytestmark = pytest.mark.slow


class Correct:
    def __init__(self, config):
        self.best = self.own = Candidate(0.0, config.index)

    def listens(self, _now):
        return True

    def vote(self, now):
        if now.number == 0:
            self.best = self.own = Candidate(now.urgency, self.own.board)
        if self.listens(now):
            self.best = max([self.best, *now.heard])
        return Vote(self.best, enabled=self.best == self.own)


class NeverListens(Correct):
    def listens(self, _now):
        return False


class SometimesDeaf(Correct):
    def listens(self, now):
        return now.epoch % 5 > 0


class RecoversSlowly(Correct):
    """It ignores its neighbours for two epochs after it has missed a vote."""

    listens_from = 0

    def listens(self, now):
        if now.last and not now.complete:
            self.listens_from = now.epoch + 3
        return now.epoch >= self.listens_from


def run(rule, loss, seed, scenario="paper", duration_s=3.0):
    settings = {"election": rule, "link.loss": loss, "run.seed": seed, "event": []}
    return decmesh.run(scenario, set=settings | {"run.duration_s": duration_s})


def is_unprovoked(result):
    (warning,) = (each for each in result.verdicts if each.kind == "failed-elections")
    return "unknown" in warning.message


@pytest.mark.parametrize(
    ("rule", "loss"), [(NeverListens, 0.01), (NeverListens, 0.1), (SometimesDeaf, 0.01)]
)
def test_a_broken_rule_fails_under_loss_too(rule, loss):
    result = run(rule, loss, seed=1)
    assert (result.status, is_unprovoked(result)) == ("fail", True)


@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize(("rule", "loss"), [(Correct, 0.2), (RecoversSlowly, 0.02)])
def test_loss_explains_every_failure_of_a_correct_rule(rule, loss, seed):
    assert not is_unprovoked(run(rule, loss, seed))


def test_loss_explains_the_failures_of_both_legs():
    pytest.importorskip("mujoco")
    result = run(Correct, 0.2, 0, "biped", duration_s=2.0)
    messages = [each.message for each in result.verdicts if each.kind == "failed-elections"]
    assert ["caused by" in line and "unknown" not in line for line in messages] == [True, True]

"""The warning `wrong-winner`."""

# ruff: noqa: F811 - the tests take an imported fixture

from dataclasses import replace

import pytest

import decmesh
from decmesh.controller import Candidate, Vote
from decmesh.metrics.network.wrong_winners import wrong_winner_line
from tests.decmesh.metrics.network.test_lost_votes import Correct
from tests.module_agent.step.projects import needs_compiler, project  # noqa: F401

pytestmark = pytest.mark.slow
DECISION = "out->enabled = own.best.board == config->board;"
BRIEF = {"run.duration_s": 0.5}


class FixedWinner:
    """Agrees on the hip as the leader, and enables the board `winner`."""

    def __init__(self, config, winner=0):
        self.board, self.winner = config.index, winner

    def vote(self, now):
        if now.number == 0:
            self.best = Candidate(float(self.board), self.board)
        self.best = max([self.best, *now.heard])
        return Vote(self.best, self.board == self.winner)


def warnings(source, settings):
    verdicts = decmesh.run(str(source), set=BRIEF | settings).summary["verdicts"]
    return [verdict["message"] for verdict in verdicts if verdict["kind"] == "wrong-winner"]


def test_a_rule_must_enable_the_leader_that_it_agrees_on():
    assert warnings("paper", {"election": FixedWinner, "election.params.winner": 2}) == []
    assert warnings("paper", {"election": FixedWinner}) == [
        (
            "5 of 5 elections enabled a board other than the agreed leader, first at 0.002 s:"
            " ankle instead of hip"
        )
    ]


class NeverYields(Correct):
    def vote(self, now):
        return Vote(super().vote(now).best, enabled=self.own.board == 2)


@pytest.mark.parametrize(("rule", "count"), [(Correct, 0), (NeverYields, 1), (FixedWinner, 1)])
def test_a_leader_that_keep_last_retains_under_a_fault_is_not_the_error_of_the_rule(rule, count):
    delay = {"at_s": 0.15, "do": "delay", "link": "all", "delay_ms": 1, "duration_s": 0.5}
    election = {"election": rule, "election.incomplete": "keep-last", "election.rounds": 6}
    assert len(warnings("paper", election | {"event": [delay], "run.duration_s": 1})) == count


@needs_compiler
def test_a_step_board_that_takes_turns_is_reported(project):
    source = project / "board.c"
    turns = source.read_text().replace(DECISION, "out->enabled = config->board == epoch % 3;")
    source.write_text(turns)
    (message,) = warnings(project / "robot.toml", {})
    assert "enabled a board other than the agreed leader" in message


@needs_compiler
@pytest.mark.parametrize("seed", range(3))
def test_correct_elections_give_no_warning_under_faults(project, seed):
    events = [
        {"at_s": 0.101, "do": "unplug", "joint": "hip"},
        {"at_s": 0.2 + seed / 1000, "do": "plug", "joint": "hip"},
    ]
    faults = {"run.seed": seed, "link.loss": 0.3, "event": events}
    assert warnings(project / "robot.toml", faults) == []
    assert warnings("hysteresis", faults) == []


def test_a_run_without_recorded_estimates_is_judged_too():
    result = decmesh.run("paper", set=BRIEF | {"election": FixedWinner})
    assert wrong_winner_line(replace(result.ticks, estimate=None), result.epochs, None)

"""An election-only board that runs any rule in place of max-consensus.

A board whose rule fails stays silent, but keeps sending the frames that end each tick. All boards
thus finish the epoch, and its first failure does not depend on which process was faster.
"""

from collections.abc import Callable
from typing import NamedTuple

from module_agent.firmware.config import ElectionConfig
from module_agent.firmware.controller import ElectionRule, FaultError, Round, Vote
from module_agent.firmware.election.elector import Elector, ElectorConfig
from module_agent.firmware.election.epochs import SILENCE, Election
from module_agent.firmware.election.protocols import NodeConfig

RuleBuilder = Callable[[NodeConfig], ElectionRule]


class RuleFailure(NamedTuple):
    """The first failure of a board's rule."""

    round: int
    summary: str


class ContainedRule:
    """A rule that is silent from its first failure on."""

    def __init__(self, rule: ElectionRule) -> None:
        self._rule = rule
        self.failure: RuleFailure | None = None

    def vote(self, now: Round) -> Vote:
        """Return the rule's vote, or silence."""
        if self.failure is None:
            try:
                return self._rule.vote(now)
            except FaultError as fault:
                self.failure = RuleFailure(now.number, fault.summary)
        return Vote(SILENCE, enabled=False, speaks=False)


def rule_elector(
    config: ElectorConfig, build: RuleBuilder, voters: int, *, run_id: int
) -> tuple[Elector, ContainedRule]:
    """Return a board whose elections end after R rounds, and its rule."""
    assert config.watched_rounds == config.rounds, "a rule may depend on the number of rounds"
    settings = ElectionConfig(config.period_ticks, config.rounds, keeps_last=False, voters=voters)
    node = NodeConfig(config.index, config.boards, config.senders, settings, config.seed)
    rule = ContainedRule(build(node))
    election = Election(settings, rule, board=config.index, neighbours=config.neighbours)
    return Elector(config, run_id=run_id, election=election), rule

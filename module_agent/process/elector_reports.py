"""The rule that an elector process gets, and the lines of JSON that it prints after each epoch.

With max-consensus, the line has the fields of `Ballot`, then the start of the epoch, the time at
which the board received its best candidate, and the end of the epoch. Only the votes of all boards
show whether another rule has agreed, so a board then prints all its votes, as `VoteReport`s. Times
are on this machine's monotonic clock.
"""

import json
import os
import sys
from typing import Any, NamedTuple, TextIO

import msgspec

from module_agent.custom.sandbox import SandboxedRule
from module_agent.firmware.config import ProgramSource, Source
from module_agent.firmware.controller import ElectionRule
from module_agent.firmware.election.elector import Elector
from module_agent.firmware.election.epochs import Gossip
from module_agent.firmware.election.protocols import PROTOCOLS, NodeConfig
from module_agent.firmware.election.rule_elector import ContainedRule, RuleFailure

VOTES_PER_LINE = 100
SUMMARY_CHARACTERS_MAX = 2000
"""With these two limits, a line stays below the 64 kB that the launcher reads in one piece."""


class RuleOption(NamedTuple):
    """A validated protocol, as the value of `--rule`."""

    name: str
    params: dict[str, bool | int | float | str | tuple[float, ...]]
    source: Source | None
    is_program: bool
    voters: int

    def build(self, node: NodeConfig) -> ElectionRule:
        """Build the rule of one board."""
        if self.source is None:
            return PROTOCOLS[self.name](node, **self.params)
        source = ProgramSource(*self.source) if self.is_program else self.source
        return SandboxedRule(source, node, self.params)


def rule_option(text: str) -> RuleOption:
    """Parse `--rule`. Raises ValueError."""
    return msgspec.convert(json.loads(text), RuleOption)


class VoteReport(NamedTuple):
    """Consecutive votes of one board in one epoch, each with the time at which it was sent."""

    epoch: int
    votes: list[tuple[Gossip, int]]
    enabled: bool
    """Whether the board is a winner of the epoch."""
    failure: RuleFailure | None


class BallotPrinter:
    """The reports of a board that runs max-consensus."""

    def __init__(self, elector: Elector) -> None:
        self._elector = elector
        self._begun_ns = self._learned_ns = 0

    def __call__(self, now_ns: int) -> None:
        """Note the end of a tick, and print the ballot if the epoch is over."""
        elector = self._elector
        if elector.round == 0:
            self._begun_ns = now_ns
        if elector.round == elector.learned_round:
            self._learned_ns = now_ns
        ballot = elector.ballot()
        if ballot is not None:
            _print((*ballot, self._begun_ns, self._learned_ns, now_ns), sys.stdout)


class VotePrinter:
    """The reports of a board that runs another rule."""

    def __init__(self, elector: Elector, rule: ContainedRule, stream: TextIO) -> None:
        self._election, self._rule, self._stream = elector.election, rule, stream
        self._votes: list[tuple[Gossip, int]] = []

    def __call__(self, now_ns: int) -> None:
        """Note the end of a tick. Printing would delay a round, so it waits for the last."""
        election, failure = self._election, self._rule.failure
        self._votes.append((election.gossip, now_ns))
        if election.gossip.round < election.config.rounds:
            return
        if failure is not None:
            failure = failure._replace(summary=failure.summary[:SUMMARY_CHARACTERS_MAX])
        for first in range(0, len(self._votes), VOTES_PER_LINE):
            votes = self._votes[first : first + VOTES_PER_LINE]
            report = VoteReport(election.gossip.epoch, votes, election.enabled, failure)
            _print(report, self._stream)
        self._votes.clear()


def reserve_output() -> TextIO:
    """Return standard output, and divert whatever custom code prints there to standard error."""
    reserved = os.fdopen(os.dup(1), "w", encoding="utf-8")
    os.dup2(2, 1)
    sys.stdout = sys.stderr
    return reserved


def _print(report: tuple[Any, ...], stream: TextIO) -> None:
    print(json.dumps(report), file=stream, flush=True)

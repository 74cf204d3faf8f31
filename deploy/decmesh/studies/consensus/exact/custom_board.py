"""One board with a custom rule, and the guard against a false proof.

The search is valid for a deterministic rule whose state is in its instance. A copy of an instance
could share state with the original, e.g. through a lambda, so each step runs a new instance through
its whole history. The rule is rejected if

1. a step changes one of the user's modules or a global random generator;
2. the rule uses an object whose state cannot be read, such as a generator or a C library;
3. two runs of the same history give different votes or states;
4. two histories that were merged into one state give different votes in the next round.

Caches of `functools` are emptied before each run. Their entries count as state of the instance if
they are mutable. State in a file or a library is visible only to 3, 4 and `verification`.
"""

import pickle
import random
import sys
from collections.abc import Hashable
from typing import NamedTuple

import numpy as np

from decmesh.option_names import spelled
from decmesh.studies.consensus.case import ConsensusCase
from decmesh.studies.consensus.exact.rule_modules import RuleModules
from decmesh.studies.consensus.exact.snapshot import Snapshot
from decmesh.studies.consensus.rule_network import Wiring
from module_agent.custom.program import REFERENCE, Program
from module_agent.custom.sandbox import FAILURES, SandboxedRule, fault
from module_agent.firmware.config import ProgramSource
from module_agent.firmware.controller import FaultError
from module_agent.firmware.election.epochs import Election, Gossip, ReceivedGossip
from module_agent.firmware.election.protocols import NodeConfig
from protocol.process.streams import one_line
from protocol.robot.states import FaultCode

_KEEP_IN_INSTANCE = "keep all state in attributes of self"
_SEED_GENERATOR = "create a generator in __init__, e.g. self.rng = random.Random(config.seed)"
_USE_ZEROS = "replace np.empty with np.zeros, "
MAKE_DETERMINISTIC = f"{_KEEP_IN_INSTANCE}, and use no clock, file, id() or unseeded randomness"


class RuleRejectedError(ValueError):
    """The exact search would be invalid for a rule. The message is one line with the fix."""


def rejection(case: ConsensusCase, problem: str, fix: str) -> RuleRejectedError:
    """Return the error that rejects the rule of a case."""
    line = f"{spelled('--exact')} cannot verify {case.variant.protocol.label:.80}: {problem}; {fix}"
    return RuleRejectedError(one_line(line))


class History(NamedTuple):
    """The inputs of a board up to one round, as a linked list."""

    board: int
    urgency: float
    round: int
    received: tuple[ReceivedGossip, ...]
    earlier: tuple[History, Gossip] | None
    """The history up to the previous round, and the vote that it gave."""
    was_enabled: bool = True
    """The result of the previous election. Before the first, every board is enabled."""

    def followed_by(self, vote: Gossip, received: tuple[ReceivedGossip, ...]) -> History:
        """Return the history with one more round, given the vote of this one."""
        return self._replace(round=self.round + 1, received=received, earlier=(self, vote))


class CustomBoard:
    """One board's copy of a custom rule."""

    def __init__(self, case: ConsensusCase, wiring: Wiring, board: int) -> None:
        """Raises `RuleRejectedError` for a JSON program."""
        source = case.variant.protocol.source
        assert source is not None
        self._case, self._wiring, self._board, self._source = case, wiring, board, source
        if isinstance(source, ProgramSource):
            raise self._program_rejection()
        self._imports: list[str] = []
        self._rule: RuleModules | None = None
        self._digests: set[bytes] = set()
        self.reads_enabled = False
        """Whether a vote so far would have been different after a lost election."""

    def run(self, history: History, equivalent: History | None) -> tuple[Election, Hashable]:
        """Return the election after a history, and a key for the part of its state that is hidden.

        `equivalent` has the same last round, after other rounds that led to the same state.
        Raises `FaultError` or `RuleRejectedError`.
        """
        while True:
            rule = self._rule = self._rule or self._load()
            if result := rule.modules.call(self._run_guarded, rule, history, equivalent):
                return result
            self._rule = None

    def _load(self) -> RuleModules:
        try:
            rule, other = (RuleModules(self._source, self._imports) for _ in range(2))
        except FAILURES as error:
            raise fault(FaultCode.ELECTION_RAISED, error) from error
        if issubclass(rule.cls, Program):
            raise self._program_rejection()
        used = rule.modules.call(rule.used)
        self._require_readable(used)
        if variable := used.difference(other.modules.call(other.used)):
            problem = f"{variable} has another value each time the file is loaded"
            raise rejection(self._case, problem, "make it a constant")
        return rule

    def _run_guarded(
        self, rule: RuleModules, history: History, equivalent: History | None
    ) -> tuple[Election, Hashable] | None:
        """Return None if the rule has imported a further module, whose first state is unknown."""
        generators, module_count = _global_generators(), len(sys.modules)
        result: tuple[Election, Hashable] | FaultError | RuleRejectedError
        try:
            result = self._run_compared(rule, history, equivalent)
        except (FaultError, RuleRejectedError) as error:
            result = error  # The following checks can name its cause.
        for name, state in _global_generators().items():
            if state != generators[name]:
                problem = f"it uses the global generator of {name}"
                raise rejection(self._case, problem, _SEED_GENERATOR)
        if len(sys.modules) != module_count and (imports := rule.new_imports()):
            self._imports += imports
            return None
        if variable := rule.changed_variable():
            problem = f"it changes {variable}, which is outside its instance"
            raise rejection(self._case, problem, _KEEP_IN_INSTANCE)
        if isinstance(result, Exception):
            raise result
        return result

    def _run_compared(
        self, rule: RuleModules, history: History, equivalent: History | None
    ) -> tuple[Election, Hashable]:
        election = self._replay(rule, history)
        state = self._state(rule, election)
        digest = state.digest()
        if digest not in self._digests:
            self._digests.add(digest)
            repeated = self._replay_as(rule, history, election)
            if variable := state.difference(self._state(rule, repeated)):
                # The content of a new empty array is arbitrary, which is easily overlooked.
                hint = _USE_ZEROS if {"empty", "empty_like"} & rule.initial.names else ""
                raise self._difference(variable, history.round, hint)
        if equivalent is not None:
            self._replay_as(rule, equivalent, election)
        if not self.reads_enabled:
            self.reads_enabled = self._differs_if_disabled(rule, history, election)
        complete = election._complete  # noqa: SLF001 - the rule reads it as `Round.complete`
        return election, (digest, complete)

    def _differs_if_disabled(self, rule: RuleModules, history: History, first: Election) -> bool:
        try:
            later = self._replay(rule, history._replace(was_enabled=False))
        except FaultError, RuleRejectedError:  # The latter if an earlier vote differs.
            return True
        is_latched = history.round == self._case.rounds
        return later.gossip != first.gossip or (is_latched and later.enabled != first.enabled)

    def _replay_as(self, rule: RuleModules, history: History, expected: Election) -> Election:
        """Replay a history that must end with the same vote as `expected`."""
        try:
            election = self._replay(rule, history)
        except FaultError as error:
            raise self._difference("its vote", history.round) from error
        if (election.gossip, election.enabled) != (expected.gossip, expected.enabled):
            raise self._difference("its vote", history.round)
        return election

    def _replay(self, rule: RuleModules, history: History) -> Election:
        """Run a new instance through a history, whose earlier votes it must repeat."""

        def new_rule(node: NodeConfig) -> SandboxedRule:
            return SandboxedRule(rule.cls, node, dict(self._case.variant.protocol.params))

        earlier, latest = [], history
        while latest.earlier is not None:
            earlier.append(latest.earlier)
            latest = latest.earlier[0]
        for function in rule.initial.caches:
            function.cache_clear()
        election = self._wiring.election(self._board, new_rule)
        election.enabled = history.was_enabled
        for inputs, vote in reversed(earlier):
            try:
                self._tick(election, inputs)
            except FaultError as error:
                raise self._difference("its vote", inputs.round) from error
            if election.gossip != vote:
                raise self._difference("its vote", inputs.round)
        self._tick(election, history)
        return election

    def _tick(self, election: Election, inputs: History) -> None:
        links = self._wiring.links(inputs.round)[self._board]
        election.tick(inputs.round, inputs.urgency, inputs.received, links)

    def _state(self, rule: RuleModules, election: Election) -> Snapshot:
        state = Snapshot(rule.names, shared=rule.initial)
        state.add("self", vars(election.rule)["_instance"])
        for function in (*rule.initial.caches, *state.caches):
            state.add_cache_entries(function)
        self._require_readable(state)
        return state

    def _require_readable(self, snapshot: Snapshot) -> None:
        for variable, value in snapshot.unreadable:
            problem = f"the state of {variable} ({type(value).__name__}) cannot be compared"
            fix = "keep state in numbers, containers, arrays or objects of your own classes"
            raise rejection(self._case, problem, fix)

    def _difference(self, subject: str, round_: int, hint: str = "") -> RuleRejectedError:
        place = f"round {round_} on {self._case.topology.label(self._board)}"
        problem = f"{subject} differs between two runs of {place} with the same state and input"
        return rejection(self._case, problem, hint + MAKE_DETERMINISTIC)

    def _program_rejection(self) -> RuleRejectedError:
        problem = f"{REFERENCE} keeps its state in another process"
        fix = f"write the rule in Python, or omit {spelled('--exact')}"
        return rejection(self._case, problem, fix)


def _global_generators() -> dict[str, object]:
    state = np.random.get_state(legacy=False)  # noqa: NPY002 - this is the generator to watch
    return {"random": random.getstate(), "numpy.random": pickle.dumps(state)}

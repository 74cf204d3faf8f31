"""The states of the boards in one election of a case, numbered, with a cached step.

1. A state belongs to one board, one urgency and one round. Two histories get the same number only
   if the board behaves identically after both.
2. Messages are numbered too, so that the cache serves all states that send the same frame.
3. A built-in rule is stepped on a copy of its `Election`. A custom rule is never copied: it is run
   again from its constructor and checked in each step (`custom_board`).
"""

from collections import defaultdict, deque
from collections.abc import Collection, Hashable, Sequence
from copy import copy

from decmesh.studies.consensus.case import ConsensusCase
from decmesh.studies.consensus.exact.custom_board import CustomBoard, History
from decmesh.studies.consensus.rule_network import Wiring
from module_agent.firmware.controller import FaultError
from module_agent.firmware.election.epochs import Election, Gossip, ReceivedGossip

Inbox = tuple[int | None, ...]
"""For each link of a board, the number of the message that arrives; None if none does."""


class BoardStates:
    """The states that the boards of one case have reached so far. The lists are indexed by state.

    `start` and `step` raise `ProtocolFailedError` if a custom rule fails. They and the constructor
    raise `RuleRejectedError` if the search would be invalid for the rule.
    """

    def __init__(self, case: ConsensusCase) -> None:
        self.case = case
        self.wiring = Wiring(case)
        self.messages: list[int] = []
        """The number of the message that a state sends."""
        self.gossip: list[Gossip] = []
        """The vote of a state."""
        self.enabled: list[bool] = []
        """The enabling variable y, which is latched in the last round."""
        self._histories: list[History] = []
        self._merged: defaultdict[int, deque[History]] = defaultdict(deque)
        """For a custom rule, the further histories of a state. Its steps test them in turn."""
        self._elections: dict[int, Election] = {}
        self._states: dict[Hashable, int] = {}
        self._sent: list[Gossip] = []
        self._message_numbers: dict[tuple[int, str], int] = {}
        self._starts: dict[History, int] = {}
        self._steps: dict[tuple[int, Inbox], int] = {}
        custom = range(0 if case.variant.protocol.source is None else case.boards)
        self._custom = [CustomBoard(case, self.wiring, board) for board in custom]

    def __len__(self) -> int:
        """Return the number of states."""
        return len(self.gossip)

    @property
    def steps(self) -> int:
        """The number of cached steps."""
        return len(self._steps)

    @property
    def reads_enabled(self) -> bool:
        """Whether a step so far depends on the previous election's result. No built-in one does."""
        return any(board.reads_enabled for board in self._custom)

    def start(self, urgencies: Sequence[float], enabled: Collection[int] | None) -> list[int]:
        """Return each board's state after round 0. `enabled` is None in the first election."""
        histories = [
            History(board, urgency, 0, (), None, was_enabled=enabled is None or board in enabled)
            for board, urgency in enumerate(urgencies)
        ]
        for history in histories:
            if history not in self._starts:
                self._starts[history] = self._run(history, None)
        return [self._starts[history] for history in histories]

    def step(self, state: int, inbox: Inbox) -> int:
        """Return the state after the next round. A link that is absent in it must have None."""
        following = self._steps.get((state, inbox))
        if following is None:
            received = tuple(
                ReceivedGossip(link, self._sent[message])
                for link, message in enumerate(inbox)
                if message is not None
            )
            history = self._histories[state].followed_by(self.gossip[state], received)
            following = self._steps[state, inbox] = self._run(history, state)
        return following

    def _run(self, history: History, previous: int | None) -> int:
        """Run the last round of a history, and return the number of the resulting state."""
        try:
            if self._custom:
                election, rule_state = self._run_custom(history, previous)
            else:
                election, rule_state = self._run_built_in(history, previous)
        except FaultError as fault:
            raise self.wiring.failure(fault, history.board, 0, history.round) from fault
        key = history.board, history.urgency, election.gossip, election.enabled, rule_state
        state = self._states.setdefault(key, len(self))
        if state == len(self):
            self._add(history, election)
        elif self._custom and history.round < self.case.rounds:
            self._merged[state].append(history)
        return state

    def _run_custom(self, history: History, previous: int | None) -> tuple[Election, Hashable]:
        equivalent = None
        if previous is not None and (merged := self._merged.get(previous)):
            merged.rotate()
            equivalent = merged[0].followed_by(self.gossip[previous], history.received)
        election, rule_state = self._custom[history.board].run(history, equivalent)
        return election, (rule_state, repr(election.sent))

    def _run_built_in(self, history: History, previous: int | None) -> tuple[Election, Hashable]:
        if previous is None:
            election = self.wiring.election(history.board)
            election.enabled = history.was_enabled
        else:
            election = _copied(self._elections[previous])
        links = self.wiring.links(history.round)[history.board]
        election.tick(history.round, history.urgency, history.received, links)
        # The attributes of a built-in rule are immutable, and it ignores `Round.complete`.
        return election, tuple(vars(election.rule).values())

    def _add(self, history: History, election: Election) -> None:
        if not self._custom:
            self._elections[len(self)] = election
        # Unlike ==, repr distinguishes 0.0 from -0.0.
        key = history.board, repr(election.sent)
        message = self._message_numbers.setdefault(key, len(self._sent))
        if message == len(self._sent):
            self._sent.append(election.sent)
        self._histories.append(history)
        self.messages.append(message)
        self.gossip.append(election.gossip)
        self.enabled.append(election.enabled)


def _copied(election: Election) -> Election:
    """Return an independent copy of an election with a built-in rule."""
    result = object.__new__(Election)
    vars(result).update(vars(election), rule=copy(election.rule), _received=[])
    return result

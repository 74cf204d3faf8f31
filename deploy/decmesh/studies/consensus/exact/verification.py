"""A check of the search's merged states against boards that are built and run as in sampling.

`custom_board` examines each step. This replay is independent of it: each pattern gets new copies
of the rule's modules, and no state is compared, merged or cached. It therefore also finds state in
places that `custom_board` does not know.
"""

from collections.abc import Collection, Iterable, Iterator, Sequence
from itertools import chain
from random import Random
from typing import NamedTuple

from decmesh.studies.consensus.exact.board_states import BoardStates
from decmesh.studies.consensus.exact.custom_board import (
    MAKE_DETERMINISTIC,
    RuleRejectedError,
    rejection,
)
from decmesh.studies.consensus.rule_network import ProtocolFailedError
from module_agent.firmware.controller import FaultError
from module_agent.firmware.election.epochs import ReceivedGossip

RANDOM_PATTERNS = 40
_LOSSES = (0.1, 0.3, 0.5, 0.8)


class Pattern(NamedTuple):
    """The inputs of one election."""

    urgencies: Sequence[float]
    """One urgency per board."""
    lost: Collection[tuple[int, int, int]]
    """The lost frames: the round that would consume each (1 to R), its sender and its receiver."""


class PatternFailedError(ProtocolFailedError):
    """A custom rule raised an exception or returned an invalid vote in a replayed pattern."""

    def __init__(self, line: str, pattern: Pattern | None = None) -> None:
        super().__init__(line)
        self.pattern = pattern


def verify(states: BoardStates, examples: Iterable[Pattern], urgencies: Sequence[float]) -> None:
    """Replay the examples, and random patterns with random orders of `urgencies`.

    Call it after the search. It returns at once for a built-in rule. Raises `RuleRejectedError`,
    or `PatternFailedError` if the rule fails in a pattern that a limited search has not tried.
    """
    if states.case.variant.protocol.source is not None:
        for pattern in chain(examples, _random_patterns(states, urgencies)):
            _replay(states, pattern)


def _random_patterns(states: BoardStates, urgencies: Sequence[float]) -> Iterator[Pattern]:
    case, wiring = states.case, states.wiring
    random = Random(case.seed)  # noqa: S311 - seeded test patterns
    frames = [
        (round_, wiring.senders[board][link], board)
        for round_ in range(1, case.rounds + 1)
        for board, links in enumerate(wiring.links(round_))
        for link in links
    ]
    for number in range(RANDOM_PATTERNS):
        loss = _LOSSES[number % len(_LOSSES)]
        lost = [frame for frame in frames if random.random() < loss]
        yield Pattern(random.sample(urgencies, len(urgencies)), lost)


def _replay(states: BoardStates, pattern: Pattern) -> None:
    """Run a pattern on new boards and on the cached states, and compare them in each round."""
    wiring, boards = states.wiring, range(states.case.boards)
    elections = [wiring.election(board) for board in boards]
    current: list[int] = []
    for round_ in range(states.case.rounds + 1):
        sent, previous = [election.sent for election in elections], current
        current = []
        for board, election in enumerate(elections):
            links, senders = wiring.links(round_)[board], wiring.senders[board]
            arriving = [
                n for n in links if round_ and (round_, senders[n], board) not in pattern.lost
            ]
            inbox = tuple(
                states.messages[previous[sender]] if link in arriving else None
                for link, sender in enumerate(senders)
            )
            urgency = pattern.urgencies[board]
            try:
                state = (
                    states.step(previous[board], inbox) if round_ else states.start(board, urgency)
                )
            except ProtocolFailedError as error:
                lost = [frame for frame in pattern.lost if frame[0] <= round_]
                raise PatternFailedError(str(error), pattern._replace(lost=lost)) from error
            received = [ReceivedGossip(link, sent[senders[link]]) for link in arriving]
            try:
                election.tick(round_, urgency, received, links)
            except FaultError as fault:
                raise _rejection(states, board, round_) from fault
            if (election.gossip, election.enabled) != (states.gossip[state], states.enabled[state]):
                raise _rejection(states, board, round_)
            current.append(state)


def _rejection(states: BoardStates, board: int, round_: int) -> RuleRejectedError:
    place = f"round {round_} on {states.case.topology.label(board)}"
    problem = f"its vote in {place} differs between the search and a replay on new boards"
    return rejection(states.case, problem, MAKE_DETERMINISTIC)

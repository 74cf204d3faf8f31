"""A check of the search's merged states against boards that are built and run as in sampling.

`custom_board` examines each step. This replay is independent of it: each pattern gets new copies
of the rule's modules, and no state is compared, merged or cached. It therefore also finds state in
places that `custom_board` does not know.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from itertools import chain
from random import Random
from typing import NamedTuple

from decmesh.studies.consensus.case import ConsensusCase
from decmesh.studies.consensus.exact.board_states import BoardStates
from decmesh.studies.consensus.exact.custom_board import (
    MAKE_DETERMINISTIC,
    RuleRejectedError,
    rejection,
)
from decmesh.studies.consensus.rule_network import ProtocolFailedError, Wiring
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
    enabled_before: Collection[int] | None = None
    """The winners of the previous election; None in the first."""


class PatternFailedError(ProtocolFailedError):
    """A custom rule raised an exception or returned an invalid vote in a known pattern."""

    def __init__(
        self, line: str, pattern: Pattern, label: Callable[[int], str] = "board {}".format
    ) -> None:
        """Append the pattern to the line, with the board names that `label` returns."""
        urgencies = ", ".join(f"{urgency:g}" for urgency in pattern.urgencies)
        lost = "; ".join(
            f"round {round_}: {label(sender)} → {label(receiver)} lost"
            for round_, sender, receiver in sorted(pattern.lost)
        )
        if pattern.enabled_before is not None:
            before = ", ".join(map(label, pattern.enabled_before)) or "no board"
            urgencies += f"; enabled before: {before}"
        super().__init__(f"{line}; pattern: urgencies {urgencies}; {lost or 'no frame lost'}")
        self.pattern = pattern


def verify(states: BoardStates, examples: Iterable[Pattern], urgencies: Sequence[float]) -> None:
    """Replay the examples, and random patterns with random orders of `urgencies`.

    Call it after the search. It returns at once for a built-in rule. Raises `RuleRejectedError`,
    or `PatternFailedError` if the rule fails in a pattern that a limited search has not tried.
    """
    if states.case.variant.protocol.source is not None:
        for pattern in chain(examples, _random_patterns(states, urgencies)):
            _replay(states, pattern)


def drifts(states: BoardStates, urgencies: Sequence[float]) -> bool:
    """Return whether a series of elections on the same boards has other winners than the search.

    The rule then keeps state between elections or reads their number. Raises `ProtocolFailedError`.
    """
    case, wiring = states.case, states.wiring
    if case.variant.protocol.source is None:
        return False
    elections = wiring.elections()
    for epoch, pattern in enumerate(_random_patterns(states, urgencies)):
        enabled = [board for board, election in enumerate(elections) if election.enabled]
        searched = states.start(pattern.urgencies, enabled if states.reads_enabled else None)
        for round_ in range(case.rounds + 1):
            arriving, sent = _arriving(wiring, pattern, round_), [each.sent for each in elections]
            searched = _following(states, searched, arriving) if round_ else searched
            for board, election in enumerate(elections):
                senders, tick = wiring.senders[board], epoch * case.period_ticks + round_
                received = [ReceivedGossip(n, sent[senders[n]]) for n in arriving[board]]
                links = wiring.links(round_)[board]
                try:
                    election.tick(tick, pattern.urgencies[board], received, links)
                except FaultError as fault:
                    raise wiring.failure(fault, board, epoch, round_) from fault
        if [each.enabled for each in elections] != [states.enabled[state] for state in searched]:
            return True
    return False


def _arriving(wiring: Wiring, pattern: Pattern, round_: int) -> list[list[int]]:
    """Return the links of each board on which a frame arrives."""
    return [
        [
            n
            for n in links
            if round_ and (round_, wiring.senders[board][n], board) not in pattern.lost
        ]
        for board, links in enumerate(wiring.links(round_))
    ]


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
    case, wiring = states.case, states.wiring
    elections = wiring.elections(pattern.enabled_before)
    searched: list[int] = []
    for round_ in range(case.rounds + 1):
        links, arriving = wiring.links(round_), _arriving(wiring, pattern, round_)
        try:
            if round_ == 0:
                searched = states.start(pattern.urgencies, pattern.enabled_before)
            else:
                searched = _following(states, searched, arriving)
        except ProtocolFailedError as error:
            so_far = pattern._replace(lost=[frame for frame in pattern.lost if frame[0] <= round_])
            raise PatternFailedError(str(error), so_far, case.topology.label) from error
        sent = [election.sent for election in elections]
        for board, (election, state) in enumerate(zip(elections, searched, strict=True)):
            received = [ReceivedGossip(n, sent[wiring.senders[board][n]]) for n in arriving[board]]
            try:
                election.tick(round_, pattern.urgencies[board], received, links[board])
            except FaultError as fault:
                raise _rejection(case, board, round_) from fault
            if (election.gossip, election.enabled) != (states.gossip[state], states.enabled[state]):
                raise _rejection(case, board, round_)


def _following(
    states: BoardStates, network: Sequence[int], arriving: Sequence[Collection[int]]
) -> list[int]:
    """Return the next state of each board, given the links whose frames arrive."""
    following = []
    for state, senders, links in zip(network, states.wiring.senders, arriving, strict=True):
        messages = [states.messages[network[sender]] for sender in senders]
        inbox = tuple(message if link in links else None for link, message in enumerate(messages))
        following.append(states.step(state, inbox))
    return following


def _rejection(case: ConsensusCase, board: int, round_: int) -> RuleRejectedError:
    place = f"round {round_} on {case.topology.label(board)}"
    problem = f"its vote in {place} differs between the search and a replay on new boards"
    return rejection(case, problem, MAKE_DETERMINISTIC)

"""A check of the search's merged states against boards that are built and run as in sampling.

`custom_board` examines each step. This replay is independent of it: each pattern gets new copies
of the rule's modules, and no state is compared, merged or cached. It therefore also finds state in
places that `custom_board` does not know.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from itertools import chain
from random import Random

from decmesh.studies.consensus.case import ConsensusCase
from decmesh.studies.consensus.exact.board_states import BoardStates
from decmesh.studies.consensus.exact.custom_board import (
    MAKE_DETERMINISTIC,
    RuleRejectedError,
    rejection,
)
from decmesh.studies.consensus.exact.results import Example, LostFrame
from decmesh.studies.consensus.rule_network import ProtocolFailedError, Wiring

RANDOM_PATTERNS = 40
_LOSSES = (0.1, 0.3, 0.5, 0.8)


class PatternFailedError(ProtocolFailedError):
    """A custom rule raised an exception or returned an invalid vote in a known pattern."""

    def __init__(
        self, line: str, pattern: Example, label: Callable[[int], str] = "board {}".format
    ) -> None:
        """Append the pattern to the line, with the board names that `label` returns."""
        urgencies = ", ".join(f"{urgency:g}" for urgency in pattern.urgencies)
        lost = "; ".join(
            f"round {round_}: {label(sender)} → {label(receiver)} lost"
            for round_, sender, receiver in pattern.lost
        )
        if pattern.enabled_before is not None:
            before = ", ".join(map(label, pattern.enabled_before)) or "no board"
            urgencies += f"; enabled before: {before}"
        super().__init__(f"{line}; pattern: urgencies {urgencies}; {lost or 'no frame lost'}")
        self.pattern = pattern


def verify(states: BoardStates, examples: Iterable[Example], urgencies: Sequence[float]) -> None:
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
            if round_:
                searched = _following(states, searched, wiring.arriving(round_, pattern.lost))
            wiring.step(elections, round_, pattern.urgencies, pattern.lost, epoch)
        if [each.enabled for each in elections] != [states.enabled[state] for state in searched]:
            return True
    return False


def election_frames(case: ConsensusCase, wiring: Wiring) -> list[LostFrame]:
    """Return every frame that an election can lose, by round and receiver."""
    return [
        LostFrame(round_, wiring.senders[board][link], board)
        for round_ in range(1, case.rounds + 1)
        for board, links in enumerate(wiring.links(round_))
        for link in links
    ]


def _random_patterns(states: BoardStates, urgencies: Sequence[float]) -> Iterator[Example]:
    random = Random(states.case.seed)  # noqa: S311 - seeded test patterns
    frames = election_frames(states.case, states.wiring)
    for number in range(RANDOM_PATTERNS):
        loss = _LOSSES[number % len(_LOSSES)]
        lost = [frame for frame in frames if random.random() < loss]
        yield Example(tuple(random.sample(urgencies, len(urgencies))), tuple(sorted(lost)))


def _replay(states: BoardStates, pattern: Example) -> None:
    """Run a pattern on new boards and on the cached states, and compare them in each round."""
    case, wiring = states.case, states.wiring
    elections = wiring.elections(pattern.enabled_before)
    searched: list[int] = []
    for round_ in range(case.rounds + 1):
        try:
            if round_ == 0:
                searched = states.start(pattern.urgencies, pattern.enabled_before)
            else:
                searched = _following(states, searched, wiring.arriving(round_, pattern.lost))
        except ProtocolFailedError as error:
            lost = tuple(frame for frame in pattern.lost if frame.round <= round_)
            so_far = pattern._replace(lost=lost)
            raise PatternFailedError(str(error), so_far, case.topology.label) from error
        try:
            wiring.step(elections, round_, pattern.urgencies, pattern.lost)
        except ProtocolFailedError as error:
            raise _rejection(case, f"its behaviour ({error})") from error
        for board, (election, state) in enumerate(zip(elections, searched, strict=True)):
            if (election.gossip, election.enabled) != (states.gossip[state], states.enabled[state]):
                place = f"round {round_} on {case.topology.label(board)}"
                raise _rejection(case, f"its vote in {place}")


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


def _rejection(case: ConsensusCase, subject: str) -> RuleRejectedError:
    problem = f"{subject} differs between the search and a replay on new boards"
    return rejection(case, problem, MAKE_DETERMINISTIC)

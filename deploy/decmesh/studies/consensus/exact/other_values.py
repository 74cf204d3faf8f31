"""A sample of elections beyond the search, which can refute a `never` but cannot prove one.

The search uses a few evenly spaced urgencies, which stand for all others only if a rule does
nothing but compare them. A threshold, a dead band or a tie between two of three boards is outside
it, and so is a counter that overflows after many elections. One series of elections on the same
boards therefore tries such values. Each failure that it reports has occurred, so it raises no
false alarm.
"""

from collections.abc import Iterator, Sequence
from random import Random

from decmesh.studies.consensus.case import ConsensusCase
from decmesh.studies.consensus.exact.examples import smallest_example, winners
from decmesh.studies.consensus.exact.results import ExactResult, Example, LostFrame, Outcome
from decmesh.studies.consensus.exact.verification import PatternFailedError, election_frames
from decmesh.studies.consensus.rule_network import ProtocolFailedError, Wiring

ELECTIONS = 400
_LOSSES = (0.0, 0.1, 0.0, 0.4)
_SMALLEST_RAD, _LARGEST_RAD = 1e-4, 1.5
"""The range of the control errors of a standing robot."""


def with_other_values(result: ExactResult) -> ExactResult:
    """Add the sampled failures of a custom rule, for the numbers of winners that it never had.

    Raises `PatternFailedError` if the rule fails in a sampled election.
    """
    case, scope, outcomes = result.case, result.scope, dict(result.outcomes)
    unseen = {
        outcome
        for outcome in (Outcome.SEVERAL_WINNERS, Outcome.NO_WINNER)
        if smallest_example(outcomes[outcome]) is None
    }
    if case.variant.protocol.source is None or not scope.is_complete or scope.drifts or not unseen:
        return result
    for example, outcome in _series(case):
        if outcome not in unseen:
            continue
        if alone := _reproduced(case, example, outcome):
            outcomes[outcome] = outcomes[outcome]._replace(sampled=_shrunk(case, alone, outcome))
            unseen.remove(outcome)
        else:
            scope = scope._replace(drifts=True)
        if scope.drifts or not unseen:
            break
    return result._replace(scope=scope, outcomes=outcomes)


def random_elections(
    case: ConsensusCase,
) -> Iterator[tuple[tuple[float, ...], tuple[LostFrame, ...]]]:
    """Yield the urgencies and the lost frames of each election of the sample."""
    random = Random(case.seed)  # noqa: S311 - seeded test patterns
    frames = sorted(election_frames(case, Wiring(case)))
    for epoch in range(ELECTIONS):
        loss = _LOSSES[epoch % len(_LOSSES)]
        lost = tuple(frame for frame in frames if random.random() < loss)
        yield _urgencies(random, case.boards), lost


def _series(case: ConsensusCase) -> Iterator[tuple[Example, Outcome]]:
    """Run random elections in a row, and yield those without exactly one winner."""
    wiring = Wiring(case)
    elections, enabled = wiring.elections(), tuple(range(case.boards))
    for epoch, (urgencies, lost) in enumerate(random_elections(case)):
        example = Example(urgencies, lost, enabled)
        try:
            for round_ in range(case.rounds + 1):
                wiring.step(elections, round_, example.urgencies, set(lost), epoch)
        except ProtocolFailedError as error:
            raise PatternFailedError(str(error), example, case.topology.label) from error
        enabled = tuple(board for board, election in enumerate(elections) if election.enabled)
        if outcome := _outcome(enabled):
            yield example, outcome


def _urgencies(random: Random, boards: int) -> tuple[float, ...]:
    """Draw values of every magnitude, with zeros, ties and near ties. Each prints exactly."""
    values: list[float] = []
    for _ in range(boards):
        size = _SMALLEST_RAD * (_LARGEST_RAD / _SMALLEST_RAD) ** random.random()
        new = float(f"{size:.2g}")
        other = random.choice(values or [new])
        near = float(f"{other * 1.0001:g}")
        values += random.choices((new, other, near, 0.0), weights=(6, 2, 2, 1))
    return tuple(random.sample(values, boards))


def _outcome(enabled: Sequence[int]) -> Outcome | None:
    if len(enabled) == 1:
        return None
    return Outcome.SEVERAL_WINNERS if enabled else Outcome.NO_WINNER


def _reproduced(case: ConsensusCase, example: Example, outcome: Outcome) -> Example | None:
    """Return the pattern for new boards; None if it fails only with the state of earlier ones."""
    for candidate in (example._replace(enabled_before=None), example):
        if _outcome(winners(case, candidate)) is outcome:
            return candidate
    return None


def _shrunk(case: ConsensusCase, example: Example, outcome: Outcome) -> Example:
    """Deliver each lost frame without which the outcome remains."""
    for frame in example.lost:
        fewer = example._replace(lost=tuple(each for each in example.lost if each != frame))
        if _outcome(winners(case, fewer)) is outcome:
            example = fewer
    return example

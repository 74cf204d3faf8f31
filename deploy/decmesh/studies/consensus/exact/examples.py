"""The selection, the winners and the description of a failing pattern."""

from collections.abc import Iterator
from itertools import groupby, permutations

from decmesh.studies.consensus.case import ConsensusCase
from decmesh.studies.consensus.exact.results import Example, OutcomeResult
from decmesh.studies.consensus.graphs import arc_table
from decmesh.studies.consensus.rule_network import Wiring

JOINTS = ("ankle", "knee", "hip")
"""The boards of the scenario `paper`."""


def needs_tie(found: OutcomeResult) -> bool:
    """Return whether an outcome needs fewer lost frames with equal urgencies than without."""
    distinct, tied = found.distinct.fewest_lost, found.tied.fewest_lost
    return tied is not None and (distinct is None or tied < distinct)


def smallest_examples(found: OutcomeResult) -> tuple[Example, ...]:
    """Return the smallest patterns. They have a tie or an earlier election only if that helps."""
    first = (found.tied if needs_tie(found) else found.distinct).examples
    if found.later and (not first or len(found.later.lost) < len(first[0].lost)):
        return (found.later,)
    return first


def smallest_example(found: OutcomeResult) -> Example | None:
    """Return the first of `smallest_examples`, if there is one."""
    return next(iter(smallest_examples(found)), None)


def is_paper_line(case: ConsensusCase) -> bool:
    """Return whether a network is the line of three boards in `paper`, in the same order."""
    table = arc_table(case.topology)
    arcs = set(zip(table.senders.tolist(), table.receivers.tolist(), strict=True))
    return arcs == {(0, 1), (1, 0), (1, 2), (2, 1)} and not table.is_scheduled


def line_of_three(case: ConsensusCase) -> tuple[int, int, int] | None:
    """Return the boards from end to end, if the links form a line of three in any direction."""
    table = arc_table(case.topology)
    arcs = zip(table.senders.tolist(), table.receivers.tolist(), strict=True)
    links = set(map(frozenset, arcs))
    for first, middle, last in permutations(range(3)) if case.boards == len(JOINTS) else ():
        if links == {frozenset((first, middle)), frozenset((middle, last))}:
            return first, middle, last
    return None


def board_names(case: ConsensusCase) -> list[str]:
    """Return the names in a graph file, the joints of a line of three, or else numbers."""
    if is_paper_line(case) and not case.topology.labels:
        return list(JOINTS)
    return [case.topology.label(board) for board in range(case.boards)]


def winners(case: ConsensusCase, example: Example) -> list[int]:
    """Run a pattern that the search has verified, and return the enabled boards."""
    wiring = Wiring(case)
    elections = wiring.elections(example.enabled_before)
    for round_ in range(case.rounds + 1):
        wiring.step(elections, round_, example.urgencies, example.lost)
    return [board for board, election in enumerate(elections) if election.enabled]


def pattern_lines(case: ConsensusCase, example: Example) -> Iterator[str]:
    """Yield the urgencies, and then a line for each round that loses frames."""
    names = board_names(case)
    pairs = zip(names, example.urgencies, strict=True)
    if (before := example.enabled_before) is not None:
        yield f"enabled before: {', '.join(names[board] for board in before) or 'no board'}"
    yield "urgencies: " + ", ".join(f"{name} = {urgency:g}" for name, urgency in pairs)
    for round_, frames in groupby(example.lost, key=lambda frame: frame.round):
        arcs = (f"{names[frame.sender]} → {names[frame.receiver]}" for frame in frames)
        yield f"round {round_}: {', '.join(arcs)} lost"

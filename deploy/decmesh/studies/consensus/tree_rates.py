"""The exact rate of failed elections of a case, for max-consensus on a line or tree."""

from functools import lru_cache, partial

from decmesh.stability import tree_flooding
from decmesh.stability.tree_flooding import Failures
from decmesh.studies.consensus.case import ConsensusCase
from decmesh.studies.consensus.graphs import Topology, arc_table
from decmesh.studies.consensus.network import needs_edited_election
from decmesh.tabular.columns import Floats
from protocol.robot.events import LinkParameters

CELLS_MAX = 10_000_000
"""The largest product of boards and rounds, which limits the memory to about 200 MB."""


def exact_failures(case: ConsensusCase) -> tuple[Failures, Failures] | None:
    """Return the mean over all winners and the worst-placed one; None if they are unknown.

    A bus changes neither, because here a round waits for its frames.
    """
    if (
        not case.vectorised
        or case.air
        or needs_edited_election(case)
        or not _parents(case.topology)
    ):
        return None
    link = LinkParameters(loss=case.loss, delay_ticks=case.variant.delay_rounds)
    return tree_flooding.failures(
        partial(_curves, case.topology, link),
        rounds=case.rounds,
        lossless_rounds=case.lossless_rounds,
        rounds_max=CELLS_MAX // case.boards,
    )


@lru_cache(maxsize=1024)  # All values of R share the curves of a network and a loss.
def _curves(topology: Topology, link: LinkParameters, rounds: int) -> Floats:
    parents, waiting = _parents(topology), tree_flooding.not_crossed(link, rounds)
    assert parents is not None
    return tree_flooding.mean_and_worst(tree_flooding.failure_rates(parents, lambda *_: waiting))


@lru_cache(maxsize=1)
def _parents(topology: Topology) -> list[int] | None:
    """Return each board's parent, renumbered breadth-first; None unless this is a fixed tree."""
    table = arc_table(topology)
    if len(table.senders) != 2 * (table.boards - 1) or not table.present.all():
        return None
    arcs = set(zip(table.senders.tolist(), table.receivers.tolist(), strict=True))
    if any(arc[::-1] not in arcs for arc in arcs):
        return None
    # Every network is connected, so with n - 1 links it has no cycle.
    order, parents = [0], [-1]
    for number, board in enumerate(order):
        for neighbour in table.receivers[table.first[board] : table.first[board + 1]].tolist():
            if not number or neighbour != order[parents[number]]:
                order.append(neighbour)
                parents.append(number)
    return parents

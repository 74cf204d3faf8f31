"""Measuring consensus by itself: boards without a body, over sizes, graphs and losses.

Rule: a row of the file is a case, and says all that it takes to play it again, to the same rounds.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from itertools import accumulate, compress, cycle, islice, product
from pathlib import Path
from statistics import fmean
from typing import NamedTuple

from decmesh.studies.consensus.arc_file import INFERRED, GraphFileOptions, read_arcs
from decmesh.studies.consensus.case import ConsensusCase, Epoch
from decmesh.studies.consensus.diameter import rounds_needed, rounds_to_watch
from decmesh.studies.consensus.graphs import GRAPHS, Topology, arc_table
from decmesh.studies.consensus.network import BatchResult
from decmesh.studies.consensus.round_cost import arc_bytes, round_ticks
from decmesh.tabular.csv_file import write_csv_records
from decmesh.tabular.percentiles import nearest_rank_index
from module_agent.firmware.superposition import FULL
from protocol.wire.frames import TICK_MAX

BOARDS_MIN, BOARDS_MAX = 2, 100_000
LOSS_MAX = 0.9
NEVER = "never"
CSV = "consensus.csv"


class Quantiles(NamedTuple):
    """Of a number over epochs, by nearest rank; None: never, or not measured."""

    p50: float | None
    p90: float | None
    p99: float | None
    max: float | None


class ConsensusRow(NamedTuple):
    """What came of a case: a row of the CSV file."""

    graph: str
    boards: int
    arcs: int
    """How often a board hears another: a link that goes both ways has two."""
    diameter: int
    loss: float
    rounds: int
    """R."""
    seed: int
    epochs: int
    """Those that were played."""
    agreement_rounds: Quantiles
    """Rounds until every board knew the maximum."""
    agreed_in_diameter: float
    """Share of the epochs in which that was not later than without loss."""
    agreed_in_rounds: float
    """Share of the epochs in which it was not later than R."""
    enabled_0: int
    """Epochs after whose R rounds no board would be enabled."""
    enabled_1: int
    enabled_2_or_more: int
    wall_ms: Quantiles
    """Processes: wall time until every board knew the maximum."""
    weakest: float | None
    """Over the air: the least coefficient, as a share of the largest. None: by wire."""
    noise: float | None
    """Over the air: the most noise on each sum, as a share of full strength."""
    links: int
    """Pairs of boards connected in at least one direction."""
    rounds_to_agreement: dict[str, int]
    """How many epochs took so many rounds."""
    protocol: str
    bus: str | None
    delay_ms: float
    tick_ms: float
    frame: str
    """`full` or `compact`: the link frame that gives a message its size."""
    latency_ms: Quantiles
    """Simulated time to agreement, over the epochs that reached it."""
    decision_ms: Quantiles
    """Simulated duration of R rounds."""
    messages_per_election: float
    """Mean over the epochs, for R rounds; over the air, broadcasts."""
    bytes_per_election: float | None
    """Mean size of those messages in total; None over the air."""
    observed_rounds: int
    """Rounds for which an election is observed at most. A run would end it after R."""
    agreed_epochs: int
    """Epochs that reached agreement while observed; `latency_ms` covers these."""
    timed_epochs: int
    """Epochs that `wall_ms` covers: those that agreed, except the first."""


def grid(
    *,
    boards: Sequence[int],
    graphs: Sequence[str],
    losses: Sequence[float],
    rounds: int | None,
    epochs: int,
    seed: int,
    files: GraphFileOptions = INFERRED,
) -> list[ConsensusCase]:
    """Every case, R being the diameter unless given. Raises ValueError for what cannot be.

    A graph is the name of a family, of which there is one of each size, or a graph file. Graphs
    that would share a name are named by their paths.
    """
    found = {graph: _topologies(graph, boards, seed, files) for graph in dict.fromkeys(graphs)}
    names = Counter(one.name.lower() for topologies in found.values() for one in topologies[:1])
    for graph, topologies in found.items():
        if graph not in GRAPHS and names[topologies[0].name.lower()] > 1:
            topologies[0] = topologies[0]._replace(name=graph)
    return [
        _case(topology, loss, rounds, epochs, seed)
        for topologies in found.values()
        for topology, loss in product(topologies, losses)
    ]


def rows(cases: Iterable[ConsensusCase], played: Iterable[BatchResult]) -> Iterator[ConsensusRow]:
    """Sum up each case of which there is an epoch, in the order of the cases."""
    for case, epochs in by_case(cases, played).items():
        yield _row(case, epochs)


def by_case(
    cases: Iterable[ConsensusCase], played: Iterable[BatchResult]
) -> dict[ConsensusCase, list[Epoch]]:
    """The epochs of each case that has any, in order."""
    epochs: dict[ConsensusCase, list[Epoch]] = {case: [] for case in cases}
    for result in played:
        epochs[result.case].extend(result.epochs)
    return {case: sorted(found) for case, found in epochs.items() if found}


def spread(values: Iterable[float | None]) -> Quantiles:
    """Nearest-rank percentiles; None counts as later than anything."""
    ordered = sorted(values, key=lambda value: (value is None, value))
    if not ordered:
        return Quantiles(None, None, None, None)
    return Quantiles(*(ordered[nearest_rank_index(len(ordered), p)] for p in (50, 90, 99, 100)))


def write_csv(found: Sequence[ConsensusRow], path: Path) -> None:
    """Write one line per case. Raises OSError."""
    write_csv_records([_flat(row) for row in found], path)


def _topologies(
    graph: str, sizes: Sequence[int], seed: int, files: GraphFileOptions
) -> list[Topology]:
    """The networks that one word of `--graph` stands for. Raises ValueError."""
    if graph in GRAPHS:
        for size in sizes:
            if not BOARDS_MIN <= size <= BOARDS_MAX:
                line = f"--boards {size} is out of range; use {BOARDS_MIN} to {BOARDS_MAX}"
                raise ValueError(line)
        return [Topology(graph, size, seed) for size in sizes]
    try:
        return [read_arcs(Path(graph), files)]
    except FileNotFoundError:
        line = f"unknown graph {graph!r}; use {', '.join(GRAPHS)}, or the path of a graph file"
        raise ValueError(line) from None
    except OSError as error:
        line = f"{graph}: {error.strerror}; --graph takes a graph name or a graph file"
        raise ValueError(line) from None


def _case(
    topology: Topology, loss: float, rounds: int | None, epochs: int, seed: int
) -> ConsensusCase:
    if not 0.0 <= loss <= LOSS_MAX:
        raise ValueError(f"--loss {loss:g} is out of range; use 0 to {LOSS_MAX:g}")
    hops = rounds_needed(topology)
    rounds = rounds or hops
    watched = max(rounds, rounds_to_watch(topology, loss))
    check_tick_range(epochs, watched)
    return ConsensusCase(topology, loss, rounds, epochs, seed, hops, watched)


def check_tick_range(epochs: int, watched: int) -> None:
    """Raise ValueError unless all epochs of `watched` rounds fit the tick counter."""
    if epochs * (watched + 1) > TICK_MAX:
        raise ValueError(
            f"{epochs} epochs of {watched + 1} ticks overflow the 32-bit tick counter; reduce "
            "--epochs"
        )


def agreed_rounds(row: ConsensusRow) -> Quantiles:
    """Return the rounds to agreement over the epochs that reached it."""
    counts = {int(rounds): n for rounds, n in row.rounds_to_agreement.items() if rounds != NEVER}
    return spread(Counter(counts).elements())


def observed_beyond_r(found: Iterable[ConsensusRow]) -> bool:
    """Whether any election could continue after R rounds, which it cannot in a run."""
    return any(row.observed_rounds > row.rounds for row in found)


def some_never_agree(found: Iterable[ConsensusRow]) -> bool:
    """Whether the latency of any case leaves elections out."""
    return any(row.agreed_epochs < row.epochs for row in found)


def _with_costs(case: ConsensusCase, epochs: Sequence[Epoch]) -> Sequence[Epoch]:
    """Add times and traffic to max-consensus, in which every arc is used whenever it exists."""
    if not case.vectorised:
        return epochs
    all_sizes = arc_bytes(case.topology, compact=case.variant.compact)
    sizes = [[*compress(all_sizes, present)] for present in arc_table(case.topology).there.tolist()]
    durations = [round_ticks(case.variant, case.topology, some, 0) for some in sizes]
    last = max(case.rounds, *(epoch.agreed_round or 0 for epoch in epochs))
    ends = [0, *accumulate(islice(cycle(durations), last))]
    messages, size = (sum(islice(cycle(map(of, sizes)), case.rounds)) for of in (len, sum))
    return [
        epoch._replace(
            messages=messages if case.air is None else epoch.messages,
            bytes=size,
            agreed_ticks=None if epoch.agreed_round is None else ends[epoch.agreed_round],
            decided_ticks=ends[case.rounds],
        )
        for epoch in epochs
    ]


def _row(case: ConsensusCase, epochs: Sequence[Epoch]) -> ConsensusRow:
    agreed = [epoch.agreed_round for epoch in epochs]
    counted = Counter(agreed)
    enabled = Counter(min(epoch.enabled, 2) for epoch in epochs)
    by_round = {str(n): counted[n] for n in sorted(n for n in counted if n is not None)}
    arcs, variant, epochs = arc_table(case.topology), case.variant, _with_costs(case, epochs)
    return ConsensusRow(
        case.network,
        case.boards,
        len(arcs.speakers),
        case.diameter,
        case.loss,
        case.rounds,
        case.seed,
        len(epochs),
        spread(agreed),
        sum(n is not None and n <= case.lossless_rounds for n in agreed) / len(epochs),
        sum(n is not None and n <= case.rounds for n in agreed) / len(epochs),
        enabled[0],
        enabled[1],
        enabled[2],
        spread([epoch.wall_ms for epoch in epochs if epoch.wall_ms is not None]),
        case.air and case.air.weakest / FULL,
        case.air and case.air.noise / FULL,
        len({frozenset(arc) for arc in zip(arcs.speakers, arcs.listeners, strict=True)}),
        {**by_round, NEVER: counted[None]},
        variant.protocol.label,
        variant.bus.label if variant.bus else None,
        variant.ms(variant.delay_ticks),
        variant.ms(1),
        "compact" if variant.compact else "full",
        spread(variant.ms(one.agreed_ticks) for one in epochs if one.agreed_ticks is not None),
        spread(variant.ms(one.decided_ticks or 0) for one in epochs),
        fmean(one.messages or 0 for one in epochs),
        None if case.air else fmean(one.bytes or 0 for one in epochs),
        case.watched_rounds,
        len(epochs) - counted[None],
        sum(epoch.wall_ms is not None for epoch in epochs),
    )


def _flat(row: ConsensusRow) -> dict[str, object]:
    """A row for a file of columns: spreads spread out, and without the histogram."""
    flat: dict[str, object] = {}
    for name, value in row._asdict().items():
        if isinstance(value, Quantiles):
            flat |= {f"{name}_{share}": number for share, number in value._asdict().items()}
        elif name != "rounds_to_agreement":
            flat[name] = value
    return flat

"""The default table of `measure consensus`, and the exact rates that follow any other."""

from collections.abc import Iterator, Sequence

from rich.table import Table
from rich.text import Text

from decmesh.studies.consensus.missed_failures import missed_failures_lines
from decmesh.studies.consensus.run import NEVER, ConsensusRow
from decmesh.studies.consensus.table import (
    CASE_HEADINGS,
    case_cells,
    new_table,
    sections,
    variant_columns,
)
from decmesh.studies.consensus.tree_rates import CELLS_MAX
from decmesh.tabular.percentages import percent, probability_percent

RATE_HEADINGS = ("failed\nsample\n%", "exact\nmean\n%", "exact\nworst\n%")
THOUSAND_HEADINGS = ("R for\n0.1 %\nmean", "R for\n0.1 %\nworst")
EXACT_LEGEND = """\
mean: any board is the most urgent, as in the sample. worst: the worst-placed.
R for 0.1 %: the rounds with which at most 1 in 1,000 elections fails."""


def headline_table(rows: Sequence[ConsensusRow]) -> Table:
    """Tabulate rounds, latency and failures of max-consensus on wires without bus or delay."""
    headings = "graph", "boards", "R", "loss", "rounds\np50", "p99", "ms\np99"
    table = new_table(
        "Rounds and latency to agreement, and failed elections",
        (*headings, *RATE_HEADINGS, "several\nwinners\n%", *THOUSAND_HEADINGS),
    )
    table.padding = (0, 0, 0, 0)
    for above, row in sections(table, rows):
        graph, boards, _diameter, *case = case_cells(row, above)
        # Unlike `latency_ms`, these percentiles include the elections that never agreed.
        p50, _p90, p99, _max = row.agreement_rounds
        times = p50, p99, p99 and p99 * row.tick_ms
        table.add_row(
            Text(graph),
            boards,
            *case,
            *(NEVER if time is None else f"{time:,.10g}" for time in times),
            *_rate_cells(row),
            percent(row.enabled_2_or_more / row.epochs),
            *_round_cells(row.rounds_per_thousand, row.rounds_per_thousand_worst),
        )
    return table


def headline_legend(rows: Sequence[ConsensusRow]) -> str:
    """Explain the columns of `headline_table`."""
    lines = [
        "R: rounds per election. failed: no agreement within R rounds, as a run counts.",
        "rounds, ms: until all boards agree, observed beyond R, in simulated time.",
    ]
    if any(row.failed_exact is not None for row in rows):
        lines.append(EXACT_LEGEND)
    if any(row.rounds_per_thousand_worst is None for row in rows):
        lines.append(f"-: exact values need a line or tree, and boards * rounds <= {CELLS_MAX:,}.")
    lines.append("The CSV file also has the traffic, and R for 1 in a million.")
    return "\n".join([*lines, *missed_failures_lines(rows)])


def exact_tables(rows: Sequence[ConsensusRow]) -> list[Table | str]:
    """Return a table of the lossy cases that have an exact rate, and its legend; or nothing."""
    if not (rows := [row for row in rows if row.loss and row.failed_exact is not None]):
        return []
    variants = variant_columns(rows)
    variants.pop("protocol", None)
    table = new_table(
        "Failed elections of max-consensus on wires: exact rates",
        (
            *CASE_HEADINGS,
            *variants,
            *RATE_HEADINGS,
            *THOUSAND_HEADINGS,
            "R for\n1e-6\nmean",
            "R for\n1e-6\nworst",
        ),
    )
    for above, row in sections(table, rows):
        table.add_row(
            *map(Text, case_cells(row, above)),
            *(Text(cell(row)) for cell in variants.values()),
            *_rate_cells(row),
            *_round_cells(row.rounds_per_thousand, row.rounds_per_thousand_worst),
            *_round_cells(row.rounds_per_million, row.rounds_per_million_worst),
        )
    return [table, f"{EXACT_LEGEND}\nR for 1e-6: the same for 1 in a million.\n"]


def _rate_cells(row: ConsensusRow) -> Iterator[str]:
    yield percent(row.failed)
    for rate in (row.failed_exact, row.failed_exact_worst):
        yield "-" if rate is None else (probability_percent if row.loss else percent)(rate)


def _round_cells(*rounds: int | None) -> Iterator[str]:
    return ("-" if count is None else str(count) for count in rounds)

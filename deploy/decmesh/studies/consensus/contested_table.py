"""The table that separates real elections from epochs in which a leader stays in office.

An epoch that begins in agreement takes no round, so many of them make any protocol look fast.
"""

from collections.abc import Iterator, Sequence

from rich.table import Table
from rich.text import Text

from decmesh.studies.consensus.run import ConsensusRow, Quantiles
from decmesh.studies.consensus.table import (
    CASE_HEADINGS,
    case_cells,
    new_table,
    sections,
    variant_columns,
)
from decmesh.tabular.percentages import percent

CONTESTED_LEGEND = """\
began agreed: epochs that needed no round, e.g. because a leader stayed in
office. The tables above count them as elections of 0 rounds; this one does not.
covers: contested elections that agreed, of all that did not begin in agreement.
Wall times also omit the first epoch.
"""


def contested_table(rows: Sequence[ConsensusRow]) -> Table:
    """Tabulate the share of epochs that began in agreement, and the cost of the others."""
    variants, is_timed = variant_columns(rows), any(row.timed_epochs for row in rows)
    wall = ["wall ms\np50", "p99", "max"] if is_timed else []
    figures = "began\nagreed %", "covers", "rounds\np50", "p99", "max", "ms\np50", "p99", "max"
    table = new_table(
        "Contested elections: rounds and latency", (*CASE_HEADINGS, *variants, *figures, *wall)
    )
    for above, row in sections(table, rows):
        began = row.began_agreed_epochs
        table.add_row(
            *case_cells(row, above),
            *(Text(cell(row)) for cell in variants.values()),
            percent(began / row.epochs),
            f"{row.agreed_epochs - began:,}/{row.epochs - began:,}",
            *_cells(row.contested_rounds, ".0f"),
            *_cells(row.contested_latency_ms, ",.10g"),
            *(_cells(row.contested_wall_ms, ".2f") if is_timed else ()),
        )
    return table


def _cells(quantiles: Quantiles, spec: str) -> Iterator[str]:
    for value in (quantiles.p50, quantiles.p99, quantiles.max):
        yield "-" if value is None else format(value, spec)

"""Tables with a few rows per run, and the formatting of distributions and missing values."""

from collections.abc import Iterable, Mapping, Sequence
from math import inf, isinf

from decmesh.metrics.network.latency import spread
from decmesh.recording.epochs import NEVER
from decmesh.report.page import PageTable
from decmesh.report.runs import ReportedRun
from decmesh.tabular.columns import Floats, blockwise

NONE = "-"
SPREAD_HEADER = ["samples", "p50", "p90", "p99", "max"]
NS_PER_MS = 1e6
NO_WALL_TIME = "Wall-clock timing is not recorded for an in-process run (--twin)."
NO_BARRIER = "This section applies to lockstep runs. See the Realtime section instead."

Row = tuple[ReportedRun, Sequence[str]]


def run_table(
    runs: Sequence[ReportedRun],
    title: str,
    reading: str,
    header: Sequence[str],
    rows: Sequence[Row],
    *,
    last_is_text: bool = False,
    notes: Sequence[tuple[str, str]] = (),
    folded: bool = False,
) -> list[PageTable]:
    """Build a table unless it has no rows. With several runs, a first column names the run."""
    several = len(runs) > 1
    text_columns = {*range(1 + several), *([len(header) - 1 + several] if last_is_text else [])}
    table = PageTable(
        title,
        reading,
        [*["run"] * several, *header],
        [[*[run.label] * several, *cells] for run, cells in rows],
        notes=notes,
        text_columns=frozenset(text_columns),
        folded=folded,
    )
    return [table] if rows else []


def times_table(
    runs: Sequence[ReportedRun],
    title: str,
    reading: str,
    subject: str,
    times_ms: Mapping[ReportedRun, Iterable[tuple[str, Floats]]],
    *,
    folded_above: float = inf,
) -> list[PageTable]:
    """Tabulate the percentiles of each run's named times. `subject` heads the names."""
    rows = [(run, [name, *spread_cells(ms)]) for run in times_ms for name, ms in times_ms[run]]
    header = [subject, *SPREAD_HEADER]
    return run_table(runs, title, reading, header, rows, folded=len(rows) > folded_above)


def in_ms(values_ns: Floats) -> Floats:
    """Convert a column from nanoseconds to milliseconds."""
    return blockwise(len(values_ns), lambda block: values_ns[block] / NS_PER_MS)


def percentile_cell(value: float, digits: str) -> str:
    """Format a percentile. An infinite one has the terminal's word."""
    return NEVER if isinf(value) else format(value, digits)


def spread_cells(values: Floats) -> list[str]:
    """Format the sample count and percentiles of `values` as cells under `SPREAD_HEADER`."""
    if (distribution := spread(values)) is None:
        return ["0", *[NONE] * 4]
    cells = (percentile_cell(value, ".3f") for value in distribution[1:])
    return [f"{distribution.samples:,}", *cells]

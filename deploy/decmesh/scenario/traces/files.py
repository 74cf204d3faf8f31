"""Find and read the trace that a `[[link]]` table names or contains."""

from collections.abc import Callable, Sequence
from functools import lru_cache
from itertools import pairwise
from pathlib import Path
from typing import Any

from decmesh.scenario.ticks import ResolutionError
from decmesh.scenario.traces.csv_table import DelayColumn, parse_csv_table
from decmesh.scenario.traces.fping_log import is_fping_log, parse_fping_log
from decmesh.scenario.traces.ping_log import is_ping_log, parse_ping_log
from decmesh.scenario.traces.samples import SAMPLES_MAX, Sample, Trace
from decmesh.scenario.traces.z_ping_log import is_z_ping_log, parse_z_ping_log
from decmesh.tabular.table_rows import TableError, lines_of, read_table_text

FILES_CACHED = 8
"""A search resolves its scenario once per run."""
FROM_HEADER = DelayColumn()
LOGS = (
    (is_z_ping_log, parse_z_ping_log),
    (is_fping_log, parse_fping_log),
    (is_ping_log, parse_ping_log),
)
_ONLY_CSV = "trace_column, trace_unit and trace_round_trip apply only to a CSV file; remove them"


def with_trace_paths(tree: dict[str, Any], convert: Callable[[str], object]) -> dict[str, Any]:
    """Return a scenario's tables with the path of each trace converted."""
    if not isinstance(tree.get("link"), list):
        return tree
    links = [
        link | {"trace": str(convert(link["trace"]))}
        if isinstance(link, dict) and isinstance(link.get("trace"), str) and link["trace"]
        else link
        for link in tree["link"]
    ]
    return tree | {"link": links}


def read_trace(source: str | Sequence[Sequence[float]], column: DelayColumn = FROM_HEADER) -> Trace:
    """Read a file, or convert rows of time, delay and loss. Raises `ResolutionError`."""
    if not isinstance(source, str):
        if column != FROM_HEADER:
            raise ResolutionError(f"trace: {_ONLY_CSV}")
        return _from_rows(source)
    try:
        if Path(source).is_file():
            return _parse(read_table_text(Path(source)), column)
    except OSError as error:
        raise ResolutionError(f"trace: {source} cannot be read: {error.strerror}") from error
    except TableError as error:
        raise ResolutionError(f"trace: {source}: {error}") from error
    raise ResolutionError(f"trace: {source}: no such file; name a saved ping log or a CSV file")


@lru_cache(maxsize=FILES_CACHED)
def _parse(text: str, column: DelayColumn) -> Trace:
    lines = lines_of(text, SAMPLES_MAX)
    for is_log, parse in LOGS:
        if is_log(lines):
            if column != FROM_HEADER:
                raise TableError(_ONLY_CSV)
            return parse(lines)
    return parse_csv_table(text, column)


def _from_rows(rows: Sequence[Sequence[float]]) -> Trace:
    if not rows or any(len(row) != len(Sample._fields) or row[-1] > 1.0 for row in rows):
        raise ResolutionError("trace: invalid rows; expected [time_s, delay_ms, loss from 0 to 1]")
    if rows[0][0] or any(earlier[0] >= later[0] for earlier, later in pairwise(rows)):
        raise ResolutionError("trace: invalid times; they must start at 0 and increase")
    return Trace(tuple(Sample(*map(float, row)) for row in rows))

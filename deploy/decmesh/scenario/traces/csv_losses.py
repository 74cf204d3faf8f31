"""The columns of a table that reveal losses besides its delay: status, sequence number and host."""

import re
from collections.abc import Iterator, Sequence
from itertools import pairwise

from decmesh.scenario.traces.gaps import LONG_INTERVALS
from decmesh.scenario.traces.requests import SEQUENCE_NUMBERS
from decmesh.scenario.traces.samples import Sample, median_low
from decmesh.tabular.number_table import NumberTable, is_number
from decmesh.tabular.table_rows import column_key
from protocol.counts import counted

_STATUS = re.compile(r"(?:\w+_)?(?:status|state|result|outcome)")
_SUCCESS = re.compile(
    r"(?:is_|ping_)?(?:ok|success(?:ful)?|succeeded|reachable|alive|up|received|replied|reply)"
)
_FAILURE = re.compile(r"(?:is_)?(?:err|error(?:_msg|_message)?|fail(?:ed|ure)?|timeout|timed_out)")
_SEQUENCE = re.compile(r"(?:icmp_?|packet_?|ping_?)?seq(?:uence)?_?(?:n[or]|num|number|id)?")
_HOST = re.compile(
    r"(?:\w+_)?(?:host(?:name)?|target|dest(?:ination)?|dst|addr(?:ess)?|ip|peer|server|node|link)"
)
_GOOD = re.compile(r"ok(?:ay)?|success\w*|succeeded|up|alive|reachable|received|reply|pass\w*|good")
_BAD = re.compile(
    r"time_?d?_?out|fail|error|(?:^|_)(?:lost|loss|down|dead|err|nok)$|unreach|drop|offline"
    r"|disconnect|expired|no_?(?:reply|response|answer)"
)
_TRUE, _FALSE = {"true", "yes", "1", "1_0"}, {"false", "no", "0", "0_0"}
_NOTHING = {"", "none", "null", "nan", "na", "n_a", "no_error"}
_INTEGER = re.compile(r"(\d{1,18})(?:[.,]0*)?")
BYTE_NUMBERS = 256
REORDERED_ROWS_MAX = 100


def failed_rows(table: NumberTable, delay: int, unused: set[int], notes: list[str]) -> set[int]:
    """Return the rows that a status column marks as failed. Remove such columns from `unused`."""
    failed = set[int]()
    for column in sorted(unused):
        key, name = column_key(table.names[column]), table.names[column]
        cells = [column_key(row.cell(column)) for row in table.rows]
        states = {cell: _has_failed(key, cell) for cell in set(cells)}
        if set(states.values()) == {None}:
            continue
        rows = {
            index
            for index, (cell, row) in enumerate(zip(cells, table.rows, strict=True))
            if states[cell] or (states[cell] is None and not _is_positive(row.cell(delay)))
        }
        if len(rows) == len(cells):  # No logger measures only failures; it means something else.
            continue
        unused.discard(column)
        failed |= rows
        if rows:
            notes.append(f"the column {name[:40]!r} marks {counted(len(rows), 'row')} as lost")
        if unknown := [c for i, c in enumerate(cells) if states[c] is None and i not in rows and c]:
            notes.append(
                f"{unknown[0][:40]!r} in the column {name[:40]!r} counts as a reply; write"
                " 'timeout' for a loss"
            )
    return failed


def _has_failed(key: str, cell: str) -> bool | None:
    """Interpret a cell; None if it is unknown. A status of 0 or 1 can mean either."""
    is_status, is_success, is_failure = (
        pattern.fullmatch(key) is not None for pattern in (_STATUS, _SUCCESS, _FAILURE)
    )
    if not (is_status or is_success or is_failure):
        return None
    if cell in _NOTHING:
        return False if is_failure else None
    if cell in _TRUE | _FALSE and not (is_status and cell[0].isdigit()):
        return (cell in _TRUE) == is_failure
    if _GOOD.fullmatch(cell):
        return False
    return True if _BAD.search(cell) or (is_failure and not cell[0].isdigit()) else None


def _is_positive(cell: str) -> bool:
    return is_number(cell) and not cell.startswith("-") and bool(cell.strip("0.,"))


def several_hosts(table: NumberTable, unused: set[int]) -> Iterator[str]:
    """Yield a note for each host column with several values, and remove it from `unused`."""
    for column in sorted(unused):
        if _HOST.fullmatch(column_key(table.names[column])):
            hosts = [*dict.fromkeys(filter(None, (row.cell(column) for row in table.rows)))]
            if len(hosts) > 1:
                unused.discard(column)
                yield (
                    f"the column {table.names[column][:40]!r} has {len(hosts):,} values, such as"
                    f" {hosts[0][:40]!r} and {hosts[1][:40]!r}, so the replies of one can hide an"
                    " outage of another; keep one per file"
                )


def with_missing_numbers(
    table: NumberTable, samples: Sequence[Sample], unused: set[int], notes: list[str]
) -> list[Sample]:
    """Add an outage for each gap in a sequence column, and remove that column from `unused`."""
    for column in sorted(unused):
        if not (numbers := _sequence_numbers(table, column)):
            continue
        unused.discard(column)
        period = BYTE_NUMBERS if max(numbers) == BYTE_NUMBERS - 1 else SEQUENCE_NUMBERS
        steps = [(b - a) % period if b < a else b - a for a, b in pairwise(numbers)]
        spans = list(zip(steps, pairwise(samples), strict=True))
        interval_s = median_low([b.time_s - a.time_s for step, (a, b) in spans if step == 1])
        outages, missing = [], 0
        for row, (step, (earlier, later)) in enumerate(spans):
            intervals = round((later.time_s - earlier.time_s) / interval_s)
            if numbers[row + 1] <= numbers[row] and intervals > LONG_INTERVALS:
                lost = intervals - 1  # The counter has wrapped, or the sender has restarted.
            elif step <= 1 or (numbers[row + 1] < numbers[row] and step > period // 2):
                continue
            else:
                near = set(numbers[max(row - REORDERED_ROWS_MAX, 0) : row + REORDERED_ROWS_MAX])
                lost = step - 1 - len([n for n in near if 0 < n - numbers[row] < step])
            if lost:
                lead_s = min(interval_s, (later.time_s - earlier.time_s) / (lost + 1))
                outages.append(Sample(earlier.time_s + lead_s, 0.0, 1.0))
                missing += lost
        if outages:
            notes.append(
                f"the column {table.names[column][:40]!r} skips {counted(missing, 'number')};"
                " each counts as a loss"
            )
        return sorted([*samples, *outages])
    return list(samples)


def _sequence_numbers(table: NumberTable, column: int) -> list[int]:
    """Return the values of a column that counts requests; empty for any other."""
    if not _SEQUENCE.fullmatch(column_key(table.names[column])):
        return []
    matches = [_INTEGER.fullmatch(row.cell(column)) for row in table.rows]
    numbers = [int(match[1]) for match in matches if match]
    is_counter = all(matches) and any(b - a == 1 for a, b in pairwise(numbers))
    return numbers if is_counter else []

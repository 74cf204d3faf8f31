"""The columns of a table that reveal losses besides its delay: status, sequence number and host."""

import re
from collections.abc import Sequence
from itertools import pairwise

from decmesh.scenario.traces.gaps import LONG_INTERVALS
from decmesh.scenario.traces.requests import SEQUENCE_NUMBERS
from decmesh.scenario.traces.samples import Sample, median_low
from decmesh.tabular.number_table import NumberTable, cell_value, is_number
from decmesh.tabular.table_rows import TableError, column_key
from protocol.counts import counted

_STATUS = re.compile(r"(?:(?P<prefix>\w+)_)?(?:status|state|result|outcome)")
_NETWORK = re.compile(
    r"(?:^|_)(?:wi_?fi|wlan|wireless|radio|eth(?:ernet)?|network|(?:up|down)link|conn(?:ection)?"
    r"|connectivity|f?ping|icmp|tcp|udp|zenoh|packet)\d*(?:_|$)"
    r"|^(?:net_link|link|net)_?\d*$"  # Only alone: `base_link` and `net_force` describe the robot.
)
_CODE = re.compile(r"(?:(?:exit|return|http|response|error)_?)?code|rc|errno")
_ERROR = re.compile(r"err(?:or)?")
_SUCCESS = re.compile(
    r"(?:is_|ping_?)?(?:ok|success(?:ful)?|succeeded|reachable|alive|up|received|replied|reply)"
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
_NO_HOST = _NOTHING | {"unknown", "0_0_0_0"}
_QUALITY = re.compile(r"(\d{1,2}|100)(?:[.,]0*|/\d+| ?%)?")
"""As in `62.`, `62/70` and `62 %`."""
LINK_NUMBER_MAX = 9
_INTEGER = re.compile(r"(\d{1,18})(?:[.,]0*)?")
BYTE_NUMBERS = 256
REORDERED_ROWS_MAX = 100


def reports_failure(cell: str) -> bool:
    """Return whether a cell is text such as `Request timed out`, and no spreadsheet error."""
    return cell[:1].isalpha() and _BAD.search(column_key(cell)) is not None


def failed_rows(
    table: NumberTable, delay: int, unused: set[int], notes: list[str]
) -> tuple[set[int], bool]:
    """Return the rows that status columns mark as failed, and whether one describes the link.

    Such columns leave `unused`. A log also describes the robot, as in `foot_state`. That column
    never overrides a delay.
    """
    failed, is_marked = set[int](), False
    undelayed = {i for i, row in enumerate(table.rows) if not _is_positive(row.cell(delay))}
    for column in sorted(unused):
        key, name = column_key(table.names[column]), table.names[column][:40]
        cells = [row.cell(column) for row in table.rows]
        states = _states(key, set(cells))
        _check_codes(table, column, undelayed)
        if set(states.values()) == {None}:
            _check_unknown_marks(table, column, delay)
            continue
        marked = {i for i, cell in enumerate(cells) if states[cell]}
        rows = marked | {i for i in undelayed if states[cells[i]] is None}
        if len(rows) == len(cells):  # No logger measures only failures; it means something else.
            continue
        unused.discard(column)
        is_marked |= _describes_link(key)
        if not _describes_link(key):
            replies = {cell for i, cell in enumerate(cells) if i not in undelayed}
            rows = {i for i in rows & undelayed if i in marked or cells[i] not in replies}
        failed |= rows
        if rows:
            notes.append(f"the column {name!r} marks {counted(len(rows), 'row')} as lost")
        if ignored := marked - rows:
            notes.append(
                f"{cells[min(ignored)][:40]!r} in the column {name!r} is not a loss in a row with a"
                " delay; if the column describes the link, name it link_status"
            )
        unknown = [c for i, c in enumerate(cells) if states[c] is None and i not in rows]
        if _describes_link(key) and (word := next(filter(column_key, unknown), None)):
            notes.append(
                f"{word[:40]!r} in the column {name!r} counts as a reply; write 'timeout' for a"
                " loss"
            )
    return failed, is_marked


def _check_codes(table: NumberTable, column: int, undelayed: set[int]) -> None:
    """Reject status codes that differ between rows with a delay, because a refusal has one too."""
    key = column_key(table.names[column])
    stem = re.sub("_?code$", "", key)
    is_status = _STATUS.fullmatch(stem) and _describes_link(stem) and key != "state"
    if not (is_status or _CODE.fullmatch(key)):
        return
    rows: dict[float | str | None, list[int]] = {}
    for i, row in enumerate(table.rows):
        if i not in undelayed and column_key(cell := row.cell(column)) not in _NOTHING:
            rows.setdefault(cell_value(cell) if is_number(cell) else cell, []).append(i)
    if len(rows) > 1 and not all(isinstance(value, str) for value in rows):
        fix = "write 'timeout' for a loss and 'ok' for a reply in a column status, or remove it"
        raise table.error(
            min(rows.values(), key=len)[0], column, f"can mark a failed request; {fix}"
        )


def _check_unknown_marks(table: NumberTable, column: int, delay: int) -> None:
    """Reject a status code or a foreign word that occurs only with a delay of 0."""
    key = re.sub("_?code$", "", column_key(table.names[column]))
    if not (_describes_link(key) and (_STATUS.fullmatch(key) or _SUCCESS.fullmatch(key))):
        return
    replies = {row.cell(column) for row in table.rows if _is_positive(row.cell(delay))}
    for i, row in enumerate(table.rows):
        if replies and row.cell(column) not in replies and cell_value(row.cell(delay)) == 0.0:
            fix = "write 'timeout' for a loss and 'ok' for a reply, in a column status"
            raise table.error(i, column, f"can mark a failed request; {fix}")


def _describes_link(key: str) -> bool:
    """Return whether the name of a status column has no prefix, or one that names the network."""
    status = _STATUS.fullmatch(key)
    return status is None or not status["prefix"] or bool(_NETWORK.search(status["prefix"]))


def _states(key: str, cells: set[str]) -> dict[str, bool | None]:
    """Interpret the distinct cells of a column; all are None if it is not a status column.

    One decimal number makes all numbers of a column `error` measurements, because spreadsheets
    write 1.0 as 1.
    """
    states = {cell: _has_failed(key, column_key(cell)) for cell in cells}
    if _ERROR.fullmatch(key) and any(map(_is_nonzero_decimal, cells)):
        numbers = (cell for cell in cells if is_number(cell) or column_key(cell) == "inf")
        states |= dict.fromkeys(numbers, False)
        return states if any(states.values()) else dict.fromkeys(cells)
    return states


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
    value = cell_value(cell)
    return value is not None and value >= 0.0 and cell[0] != "-" and bool(cell.strip("0.,"))


def _is_nonzero_decimal(cell: str) -> bool:
    digits = cell.lstrip("+-\N{MINUS SIGN}")
    return _is_positive(digits) and not digits.isdigit()


def check_one_host(table: NumberTable, columns: set[int]) -> None:
    """Reject several hosts, because the replies of one would hide an outage of another."""
    for column in sorted(columns):
        if _HOST.fullmatch(key := column_key(table.names[column])):
            cells = [c for row in table.rows if column_key(c := row.cell(column)) not in _NO_HOST]
            if len(hosts := [*dict.fromkeys(cells)]) > 1 and not _is_measurement(key, cells):
                raise TableError(
                    f"the column {table.names[column][:40]!r} has both {hosts[0][:40]!r} and"
                    f" {hosts[1][:40]!r}; keep one per file, or remove it if they are one link"
                )


def _is_measurement(key: str, cells: Sequence[str]) -> bool:
    """Return whether a column that is named like a host has decimals, or the quality of Wi-Fi.

    Linux calls that quality `link`. Unlike it, the numbers of links are small, or take turns.
    """
    if all(map(is_number, cells)) and any((cell_value(cell) or 0.0) % 1.0 for cell in cells):
        return True
    levels = [int(match[1]) for match in map(_QUALITY.fullmatch, cells) if match]
    if not key.endswith("link") or len(levels) < len(cells) or max(levels) <= LINK_NUMBER_MAX:
        return False
    turn = len(set(levels))
    turns = sum(levels[i - turn] == levels[i] != levels[i - 1] for i in range(turn, len(levels)))
    return 2 * turns <= len(levels) - turn


def with_missing_numbers(
    table: NumberTable, samples: Sequence[Sample], unused: set[int], notes: list[str]
) -> list[Sample] | None:
    """Add an outage for each gap in a sequence column, which leaves `unused`; None without one."""
    for column in sorted(unused):
        if not (numbers := sequence_numbers(table, column)):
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
    return None


def sequence_numbers(table: NumberTable, column: int) -> list[int]:
    """Return the values of a column that counts requests; empty for any other."""
    if not _SEQUENCE.fullmatch(column_key(table.names[column])):
        return []
    matches = [_INTEGER.fullmatch(row.cell(column)) for row in table.rows]
    numbers = [int(match[1]) for match in matches if match]
    is_counter = all(matches) and any(b - a == 1 for a, b in pairwise(numbers))
    return numbers if is_counter else []

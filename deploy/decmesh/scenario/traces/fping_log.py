"""Read the output of fping with `-l`, `-c` or `-C`, for one host.

[1760000000.02010] 192.0.2.2 : [1], 64 bytes, 0.054 ms (0.111 avg, 0% loss)
[1760000000.06012] 192.0.2.2 : [2], timed out (0.111 avg, 33% loss)
192.0.2.2 : xmt/rcv/%loss = 3/2/33%, min/avg/max = 0.054/0.111/0.168

With `-q -C`, it prints only one row of round trips: `192.0.2.2 : 0.168 0.054 -`.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass, field

from decmesh.scenario.traces.ping_log import LINE_LENGTH_MAX, line_error, summary_notes
from decmesh.scenario.traces.requests import Requests, request_trace
from decmesh.scenario.traces.samples import Trace
from decmesh.scenario.traces.timestamps import NUMBER, parse_number, split_timestamp
from decmesh.tabular.table_rows import TableError, TextLine, leading

_HOST = r"(\S+)(?: \(\S+\))? :"
_REQUEST = re.compile(rf"{_HOST} \[(\d{{1,9}})\], (?:\d+ bytes, ({NUMBER}) ms|timed out)")
_SUMMARY = re.compile(rf"{_HOST} xmt/rcv/%\w+ = (\d{{1,9}})/(\d{{1,9}})/")
_ROW = re.compile(rf"{_HOST}((?: +(?:{NUMBER}|-))++)")
_COMMAND = re.compile(r"(?:^|[ /])fping6? ")
_PERIOD = re.compile(rf" (?:-[a-zA-Z]*p ?|--period[= ])({NUMBER})(?!\S)")
_DAMAGED = re.compile(r" : \[")


@dataclass
class _Log:
    """The facts in the lines so far."""

    hosts: dict[str, None] = field(default_factory=dict)
    count: int = 0
    round_trips_ms: dict[int, float] = field(default_factory=dict)
    sent_s: dict[int, float] = field(default_factory=dict)
    totals: tuple[int, int] | None = None
    interval_s: float | None = None
    last_failure_s: float | None = None

    def add(self, line: TextLine) -> None:
        previous_s = next(reversed(self.sent_s.values()), None)
        time_s, text = split_timestamp(line.text, previous_s)
        if request := _REQUEST.match(text):
            self._add_host(request[1])
            index = int(request[2])
            self.count = max(self.count, index + 1)
            if index in self.round_trips_ms and request[3]:
                raise line_error(line, "repeats a request; keep one run of fping per file")
            if not request[3]:
                self.last_failure_s = time_s  # Requests that are still open at the end are omitted.
            else:
                self.round_trips_ms[index] = parse_number(request[3])
                if time_s is not None:
                    self.sent_s[index] = time_s - parse_number(request[3]) / 1e3
        elif summary := _SUMMARY.match(text):
            self._add_host(summary[1])
            self.totals = int(summary[2]), int(summary[3])
        elif row := _ROW.fullmatch(text):
            self._add_host(row[1])
            cells = row[2].split()
            self.count = max(self.count, len(cells))
            self.round_trips_ms |= {
                i: parse_number(cell) for i, cell in enumerate(cells) if cell != "-"
            }
        elif _DAMAGED.search(text):
            raise line_error(line, "has no valid round-trip time; correct or remove the line")
        elif _COMMAND.search(text) and (period := _PERIOD.search(text[:LINE_LENGTH_MAX])):
            self.interval_s = parse_number(period[1]) / 1e3

    def _add_host(self, host: str) -> None:
        self.hosts[host] = None
        if len(self.hosts) > 1:
            first, second = (name[:60] for name in self.hosts)
            raise TableError(f"the log has the hosts {first} and {second}; keep one per file")


def is_fping_log(lines: Sequence[TextLine]) -> bool:
    """Return whether a file starts like the output of fping."""
    texts = [split_timestamp(line.text, None)[1] for line in leading(lines) if not line.is_comment]
    starts = (text[:LINE_LENGTH_MAX] for text in texts)
    if any(_REQUEST.search(text) or _SUMMARY.search(text) for text in starts):
        return True
    rows = [text for text in texts if not _COMMAND.search(text)]
    return bool(rows) and all(map(_ROW.fullmatch, rows))


def parse_fping_log(lines: Sequence[TextLine]) -> Trace:
    """Convert the lines of one fping. Raises `TableError`."""
    log = _Log()
    for line in lines:
        log.add(line)
    if not (replies := log.round_trips_ms):
        raise TableError("the log has no reply; run fping -D -l on a host that answers, without -q")
    notes = list(summary_notes(*log.totals, log.count, len(replies))) if log.totals else []
    numbers = range(max(log.count, log.totals[0] if log.totals else 0))
    timing = log.sent_s, log.interval_s, None, log.last_failure_s
    return request_trace(Requests("fping", numbers, replies, *timing), notes)

"""Read the output of `ping` from iputils, BusyBox, macOS and BSD, in most languages.

Each request is one sample. Its delay is half the round trip of its first reply, and it is lost if
it has none. Header, summary and send errors reveal the losses before the first reply and after the
last.
"""

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from itertools import accumulate

from decmesh.scenario.traces.advice import IN_ENGLISH, NO_SUMMARY
from decmesh.scenario.traces.requests import SEQUENCE_NUMBERS, Requests, request_trace
from decmesh.scenario.traces.samples import SAMPLES_MAX, Trace
from decmesh.scenario.traces.timestamps import NUMBER, parse_number, split_timestamp, spread_times
from decmesh.tabular.table_rows import TableError, TextLine, leading

LINE_LENGTH_MAX = 500
_MS = r"\s?(?:ms|msec|\u043c\u0441|毫秒|ミリ秒|მწმ)(?!\w)"
_HEADER = re.compile(
    r"\bPING6?[ (].*(?:\d\(\d+\)|\d data\b|\d bytes|\) \d+ \w)|^\w+ \S+ \([\d.]+\) .*\d\(\d+\) "
)
_COUNTS_FROM_ZERO = re.compile(r"PING6\(|\)(?: from \S+)?: \d+ data")
_SEQUENCE = re.compile(r"\b(?:icmp_[sr]eq[= ]|seq=)(\d{1,9})\b")
_HOP_LIMIT = re.compile(r"\b(?:ttl|hlim)=", re.IGNORECASE)
_ROUND_TRIP = re.compile(rf"[=<] ?({NUMBER}){_MS}")
_SUMMARY = re.compile(r"(?<![\d.:])(\d{1,9})[^\d,\uff0c]*[,\uff0c]\D+(\d{1,9})\b.*%(.*)")
_ELAPSED = re.compile(rf"(\d{{1,12}}){_MS}")
_INTERVAL_OPTION = re.compile(rf"\bping6? (?:.* )?-[46DOn]*i ?({NUMBER}|\.\d{{1,9}})(?!\S)")
_SEND_ERROR = re.compile(r"\bping6?: (?:sendmsg|sendto|[Ll]ocal error)\b")
_NO_ROUTE = re.compile(r"^ping6?: connect: ")
_OWN_ERROR = re.compile(r"ping6?: ")
_ENGLISH = re.compile("bytes from|Reply from|Request time|Unreachable|packets transmitted")
_DAMAGED = re.compile("BAD CHECKSUM|truncated")
_DIAGNOSTIC = re.compile(
    r"ping6?:|\bFrom |bytes from [^=]+: [A-Z]|Vr HL|wrong |Warning|Request timeout|\d/\d+ \w+,"
    r"|^#|^(?:[cd]p:)?[\da-f.:\s]+$"
)
"""Lines between replies that are no samples, such as ICMP errors with their packet dumps."""


@dataclass
class _Log:
    """The facts in the lines so far. Sequence numbers continue where they wrap in the file."""

    language_fix: str = ""
    """The end of each message that a translation can cause."""
    first: int | None = None
    """The first sequence number, if there is a header."""
    latest: int | None = None
    requests: set[int] = field(default_factory=set)
    round_trips_ms: dict[int, float] = field(default_factory=dict)
    sent_s: dict[int, float] = field(default_factory=dict)
    seconds_s: dict[int, float] = field(default_factory=dict)
    """The send times, if the timestamps have whole seconds."""
    send_errors: Counter[int] = field(default_factory=Counter)
    """By the number of earlier replies. Each uses a sequence number, but does not print it."""
    transmitted: int = 0
    received: int = 0
    interval_s: float | None = None
    elapsed_s: float | None = None
    last_failure_s: float | None = None
    unknown: TextLine | None = None
    """An unrecognised line, which is an error if another request follows."""

    def add(self, line: TextLine) -> None:
        previous_s = next(reversed((self.sent_s or self.seconds_s).values()), None)
        text, time_s, second_s = split_timestamp(line.text[:LINE_LENGTH_MAX], previous_s)
        if sequence := _SEQUENCE.search(text):
            if self.unknown:
                problem = "is not output of ping; correct or remove the line"
                raise line_error(self.unknown, problem + self.language_fix)
            self._add_request(line._replace(text=text), int(sequence[1]), time_s, second_s)
        elif _SEND_ERROR.search(text):
            self.send_errors[len(self.round_trips_ms)] += 1
        elif _HEADER.search(text):
            if self.requests:
                raise line_error(line, "starts a second ping; keep one per file")
            self.first = 0 if _COUNTS_FROM_ZERO.search(text) else 1
        elif _HOP_LIMIT.search(text):
            problem = "has no sequence number; use ping on Linux or macOS, or CSV"
            raise line_error(line, problem + self.language_fix)
        elif not self.requests:
            if option := _INTERVAL_OPTION.search(text):
                self.interval_s = parse_number(option[1])
        elif not _DIAGNOSTIC.search(text):
            self.unknown = self.unknown or line
            self._add_summary(text)

    @property
    def is_whole(self) -> bool:
        """Whether the file starts with ping's first request, as opposed to being trimmed."""
        return self.first is not None or 0 < self.received <= len(self.round_trips_ms)

    def numbers(self) -> range:
        """Return the sequence numbers of all requests in a log with a reply."""
        replies, errors = self.round_trips_ms, self.send_errors
        first = max(min(replies) - errors[0], 0) if self.first is None else self.first
        if self.first is None and self.is_whole:
            first = min(first, 1)
        first = min(first, *self.requests)
        if self.transmitted:
            last = (first if first <= 1 else 0) + self.transmitted - 1
        else:
            last = max(replies) + errors[len(replies)]
        return range(first, max(last, *self.requests) + 1)

    def _add_summary(self, text: str) -> None:
        if "%" in text and (summary := _SUMMARY.search(text)):
            self.transmitted, self.received = int(summary[1]), int(summary[2])
            if (elapsed := _ELAPSED.search(summary[3])) and self.transmitted > 1:
                self.elapsed_s = int(elapsed[1]) / 1e3

    def _add_request(
        self, line: TextLine, number: int, time_s: float | None, second_s: float | None
    ) -> None:
        if self.latest is not None:
            half = SEQUENCE_NUMBERS // 2
            number = self.latest + (number - self.latest + half) % SEQUENCE_NUMBERS - half
        previous, self.latest = self.latest, number
        self.requests.add(number)
        if _DAMAGED.search(line.text):
            return
        if not (round_trip := _ROUND_TRIP.search(line.text)):
            if _HOP_LIMIT.search(line.text) or "time=" in line.text:
                problem = "has no valid round-trip time; expected e.g. time=1.5 ms"
                raise line_error(line, problem + self.language_fix)
            self.last_failure_s = time_s
        elif number not in self.round_trips_ms:
            self.round_trips_ms[number] = parse_number(round_trip[1])
            if time_s is not None:
                self.sent_s[number] = time_s - self.round_trips_ms[number] / 1e3
            elif second_s is not None:
                self.seconds_s[number] = second_s - round(self.round_trips_ms[number] / 1e3)
        elif number != previous and not line.text.endswith(
            (")", "\uff09")
        ):  # (DUP!) is translated.
            problem = "repeats a sequence number without (DUP!); keep one ping per file"
            raise line_error(line, problem + self.language_fix)


def is_ping_log(lines: Sequence[TextLine]) -> bool:
    """Return whether a file starts like the output of ping."""
    texts = (line.text[:LINE_LENGTH_MAX] for line in leading(lines) if not line.is_comment)
    patterns = _SEQUENCE, _HEADER, _HOP_LIMIT, _SEND_ERROR, _NO_ROUTE
    return any(each.search(text) for text in texts for each in patterns)


def parse_ping_log(lines: Sequence[TextLine]) -> Trace:
    """Convert the lines of one ping. Raises `TableError`."""
    if sum("ttl=" in line.text for line in lines) > SAMPLES_MAX:
        raise TableError(f"the replies exceed the limit of {SAMPLES_MAX:,}; shorten the file")
    is_english = any(_ENGLISH.search(line.text) and line.text.isascii() for line in lines)
    log, notes, caveats = _Log("" if is_english else IN_ENGLISH), list[str](), list[str]()
    for line in lines:
        log.add(line)
    if not log.round_trips_ms:
        texts = filter(None, (line.text[:LINE_LENGTH_MAX].strip() for line in lines))
        problem = "the log has no reply; ping a host that answers, without -q or -f"
        is_understood = all(_HEADER.search(text) or _OWN_ERROR.match(text) for text in texts)
        raise TableError(problem + ("" if is_understood else log.language_fix))
    numbers, interval_s, elapsed_s = log.numbers(), log.interval_s, log.elapsed_s
    if log.transmitted and log.is_whole:
        notes += summary_notes(log.transmitted, log.received, len(numbers), len(log.round_trips_ms))
    elif log.transmitted:
        notes.append(
            f"the file has {len(log.round_trips_ms):,} of the summary's {log.received:,} replies"
            " and no header, so it is replayed from its first request"
        )
    elif log.first is not None:
        fix = log.language_fix if log.unknown else ""
        notes.append(f"{NO_SUMMARY}; end ping with Ctrl-C, -w or -c{fix}")
    else:
        caveats.append(NO_SUMMARY + (log.language_fix if log.unknown else ""))
    if elapsed_s and len(numbers) != log.transmitted:  # The total time is that of other requests.
        interval_s, elapsed_s = elapsed_s / (log.transmitted - 1), None
    if (errors := log.send_errors.total()) > (lost := len(numbers) - len(log.round_trips_ms)):
        notes.append(
            f"the send errors ({errors:,}) exceed the requests without a reply ({lost:,}); only"
            " the latter count as losses"
        )
    sent_s = log.sent_s or ({} if elapsed_s else _from_seconds(log.seconds_s, caveats))
    timing = sent_s, interval_s, elapsed_s, log.last_failure_s
    return request_trace(Requests("ping", numbers, log.round_trips_ms, *timing), notes, caveats)


def _from_seconds(seconds_s: dict[int, float], caveats: list[str]) -> dict[int, float]:
    """Estimate send times from whole seconds; empty if these show no interval."""
    numbers = sorted(seconds_s)
    latest_s = dict(zip(numbers, accumulate(map(seconds_s.__getitem__, numbers), max), strict=True))
    if any(latest_s[number] - seconds_s[number] > 1.0 for number in numbers):
        raise TableError("the clock goes back in the log; split the file there")
    if len(set(latest_s.values())) <= 1:
        return {}
    caveats.append("the timestamps have whole seconds, so times within a second are estimated")
    return spread_times(latest_s, 1.0)


def summary_notes(transmitted: int, received: int, requests: int, replies: int) -> Iterator[str]:
    """Yield a note for each count in which a log differs from its summary."""
    if received > replies:
        yield (
            f"only {replies:,} of the summary's {received:,} replies are in the file; the others"
            " count as losses"
        )
    if received < replies or transmitted < requests:
        yield (
            f"the file has {requests:,} requests and {replies:,} replies, but its summary only"
            f" {transmitted:,} and {received:,}; check that it holds one unedited run"
        )


def line_error(line: TextLine, problem: str) -> TableError:
    """Return an error that quotes a line."""
    return TableError(f"line {line.number}: {line.text.strip()[:80]!r} {problem}")

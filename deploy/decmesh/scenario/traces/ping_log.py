"""Read the output of `ping` from iputils, BusyBox, macOS and BSD, in any language.

Each request is one sample. Its delay is half the round trip of its first reply, and it is lost if
it has none. Header, summary and send errors reveal the losses before the first reply and after the
last.
"""

import re
from bisect import bisect
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field

from decmesh.scenario.traces.gaps import gap_notes
from decmesh.scenario.traces.samples import SAMPLES_MAX, Sample, Trace, repeating
from decmesh.tabular.table_rows import TableError, TextLine, leading

SEQUENCE_NUMBERS = 2**16
LINE_LENGTH_MAX = 500
DAY_S = 86_400
_NUMBER = r"\d{1,12}(?:[.,]\d{1,9})?"
_MS = r"\s?(?:ms|msec|\u043c\u0441|毫秒|ミリ秒|მწმ)(?!\w)"
_HEADER = re.compile(r"\bPING6?[ (].*(?:\d\(\d+\)|\d data\b|\d bytes|\) \d+ \w)")
_COUNTS_FROM_ZERO = re.compile(r"PING6\(|\)(?: from \S+)?: \d+ data")
_SEQUENCE = re.compile(r"\b(?:icmp_[sr]eq[= ]|seq=)(\d{1,9})\b")
_HOP_LIMIT = re.compile(r"\b(?:ttl|hlim)=", re.IGNORECASE)
_ROUND_TRIP = re.compile(rf"[=<] ?({_NUMBER}){_MS}")
_UNIX_TIME = re.compile(rf"\[?(?=\d{{9}})({_NUMBER})[\]: ]")
_CLOCK_TIME = re.compile(r"[^:]{0,16}?(\d\d):(\d\d):(\d\d[.,]\d{3,9})[\]: ]")
_SUMMARY = re.compile(r"(?<![\d.:])(\d{1,9})[^\d,\uff0c]*[,\uff0c]\D+(\d{1,9})\b.*%(.*)")
_ELAPSED = re.compile(rf"(\d{{1,12}}){_MS}")
_INTERVAL_OPTION = re.compile(rf"\bping6? (?:.* )?-[46DOn]*i ?({_NUMBER}|\.\d{{1,9}})(?!\S)")
_SEND_ERROR = re.compile(r"\bping6?: (?:sendmsg|sendto|[Ll]ocal error)\b")
_DAMAGED = re.compile("BAD CHECKSUM|truncated")
_DIAGNOSTIC = re.compile(
    r"ping6?:|\bFrom |bytes from [^=]+: [A-Z]|Vr HL|wrong |Warning|Request timeout|\d/\d+ \w+,"
    r"|^#|^(?:[cd]p:)?[\da-f.:\s]+$"
)
"""Lines between replies that are no samples, such as ICMP errors with their packet dumps."""


@dataclass
class _Log:
    """The facts in the lines so far. Sequence numbers continue where they wrap in the file."""

    first: int | None = None
    """The first sequence number, if there is a header."""
    latest: int | None = None
    requests: set[int] = field(default_factory=set)
    round_trips_ms: dict[int, float] = field(default_factory=dict)
    sent_s: dict[int, float] = field(default_factory=dict)
    send_errors: Counter[int] = field(default_factory=Counter)
    """By the number of earlier replies. Each uses a sequence number, but does not print it."""
    transmitted: int = 0
    received: int = 0
    interval_s: float | None = None
    unknown: TextLine | None = None
    """An unrecognised line, which is an error if another request follows."""

    def add(self, line: TextLine) -> None:
        text = " ".join(line.text[:LINE_LENGTH_MAX].split())
        if sequence := _SEQUENCE.search(text):
            if self.unknown:
                raise _error(self.unknown, "is not output of ping; correct or remove the line")
            self._add_request(line._replace(text=text), int(sequence[1]))
        elif _SEND_ERROR.search(text):
            self.send_errors[len(self.round_trips_ms)] += 1
        elif _HEADER.search(text):
            if self.requests:
                raise _error(line, "starts a second ping; keep one per file")
            self.first = 0 if _COUNTS_FROM_ZERO.search(text) else 1
        elif _HOP_LIMIT.search(text):
            raise _error(line, "has no sequence number; use ping on Linux or macOS, or CSV")
        elif not self.requests:
            if option := _INTERVAL_OPTION.search(text):
                self.interval_s = _number(option[1])
        elif not _DIAGNOSTIC.search(text):
            self.unknown = self.unknown or line
            self._add_summary(text)

    def numbers(self) -> range:
        """Return the sequence numbers of all requests in a log with a reply."""
        replies, errors = self.round_trips_ms, self.send_errors
        first = max(min(replies) - errors[0], 0) if self.first is None else self.first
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
                self.interval_s = int(elapsed[1]) / 1e3 / (self.transmitted - 1)

    def _add_request(self, line: TextLine, number: int) -> None:
        if self.latest is not None:
            half = SEQUENCE_NUMBERS // 2
            number = self.latest + (number - self.latest + half) % SEQUENCE_NUMBERS - half
        previous, self.latest = self.latest, number
        self.requests.add(number)
        if _DAMAGED.search(line.text):
            return
        if not (round_trip := _ROUND_TRIP.search(line.text)):
            if _HOP_LIMIT.search(line.text) or "time=" in line.text:
                raise _error(line, "has no valid round-trip time; expected e.g. time=1.5 ms")
        elif number not in self.round_trips_ms:
            self.round_trips_ms[number] = _number(round_trip[1])
            if (received_s := self._timestamp_s(line.text)) is not None:
                self.sent_s[number] = received_s - self.round_trips_ms[number] / 1e3
        elif number != previous and not line.text.endswith(
            (")", "\uff09")
        ):  # (DUP!) is translated.
            raise _error(line, "repeats a sequence number without (DUP!); keep one ping per file")

    def _timestamp_s(self, text: str) -> float | None:
        if unix := _UNIX_TIME.match(text):
            return None if unix[1].isdigit() else _number(unix[1])  # Seconds are too coarse.
        if not (clock := _CLOCK_TIME.match(text)):
            return None
        time_s = 3600 * int(clock[1]) + 60 * int(clock[2]) + _number(clock[3])
        previous_s = next(reversed(self.sent_s.values()), time_s)
        return time_s + DAY_S * round((previous_s - time_s) / DAY_S)


def is_ping_log(lines: Sequence[TextLine]) -> bool:
    """Return whether a file starts like the output of ping."""
    texts = (line.text[:LINE_LENGTH_MAX] for line in leading(lines) if not line.is_comment)
    patterns = _SEQUENCE, _HEADER, _HOP_LIMIT, _SEND_ERROR
    return any(each.search(text) for text in texts for each in patterns)


def parse_ping_log(lines: Sequence[TextLine]) -> Trace:
    """Convert the lines of one ping. Raises `TableError`."""
    if sum("ttl=" in line.text for line in lines) > SAMPLES_MAX:
        raise TableError(f"the replies exceed the limit of {SAMPLES_MAX:,}; shorten the file")
    log, notes = _Log(), list[str]()
    for line in lines:
        log.add(line)
    if not log.round_trips_ms:
        raise TableError("the log has no reply; ping a host that answers, without -q or -f")
    if len(numbers := log.numbers()) > SAMPLES_MAX:
        raise TableError(
            f"{len(numbers):,} requests exceed the limit of {SAMPLES_MAX:,}; shorten the file"
        )
    if log.first is not None and log.received > len(log.round_trips_ms):
        notes.append(
            f"only {len(log.round_trips_ms):,} of the summary's {log.received:,} replies are in"
            " the file; the others count as losses"
        )
    if (errors := log.send_errors.total()) > (lost := len(numbers) - len(log.round_trips_ms)):
        notes.append(
            f"the send errors ({errors:,}) exceed the requests without a reply ({lost:,}); only"
            " the latter count as losses"
        )
    if len(log.sent_s) > 1:
        times_s = _interpolated(log.sent_s, numbers)
    else:
        times_s = [(number - numbers.start) * (log.interval_s or 1.0) for number in numbers]
        if not log.interval_s:
            notes.append(
                "the log has no times, so ping's default interval of 1 s applies; for another,"
                " add a first line such as: ping -i 0.01"
            )
    replies = log.round_trips_ms
    samples = [
        Sample(time_s - times_s[0], replies.get(number, 0.0) / 2, float(number not in replies))
        for number, time_s in zip(numbers, times_s, strict=True)
    ]
    return repeating(samples, [*notes, *gap_notes(samples)])


def _interpolated(sent_s: dict[int, float], numbers: range) -> list[float]:
    """Return the time of each request, given those of the answered ones."""
    known, times_s = sorted(sent_s), list[float]()
    for number in numbers:
        place = bisect(known, number)
        low, high = (
            known[place - 1 : place + 1] if 0 < place < len(known) else (known[0], known[-1])
        )
        time_s = sent_s[low] + (sent_s[high] - sent_s[low]) * (number - low) / (high - low)
        if times_s and time_s < times_s[-1] - 1.0:  # A reply can be printed a little late.
            raise TableError(
                f"the clock goes back at icmp_seq={number % SEQUENCE_NUMBERS}; split the file there"
            )
        times_s.append(max([time_s, *times_s[-1:]]))
    return times_s


def _number(text: str) -> float:
    return float(text.replace(",", "."))


def _error(line: TextLine, problem: str) -> TableError:
    return TableError(f"line {line.number}: {line.text.strip()[:80]!r} {problem}")

"""The time at the start of a log's line: Unix time, ISO 8601, `ctime` or the time of day."""

import re
from datetime import UTC, datetime
from itertools import groupby, pairwise
from math import inf
from typing import NamedTuple

from decmesh.scenario.traces.samples import median_low

DAY_S = 86_400
NUMBER = r"\d{1,12}(?:[.,]\d{1,9})?"
_COLOUR = re.compile(r"\x1b\[[\d;]*[mK]")
_UNIX_TIME = re.compile(rf"\[?(?=\d{{9}})({NUMBER})[\]: ]+")
_ISO_TIME = re.compile(
    r"\[?(\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d([.,]\d{1,9})?(?:Z| ?[+-]\d\d(?::?\d\d)?)?)[\]:,;| ]+"
)
_CLOCK_TIME = re.compile(  # Not within an IPv6 address. A year follows in `ctime`.
    r"[^:]{0,16}?(?<![\da-f])(\d\d?):(\d\d):(\d\d([.,]\d{1,9})?)(?: \d{4}\])?[\]: ]+"
)


class StampedLine(NamedTuple):
    """A line with plain spaces and without colours. At most one of its times is set."""

    text: str
    time_s: float | None = None
    second_s: float | None = None
    """A time in whole seconds, which is too coarse to place a single request."""


def parse_number(text: str) -> float:
    """Parse a match of `NUMBER`."""
    return float(text.replace(",", "."))


def split_timestamp(text: str, previous_s: float | None) -> StampedLine:
    """Separate a line's time. A time of day lies on the day closest to `previous_s`."""
    text = " ".join(_COLOUR.sub("", text).split())
    time_s: float | None
    if stamp := _UNIX_TIME.match(text):
        time_s, is_whole = parse_number(stamp[1]), stamp[1].isdigit()
    elif stamp := _ISO_TIME.match(text):
        time_s, is_whole = _date_s(stamp[1]), not stamp[2]
    elif stamp := _CLOCK_TIME.match(text):
        time_s = 3600 * int(stamp[1]) + 60 * int(stamp[2]) + parse_number(stamp[3])
        time_s, is_whole = on_closest_day(time_s, previous_s), not stamp[4]
    else:
        return StampedLine(text)
    rest = text[stamp.end() :]
    return StampedLine(rest, second_s=time_s) if is_whole else StampedLine(rest, time_s)


def on_closest_day(time_s: float, previous_s: float | None) -> float:
    """Continue times of day past midnight."""
    return time_s if previous_s is None else time_s + DAY_S * round((previous_s - time_s) / DAY_S)


def spread_times(stamps_s: dict[int, float], resolution_s: float) -> dict[int, float]:
    """Give increasing times to requests with rounded stamps, of which at least two differ.

    The keys are ascending request numbers. Requests keep the usual interval as far as each stays
    within `resolution_s` after its stamp, so both skipped numbers and pauses keep their length.
    """
    groups = [list(numbers) for _, numbers in groupby(stamps_s, key=stamps_s.__getitem__)]
    firsts = pairwise(numbers[0] for numbers in groups)
    usual_s = median_low([(stamps_s[b] - stamps_s[a]) / (b - a) for a, b in firsts])
    times_s, last = dict[int, float](), 0
    for numbers in groups:
        first, stamp_s, count = numbers[0], stamps_s[numbers[0]], numbers[-1] - numbers[0] + 1
        step_s = min(usual_s, resolution_s / count)
        due_s = times_s.get(last, inf) + usual_s * (first - last)
        start_s = max(stamp_s, min(due_s, stamp_s + resolution_s - count * step_s))
        times_s |= {number: start_s + step_s * (number - first) for number in numbers}
        last = numbers[-1]
    return times_s


def _date_s(text: str) -> float | None:
    try:
        date = datetime.fromisoformat(text[:11] + text[11:].replace(" ", ""))
    except ValueError:
        return None
    return date.replace(tzinfo=date.tzinfo or UTC).timestamp()

"""The time at the start of a log's line: Unix time, ISO 8601, `ctime` or the time of day."""

import re
from contextlib import suppress
from datetime import UTC, datetime

DAY_S = 86_400
NUMBER = r"\d{1,12}(?:[.,]\d{1,9})?"
_COLOUR = re.compile(r"\x1b\[[\d;]*[mK]")
_UNIX_TIME = re.compile(rf"\[?(?=\d{{9}})({NUMBER})[\]: ]+")
_ISO_TIME = re.compile(
    r"\[?(\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d([.,]\d{1,9})?(?:Z| ?[+-]\d\d(?::?\d\d)?)?)[\]:,;| ]+"
)
_CLOCK_TIME = re.compile(r"[^:]{0,16}?(\d\d):(\d\d):(\d\d[.,]\d{3,9})[\]: ]+")
_CTIME = re.compile(r"\[\w{3} (\w{3} \d\d? \d\d:\d\d:\d\d \d{4})\] ")


def parse_number(text: str) -> float:
    """Parse a match of `NUMBER`."""
    return float(text.replace(",", "."))


def split_timestamp(text: str, previous_s: float | None) -> tuple[float | None, str]:
    """Return a line's time, and the rest with plain spaces and without colours.

    Whole seconds are too coarse, and give no time. A time of day lies on the day that brings it
    closest to `previous_s`.
    """
    text = _plain(text)
    if unix := _UNIX_TIME.match(text):
        return None if unix[1].isdigit() else parse_number(unix[1]), text[unix.end() :]
    if iso := _ISO_TIME.match(text):
        return _date_s(iso[1]) if iso[2] else None, text[iso.end() :]
    if ctime := _CTIME.match(text):
        return None, text[ctime.end() :]
    if not (clock := _CLOCK_TIME.match(text)):
        return None, text
    time_s = 3600 * int(clock[1]) + 60 * int(clock[2]) + parse_number(clock[3])
    days = 0 if previous_s is None else round((previous_s - time_s) / DAY_S)
    return time_s + DAY_S * days, text[clock.end() :]


def whole_second_s(text: str) -> float | None:
    """Return the time of a line to which `split_timestamp` gives none, if it has whole seconds."""
    text = _plain(text)
    if unix := _UNIX_TIME.match(text):
        return parse_number(unix[1])
    if iso := _ISO_TIME.match(text):
        return _date_s(iso[1])
    if ctime := _CTIME.match(text):
        with suppress(ValueError):
            return datetime.strptime(f"{ctime[1]} Z", "%b %d %H:%M:%S %Y %z").timestamp()
    return None


def _plain(text: str) -> str:
    return " ".join(_COLOUR.sub("", text).split())


def _date_s(text: str) -> float | None:
    try:
        date = datetime.fromisoformat(text[:11] + text[11:].replace(" ", ""))
    except ValueError:
        return None
    return date.replace(tzinfo=date.tzinfo or UTC).timestamp()

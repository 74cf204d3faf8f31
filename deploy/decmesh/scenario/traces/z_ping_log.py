"""Read the output of Zenoh's `z_ping`, from Rust, C, C++, Python or zenoh-pico.

    64 bytes: seq=0 rtt=900µs lat=450µs

It sends each request when the previous reply arrives, so a sample lasts for its round trip. It
waits for every reply; a retransmission or an outage appears as a long round trip. Only the C++
program stops waiting, after 1 s, and prints `TIMEOUT seq=0`. That second is an outage.
"""

import re
from collections.abc import Sequence
from itertools import accumulate

from decmesh.scenario.traces.advice import COMMANDS, recording_advice
from decmesh.scenario.traces.ping_log import LINE_LENGTH_MAX, line_error
from decmesh.scenario.traces.samples import SAMPLES_MAX, Sample, Trace
from decmesh.scenario.traces.timestamps import NUMBER, parse_number
from decmesh.tabular.table_rows import TableError, TextLine, leading

_REPLY = re.compile(rf"\d bytes: seq=(\d{{1,9}}) (?:rtt|time)=({NUMBER}) ?(?:u|\?|[^ -~]{{1,2}})s")
_TIMEOUT = re.compile(r"\bTIMEOUT seq=(\d{1,9})\b")
RESOLUTION_US = 1.0
TIMEOUT_US = 1e6


def is_z_ping_log(lines: Sequence[TextLine]) -> bool:
    """Return whether a file starts like the output of z_ping."""
    texts = (line.text[:LINE_LENGTH_MAX] for line in leading(lines) if not line.is_comment)
    return any(_REPLY.search(text) or _TIMEOUT.search(text) for text in texts)


def parse_z_ping_log(lines: Sequence[TextLine]) -> Trace:
    """Convert the lines of one z_ping. Raises `TableError`."""
    round_trips_us, lost, expected = list[float](), set[int](), None
    for line in (line for line in lines if "seq=" in line.text and not line.is_comment):
        text = line.text[:LINE_LENGTH_MAX]
        if not (reply := _REPLY.search(text) or _TIMEOUT.search(text)):
            raise line_error(line, "has no valid round-trip time; expected e.g. rtt=900µs")
        if expected not in (None, int(reply[1])):
            raise line_error(line, f"is not seq={expected}; keep one whole run of z_ping per file")
        expected = int(reply[1]) + 1
        if reply.re is _TIMEOUT:
            lost.add(len(round_trips_us))
            round_trips_us.append(TIMEOUT_US)
        else:
            round_trips_us.append(max(parse_number(reply[2]), RESOLUTION_US))
    if len(lost) == len(round_trips_us):
        raise TableError("the log has no reply; start z_pong before z_ping")
    if len(round_trips_us) > SAMPLES_MAX:
        raise TableError(f"the replies exceed the limit of {SAMPLES_MAX:,}; shorten the file")
    *starts_us, end_us = 0.0, *accumulate(round_trips_us)
    samples = (
        Sample(start_us / 1e6, 0.0 if i in lost else round_trips_us[i] / 2e3, float(i in lost))
        for i, start_us in enumerate(starts_us)
    )
    if lost:
        caveat = "z_ping sends nothing until a timeout, so one lost packet becomes an outage of 1 s"
        return Trace(tuple(samples), end_us / 1e6, advice=recording_advice([caveat], "ping"))
    note = (
        "z_ping waits for every reply, so it shows a lost packet only as a delay; to measure loss,"
        f" record with {COMMANDS['ping']}"
    )
    return Trace(tuple(samples), end_us / 1e6, (note,))

"""A trace keeps the outages of its measurement, and a run can reach them."""

import re
from datetime import UTC, datetime, timedelta
from itertools import pairwise
from pathlib import Path

import pytest

from decmesh.metrics.injected.lost_events import event_warnings
from decmesh.scenario.load import load
from decmesh.scenario.messages.link_notes import link_notes
from decmesh.scenario.traces.files import read_trace
from decmesh.scenario.traces.samples import Trace
from protocol.robot.scenario import ScenarioError
from tests.decmesh.scenario.outages import outages_s
from tests.decmesh.scenario.test_link_traces import LINUX, reply, states, traced


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def read(text: str) -> Trace:
    Path("log").write_text(text, encoding="utf-8")
    return read_trace("log")


def replies(first: int, start_s: float | None, count: int = 100) -> str:
    stamps = (
        "" if start_s is None else f"[{1.7e9 + start_s + i / 100:.6f}] " for i in range(count)
    )
    return "".join(stamp + reply(first + i, 0.1) for i, stamp in enumerate(stamps))


def summary(transmitted: int, received: int, time_ms: int) -> str:
    return f"{transmitted} packets transmitted, {received} received, 9% loss, time {time_ms}ms"


@pytest.mark.parametrize(
    ("text", "expected_s"),
    [
        (replies(13, 3) + summary(112, 100, 3990), [3]),
        (replies(1, 0) + summary(112, 100, 3990), [3]),
        (replies(1, 0) + summary(100, 100, 3990), [3]),
        (replies(1, 0) + replies(102, 4), [3]),
        (replies(1, 0) + replies(101, 4), [3]),
        (replies(13, 2) + summary(124, 100, 3990), [2.88, 2.88]),
        (replies(1, 0) + "[1700000003.99] From a icmp_seq=101 Destination Host Unreachable", [3]),
        (replies(1, None) + replies(113, None) + summary(212, 200, 4990), [3]),
        ("$ ping -i 0.01 a\n" + replies(1, None) + summary(101, 100, 3990), [3]),
    ],
    ids=["start", "end", "idle", "one lost", "none lost", "both", "error", "untimed", "interval"],
)
def test_a_stalled_ping_keeps_its_outage(text: str, expected_s: list[float]) -> None:
    for header in (LINUX, "ПІНГ a (10.0.0.2) 56(84) байтів даних.\n", ""):
        assert outages_s(read(header + text)) == pytest.approx(expected_s, abs=0.02)


@pytest.mark.parametrize(
    ("text", "note"),
    [
        (replies(1, 0) + summary(50, 50, 490), "summary only 50"),
        (replies(1, 0) + summary(200, 200, 1990), "100 of the summary's 200"),
        ("$ ping -i 0.01 a\n" + replies(1, None) + summary(100, 100, 3990), "ping -D"),
    ],
    ids=["more replies", "fewer replies", "time"],
)
def test_a_difference_from_the_summary_has_a_note(text: str, note: str) -> None:
    assert note in " ".join(read(LINUX + text).notes)


@pytest.mark.parametrize(
    "stamp", ["2026-03-01T10:00:0{}Z", "[2026-03-01 10:00:0{}]", "2026-03-01T10:00:0{}+01:00:"]
)
def test_iso_timestamps(stamp: str) -> None:
    lines = (f"{stamp.format(f'0.{i}00')} {reply(i + 1, 1)}" for i in (0, 1, 2, 5, 6))
    assert outages_s(read("".join(lines))) == pytest.approx([0.2], abs=1e-4)


@pytest.mark.parametrize(
    ("text", "samples"),
    [
        (
            "8 bytes: seq=0 rtt=900µs lat=450µs\n8 bytes: seq=1 rtt=2000µs, lat=1000µs",
            [(0, 0.45, 0), (0.0009, 1, 0)],
        ),
        ("$ fping -q -C 3 -p 20 a\na : 1.00 - 3.00", [(0, 0.5, 0), (0.02, 0, 1), (0.04, 1.5, 0)]),
        (
            "a : [0], 64 bytes, 2.00 ms (2.00 avg, 0% loss)\na : xmt/rcv/%loss = 2/1/50%",
            [(0, 1, 0), (1, 0, 1)],
        ),
        ("\x1b[32ma (10.0.0.2)\xa0: [0], 64 bytes, 2.00 ms\x1b[0m", [(0, 1, 0)]),
        ("time_s,rtt_ms\n0,2\n1,-1.0", [(0, 1, 0), (1, 0, 1)]),
        ("time_s,delay_ms,status\n0,2,OK\n1,5000,TimedOut", [(0, 2, 0), (1, 0, 1)]),
        ("time_s,delay_ms,success\n0,2,1\n1,x,0", [(0, 2, 0), (1, 0, 1)]),
        ("time_s,delay_ms,error\n0,2,\n1,0,No route", [(0, 2, 0), (1, 0, 1)]),
        ("time_s,delay_ms,state\n0,2,0\n1,2,1", [(0, 2, 0), (1, 2, 0)]),
        (
            "time_s,delay_ms,status_code\n0,2,200\n1,,504\n2,2,200",
            [(0, 2, 0), (1, 0, 1), (2, 2, 0)],
        ),
        (
            "time_s,seq,delay_ms\n0,65534,2\n1,65535,2\n4,2,2",
            [(0, 2, 0), (1, 2, 0), (2, 0, 1), (4, 2, 0)],
        ),
        ("time_s,seq,delay_ms\n0,1,2\n1,2,2\n2,4,2\n3,3,2\n4,5,2", [(i, 2, 0) for i in range(5)]),
    ],
)
def test_formats(text: str, samples: list[tuple[float, float, float]]) -> None:
    assert list(read(text).samples) == samples


def with_column(name: str, cells: str, delays: str = "1 1 1 1") -> Trace:
    rows = enumerate(zip(delays.split(), cells.split(), strict=True))
    return read(f"time_s;delay_ms;{name}\n" + "".join(f"{i};{a};{b}\n" for i, (a, b) in rows))


def lost_rows(trace: Trace) -> list[float]:
    return [sample.time_s for sample in trace.samples if sample.loss]


@pytest.mark.parametrize(
    ("name", "cells"),
    [
        ("foot_state", "up up down up"),
        ("Robot State", "stand_up stand_up sit_down stand_up"),
        ("motor_status", "ok ok encoder_error ok"),
        ("grasp_result", "true true false true"),
        ("base_link_state", "up up down up"),
        ("gripping_outcome", "ok ok failed ok"),
        ("net_force_status", "ok ok error ok"),
    ],
)
def test_a_state_of_the_robot_does_not_override_a_delay(name: str, cells: str) -> None:
    trace = with_column(name, cells)
    assert lost_rows(trace) == []
    (note,) = trace.notes
    assert name in note
    assert "link_status" in note
    assert lost_rows(with_column(name, cells, "0 1 0 1")) == [2]


@pytest.mark.parametrize(
    "name",
    [
        *("status", "state", "link_status", "link0_state", "Wi-Fi State", "ping_result"),
        *("wlan0_link_state", "connection_status", "robot_network_state", "last_ping_outcome"),
    ],
)
def test_a_state_of_the_network_overrides_a_delay(name: str) -> None:
    assert lost_rows(with_column(name, "up up down up")) == [2]


@pytest.mark.parametrize(
    ("name", "cells", "lost"),
    [
        ("error", "0.4 0.2 1.0 -1.0", []),
        ("error", "0.0 1.0 0.0 0.0", []),
        ("Err", "0,4 0 1 -1", []),
        ("error", "4e-3 0 1 inf", []),
        ("error", "0.4 1.0 timeout 0.0", [2]),
        ("error", "0 0 1 0", [2]),
        ("error", "0.0 0.0 refused 0.0", [2]),
        ("failed", "0.0 0.0 1.0 0.0", [2]),
    ],
)
def test_decimal_errors_are_measurements(name: str, cells: str, lost: list[int]) -> None:
    trace = with_column(name, cells, "0 1 1 1")
    assert lost_rows(trace) == lost
    (note,) = trace.notes
    assert ("unused" in note) == (not lost)


def test_an_unknown_word_is_a_loss_if_no_row_with_it_has_a_delay() -> None:
    assert lost_rows(with_column("probe_status", "ok busy refused busy", "1 0 0 1")) == [2]


def test_a_column_without_a_failure_has_no_note() -> None:
    assert not with_column("foot_state", "up up up up").notes
    assert not with_column("error", "0.0 0.0 0.0 0.0").notes


def test_a_note_names_unused_columns() -> None:
    (unused,) = read("time_s,ttl,size,rtt_ms\n0,64,8,1\n1,64,8,1").notes
    assert "'ttl', 'size'" in unused


def test_the_user_chooses_column_unit_and_round_trip() -> None:
    text = "time_s,Echo,delay_ms\n0,4000,9\n"
    keys = "link.trace_column=Echo", "link.trace_unit=us", "link.trace_round_trip=true"
    assert states(traced(text, *keys)) == [(0, 2, 0)]
    assert states(traced("time_s,rtt_ms\n0,4", "link.trace_round_trip=false")) == [(0, 4, 0)]


@pytest.mark.parametrize(
    ("text", "settings", "message"),
    [
        ("Timestamp,PingTime\n0,1", [], "'Timestamp,PingTime'.*trace_column"),
        ("time_s,rtt_ms\n0,1", ["link.trace_column=echo"], "no column 'echo'"),
        ("time_s,rtt_ms\n0,1\n1,1", ["link.trace_start_s=2"], "trace_start_s: 2 s"),
        (reply(1, 2), ["link.trace_unit=us"], "only to a CSV file"),
        ("time_s,host,rtt_ms\n0,a,1\n1,b,1", [], "'host' has both 'a' and 'b'"),
        ("time_s,echo_ms\n0,1", ["link.trace_column=echo_ms"], "set trace_round_trip"),
        ("a : 1.0 2.0\nb : 1.0 -", [], "hosts a and b"),
        ("8 bytes: seq=0 rtt=9µs lat=4µs\n" * 2, [], "line 2"),
    ],
)
def test_errors(text: str, settings: list[str], message: str) -> None:
    with pytest.raises(ScenarioError, match=message):
        traced(text, *settings)


def pings_with(name: str, cells: list[str]) -> str:
    return f"time_s,rtt_ms,{name}\n" + "".join(f"{i},2,{cell}\n" for i, cell in enumerate(cells))


@pytest.mark.parametrize(
    ("name", "cells"),
    [
        ("link", "62. 62. 61. 61. 60. 60."),
        ("link", "62 61 61 61 62 62"),
        ("wifi_link", "62/70 9/70 40/70"),
        ("knee_target", "0 0.25 -0.5"),
    ],
)
def test_a_measurement_is_no_list_of_hosts(name: str, cells: str) -> None:
    samples = read(pings_with(name, cells.split())).samples
    assert [sample[1:] for sample in samples] == [(1, 0)] * len(cells.split())


@pytest.mark.parametrize(
    ("name", "cells"),
    [
        ("link", "1 1 2 2"),
        ("link", "1.0 2.0 1.0"),
        ("link", "12 23 12 23 12 23"),
        ("link", "eth0 wlan0"),
        ("node", "61 62"),
        ("ip", "192.168.100.200 192.168.100.201"),
    ],
)
def test_numbered_hosts_are_rejected(name: str, cells: str) -> None:
    with pytest.raises(ScenarioError, match=f"'{name}' has both"):
        traced(pings_with(name, cells.split()))


@pytest.mark.parametrize(
    ("first_s", "end_s", "cells", "part"),
    [
        (10.4, 11.4, "1,0.9", "loss of 22.5 % from 10.4 s was not tested,"),
        (10.4, 11.4, "30,0", "from 10.4 s was not tested,"),
        (69.0, 70.0, "1,0.9", "from 69 s was not tested,"),
        (9.8, 13.8, "1,0.9", "loss of 90 % from 9.8 s was not tested to its end,"),
        (9.8, 13.8, ",1", "outage of 4 s from 9.8 s was not tested to its end,"),
    ],
)
def test_an_omitted_part_is_dated_by_its_onset(
    first_s: float, end_s: float, cells: str, part: str
) -> None:
    rows = (f"{i / 5},{cells if first_s <= i / 5 < end_s else '1,0'}\n" for i in range(350))
    (warning,) = event_warnings(traced("time_s,delay_ms,loss\n" + "".join(rows)))
    assert part in warning


def test_a_key_without_a_trace_is_rejected() -> None:
    with pytest.raises(ScenarioError, match="trace_start_s: the link has no trace"):
        load("paper", ["link.trace_start_s=1"])


def test_each_link_has_its_own_start() -> None:
    text = "time_s,delay_ms\n0,1\n0.1,2\n0.2,3\n"
    scenario = traced(text, "run.duration_s=0.3", "link.ankle-knee.trace_start_s=0.15")
    assert states(scenario)[:4] == [(0, 2, 0), (50, 3, 0), (150, 1, 0), (250, 2, 0)]
    assert scenario.initial_link_parameters(1, 2).delay_ticks == 1


@pytest.mark.parametrize("outage_s", [1, 30])
def test_the_advice_for_a_long_trace_covers_its_worst_part(outage_s: int) -> None:
    cells = dict.fromkeys(range(200, 240), "9") | dict.fromkeys(range(400, 400 + outage_s), "")
    text = "time_s,delay_ms\n" + "".join(f"{i},{cells.get(i, 1)}\n" for i in range(500))
    (warning,) = event_warnings(traced(text))
    scenario = traced(text, *re.findall(r"\S+=[\d.]+", warning))
    assert not list(event_warnings(scenario))
    assert states(scenario) == [(0, 1, 0), (1000, 0, 1), (1000 * (1 + outage_s), 1, 0)]
    assert "mean delay" in " ".join(link_notes(scenario))
    assert list(event_warnings(traced(text, "link.trace_start_s=50")))


@pytest.mark.quick_cases(0)
@pytest.mark.parametrize("slow_from_s", [40, 110])
def test_a_short_outage_does_not_hide_a_worse_stretch(slow_from_s: int) -> None:
    def cell(row: int) -> str:
        return "" if 1000 <= row < 1003 else "30" if 0 <= row / 50 - slow_from_s < 8 else "1"

    text = "time_s,delay_ms\n" + "".join(f"{row / 50},{cell(row)}\n" for row in range(6000))
    settings = ["link.trace_start_s=19"]
    (warning,) = event_warnings(traced(text, *settings))
    scenario = traced(text, *settings, *re.findall(r"\S+=[\d.]+", warning))
    assert not list(event_warnings(scenario))
    steps = pairwise(states(scenario))
    assert [end[0] - tick for (tick, delay_ticks, _), end in steps if delay_ticks == 30] == [8000]


@pytest.mark.quick_cases(0, 11, 22, 33, 44, 55, 66)
@pytest.mark.parametrize("first", range(0, 256, 15))
@pytest.mark.parametrize("lost", [1, 200, 255, 300])
def test_an_outage_is_found_wherever_a_counter_of_eight_bits_wraps(first: int, lost: int) -> None:
    rows = [*range(300), *range(300 + lost, 600 + lost)]
    # Irregular times leave the sequence number as the only evidence.
    lines = (f"{row / 100 + row % 3 * 0.004},{(first + row) % 256},0.4\n" for row in rows)
    (outage_s,) = outages_s(read("time_s,seq,rtt_ms\n" + "".join(lines)))
    assert outage_s == pytest.approx(lost / 100, abs=0.02)


def test_a_ping_log_without_its_summary_gets_a_note() -> None:
    text = "PING a (10.0.0.1) 56(84) bytes of data.\n" + replies(1, 0)
    assert "no summary" in " ".join(read(text).notes)
    assert not read(text + summary(100, 100, 990)).notes


@pytest.mark.parametrize(
    "stamp",
    ["May 11 {:%H:%M:%S}", "{:%H:%M:%S}", "[{:%a %b %d %H:%M:%S %Y}]", "{:%Y-%m-%d %H:%M:%S}"],
)
@pytest.mark.parametrize("stall_s", [0, 3])
def test_whole_seconds_give_the_times_of_a_ping(stamp: str, stall_s: int) -> None:
    start = datetime(2026, 5, 11, 23, 59, 55, tzinfo=UTC)
    lines = (
        f"{stamp.format(start + timedelta(seconds=i / 5 + stall_s * (i > 10)))} {reply(i + 1, 3)}"
        for i in (*range(10), *range(20, 100))
    )
    assert outages_s(read("".join(lines))) == pytest.approx([2 + stall_s], abs=0.01)


def test_an_ipv6_address_is_not_a_time() -> None:
    lines = (reply(i, 2).replace("10.0.0.2", "2001:10:20::1") for i in (1, 2))
    assert "no times" in " ".join(read("".join(lines)).notes)

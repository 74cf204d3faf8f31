"""A table gives the result of its clean form, or is rejected with the fix."""

from collections.abc import Callable
from pathlib import Path
from random import Random

import pytest

from decmesh.scenario.load import load
from decmesh.scenario.traces.csv_table import DelayColumn, parse_csv_table
from decmesh.scenario.traces.samples import Trace
from decmesh.tabular.table_rows import TableError
from protocol.robot.scenario import ScenarioError
from tests.decmesh.scenario.outages import outages_s

TIMES: list[tuple[str, Callable[[float], str]]] = [
    ("time_s", "{:.3f}".format),
    ("time", "{:.3f}".format),
    ("time", lambda s: f"{1e3 * s:.0f}"),
    ("timestamp", lambda s: f"{1.7e12 + 1e3 * s:.0f}"),
    ("timestamp", lambda s: f"{2e9 + 1e6 * s:.0f}"),
    ("timestamp", lambda s: f"{12 + (s + 58) // 60:.0f}:{(s + 58) % 60:05.2f}"),
]
DELAYS = [("rtt_ms", 2), ("rtt_s", 2e-3), ("rtt_us", 2e3), ("rtt", 2e3), ("latency_ms", 1)]


def table(header: str, row: Callable[[int], str], count: int = 100) -> str:
    return "\n".join([header, *filter(None, map(row, range(count)))])


def read(text: str) -> Trace:
    return parse_csv_table(text, DelayColumn())


def spelled(rng: Random, delays_ms: list[float | None]) -> str:
    (time_name, time), (delay_name, factor) = rng.choice(TIMES), rng.choice(DELAYS)
    failure = rng.choice(["", "timeout", "-1", "0.00", None])
    extra = rng.choice(["ttl", "seq", "lost", "dropped"])
    lines = [f"{time_name};{delay_name};{extra}"]
    for i, ms in enumerate(delays_ms):
        total = delays_ms[: i + 1].count(None)
        other = {"ttl": 64, "seq": i, "lost": total, "dropped": int(ms is None)}[extra]
        if (cell := failure if ms is None else f"{ms * factor:.6f}") is not None:
            lines.append(f"{time(i / 10)};{cell};{other}")
    text = rng.choice(["\n", "\r\n"]).join(lines)
    return rng.choice([text, text.replace(".", ","), text.replace(";", ",")])


def test_any_spelling_gives_the_clean_result_or_a_rejection() -> None:
    accepted = 0
    for seed in range(80):
        rng = Random(seed)
        first, lost, fastest_ms = rng.randrange(5, 20), rng.choice([1, 8]), rng.choice([0.2, 2, 6])
        delays_ms = [
            None if first <= i < first + lost else round(fastest_ms * rng.uniform(1, 2), 2)
            for i in range(40)
        ]
        try:
            trace = read(spelled(rng, delays_ms))
        except TableError:
            continue
        accepted += 1
        replies = [sample.delay_ms for sample in trace.samples if not sample.loss]
        assert replies == pytest.approx(list(filter(None, delays_ms))), seed
        assert outages_s(trace) == pytest.approx([lost / 10]), seed
        assert trace.duration_s == pytest.approx(4), seed
    assert accepted >= 20


def slowing(i: int) -> float:
    return i / 100 if i < 70 else 0.7 + (i - 70) / 20


@pytest.mark.parametrize(
    ("text", "expected_s"),
    [
        (table("time,rtt_ms,ok", lambda i: f"{i},0,0" if i == 5 else f"{i},12,1"), [1]),
        (table("time_s,rtt_ms", lambda i: f"{i},{i % 3}"), []),
        (table("time_s,delay_ms", lambda i: f"{i},{i / 4}"), []),
        (table("time_s,delay_ms,loss", lambda i: f"{i},{5 * (i > 9)},0"), []),
        (table("time,rtt_ms", lambda i: f"12:{3 + i / 10:04.1f},{'' if i == 5 else 1}"), [0.1]),
        (table("time_s,seq,rtt_ms", lambda i: f"{i / 80:.2f},{i},1"), []),
        (table("time_s,seq,rtt_ms", lambda i: f"{slowing(i):.2f},{i},1"), []),
        (table("time_s,seq,rtt_ms", lambda i: f"{i / 100 + 3 * (i > 50):.2f},{i},1"), [3]),
        (table("t,rtt_ms", lambda i: f"{i / 100},1" * (i not in {3, 9, 30, 34, 80})), [0.01] * 5),
        (table("time_s,rtt_ms,lost", lambda i: f"{i},1000,1" if i == 5 else f"{i},2,0"), [1]),
    ],
    ids=range(10),
)
def test_the_file_settles_the_question(text: str, expected_s: list[float]) -> None:
    assert outages_s(read(text)) == pytest.approx(expected_s)


@pytest.mark.parametrize(
    ("text", "fix"),
    [
        ("time_s,rtt\n0,0.004\n1,1.0", "trace_unit"),
        ("time_s,rtt\n0,410\n1,900", "trace_unit"),
        ("time_s,latency\n0,60\n1,61", "latency_ms.*trace_unit"),
        ("time_s,delay\n0,2\n1,3", "delay_ms.*trace_unit"),
        ("# delays in microseconds\ntime_s,delay\n0,60\n1,61", "trace_unit"),
        ("RTTs (us)\ntime_s,rtt\n0,60\n1,61", "trace_unit"),
        ("time,rtt_ms\n0,1\n20,1", "time_ms"),
        ("time,rtt_ms\n12:03,1\n12:04,1", "hh:mm:ss"),
        ("time_s,rtt_ms\n0,0.1\n1,0.0\n2,0.2", "column loss"),
        (table("time_s,latency_ms", lambda i: f"{i},{(i != 5) * (2 + i / 100)}"), "column loss"),
        ("time_s,rtt_ms,lost\n0,2,0\n1,,1\n2,2,1", "line 4.*count"),
        ("time_s,rtt_ms,lost\n0,,1\n1,2,1", "line 3.*count"),
        ("time_s,rtt_ms,packet_loss\n0,2,0.5", "loss_percent"),
        (table("time_s,rtt_ms", lambda i: f"{i / 80:.2f},1"), "rounding.*seq"),
        (table("time_s,rtt_ms", lambda i: f"{slowing(i):.2f},1"), "from 0.7 s.*seq"),
        (table("time,rtt_ms", lambda i: f"{i},{0 if i == 5 else 12 + i % 29}"), "column loss"),
        (table("t,rtt_ms,foot_state", lambda i: f"{i},{15 * (i > 5)},up"), "column loss"),
        (table("time_s,rtt_ms", lambda i: f"{int(1.07 * i)},1", 28), "rounding.*seq"),
        (table("time_s,probes_lost,rtt_ms", lambda i: f"{i},{int(i == 3)},2"), "count"),
        (table("time_s,loss_duration,rtt_ms", lambda i: f"{i},{i / 100},2"), "count"),
        ("latency (ms)\n6.7\n7.1", "no times.*time_s"),
        ("latency (ms)\nRequest timed out\n7.1", "no times"),
        ("time_s,rtt_ms,loss\n0,0,\n1,15.6,", "failed request"),
        ("Network Latency (ms)\n6.7 ms\n7.1 ms", "no times.*time_s"),
        ("Timestamp,Motor Latency (ms)\n0,1\n1,1", "trace_column.*or rename"),
        ("time,rtt_ms\n2026-05-11 09:30,1\n2026-05-11 09:30,1\n2026-05-11 09:31,1", "finer"),
        ("time,rtt_ms\n9:00:01,1\n9:00:00,1", "must increase"),
        ("time_s,rtt_ms\n0,1\n1,#ERROR!", "line 3"),
    ],
    ids=range(28),
)
def test_an_ambiguous_file_is_rejected(text: str, fix: str, tmp_path: Path) -> None:
    (path := tmp_path / "log.csv").write_text(text, encoding="utf-8")
    with pytest.raises(ScenarioError, match=fix):
        load("paper", [f"link.trace={path}"])


@pytest.mark.parametrize(
    ("text", "samples"),
    [
        ("time_s,rtt_ms,status\n0,0,Success\n1,16,Success", [(0, 0, 0), (1, 8, 0)]),
        ("time_s,rtt_ms,loss\n0,0,0\n1,15.6,0\n2,0,1", [(0, 0, 0), (1, 7.8, 0), (2, 0, 1)]),
        ("Timestamp,Network Latency (ms)\n0,3\n1,4", [(0, 3, 0), (1, 4, 0)]),
        ("time_s,network_latency_ms,rtt_ms\n0,9,4", [(0, 2, 0)]),
        ("time_s,rtt_ms,backdrop\n0,4,0.5", [(0, 2, 0)]),
        ("time_s,rtt_ms,LossProbability\n0,4,0.5", [(0, 2, 0.5)]),
        ("Date,Time,delay_ms\n5/1,23:59:59,1\n5/2,00:00:01,2", [(0, 1, 0), (2, 2, 0)]),
        ("time,delay_ms\n9:59:59,1\n10:00:00,2", [(0, 1, 0), (1, 2, 0)]),
        ("time,delay_ms\n2026-05-11 9:00:00,1\n2026-05-11 9:00:02,2", [(0, 1, 0), (2, 2, 0)]),
        ("time_s,ip,delay_ms\n0,a,1\n1,N/A,N/A", [(0, 1, 0), (1, 0, 1)]),
        ("time_s,delay\n0,6.7 ms\n1,<1ms\n2,2s", [(0, 6.7, 0), (1, 1, 0), (2, 2000, 0)]),
        ("time_s,rtt_ms\n0,<1\n1,-1 ms\n2,Request timed out.", [(0, 0.5, 0), (1, 0, 1), (2, 0, 1)]),
        ("time_s,delay_ms\n0,1\nRequest timed out\n4,1", [(0, 1, 0), (2, 0, 1), (4, 1, 0)]),
        ("time_s,delay_ms\nRequest timed out\n1,1\n2,1", [(0, 0, 1), (1, 1, 0), (2, 1, 0)]),
        ("time_s,delay_ms\n0,1\n0,2\n1,3\n1,4", [(i / 2, i + 1, 0) for i in range(4)]),
    ],
    ids=range(15),
)
def test_forms_that_loggers_write(text: str, samples: list[tuple[float, float, float]]) -> None:
    assert list(read(text).samples) == samples


def test_a_word_within_a_name_does_not_halve_the_delay() -> None:
    trace = parse_csv_table("time_s,damping_delay_ms\n0,4", DelayColumn("damping_delay_ms"))
    assert trace.samples[0].delay_ms == 4


@pytest.mark.parametrize("interval_s", [0.21, 0.97, 1.07, 1.4])
@pytest.mark.parametrize("column", ["status", "seq"])
def test_whole_seconds_invent_no_outage(interval_s: float, column: str) -> None:
    def row(i: int) -> str:
        return f"{int(0.4 + interval_s * i)},20,{i if column == 'seq' else 'ok'}"

    trace = read(table(f"time_s,rtt_ms,{column}", row))
    assert (len(trace.samples), outages_s(trace)) == (100, [])
    assert trace.duration_s == pytest.approx(100 * interval_s, abs=1.5)


@pytest.mark.parametrize("first", [230, 275, 300])
def test_whole_seconds_keep_the_length_of_an_outage(first: int) -> None:
    def row(i: int) -> str:
        return "" if first <= i < first + 50 else f"{(i + 30) // 100},{i},2"

    assert outages_s(read(table("time_s,seq,rtt_ms", row, 800))) == pytest.approx([0.5], abs=0.02)


def lan_log(name: str, good: str, bad: str) -> str:
    """Every tenth request fails with 0 ms, which some replies have too."""

    def row(i: int) -> str:
        return f"{i / 10},0,{bad}" if i % 10 == 5 else f"{i / 10},{i % 4},{good}"

    return table(f"time_s,rtt_ms,{name}", row)


@pytest.mark.parametrize(
    ("name", "good", "bad"),
    [("Success", "WAHR", "FALSCH"), ("Status", "0", "11010"), ("StatusCode", "0", "11010")],
)
def test_an_unknown_mark_on_rows_without_a_delay_is_rejected(name, good, bad):
    with pytest.raises(TableError, match=rf"{bad}.*'timeout'"):
        read(lan_log(name, good, bad))
    assert not outages_s(read(lan_log(name, good, good)))


@pytest.mark.parametrize(
    ("name", "good", "bad"),
    [("status", "0", "1"), ("StatusCode", "0", "11003"), ("rc", "0", "-1")],
)
def test_codes_that_differ_among_replies_are_rejected(name, good, bad):
    def log(column: str, failure: str) -> str:
        return table(f"time_s,rtt_ms,{column}", lambda i: f"{i},0.4,{failure if i == 5 else good}")

    with pytest.raises(TableError, match=rf"line 7.*{bad}.*'timeout'"):
        read(log(name, bad))
    for harmless in good, f"{good}.0", "N/A":
        assert not outages_s(read(log(name, harmless)))
    assert not outages_s(read(log("foot_status", bad)))


def test_the_mark_of_powershell_decides():
    assert len(outages_s(read(lan_log("PingSucceeded", "True", "False")))) == 10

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
        (table("time,rtt_ms", lambda i: f"{i},{0 if i == 5 else 12 + i % 29}"), [1]),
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
    ],
    ids=range(15),
)
def test_an_ambiguous_file_is_rejected(text: str, fix: str, tmp_path: Path) -> None:
    (path := tmp_path / "log.csv").write_text(text, encoding="utf-8")
    with pytest.raises(ScenarioError, match=fix):
        load("paper", [f"link.trace={path}"])

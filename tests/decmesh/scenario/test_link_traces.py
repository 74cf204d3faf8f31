"""Rounded delays, and the replay of ping logs and CSV files."""

import tomllib
from pathlib import Path
from random import Random

import pytest

import decmesh
from decmesh.metrics.injected.link_history import LinkHistory
from decmesh.metrics.injected.lost_events import event_warnings
from decmesh.recording.as_scenario import saved_scenario
from decmesh.scenario.link_delays import LinkTiming
from decmesh.scenario.load import load
from decmesh.scenario.messages.link_notes import link_notes
from decmesh.scenario.reading import read_scenario, tree_of
from decmesh.scenario.traces.files import read_trace
from decmesh.scenario.traces.samples import SAMPLES_MAX, Sample, Trace
from decmesh.scenario.traces.steps import trace_steps
from decmesh.scenario.traces.unused_part import untested_part
from decmesh.scenario.writing import scenario_text
from decmesh.studies.consensus.variants import delays_in_ticks, parse_duration
from decmesh.tolerance.plans.claims import parse_claim
from decmesh.tolerance.plans.subject import Subject
from decmesh.tolerance.searches.claim_spaces import claim_space
from plant_server.process.event_log import EventLog
from protocol.robot.event_text import EventFormatter
from protocol.robot.events import LinkCommand
from protocol.robot.link_traces import LinkTraces
from protocol.robot.scenario import Scenario, ScenarioError

LINUX, MACOS = "PING a (10.0.0.2) 56(84) bytes of data.\n", "PING a (10.0.0.2): 56 data bytes\n"
SENDMSG, SENDTO = "ping: sendmsg: Network is unreachable\n", "ping: sendto: No route to host\n"
CSV = "time_s,delay_ms\n0,0.2\n0.1,2.5\n0.2,40\n0.3,1\n"


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def reply(number: int, time: object, suffix: str = "") -> str:
    return f"64 bytes from 10.0.0.2: icmp_seq={number} ttl=64 time={time} ms{suffix}\n"


def traced(text: str, *settings: str) -> Scenario:
    Path("log").write_text(text, encoding="utf-8")
    return load("paper", ["link.trace=log", *settings])


def states(scenario: Scenario) -> list[tuple[int, float, float]]:
    history = LinkHistory(scenario)
    for event in scenario.events:
        assert isinstance(event.command, LinkCommand)
        history.apply(event.tick, event.command)
    return [(tick, link.delay_ticks, link.loss) for tick, _, link in history.states((0, 1))]


@pytest.mark.parametrize(
    ("text", "interval_s", "delays_ms"),
    [
        (
            LINUX + reply(2, 3) + "3 packets transmitted, 1 received, 66% packet loss, time 400ms",
            0.2,
            [None, 1.5, None],
        ),
        (MACOS + "Request timeout for icmp_seq 0\n" + reply(1, 3), 1, [None, 1.5]),
        ("$ ping -c 2 -i .1 a\n" + MACOS + reply(1, 3).replace("icmp_", ""), 0.1, [None, 1.5]),
        ("no answer yet for icmp_seq=1\n" + reply(2, 2) + reply(1, 8), 1, [4, 1]),
        (reply(1, 2) + reply(2, 4) + reply(1, 9, " (DUP!)"), 1, [1, 2]),
        (reply(1, 2) + "From a icmp_seq=2 Destination Host Unreachable", 1, [1, None]),
        (LINUX + reply(1, 2) + 2 * SENDMSG, 1, [1, None, None]),
        (SENDMSG + reply(2, 2) + SENDMSG + reply(4, 2), 1, [None, 1, None, 1]),
        (reply(0, 2) + 2 * SENDTO + "Request timeout for icmp_seq 1", 1, [1, None, None]),
        (reply(65535, 2) + reply(1, 4), 1, [1, None, 2]),
        (f"[1700000000.002] {reply(1, 2)}[1700000000.108] {reply(3, 8)}", 0.05, [1, None, 4]),
        (f"23:59:59.902 {reply(0, 2)}00:00:00.102 {reply(1, 2)}", 0.2, [1, 1]),
        ("64 Bytes von a: icmp_seq=1 ttl=64 Zeit=1,50 ms", 1, [0.75]),
        (
            "a: icmp_seq=1 ttl=64 時間=4ミリ秒\n送信 2, 受信 1, 損失 50%, 時間 100ミリ秒",
            0.1,
            [2, None],
        ),
        ("Time (ms);RTT [us]\n500;3000,0\n600;\n700;timeout", 0.1, [1.5, None, None]),
        ("time,delay_ms,loss %\n0,2,0\n1,0,100", 1, [2, None]),
        ("timestamp,rtt_ms\n1700000000000,\n1700000000010,2.5", 0.01, [None, 1.25]),
        ("time,latency_s\n2025-01-31T12:00:00Z,0.002\n2025-01-31T12:00:02Z,-1", 2, [2, None]),
    ],
)
def test_formats(text: str, interval_s: float, delays_ms: list[float | None]) -> None:
    Path("log").write_text(text, encoding="utf-8")
    samples = read_trace("log").samples
    assert [None if each.loss == 1 else each.delay_ms for each in samples] == delays_ms
    times_s = [index * interval_s for index in range(len(samples))]
    assert [each.time_s for each in samples] == pytest.approx(times_s, abs=1e-6)


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (reply(1, 2) + reply(2, "x"), "line 2"),
        (reply(1, 2) + "noise\n" + reply(3, 2), "line 2"),
        (2 * (LINUX + reply(1, 2)), "line 3"),
        (2 * (reply(1, 2) + reply(2, 2)), "line 3"),
        (LINUX, "no reply"),
        (LINUX + reply(SAMPLES_MAX + 1, 2), "100,000"),
        (CSV + "0.3,1", "line 6"),
        (CSV + "0.4,-3", "line 6"),
        ("time_s,delay_ms,loss\n0,1,5", "line 2"),
        ("time,delay\n0,0.002", "delay_s"),
        ("", "time_s,delay_ms"),
    ],
)
def test_invalid_files(text: str, message: str) -> None:
    with pytest.raises(ScenarioError, match=message):
        traced(text)


def test_delays_are_rounded_up_with_a_note() -> None:
    rounded = load("paper", ["link.delay_ms=0.2", "link.jitter_ms=1.1"])
    whole = load("paper", ["link.delay_ms=1", "link.jitter_ms=2"])
    assert rounded.link_faults == whole.link_faults
    assert [len(list(link_notes(each))) for each in (rounded, whole)] == [2, 0]
    delays = [parse_duration(text, "--delay") for text in ("200us", "1ms", "1.1ms")]
    assert delays_in_ticks(delays, 10**6) == [1, 2]
    subject = Subject(read_scenario("paper"), 1.0)
    assert claim_space(parse_claim("jitter=1.1ms"), subject).limit == 2
    with pytest.warns(UserWarning, match="0.2 ms is rounded up to 1 ms"):
        decmesh.Robot("paper").do("delay", delay_ms=0.2)


def test_a_short_trace_repeats_and_its_last_outage_ends() -> None:
    scenario = traced(CSV, "run.duration_s=0.65")
    first = [(0, 1, 0), (100, 3, 0), (200, 0, 1), (300, 1, 0)]
    assert states(scenario) == [*first, (500, 3, 0), (600, 0, 1), (700, 1, 0)]
    assert "31 ms" in " ".join(link_notes(scenario))
    assert not list(event_warnings(scenario))


def test_the_unused_part_is_reported() -> None:
    assert "0.15 s of 0.4 s" in " ".join(link_notes(traced(CSV, "run.duration_s=0.15")))


@pytest.mark.parametrize(
    ("cells", "part"), [("1,1", "outage"), ("40,0", "outage"), ("1,0.3", "loss"), ("5,0", "delay")]
)
def test_a_worse_part_after_the_run_is_a_lost_event(cells: str, part: str) -> None:
    text = f"time_s,delay_ms,loss\n0,1,0\n11,{cells}\n12,1,0\n13,1,0"
    (warning,) = event_warnings(traced(text))
    assert f"{part} of" in warning
    assert "run.duration_s=14" in warning
    assert not list(event_warnings(traced(text, "run.duration_s=14")))


@pytest.mark.slow
@pytest.mark.parametrize("name", ["paper", "biped"])
def test_an_outage_after_the_run_makes_it_inconclusive(name: str) -> None:
    settings = {"link.trace": [[0, 0, 0], [1, 0, 1]], "run.duration_s": 0.3, "event": []}
    with pytest.warns(UserWarning, match="trace of link"):
        assert decmesh.run(name, set=settings).status == "inconclusive"


@pytest.mark.slow
@pytest.mark.parametrize("loss", [0.01, 0.2])
def test_a_stationary_trace_is_rarely_a_lost_event(loss: float) -> None:
    def trace(random: Random) -> Trace:
        rows = ((i / 100, random.expovariate(0.5), random.random() < loss) for i in range(2000))
        return Trace(tuple(map(Sample._make, rows)), 20.0)

    assert (
        sum(bool(untested_part(trace(Random(seed)), 10_000, LinkTiming(1.0))) for seed in range(20))
        <= 1
    )


def test_a_rest_without_a_change_has_no_note() -> None:
    assert len(list(link_notes(traced("time_s,delay_ms\n0,0\n0.3,\n1.3,0\n10,0")))) == 1


def test_missing_rows_of_a_regular_table_are_losses() -> None:
    rows = [f"{i / 100},1" for i in range(300) if not 10 < i < 200 and i != 250]
    scenario = traced("\n".join(["time_s,delay_ms", *rows]), "run.duration_s=3")
    assert states(scenario) == [(0, 1, 0), (110, 0, 1), (2000, 1, 0), (2500, 0, 1), (2510, 1, 0)]
    assert "190 rows" in " ".join(link_notes(scenario))


def test_a_long_gap_in_an_irregular_table_has_a_note() -> None:
    rows = [f"{i**2 / 400},1" for i in (*range(21), 60)]
    scenario = traced("\n".join(["time_s,delay_ms", *rows]))
    assert states(scenario) == [(0, 1, 0)]
    assert "no sample from 1 s to 9 s" in " ".join(link_notes(scenario))


def test_the_worse_of_trace_and_fault_applies_and_only_the_fault_is_printed() -> None:
    events = 'event=[{at_s=0.05,do="delay",delay_ms=2},{at_s=0.35,do="heal"}]'
    scenario = traced(CSV, "run.duration_s=0.4", events)
    expected = [(0, 1, 0), (50, 2, 0), (100, 3, 0), (200, 2, 1), (300, 2, 0), (350, 1, 0)]
    assert states(scenario) == expected
    lines: list[str] = []
    log = EventLog(EventFormatter.from_scenario(scenario), lines.append, LinkTraces(scenario))
    for event in scenario.events:
        log.show(event.tick, [event.command], 0.0)
    assert [line.split()[0] for line in lines] == ["0.050", "0.350"]


@pytest.mark.parametrize("seed", range(20))
def test_merging_keeps_the_longest_delay_and_is_idempotent(seed: int) -> None:
    random = Random(seed)
    times_s = [0.0, *sorted(random.uniform(0, 0.2) for _ in range(60))]
    samples = [Sample(at, random.randrange(32), random.choice([0, 0, 0.5])) for at in times_s]
    steps, _ = trace_steps(Trace(tuple(samples)), 300, LinkTiming(1.0), 1)
    assert max(state.delay_ticks for _, state in steps) == max(each.delay_ms for each in samples)
    rows = [[tick / 1e3, state.delay_ticks, state.loss] for tick, state in steps]
    assert trace_steps(read_trace(rows), 300, LinkTiming(1.0), 1)[0] == steps


def test_a_path_is_relative_to_the_file_that_contains_it() -> None:
    expected = traced(CSV).events
    Path("other").mkdir()
    Path("other/log").write_text("not this one")
    Path("base.toml").write_text('extends = "paper"\n[[link]]\ntrace = "log"')
    Path("other/child.toml").write_text('extends = "../base.toml"')
    assert load("other/child.toml").events == expected
    assert '"../log"' in scenario_text(tree_of("base.toml"), None, Path("other"))


@pytest.mark.slow
def test_a_saved_run_contains_its_trace() -> None:
    event = 'event=[{at_s=0.1,do="loss",link="knee-hip",loss=0.2,duration_s=0.15}]'
    scenario = traced(CSV, "run.duration_s=0.65", event)
    settings = {"link.trace": "log", "run.duration_s": 0.65} | tomllib.loads(event)
    with pytest.warns(UserWarning, match="trace log"):
        result = decmesh.run("paper", set=settings)
    Path("log").unlink()
    result.save("run")
    saved = saved_scenario(Path("run"))
    assert saved.simulable is not None
    assert states(saved.simulable) == states(scenario)
    assert saved.text.count("[[event]]") == 1

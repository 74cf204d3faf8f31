"""The faults and events that the page gets stay few with a long link trace."""

from collections import Counter
from functools import partial
from random import Random

import msgspec
import pytest

from decmesh.live import event_views, fault_spans
from decmesh.live.event_views import LiveEvents
from decmesh.live.fault_spans import LiveFaults
from decmesh.live.recorded_run import RecordedRun
from decmesh.metrics.injected.fault_log import faults_in_range
from decmesh.recording.trajectory import trajectory
from plant_server.process.event_log import EventLog
from plant_server.spool.spool import SpoolWriter
from protocol.robot.event_text import EventFormatter
from protocol.robot.events import Push
from tests.decmesh.live.spools import events_of, get, growing_timeline, random_faults
from tests.decmesh.recordings import read_back
from tests.decmesh.spools import native_spool
from tests.work import lines_run

FAULTS = (
    'event=[{at_s=0.105, do="faults", link="knee-hip", loss=0.3, duration_s=0.04},'
    ' {at_s=0.205, do="cut", link="ankle-knee", duration_s=0.03}]'
)


def traced(samples):
    """Return a run with a sample every 10 ms, of which every 25th is an outage."""
    rows = [[i / 100, i % 3, 1 if i % 25 == 7 else 0.01 * (i % 2)] for i in range(samples)]
    return native_spool("paper", f"run.duration_s={samples / 100}", f"link.trace={rows}", FAULTS)


@pytest.mark.parametrize(("first_delay_ms", "first_tick"), [(2, 0), (0, 10)])
def test_a_trace_is_a_fault_from_its_first_delay(first_delay_ms, first_tick):
    trace = f"link.trace=[[0, {first_delay_ms}, 0], [0.01, 1, 0]]"
    source = native_spool("paper", "run.duration_s=0.03", trace)
    live = LiveFaults(source.scenario)
    live.add(events_of(source))
    assert [(fault.first_tick, fault.end_tick > 30) for fault in live.since(0)] == [
        (first_tick, True)
    ]


@pytest.mark.parametrize("seed", range(12))
def test_a_trace_has_the_span_of_its_recording_at_every_tick(seed):
    rng = Random(seed)
    samples = [(0, 0), (0, 0), (2, 0), (0, 0.1), (0, 1)]
    rows = [[i / 100, *rng.choice(samples)] for i in range(6)]
    source = native_spool("paper", "run.duration_s=0.06", f"link.trace={rows}")
    live, events = LiveFaults(source.scenario), events_of(source)
    for tick in range(5, 60, 10):
        live.add(each for each in events if tick - 10 <= max(each[0], 0) < tick)
        poor = [10 * i for i, (_, *values) in enumerate(rows) if any(values) and 10 * i < tick]
        spans = fault_spans.fault_spans(live.since(0), tick)
        expected = [(poor[0], min(poor[-1] + 10, tick))] if poor else []
        assert [span[:2] for span in spans if span.kind == "link"] == expected
    recorded = faults_in_range(trajectory(source.scenario, source.ticks, source.outcome))
    assert [(f.first_tick, min(f.end_tick, tick)) for f in recorded if f.is_trace] == expected


def test_a_running_robot_lists_the_faults_and_outages_of_its_recording():
    source = traced(50)
    live = LiveFaults(source.scenario)
    live.add(events_of(source))
    recorded = faults_in_range(trajectory(source.scenario, source.ticks, source.outcome))
    listed = [
        sorted((f.first_tick, f.end_tick, f.name) for f in faults if f.end_tick < 500)
        for faults in (live.since(0), recorded)
    ]
    assert listed[0] == listed[1]
    assert [name for *_, name in listed[0]] == [
        "all links: outage in the trace",
        "knee-hip: loss 30 %",
        "ankle-knee cut",
        "all links: outage in the trace",
    ]


KINDS = [
    'do="cut", link="all"',
    'do="cut", link="knee"',
    'do="cut", link="knee-hip", one_way=true',
    'do="faults", link="ankle-knee", loss=0.3',
    'do="faults", link="all", delay_ms=2',
    'do="unplug", joint="knee"',
    'do="sensor", joint="hip", fault="stuck"',
    'do="sensor", joint="hip", fault="off"',
    'do="motor", joint="ankle", fault="weak", share=0.9',
    'do="push", segment="trunk", force_n=1',
]


def faulty(events, duration_s, *settings):
    keys = f"run.duration_s={duration_s}", f"event=[{', '.join(events)}]"
    return native_spool("paper", "unattended.how=braked", *keys, *settings)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(24))
def test_dropping_old_commands_changes_no_fault(seed):
    rng = Random(seed)
    kinds = [*KINDS[:5], *KINDS[6:]]
    starts_ms = [0, *(rng.randrange(400) for _ in range(14))]
    events = [
        f"{{at_s={at_ms / 1e3}, {rng.choice(kinds)}, duration_s={rng.choice([1, 2, 9, 30]) / 1e3}}}"
        for at_ms in starts_ms
    ]
    events.append(f"{{at_s=0.05, {KINDS[5]}, duration_s=0.02, every_s=0.11, count=3}}")
    initial = [[], ["link.duplicate=0.1"], ['link=[{link="knee-hip", loss=0.1}]']][seed % 3]
    source = faulty(events, 0.45, *initial)
    live, seen = LiveFaults(source.scenario), []
    for event in events_of(source):
        live.add([event])
        seen.append(event)
        for tick in (0, event[0] - 20):
            whole = LiveFaults(source.scenario)
            whole._drop_final = lambda _listed: None
            whole.add(seen)
            assert Counter(live.since(tick)) == Counter(whole.since(tick))
    assert len(seen) > len(events)


@pytest.mark.slow
@pytest.mark.parametrize("kind", [KINDS[i] for i in (0, 5, 6, 8, 9)])
def test_the_work_of_a_request_does_not_grow_with_past_faults(kind):
    series = f"{{at_s=0, {kind}, duration_s=0.005, every_s=0.02, count=40}}"
    source = faulty([series], 0.8, "link.loss=0.01")
    live, events, work = LiveFaults(source.scenario), events_of(source), []
    for tick in range(0, 800, 20):
        live.add(each for each in events if tick <= max(each[0], 0) < tick + 20)
        work.append(lines_run(partial(live.since, tick)))
    assert len(live.since(0)) == 41
    assert work[-1] < 1.2 * work[5]


@pytest.mark.slow
def test_neither_replies_nor_work_grow_with_a_trace(tmp_path, monkeypatch):
    replays, listed_faults = [], fault_spans.listed_faults
    monkeypatch.setattr(
        fault_spans, "listed_faults", lambda run: replays.append(run.events) or listed_faults(run)
    )
    sizes, tick = [], 0
    for timeline in growing_timeline(traced(600), tmp_path, monkeypatch, chunk_bytes=20_000):
        reply = get(timeline.routes, "epochs", lanes_from=tick)
        tick = reply.get("lanes_settled_tick", 0)
        sizes.append(len(msgspec.json.encode([reply.get("faults"), reply.get("lanes")])))
    assert len(sizes) > 50
    assert max(sizes[-20:]) < 2 * max(sizes[:30])
    assert len(replays) < 10
    assert len(replays[-1]) < 30


def test_the_steps_of_a_trace_are_not_listed_as_events(tmp_path):
    source = traced(30)
    with SpoolWriter(tmp_path / "run.spool", source.scenario):
        pass
    events = LiveEvents(EventFormatter.from_scenario(source.scenario), tmp_path / "run.spool")
    events.follow_spool(0)
    events.add(recorded := events_of(source), len(recorded))
    assert {view.tick for view in events.after(0)["events"] if view.tick} == {105, 145, 205, 235}


def test_a_late_page_gets_only_the_newest_events(monkeypatch):
    monkeypatch.setattr(event_views, "EVENTS_KEPT", 3)
    events = LiveEvents(EventFormatter(["ankle"], ["shank"], 0.001), None)
    events.add([(tick, Push(0, 1.0, 1)) for tick in range(10)], recorded=15)
    assert events.count == 11
    assert [[view.tick for view in events.after(n)["events"]] for n in (0, 10, 11)] == [
        [7, 8, 9],
        [9],
        [],
    ]


@pytest.mark.quick_cases(0)
@pytest.mark.parametrize("seed", range(1, 7))
def test_the_list_of_events_has_the_lines_of_the_log(seed):
    source, printed = random_faults(seed), []
    formatter = EventFormatter.from_scenario(source.scenario)
    log, live = EventLog(formatter, printed.append, verbose=False), LiveEvents(formatter, None)
    for second, record in enumerate(source.ticks):  # So slowly that no line is omitted.
        log.show(record.tick, record.events, float(second))
    live.add(recorded := events_of(source), len(recorded))
    for views in (live.after(0)["events"], RecordedRun("", read_back(source)).events()):
        briefs = [view.brief for view in views if view.brief]
        assert len(briefs) == len(printed) > 0
        assert all(map(str.endswith, printed, briefs))

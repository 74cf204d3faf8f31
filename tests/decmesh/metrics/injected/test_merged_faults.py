"""One command is displayed as one fault."""

import random
import re
from collections import Counter
from dataclasses import replace

import pytest
from rich.console import Console

from decmesh.metrics.injected.event_timeline import timeline
from decmesh.metrics.injected.fault_log import FaultLog, faults_in_range
from decmesh.metrics.injected.merged_faults import merged_faults
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.report.opening import opening
from decmesh.report.runs import analyse_recording
from decmesh.text.overview import overview
from decmesh.verdict.analysis import RunAnalysis
from protocol.robot.events import LinkChange, LinkRepair
from tests.decmesh.recordings import recording, run

CHAIN = "chain", "body.modules=6", "run.duration_s=0.6"
LOSS = '{at_s=0.1, do="loss", link="all", loss=0.9}, {at_s=0.3, do="heal", link="j3-j4"}'
PLUG = '{at_s=0.4, do="plug", joint="top", module="head"}'
MERGED = "all links: loss 90 % (from 0.1 s, on j3-j4 until 0.3 s)"


def cable(lower):
    return (lower, lower + 1), (lower + 1, lower)


def test_the_result_names_a_partly_healed_loss_once():
    lossy, console = run(*CHAIN, f"event=[{LOSS}]"), Console(width=300, color_system=None)
    with console.capture() as captured:
        console.print(overview(RunAnalysis(lossy).summary, RunMetrics(lossy)))
    text = captured.get()
    assert re.findall(r"from 0.1 s  +(.*\S)", text) == [
        "all links: loss 90 %, on j3-j4 until 0.3 s"
    ]
    assert f"; caused by {MERGED}" in text
    assert text.index("\nRounds") < text.index("\nLatency") < text.index("\nLeaders")


def test_the_report_names_the_loss_once_and_the_hot_plug():
    lossy = run(*CHAIN, f"event=[{LOSS}, {PLUG}]")
    head = opening(analyse_recording(recording(lossy), "run"), several=False)
    assert [(time, text.split(";")[0]) for time, text in head.faults] == [
        ("from 0.1 s", "all links: loss 90 %, on j3-j4 until 0.3 s"),
        ("at 0.3 s", "j3-j4 healed"),
        ("at 0.4 s", "top (head) plugged in"),
    ]
    assert [span[:3] for span in timeline(lossy) if span.label == "loss 90 %"] == [
        ("all links except j3-j4", 100, 600),
        ("j3-j4", 100, 300),
    ]


def test_several_heals_are_summarised_and_two_cuts_stay_apart():
    events = [(100, LinkChange((), {"loss": 0.1}))]
    events += [(200 + lower, LinkRepair(cable(lower))) for lower in range(3)]
    events += [(300, LinkChange(cable(lower), {"cut": 1.0})) for lower in range(2)]
    faulty = replace(run(*CHAIN), events=events)
    assert [fault.describe(faulty) for fault in faults_in_range(faulty)] == [
        "all links: loss 10 % (from 0.1 s, ended earlier on j1-j2 and 2 more)",
        "j1-j2 cut (from 0.3 s)",
        "j2-j3 cut (from 0.3 s)",
    ]


def coverage(faults):
    return Counter(
        (pair, each.effect_text, each.first_tick, dict(each.early_ends).get(pair, each.end_tick))
        for each in faults
        for pair in each.pairs
    )


@pytest.mark.quick_cases(0)
@pytest.mark.parametrize("same_end", [False, True])
def test_merged_faults_cover_exactly_the_intervals(same_end):
    healthy, shortened = run(*CHAIN), 0
    for seed in range(100):
        rng, events = random.Random(seed), []
        for tick in sorted(rng.choices(range(0, 600, 50), k=8)):
            pairs = cable(rng.randrange(6))[: rng.randrange(3)]
            change = {rng.choice(["loss", "cut", "delay_ticks"]): rng.choice([0.0, 1.0, 1.0])}
            command = LinkRepair(pairs) if rng.random() < 0.3 else LinkChange(pairs, change)
            events.append((tick, command))
        faulty = replace(healthy, events=events)
        intervals = FaultLog(faulty).intervals
        merged = list(merged_faults(faulty, intervals, same_end=same_end))
        assert Counter(part for _, parts in merged for part in parts) == Counter(intervals), seed
        assert coverage(fault for fault, _ in merged) == coverage(intervals), seed
        shortened += len(merged) < len(intervals)
    assert shortened > 30


def test_commands_on_boards_are_merged_without_losing_an_interval():
    healthy, shortened = run(*CHAIN), 0
    for seed in range(100):
        rng, events = random.Random(seed), []
        for tick in range(0, 600, 100):
            lower, change = rng.randrange(5), {rng.choice(["loss", "cut"]): rng.choice([0.0, 1.0])}
            offsets = range(rng.choice([1, 2, 2]))
            events += [(tick + n, LinkChange(cable(lower + n), change)) for n in offsets]
        faulty = replace(healthy, events=events)
        intervals = FaultLog(faulty).intervals
        merged = list(merged_faults(faulty, intervals))
        assert Counter(part for _, parts in merged for part in parts) == Counter(intervals), seed
        for fault, parts in merged:
            pairs = zip(sorted(coverage([fault])), sorted(coverage(parts)), strict=True)
            for shown, actual in pairs:
                assert shown[:2] == actual[:2], seed
                assert shown[2:] == pytest.approx(actual[2:], abs=1), seed  # One tick per cable.
        shortened += len(merged) < len(intervals)
    assert shortened > 30

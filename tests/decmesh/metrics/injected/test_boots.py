"""A boot is an interval of its own, and all views agree on it."""

import cProfile
import pstats
from dataclasses import replace
from random import Random

import pytest
from rich.console import Console

from decmesh.launch.status import render_status
from decmesh.live.event_views import EventViews
from decmesh.metrics.injected.event_timeline import SpanKind, timeline
from decmesh.metrics.injected.fault_log import faults_in_range, listed_faults
from decmesh.metrics.injected.history import fault_history
from decmesh.metrics.injected.intervals import NEVER
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.text.fault_rows import fault_entries
from decmesh.text.leader_rows import run_leader_lines
from decmesh.text.overview import overview
from decmesh.verdict.analysis import RunAnalysis
from protocol.robot.event_text import EventFormatter
from protocol.robot.events import Admission, Departure, Plug, Unplug
from tests.decmesh.recordings import run
from tests.decmesh.statuses import board_status, robot_status

HIP = 2
CALLS_PER_FAULT_MAX = 3800
"""A result takes about 3,000. A search of all events for each fault would add 1,400."""
GONE = (10, Unplug(HIP)), (10, Departure(HIP, "unplugged"))


def settings(outages_ms, boot_ms, duration_ms, joint="hip"):
    """Return the settings for some outages, each given by its unplug and its plug."""
    events = (
        f'{{at_s={first / 1e3}, do="unplug", joint="{joint}", duration_s={(end - first) / 1e3}}}'
        for first, end in outages_ms
    )
    return (
        "unattended.how=braked",
        f"run.duration_s={duration_ms / 1e3}",
        f"board.{joint}.clock.start_up_ms={boot_ms}",
        f"event=[{', '.join(events)}]",
    )


@pytest.mark.parametrize(
    ("name", "joint"),
    [("paper", "hip"), pytest.param("biped", "right_knee", marks=pytest.mark.slow)],
)
@pytest.mark.parametrize("seed", range(4))
def test_all_views_have_the_boots_that_the_scenario_implies(seed, name, joint):
    """Every fourth tick has an event at most, so none waits. Some unplugs interrupt a boot."""
    ticks = sorted(Random(seed).sample(range(4, 240, 4), 8))
    unplugs, plugs, boot_ms, end_tick = ticks[::2], ticks[1::2], 22, 250
    outages = [*zip(unplugs, plugs, strict=True)]
    plug_until = zip(plugs, [*unplugs[1:], end_tick], strict=True)
    boots = [(tick, min(tick + boot_ms, limit)) for tick, limit in plug_until]
    recorded = run(name, *settings(outages, boot_ms, end_tick, joint))

    bars = faults_in_range(recorded)
    assert [bar[:2] for bar in bars if bar.name == f"{joint} unplugged"] == outages
    assert [bar[:2] for bar in bars if bar.name == f"{joint} starting"] == boots
    spans = [span for span in timeline(recorded) if span.lane == joint]
    assert [span[1:3] for span in spans if span.kind is SpanKind.ABSENT] == outages
    assert [span[1:3] for span in spans if span.kind is SpanKind.BOOT] == boots
    entries, _ = fault_entries(analysis := RunAnalysis(recorded), 10)
    assert [time for time, _ in entries] == [f"{a / 1e3} to {b / 1e3} s" for a, b in outages]
    assert [plug.tick for plug in analysis.plugs] == plugs
    views = [*EventViews(EventFormatter.from_scenario(recorded.scenario), None).of(recorded.events)]
    for text, expected in (("unplugged", unplugs), ("plugged in", plugs)):
        lines = (view for view in views if (view.brief or "").startswith(f"{joint} {text}"))
        assert [view.tick for view in lines] == expected


@pytest.mark.parametrize(
    ("events", "boots"),
    [
        pytest.param([(20, Plug(HIP))], [], id="occupied joint"),
        pytest.param([(10, Unplug(HIP)), (20, Plug(HIP))], [], id="abandoned unplug"),
        pytest.param([*GONE, (30, Admission(HIP, 2))], [], id="restart by hand"),
        pytest.param([*GONE, (20, Plug(HIP)), (25, Plug(HIP))], [(20, NEVER)], id="second plug"),
        pytest.param(
            [GONE[0], (11, Plug(HIP)), (13, Departure(HIP, "unplugged")), (30, Admission(HIP, 2))],
            [(11, 30)],
            id="late departure in realtime",
        ),
    ],
)
def test_only_a_plug_of_a_free_joint_begins_a_boot(events, boots):
    recorded = replace(run("paper", "run.duration_s=0.05"), events=events)
    assert fault_history(recorded).starting[HIP] == boots


def test_a_description_counts_the_interrupted_boots():
    recorded = run("paper", *settings([(10, 20), (30, 40)], 22, 100))
    assert [fault.describe(recorded) for fault in listed_faults(recorded)] == [
        "hip unplugged (0.01 s to 0.04 s, with 1 interrupted boot, then starting until 0.062 s)"
    ]


@pytest.mark.parametrize(
    ("boot_ms", "text"),
    [
        (22, "hip unplugged; then starting until 0.042 s; first torque 32 ms after its return"),
        (200, "hip unplugged; then starting; the new board never drove its joint"),
    ],
)
def test_the_row_faults_has_the_boot_without_an_election(boot_ms, text):
    recorded = run("paper", *settings([(10, 20)], boot_ms, 100), "election.enabled=false")
    assert fault_entries(RunAnalysis(recorded), 5) == ([("0.01 to 0.02 s", text)], 1)


@pytest.mark.parametrize(
    ("outage_ms", "cause"),
    [((50, 150), "knee unplugged, then starting"), ((20, 50), "knee starting")],
)
def test_the_row_leaders_names_the_boot(outage_ms, cause):
    """The election at 0.1 s is the first that the missing knee splits."""
    analysis = RunAnalysis(run("paper", *settings([outage_ms], 200, 500, "knee")))
    assert run_leader_lines(analysis)[-1].endswith(f"caused by {cause}")


def test_the_status_shows_a_boot():
    boards = [board_status("knee", state="absent", booting=is_on) for is_on in (True, False)]
    _, table, *_ = render_status(robot_status(boards=boards))
    assert list(table.columns[2].cells) == ["starting", "absent"]


@pytest.mark.slow
@pytest.mark.parametrize("boot_ms", [0, 20])
def test_the_calls_per_fault_do_not_grow_with_the_hot_plugs(boot_ms):
    """The result describes only a few outages, so all of them are described here too."""

    def calls(count):
        outages = [(100 * i + 90, 100 * i + 110) for i in range(count)]
        changes = settings(outages, boot_ms, 100 * count + 300, "knee")
        recorded = simulated(load("paper", [*changes]))
        with cProfile.Profile() as profile:
            Console(quiet=True).print(overview(RunAnalysis(recorded).summary, RunMetrics(recorded)))
            assert len({fault.describe(recorded) for fault in listed_faults(recorded)}) == count
        return pstats.Stats(profile).total_calls

    calls(50)  # Imports and caches.
    few, some, many = map(calls, (50, 100, 150))
    assert many - some < 1.05 * (some - few)
    assert many / 150 < CALLS_PER_FAULT_MAX

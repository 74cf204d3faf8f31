from dataclasses import replace
from itertools import pairwise

import pytest

from decmesh.metrics.injected.event_timeline import Span, SpanKind, event_entries, timeline
from decmesh.recording.trajectory import Trajectory
from protocol.robot.body_changes import Load, Refit, Swap
from protocol.robot.events import (
    Admission,
    BoardFault,
    Departure,
    EnergyLoss,
    Event,
    FrameWaived,
    FreshTorque,
    LinkChange,
    LinkRepair,
    MidwayDeparture,
    Push,
    Ready,
    ReferenceChange,
    SensorFault,
    Sides,
    StaleTorque,
    Tipping,
    Unplug,
)
from protocol.robot.states import FaultCode, State
from tests.decmesh.recordings import run
from tests.decmesh.spools import SHORT

pytestmark = pytest.mark.slow


def lanes(trajectory: Trajectory) -> dict[str, list[Span]]:
    by_lane: dict[str, list[Span]] = {}
    for span in timeline(trajectory):
        by_lane.setdefault(span.lane, []).append(span)
    return by_lane


@pytest.mark.parametrize("name", ["storm", "hotplug", "knee-out", "two-arms"])
def test_spans_of_a_lane_are_disjoint_and_within_the_run(name: str) -> None:
    trajectory = run(name, *SHORT[name])
    by_lane = lanes(trajectory)
    assert by_lane
    for spans in by_lane.values():
        assert all(0 <= span.first_tick <= span.end_tick <= trajectory.ticks for span in spans)
        assert all(earlier.end_tick <= later.first_tick for earlier, later in pairwise(spans))


def test_a_cut_does_not_interrupt_the_initial_link_faults() -> None:
    by_lane = lanes(run("storm"))
    spans = [*by_lane["all links"], *by_lane["knee-hip"]]
    assert [(span.first_tick, span.end_tick, span.kind) for span in spans] == [
        (0, 10_000, SpanKind.LOSS_AND_DELAY),
        (800, 1000, SpanKind.CUT),
    ]
    assert "loss 10 %" in spans[0].label
    assert "delay 1 ms" in spans[0].label


def test_a_one_way_cut_has_a_lane_of_its_own() -> None:
    by_lane = lanes(run("one-way"))
    assert [name for name in by_lane if "→" in name] == ["knee → ankle"]


def test_fault_on_all_links_uses_one_lane() -> None:
    assert list(lanes(run("lossy"))) == ["all links"]


def test_unplugged_board_gives_absent_syncing_and_partition_spans() -> None:
    by_lane = lanes(run("knee-out"))
    absent, syncing = by_lane["knee"]
    assert (absent.kind, absent.first_tick, absent.end_tick) == (SpanKind.ABSENT, 2000, 4000)
    assert (syncing.kind, syncing.first_tick) == (SpanKind.SYNCING, 4000)
    (partitioned,) = by_lane["partitioned"]
    assert (partitioned.first_tick, partitioned.end_tick, partitioned.label) == (
        2000,
        4000,
        "ankle | hip",
    )


def test_board_fault_span_is_labelled_with_its_code() -> None:
    trajectory = run("paper", "run.duration_s=0.5")
    state = trajectory.state.copy()
    state[100:200, 2], state[200:300, 2], state[300:310, 2] = State.FAULT, 0, State.SYNCING
    state[400:, 2] = State.FAULT
    state[50:60, 1] = State.SAFE
    events: list[tuple[int, Event]] = [
        (100, BoardFault(2, FaultCode.CONTROLLER_NO_TORQUE, "no torque: nan")),
        (400, BoardFault(2, FaultCode.ELECTION_RAISED, "ValueError: no idea")),
    ]
    by_lane = lanes(replace(trajectory, events=events, state=state))
    assert [(span.first_tick, span.end_tick, span.label) for span in by_lane["hip"]] == [
        (100, 200, "fault 2: controller no torque"),
        (200, 300, "no board"),
        (300, 310, "syncing"),
        (400, 500, "fault 3: election raised"),
    ]
    assert by_lane["knee"] == [Span("knee", 50, 60, SpanKind.SAFE, SpanKind.SAFE)]


def test_initial_faults_are_listed_before_all_events() -> None:
    assert event_entries(run("lossy")) == [(0, "all links, from the start: loss 20 %", False)]
    first, second, *_ = event_entries(run("storm"))
    assert first.text.startswith("all links, from the start: loss 10 %, ")
    assert second == (800, "knee-hip: cut", False)


def test_early_termination_is_listed_last() -> None:
    trajectory = run("paper", "run.duration_s=0.5")
    assert event_entries(replace(trajectory, ending="fell"))[-1] == (
        500,
        "the run ended: fell",
        True,
    )


def test_healing_ends_all_link_fault_spans() -> None:
    trajectory = run("paper", "run.duration_s=0.5")
    events: list[tuple[int, Event]] = [
        (100, LinkChange(((0, 1),), {"loss": 0.5})),
        (200, LinkChange((), {"delay_ticks": 3.0})),
        (300, LinkRepair(())),
    ]
    spans = timeline(replace(trajectory, events=events))
    assert [(span.lane, span.first_tick, span.end_tick, span.label) for span in spans] == [
        ("all links", 200, 300, "delay 3 ms"),
        ("ankle → knee", 100, 300, "loss 50 %"),
    ]


@pytest.mark.parametrize(
    ("changes", "kind"),
    [
        ({"loss": 0.5}, SpanKind.LOSS),
        ({"burst_start": 0.1}, SpanKind.LOSS),
        ({"delay_ticks": 2.0}, SpanKind.DELAY),
        ({"jitter_ticks": 2.0}, SpanKind.DELAY),
        ({"loss": 0.5, "delay_ticks": 2.0}, SpanKind.LOSS_AND_DELAY),
        ({"duplicate": 0.5}, SpanKind.FAULTS),
        ({"cut": 1.0, "loss": 0.5}, SpanKind.CUT),
    ],
)
def test_a_link_fault_has_the_kind_of_its_effect(changes: dict[str, float], kind: SpanKind) -> None:
    trajectory = replace(run("paper", "run.duration_s=0.5"), events=[(9, LinkChange((), changes))])
    assert [span.kind for span in timeline(trajectory)] == [kind]


def test_a_trace_has_a_lane_with_its_delays_losses_and_outages() -> None:
    trace = "link.trace=[[0, 2, 0], [0.01, 1, 0], [0.02, 0, 0.1], [0.03, 0, 1], [0.04, 0, 0]]"
    by_lane = lanes(run("paper", "run.duration_s=0.05", trace))
    assert [span[1:4] for span in by_lane["all links: trace"]] == [
        (0, 20, SpanKind.DELAY),
        (20, 30, SpanKind.LOSS),
        (30, 40, SpanKind.CUT),
    ]


def test_simultaneous_pushes_get_a_bounded_number_of_lanes() -> None:
    pushes: list[tuple[int, Event]] = [(tick, Push(2, 1.0, 100)) for tick in range(10)]
    by_lane = lanes(replace(run("paper", "run.duration_s=0.5"), events=pushes))
    assert [len(spans) for spans in by_lane.values()] == [1, 1, 1, 1, 1, 5]


def test_sensor_fault_lasts_until_it_expires_or_is_replaced() -> None:
    trajectory = run("paper", "run.duration_s=0.5")
    events: list[tuple[int, Event]] = [
        (100, SensorFault(1, "encoder", "stuck", 0.0, 50)),
        (200, SensorFault(0, "encoder", "off", 0.0, 0)),
        (300, SensorFault(0, "all", "garbage", 0.0, 0)),
        (400, SensorFault(0, "encoder", "ok", 0.0, 0)),
        (450, SensorFault(2, "imu", "slow", 20.0, 900)),
    ]
    spans = timeline(replace(trajectory, events=events))
    assert [(span.lane, span.first_tick, span.end_tick, span.label) for span in spans] == [
        ("knee sensors", 100, 150, "encoder stuck"),
        ("ankle sensors", 200, 300, "encoder off"),
        ("ankle sensors", 300, 400, "all sensors garbage"),
        ("ankle sensors", 400, 500, "foot, gyroscope, torque garbage"),
        ("hip sensors", 450, 500, "imu slow"),
    ]


@pytest.mark.parametrize(
    ("event", "text"),
    [
        (LinkChange(((0, 1), (1, 0)), {"cut": 1.0}), "ankle-knee: cut"),
        (LinkChange(((2, 1),), {"cut": 0.0}), "hip → knee: cut cleared"),
        (LinkChange((), {"loss": 0.2, "jitter_ticks": 2.0}), "all links: loss 20 %, jitter 2 ms"),
        (LinkRepair(()), "all links: faults cleared"),
        (Push(2, -40.0, 100), "trunk: pushed with -40 N for 100 ms"),
        (Load(2, 15.0, 0.35, 0.0), "trunk: 15 kg added, 0.35 m from its joint"),
        (Load(2, -15.0, 0.35, 0.0), "trunk: 15 kg removed, 0.35 m from its joint"),
        (Swap(2, 40.0, 0.5, 0.25, 0.8), "trunk: replaced by a segment of 40 kg"),
        (
            Refit(2, 45.0, 0.5, 0.2833, 0.7, 198.55),
            "trunk: now 45 kg, centre of mass 0.283 m from its joint; energy change +199 J",
        ),
        (ReferenceChange(1, 0.05235987755982988), "knee: reference 3°"),
        (Unplug(1), "knee: unplug requested"),
        (Departure(1, "died"), "knee: disconnected: died"),
        (MidwayDeparture(1, "died"), "knee: disconnected during the tick: died"),
        (Admission(1, 2), "knee: admitted, incarnation 2"),
        (EnergyLoss(1, 0.125), "knee: joint stopped, dissipating 0.125 J"),
        (Sides(((0,), (2,))), "partitioned: ankle | hip"),
        (Sides(()), "connected: no board"),
        (Sides(((0, 1, 2),)), "connected: ankle, knee, hip"),
        (Ready(1), "knee: start-up complete"),
        (SensorFault(1, "encoder", "stuck", 0.0, 60), "knee: sensor encoder is stuck for 60 ms"),
        (SensorFault(1, "imu", "off", 0.0, 0), "knee: sensor imu is off"),
        (SensorFault(1, "all", "off", 0.0, 60), "knee: all sensors are off for 60 ms"),
        (StaleTorque(1), "knee: torque command expired; applying 0 N m"),
        (FreshTorque(1), "knee: torque commands resumed"),
        (SensorFault(1, "encoder", "ok", 0.0, 0), "knee: sensor encoder is restored"),
        (Tipping(begins=True), "the foot begins to tip"),
        (Tipping(begins=False), "the foot is flat again"),
        (FrameWaived(0, 1), "knee: continues without a frame from ankle"),
        (
            BoardFault(1, FaultCode.CONTROLLER_RAISED, "ValueError: no\nmine.py:5 in torque_nm"),
            "knee: fault 1 (controller error): ValueError: no; mine.py:5 in torque_nm",
        ),
    ],
)
def test_every_event_has_a_description(event: Event, text: str) -> None:
    trajectory = run("paper", "run.duration_s=0.5")
    (entry,) = event_entries(replace(trajectory, events=[(7, event)]))
    assert entry[:2] == (7, text)


def test_initial_admissions_are_not_listed() -> None:
    trajectory = run("paper", "run.duration_s=0.5")
    assert trajectory.events
    assert event_entries(trajectory) == []

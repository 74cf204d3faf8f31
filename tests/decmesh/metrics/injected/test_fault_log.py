"""The fault log lists the faults that could not act, and no others."""

import sys
from random import Random

import numpy as np
import pytest

import decmesh
from decmesh.metrics.injected.faults import FaultKind
from decmesh.metrics.injected.lost_events import event_warnings
from decmesh.metrics.injected.obstacles import INCIDENTAL, MASKS, Obstacle
from decmesh.verdict.analysis import RunAnalysis

CUT = {"do": "cut", "link": "knee-hip"}
LOSS = {"do": "loss", "link": "knee-hip", "loss": 0.5}
BURSTS = {"do": "faults", "burst_loss": 0.9}
UNPLUG = {"do": "unplug", "joint": "hip"}
MOTOR = {"do": "motor", "joint": "hip", "fault": "off"}
JAM = MOTOR | {"fault": "jammed"}
SENSOR = {"do": "sensor", "joint": "hip", "sensor": "imu", "fault": "stuck"}
OFFSET = SENSOR | {"fault": "offset", "offset_deg": 1.0}
PUSH = {"do": "push", "segment": "trunk", "force_n": 20.0}
SLOW_BUS = {"name": "can-fd", "bus.every_ticks": 4}
UPRIGHT = {"board.*.initial_deg": 0.0}


def at(at_s, event, duration_s=None):
    return event | {"at_s": at_s} | ({"duration_s": duration_s} if duration_s else {})


def analysed(events, name="paper", **settings):
    changes = {"run.duration_s": 0.6, "event": events, **settings}
    return RunAnalysis(decmesh.run(name, set=changes).ticks)


def reasons(run):
    return [fault.without_effect for fault in run.fault_log.without_effect]


def warnings(run):
    return [verdict.message for verdict in run.verdicts if verdict.kind == "lost-event"]


def test_each_fault_has_its_requested_and_applied_ticks():
    events = [at(0.1, UNPLUG, 0.1), at(0.15, MOTOR, 0.2), at(0.3, CUT, 0.1), at(0.5, SENSOR, 0.3)]
    faults = analysed(events).fault_log.faults
    admitted = faults[0].applied.end_tick
    assert 200 <= admitted < 300
    assert [(fault.kind, fault.requested, fault.applied) for fault in faults] == [
        (FaultKind.OUTAGE, (100, 200), (100, admitted)),
        (FaultKind.MOTOR, (150, 350), (admitted, 350)),
        (FaultKind.CUT, (300, 400), (300, 400)),
        (FaultKind.SENSOR, (500, 800), (500, 600)),
    ]


def test_the_intervals_of_faults_pushes_and_changes_are_typed():
    drift = SENSOR | {"fault": "drift", "drift_deg_s": 0.1}
    bow = {"do": "reference", "joint": "hip", "reference_deg": 2.0}
    events = [at(0.1, PUSH, 0.05), at(0.2, drift), at(0.3, bow), at(0.4, MOTOR, 0.01)]
    assert [
        (each.kind, each.first_tick, each.end_tick, each.joint, each.mode, each.is_lasting_change)
        for each in analysed(events).fault_log.intervals
    ] == [
        (FaultKind.SENSOR, 200, 600, "hip", "drift", False),
        (FaultKind.MOTOR, 400, 410, "hip", "off", False),
        (FaultKind.PUSH, 100, 150, None, None, False),
        (FaultKind.CHANGE, 300, 300, None, None, True),
    ]


def test_a_stored_follow_up_withdraws_a_warning_by_its_fault():
    run = analysed([at(0.3, CUT), at(0.5, PUSH | {"force_n": 0.0})], **UPRIGHT)
    (message,) = warnings(run)

    def remaining(**fields):
        facts = {"judging": {"follow_up": {"simulated_s": 1.0, **fields}}}
        return warnings(RunAnalysis(run.trajectory, facts=facts))

    assert remaining(acted_later=[["cut", None, 300]]) == []
    assert remaining(acted_later=[["cut", None, 301]]) == [message]
    assert remaining(withdrawn=[message]) == [], "as stored by 0.5.0"


@pytest.mark.parametrize(
    ("outer", "inner", "expected"),
    [
        *((UNPLUG, inner, [Obstacle.NO_BOARD]) for inner in (CUT, LOSS, MOTOR, SENSOR)),
        (UNPLUG, JAM, []),
        (UNPLUG, LOSS | {"link": "all"}, []),
        (CUT, LOSS, [Obstacle.CUT]),
        (CUT | {"one_way": True}, LOSS, []),
        (LOSS, CUT, []),
        (MOTOR | {"protected": True}, JAM, [Obstacle.OVERRIDDEN]),
        (SENSOR | {"protected": True}, OFFSET, [Obstacle.OVERRIDDEN]),
        (SENSOR, OFFSET, []),
        (BURSTS, {"do": "faults", "burst_start": 0.1}, []),
    ],
)
def test_a_fault_within_another_is_reported_if_that_hides_it(outer, inner, expected):
    run = analysed([at(0.1, outer, 0.2), at(0.15, inner, 0.1)])
    assert reasons(run) == expected
    assert "lost-event" not in {verdict.kind for verdict in run.warnings_except(INCIDENTAL)}
    assert len(warnings(run)) == len(expected)
    assert run.fault_log.missed_outages == []


@pytest.mark.parametrize("is_initial", [True, False])
@pytest.mark.parametrize(
    ("parameters", "count"),
    [
        ({"burst_loss": 0.9}, 1),
        ({"burst_end": 0.05}, 1),
        ({"burst_loss": 0.9, "loss": 0.1}, 1),
        ({"burst_loss": 0.9, "burst_start": 1e-9}, 0),
        ({"burst_loss": 0.9, "burst_start": 0.0}, 0),
        ({"loss": 0.0}, 0),
    ],
)
def test_bursts_that_cannot_start_are_reported_and_predicted(parameters, count, is_initial):
    event = at(0.1, {"do": "faults", **parameters}, 0.1)
    run = analysed([], link=[parameters]) if is_initial else analysed([event])
    assert reasons(run) == [Obstacle.NO_BURST] * count
    predicted = list(event_warnings(run.trajectory.scenario))
    assert predicted == [f"in a run, {line}" for line in warnings(run)]


def test_a_burst_loss_of_1_needs_a_start_too():
    assert reasons(analysed([], link=[{"burst_loss": 1.0}])) == [Obstacle.NO_BURST]


def test_the_cut_of_an_empty_socket_has_no_recovery():
    run = analysed([at(0.1, CUT | {"link": "hip-neck"}, 0.1)], "add-module")
    assert reasons(run) == [Obstacle.EMPTY_SOCKET]
    assert len(run.fault_log.missed_outages) == 1
    assert run.heals == []
    assert reasons(analysed([at(0.1, CUT | {"link": "all"}, 0.1)], "add-module")) == []


def test_an_unplug_that_stays_in_the_queue_is_a_missed_outage():
    run = analysed([at(0.599, PUSH), at(0.599, UNPLUG)])
    assert [fault.without_effect for fault in run.fault_log.missed_outages] == [
        Obstacle.NOT_EXECUTED
    ]
    assert len(warnings(run)) == 1


def test_only_a_heal_that_changes_a_link_is_a_repair():
    run = analysed([at(0.1, CUT), at(0.2, {"do": "heal"}), at(0.59, {"do": "heal"})])
    assert [heal.tick for heal in run.heals] == [200]
    assert warnings(run) == []


@pytest.mark.parametrize(
    ("key", "values", "is_repair"),
    [
        ("loss", (0.0, 0.5, 0.4), False),
        ("loss", (0.05, 0.5, 0.4), False),
        ("delay_ms", (0, 5, 3), False),
        ("loss", (0.05, 0.5, 0.05), True),
        ("loss", (0.05, 0.5, 0.0), True),
        ("loss", (0.0, 1.0, 0.1), True),
    ],
)
def test_a_milder_fault_is_a_repair_only_if_the_link_returns(key, values, is_repair):
    events = [at(time_s, {"do": "faults", key: values[i]}) for i, time_s in ((1, 0.1), (2, 0.3))]
    run = analysed(events, link=[{key: values[0]}])
    assert [heal.tick for heal in run.heals] == [300] * is_repair


@pytest.mark.parametrize("fault", [CUT, UNPLUG, MOTOR, SENSOR])
def test_a_fault_at_exact_rest_is_no_evidence(fault):
    event = at(0.2, fault, 0.1)
    run = analysed([event], **UPRIGHT)
    assert reasons(run) == [Obstacle.RESTED]
    assert run.fault_log.missed_outages == []
    assert reasons(analysed([at(0.1, PUSH), event], **UPRIGHT)) == []


def test_a_later_push_does_not_make_a_fault_at_rest_count():
    assert reasons(analysed([at(0.1, MOTOR, 0.1), at(0.4, PUSH)], **UPRIGHT)) == [Obstacle.RESTED]


def test_constant_loss_and_a_fault_that_ends_the_rest_count():
    assert reasons(analysed([], link=[{"loss": 0.2}], **UPRIGHT)) == []
    assert reasons(analysed([at(0.2, OFFSET, 0.1)], **UPRIGHT)) == []


@pytest.mark.slow
def test_a_fault_of_a_holder_needs_sideways_motion():
    pytest.importorskip("mujoco")
    fault = at(0.2, MOTOR | {"joint": "left_hip_roll"}, 0.02)
    still = {"body.initial_left_m_s": 0.0}
    assert reasons(analysed([fault], "biped", **still)) == [Obstacle.RESTED_SIDEWAYS]
    assert (
        reasons(analysed([at(0.1, PUSH | {"direction_deg": 90.0}), fault], "biped", **still)) == []
    )


def random_plan(seed):
    """Draw nested and overlapping faults. No two commands share a tick, so none delays another."""
    random = Random(seed)
    kinds = [CUT, LOSS, BURSTS, UNPLUG, MOTOR, JAM | {"protected": True}, SENSOR]
    kinds = random.sample([*kinds, OFFSET | {"protected": True}], 4)
    ticks = random.sample(range(20, 400, 5), 2 * len(kinds))
    return {
        min(pair): at(min(pair) / 1000, kind, (max(pair) - min(pair)) / 1000)
        for kind, *pair in zip(kinds, ticks[::2], ticks[1::2], strict=True)
    }


@pytest.mark.slow
@pytest.mark.parametrize(
    "settings", [{}, {"unattended.how": "braked"}, {"failsafe.mode": "fail-operational"}]
)
def test_removing_a_fault_without_effect_leaves_the_motion_unchanged(settings):
    seen = set()
    for seed in range(40):
        plan = random_plan(seed)
        run = analysed(list(plan.values()), **settings)
        assert {fault.requested.first_tick for fault in run.fault_log.faults} == set(plan)
        for fault in run.fault_log.without_effect:
            others = [event for tick, event in plan.items() if tick != fault.requested.first_tick]
            expected = analysed(others, **settings).trajectory.angles_rad
            assert np.array_equal(run.trajectory.angles_rad, expected), (seed, fault)
            seen.add(fault.without_effect)
    assert seen >= {*MASKS, Obstacle.NO_BURST}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("events", "settings", "expected"),
    [
        ([at(0.1, CUT, 0.3)], {}, False),
        ([], {"link": [{"loss": 0.8}]}, False),
        ([], {"name": "hardware", "run.duration_s": 2.1}, False),
        ([], SLOW_BUS, True),
        ([], SLOW_BUS | {"link": [{"loss": 0.2}]}, True),
    ],
)
def test_only_injected_faults_provoke_failed_elections(events, settings, expected):
    run = analysed(events, **settings)
    assert run.failed_elections
    assert run.has_unprovoked_election_failures == expected


STEPS = {
    "motor": lambda share: MOTOR | {"fault": "weak", "share": 1.0 - share / 2},
    "sensor": lambda share: OFFSET | {"offset_deg": share / 10},
    "link": lambda share: LOSS | {"loss": share / 2},
}


def executed_lines(events):
    """Count the lines of Python that a run and its warnings take, which no machine load affects."""
    lines, previous = 0, sys.gettrace()

    def count(*_):
        nonlocal lines
        lines += 1
        return count

    sys.settrace(count)
    try:
        warnings(analysed(events, **{"run.duration_s": 0.005 * len(events)}))
    finally:
        sys.settrace(previous)
    return lines


@pytest.mark.slow
@pytest.mark.parametrize("shape", ["permanent", "separate", "overlapping"])
@pytest.mark.parametrize("kind", STEPS)
def test_the_work_grows_linearly_with_the_events(kind, shape):
    def work(steps):
        duration_s = {"separate": 0.001, "overlapping": (2 * steps + 1) / 1000}.get(shape)
        numbers = range(1, steps + 1)
        return executed_lines([at(i / 500, STEPS[kind](i / steps), duration_s) for i in numbers])

    work(10)  # Imports and caches.
    assert work(200) < 4.3 * work(50)


@pytest.mark.parametrize("milder", [0.1, 0.0])
def test_a_fault_that_resumes_during_a_cut_is_no_lost_event(milder):
    events = [at(0.1, LOSS, 0.4), at(0.2, LOSS | {"loss": milder}, 0.1), at(0.25, CUT, 0.3)]
    run = analysed(events)
    assert warnings(run) == list(event_warnings(run.trajectory.scenario)) == []
    assert [fault.requested.first_tick for fault in run.fault_log.faults] == [100, 250]

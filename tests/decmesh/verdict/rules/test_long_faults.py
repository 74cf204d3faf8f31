"""A timed fault that ends long after the run is followed to its end."""

import random

import pytest

from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.continuation import continuation
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.follow_up_policy import FollowUpPolicy
from decmesh.verdict.rules.open_faults import open_faults
from decmesh.work_count import TickMeter, metered
from protocol.robot.events import Admission

DRIFT = 'do="sensor", joint="hip", sensor="imu", fault="drift", drift_deg_s={}'


def analysed(fault, fault_s, run_s=2):
    event = f"event=[{{at_s=1, {fault}, duration_s={fault_s}}}]"
    scenario = load("paper", ["run.tick_ms=2", f"run.duration_s={run_s}", event])
    return RunAnalysis(simulated(scenario), follow_up=FollowUpPolicy.TEST)


def random_fault(rng):
    joint, size = rng.choice(["ankle", "knee", "hip"]), 10 ** rng.uniform(-2.5, -1)
    encoder = f'do="sensor", joint="{joint}", sensor="encoder"'
    return rng.choice(
        [
            DRIFT.format(size),
            f'{encoder}, fault="drift", drift_deg_s={size}',
            f'{encoder}, fault="offset", offset_deg={100 * size}',
            f'do="loss", loss={3 * size}',
            f'do="cut", link="{rng.choice(["ankle-knee", "knee-hip"])}"',
        ]
    )


def test_a_drift_that_is_harmless_for_20_s_fails_by_its_end():
    analysis = analysed(DRIFT.format(0.02), 120)
    assert (analysis.status, analysis.follow_up.simulated_s) == ("fail", 123.0)


def test_a_fault_beyond_the_longest_follow_up_is_followed_that_long():
    analysis = analysed(DRIFT.format(0.02), 400)
    assert (analysis.status, analysis.follow_up.simulated_s) == ("fail", 304.0)


@pytest.mark.parametrize(
    ("outages_s", "boot_s", "absent_until_s"),
    [
        ([(0.5, 0.1)], 22, 22.6),
        ([(0.5, 40)], 45, 85.5),
        ([(0.5, 5)], 30, 35.5),
        ([(0.2, 0.1), (0.5, 3)], 25, 28.5),
        ([(0.5, 0.4)], 0.5, 1.4),
    ],
)
def test_an_outage_is_followed_until_after_the_boot(outages_s, boot_s, absent_until_s):
    events = (f'{{at_s={at}, do="unplug", joint="hip", duration_s={s}}}' for at, s in outages_s)
    settings = [f"event=[{', '.join(events)}]", f"board.hip.clock.start_up_ms={1000 * boot_s}"]
    run = simulated(load("paper", ["run.duration_s=1", "unattended.how=braked", *settings]))
    (outage,) = open_faults(RunMetrics(run), {}, is_followed=True)
    longer = simulated(continuation(run, {}, outage.decided_tick))
    admissions = [tick for tick, event in longer.events if isinstance(event, Admission)]
    assert outage.fault.end_tick == admissions[-1] == round(1000 * absent_until_s)


def test_the_progress_expects_the_whole_fault():
    with metered(meter := TickMeter()):
        analysis = analysed(DRIFT.format(0.02), 120)
        assert analysis.status == "fail"
    assert meter.limit_ticks == pytest.approx(meter.ticks, rel=0.01)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(20))
def test_a_short_run_has_the_verdict_of_one_that_contains_the_fault(seed):
    rng = random.Random(seed)
    fault, fault_s = random_fault(rng), rng.randint(25, 290)
    assert analysed(fault, fault_s).status == analysed(fault, fault_s, fault_s + 5).status

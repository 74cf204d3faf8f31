"""The joints that are blamed for a fall, against runs with brakes."""

from random import Random

import pytest

from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.verdict.repeats.limp_fall import joints_to_brake

pytestmark = pytest.mark.slow


def unplug(joint: str, at_s: float, duration_s: float) -> str:
    return f'{{at_s={at_s:.2f}, do="unplug", joint="{joint}", duration_s={duration_s}}}'


def push(at_s: float, force_n: float) -> str:
    return f'{{at_s={at_s:.2f}, do="push", segment="trunk", force_n={force_n}, duration_s=0.3}}'


def run_with(*events: str, how: str = "limp") -> RunMetrics:
    settings = ["run.duration_s=8", f"event=[{','.join(events)}]", f"unattended.how={how}"]
    return RunMetrics(simulated(load("paper", settings)))


def test_a_joint_is_named_exactly_if_the_robot_stands_only_with_brakes() -> None:
    seen = set()
    for random in map(Random, range(16)):
        joint, at_s = random.choice(["ankle", "knee", "hip"]), random.uniform(0.5, 2.0)
        outage = unplug(joint, at_s, random.choice([0.02, 0.7, 3.0]))
        events = outage, push(at_s + 0.1, random.choice([10, 10, 5000]))
        limp, braked = run_with(*events), run_with(*events, how="braked")
        expected = (joint,) if limp.fell and not braked.fell else ()
        assert joints_to_brake(limp, {}, None, may_repeat=True) == expected, events
        assert not joints_to_brake(braked, {}, None, may_repeat=False)
        seen.add((limp.fell, braked.fell))
    assert seen == {(False, False), (True, False), (True, True)}


@pytest.mark.parametrize(
    ("events", "joints"),
    [
        ([unplug("knee", 1.0, 3.0)], ("knee",)),
        ([unplug("knee", 1.0, 0.02), push(5.0, 5000)], ()),
        ([push(1.0, 5000), unplug("knee", 6.0, 1.0)], ()),
    ],
)
def test_without_a_repeat_only_a_recent_outage_counts(
    events: list[str], joints: tuple[str, ...]
) -> None:
    run = run_with(*events)
    assert run.fell
    assert joints_to_brake(run, {}, None, may_repeat=False) == joints


def test_custom_code_is_not_run_again_for_a_hint(monkeypatch: pytest.MonkeyPatch) -> None:
    settings = ["run.duration_s=3", f"event=[{unplug('knee', 0.1, 2.5)}]"]
    run = RunMetrics(simulated(load("computed-torque", settings)))
    monkeypatch.delattr("decmesh.verdict.repeats.limp_fall.repeat_simulation")
    assert joints_to_brake(run, {}, None, may_repeat=True) == ("knee",)

"""On random fault plans, the verdict agrees with the same scenario loaded with a longer duration.

`DECMESH_FOLLOW_UP_SEEDS=20` runs more seeds.
"""

import os
from random import Random

import pytest

from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.scenario.writing import inline
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.follow_up_policy import FollowUpPolicy
from tests.decmesh.verdict.repeats.new_bodies import new_body

pytestmark = pytest.mark.slow
SEEDS = int(os.environ.get("DECMESH_FOLLOW_UP_SEEDS", "1"))
RESTATING = {"failed-elections", "ankle-link", "undriven-holder"}
UNTESTED = {"late-fault", "lost-event"}
BRAKED = ("failsafe.mode=fail-operational", "unattended.how=braked")
MIXED = ("cut", "loss", "delay", "unplug", "motor", "sensor", "offset", "push")
FALSE_ALARMS_MAX = 0.02


def random_fault(random, kind, duration_s, side):
    joint = side + random.choice(["ankle", "knee", "hip"])
    sensor = random.choice(["encoder", "imu"]) if joint.endswith("hip") else "encoder"
    part = {"do": "sensor", "joint": joint, "sensor": sensor}
    event = {"do": kind, "at_s": random.randrange(100 * duration_s - 1) / 100}
    if kind not in ("push", "dead-motor") and random.random() < 2 / 3:
        event["duration_s"] = round(10 ** random.uniform(-2, 0.3), 2)
    details = {
        "cut": {"link": f"{side}knee-{side}{random.choice(['ankle', 'hip'])}"},
        "loss": {"loss": random.uniform(0.05, 0.9)},
        "delay": {"delay_ms": random.randint(1, 25)},
        "unplug": {"joint": joint},
        "motor": {"joint": joint, "fault": random.choice(["off", "stuck", "jammed"])},
        "dead-motor": {"do": "motor", "joint": joint, "fault": "off"},
        "sensor": part | {"fault": random.choice(["off", "stuck", "slow", "intermittent"])},
        "offset": part | {"fault": "offset", "offset_deg": random.uniform(-3, 3)},
        "drift": part | {"fault": "drift", "drift_deg_s": random.uniform(-0.5, 0.5)},
        "push": {"segment": "trunk", "force_n": random.uniform(-80, 120)},
    }
    return event | details[kind]


def run(source, settings, duration_s):
    return simulated(load(source, [*settings, f"run.duration_s={duration_s}"]))


def typical_body(folder):
    return new_body(folder, "--mass", "62", "--height", "1.66", "--parts", "typical")


@pytest.mark.parametrize(
    ("robot", "kinds", "plans", "longer_s"),
    [
        pytest.param("paper", MIXED, 30, 20, id="paper"),
        pytest.param("paper", ("drift",), 12, 20, id="drift"),
        pytest.param("typical", (*MIXED, "drift"), 30, 20, id="typical-parts"),
        pytest.param("biped", (*MIXED, *["dead-motor"] * len(MIXED)), 6, 30, id="two-legs"),
    ],
)
def test_the_verdict_agrees_with_a_longer_run(robot, kinds, plans, longer_s, tmp_path):
    source = typical_body(tmp_path) if robot == "typical" else robot
    harmless, false_passes, false_alarms = 0, [], []
    for number in range(SEEDS * plans):
        random = Random(f"{robot} {number}")
        duration_s = random.choice([3, 6])
        side = random.choice(["left_", "right_"]) if robot == "biped" else ""
        chosen = random.sample(kinds, min(random.choice([1, 1, 2]), len(kinds)))
        events = [random_fault(random, kind, duration_s, side) for kind in chosen]
        settings = [f"event={inline(events)}", *BRAKED * (number % 2)]
        own = RunAnalysis(
            run(source, settings, duration_s),
            follow_up=FollowUpPolicy.TEST,
            strict=True,
            allow=RESTATING,
        )
        longer = RunAnalysis(run(source, settings, duration_s + longer_s))
        harm = [each for each in longer.verdicts if each.kind not in RESTATING | UNTESTED]
        # A fault that cannot act in the longer run either is rightly inconclusive.
        is_lost = any(each.kind == "lost-event" for each in longer.verdicts)
        harmless += not harm
        if harm and own.status == "pass":
            false_passes.append((duration_s, settings, harm))
        elif not harm and own.status != ("inconclusive" if is_lost else "pass"):
            false_alarms.append((duration_s, settings, own.judgement.counted(own.gate)))
    print(f"{harmless} of {SEEDS * plans} plans are harmless; {false_passes=}, {false_alarms=}")
    assert 0 < harmless < SEEDS * plans
    assert not false_passes
    assert len(false_alarms) <= FALSE_ALARMS_MAX * harmless

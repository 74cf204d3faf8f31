"""Without a follow-up, a run that ends before a fault can show its effect does not pass."""

import re
from random import Random

import pytest
from msgspec.structs import replace

import decmesh
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.follow_up_policy import FollowUpPolicy
from decmesh.verdict.repeats.repeater import Repeater
from tests.decmesh.verdict.repeats import moving_laws

JOINTS = ("ankle", "knee", "hip")
PUSH = {"do": "push", "segment": "trunk", "force_n": 1, "duration_s": 0.01}
LOSS = {"do": "faults", "link": "all", "loss": 0.01}
UNPLUG = {"do": "unplug", "joint": "ankle"}


def kinds(duration_s, *events, **settings):
    changes = {"run.duration_s": duration_s, "event": list(events), **settings}
    run = decmesh.run("paper", set=changes).ticks
    return {verdict.kind for verdict in RunAnalysis(run).verdicts}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("duration_s", "at_s", "event", "is_late"),
    [
        (10, 8.9, PUSH, False),
        (10, 9.0, PUSH, True),
        (1, 0.89, PUSH, False),
        (1, 0.9, PUSH, True),
        (10, 6.9, LOSS, False),
        (10, 7.0, LOSS, True),
        (10, 7.0, LOSS | {"duration_s": 1}, False),
        (10, 9.0, UNPLUG, True),
        (8, 5.5, UNPLUG | {"duration_s": 0.01}, False),
        (1, 0.9, {"do": "reference", "joint": "hip", "reference_deg": 1}, True),
    ],
)
def test_a_fault_is_late_by_its_start_and_its_end(duration_s, at_s, event, is_late):
    assert ("late-fault" in kinds(duration_s, event | {"at_s": at_s})) == is_late


def test_the_end_of_a_fault_is_not_late_although_a_milder_one_remains():
    worse = LOSS | {"at_s": 0.1, "loss": 0.02, "duration_s": 0.35}
    assert "late-fault" not in kinds(0.5, worse, **{"link.loss": 0.01})


@pytest.mark.parametrize(
    "event", [PUSH, LOSS, UNPLUG, {"do": "motor", "joint": "hip", "fault": "off"}]
)
def test_a_heal_does_not_hide_a_late_fault_at_the_same_time(event):
    cut = {"do": "cut", "link": "ankle-knee", "at_s": 0.1, "duration_s": 0.38}
    assert "late-fault" in kinds(0.5, cut, event | {"at_s": 0.48})


def random_fault(rng):
    joint = rng.choice(JOINTS)
    lasts = rng.choice([{}, {"duration_s": round(rng.uniform(0.02, 1.5), 3)}])
    return rng.choice(
        [
            {"do": "unplug", "joint": joint, **lasts},
            {"do": "sensor", "joint": joint, "sensor": "encoder", "fault": "off", **lasts},
            {"do": "sensor", "joint": "hip", "sensor": "imu", "fault": "off", **lasts},
            {"do": "motor", "joint": joint, "fault": "off", **lasts},
            PUSH | {"force_n": rng.uniform(-300, 300), "duration_s": 0.05},
        ]
    )


@pytest.mark.slow
def test_a_run_without_warnings_would_have_none_if_it_were_longer():
    rng, only_late, clean = Random(0), 0, 0
    for _ in range(40):
        duration_s = rng.choice([2, 6])
        event = random_fault(rng) | {"at_s": round(duration_s - rng.uniform(0.01, 2), 3)}
        short, longer = kinds(duration_s, event), kinds(duration_s + 5, event)
        assert short or not longer, event
        clean += not short
        only_late += short == {"late-fault"} and bool(longer)
    assert clean
    assert only_late


@pytest.mark.slow
@pytest.mark.usefixtures("_in_empty_folder")
@pytest.mark.parametrize("policy", [FollowUpPolicy.NEVER, FollowUpPolicy.TEST])
@pytest.mark.parametrize(("at_s", "end"), [(0.3, ", duration_s=0.1"), (0.3, ""), (0.95, "")])
def test_a_host_without_the_code_gets_a_remedy_that_works(at_s, end, policy, tmp_path):
    def judged_without_code(duration_s):
        law = f"controller.hip={moving_laws.__name__}:Bow"
        loss = f"event=[{{at_s={at_s}, do='loss', loss=0.01{end}}}]"
        scenario = load("paper", [f"run.duration_s={duration_s}", law, loss])
        elsewhere = dict.fromkeys(scenario.rig.sources, str(tmp_path / "absent.py"))
        launched = replace(scenario, rig=replace(scenario.rig, sources=elsewhere))
        return RunAnalysis(
            simulated(scenario), follow_up=policy, repeater=Repeater(launched=launched)
        )

    analysis = judged_without_code(1)
    (reason,) = analysis.judgement.counted(analysis.gate)
    assert analysis.status == "inconclusive"
    assert ("decmesh test" in reason.message, "--strict" in reason.message) == (True, False)
    assert "only in a repeat" not in reason.message
    longer = [judged_without_code(1 + int(s)) for s in re.findall(r"by (\d+) s", reason.message)]
    # A strict run demands the follow-up itself, which no length replaces.
    is_remedy = bool(end) and policy is FollowUpPolicy.NEVER
    assert [each.status for each in longer] == ["pass"] * is_remedy

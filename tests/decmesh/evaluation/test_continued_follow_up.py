"""A follow-up that continues the run's own simulation has the bits of one that repeats it."""

from dataclasses import replace
from pathlib import Path

import pytest
from msgspec import structs

from decmesh.evaluation.evaluate import evaluate
from decmesh.evaluation.policy import Policy
from decmesh.metrics.judging import durations, follow_up_run
from decmesh.metrics.judging.follow_up import FollowUpPolicy
from decmesh.recording.trajectory import Simulation
from decmesh.scenario.load import load
from decmesh.tabular import columns

REAL = str(Path(__file__).parents[3] / "deploy/examples/real.toml")
UNPLUG = "event=[{{at_s=1.1, do='unplug', joint='knee'{}}}]"
CASES = [  # The scenario, its settings, and whether its simulation can continue.
    ("lossy", [], True),
    ("bursty", ["link.corrupt=0.1"], True),
    ("can-fd", ["link.loss=0.1", "election.protocol=quorum", "election.rounds=auto"], True),
    ("wireless", [], True),
    ("hardware", [], True),
    (REAL, [], True),
    ("paper", ["unattended.how=limp", UNPLUG.format("")], True),
    ("tilt", [], True),
    ("paper", [UNPLUG.format(", duration_s=0.3")], False),
    ("paper", ["event=[{at_s=1.1, do='cut', link='knee-hip', duration_s=0.107}]"], False),
]


def frozen(run):
    """Return the values of a trajectory, which may be mapped from a file that changes later."""
    return vars_of(replace(run, wall_s=0.0, bus=run.bus and vars_of(run.bus)))


def vars_of(record):
    values = {name: getattr(record, name) for name in record.__dataclass_fields__}
    return {name: v.tobytes() if hasattr(v, "tobytes") else repr(v) for name, v in values.items()}


@pytest.mark.parametrize(("name", "settings", "continues"), CASES)
def test_a_continued_follow_up_equals_a_repeat(name, settings, continues, monkeypatch):
    monkeypatch.setattr(durations, "FOLLOW_UP_S", 0.5)
    monkeypatch.setattr(columns, "RESIDENT_BYTES_MAX", 4096)
    scenario, judged = load(name, ["run.duration_s=1.207", *settings]), follow_up_run._judged

    def outcome():
        runs, repeats = [], []

        def judge(own, longer, *others):
            runs.extend(frozen(each.trajectory) for each in (own, longer))
            return judged(own, longer, *others)

        monkeypatch.setattr(follow_up_run, "_judged", judge)
        monkeypatch.setattr(
            follow_up_run, "Simulation", lambda *a: repeats.append(a) or Simulation(*a)
        )
        run = evaluate(scenario, Policy(FollowUpPolicy.TEST, raises=True))
        assert runs
        return (structs.asdict(run), runs), len(repeats)

    found, repeats = outcome()
    monkeypatch.setattr(Simulation, "can_become", lambda *_: False)
    assert outcome() == (found, 1)
    assert repeats == (not continues)

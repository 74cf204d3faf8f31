"""A follow-up that continues the run's own simulation has the bits of one that repeats it."""

from dataclasses import replace
from pathlib import Path

import pytest
from msgspec import structs

from decmesh.evaluation.evaluate import evaluate
from decmesh.evaluation.policy import Policy
from decmesh.recording.trajectory import Simulation
from decmesh.scenario.load import load
from decmesh.tabular import columns
from decmesh.verdict.records.follow_up_policy import FollowUpPolicy
from decmesh.verdict.repeats import follow_up_run
from decmesh.verdict.rules import durations
from tests.decmesh.emulation import needs_extensions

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


def outcome(scenario, monkeypatch, *, counts_traffic=True):
    """Return the result of a test with the runs that it judged, and the number of its repeats.

    A follow-up normally skips its traffic, which a continued run then has only for its own ticks.
    """
    runs, repeats, judged = [], [], follow_up_run._judged

    def judge(own, longer, *others):
        runs.extend(frozen(each.trajectory) for each in (own, longer))
        return judged(own, longer, *others)

    def repeat(*arguments, **options):
        repeats.append(arguments)
        return Simulation(*arguments, **options)

    with monkeypatch.context() as patch:
        patch.setattr(durations, "FOLLOW_UP_S", 0.5)
        patch.setattr(columns, "RESIDENT_BYTES_MAX", 4096)
        patch.setattr(follow_up_run, "_judged", judge)
        patch.setattr(follow_up_run, "repeat_simulation", repeat)
        if counts_traffic:
            patch.setattr(Simulation, "skip_traffic", lambda _: None)
        run = evaluate(scenario, Policy(FollowUpPolicy.TEST, raises=True))
    assert runs
    return (structs.asdict(run), runs), len(repeats)


@needs_extensions
@pytest.mark.slow
@pytest.mark.parametrize(("name", "settings", "continues"), CASES)
def test_a_continued_follow_up_equals_a_repeat(name, settings, continues, monkeypatch):
    scenario = load(name, ["run.duration_s=1.207", *settings])
    found, repeats = outcome(scenario, monkeypatch)
    monkeypatch.setattr(Simulation, "can_become", lambda *_: False)
    assert outcome(scenario, monkeypatch) == (found, 1)
    assert repeats == (not continues)


@needs_extensions
def test_skipping_the_traffic_of_a_follow_up_changes_nothing_else(monkeypatch):
    scenario = load("lossy", ["run.duration_s=1.207"])
    (counted, counted_runs), _ = outcome(scenario, monkeypatch)
    (skipped, skipped_runs), _ = outcome(scenario, monkeypatch, counts_traffic=False)
    assert skipped == counted
    changed = [
        [name for name in one if one[name] != other[name]]
        for one, other in zip(counted_runs, skipped_runs, strict=True)
    ]
    assert changed == [[], ["election_traffic"]]


@needs_extensions
def test_a_divergence_of_the_continued_run_does_not_count(monkeypatch):
    """The energy check at the run's end may lower the bound, which a longer run would not have."""
    scenario, lengthen, bodies = load("lossy", ["run.duration_s=1.207"]), Simulation.lengthen, []
    healthy, repeats = outcome(scenario, monkeypatch)
    assert repeats == 0

    def with_lower_bound(simulation, longer):
        lengthen(simulation, longer)
        bodies.append(simulation.plant.body)
        bodies[-1]._energy._minimum_j -= 1e6

    monkeypatch.setattr(Simulation, "lengthen", with_lower_bound)
    assert outcome(scenario, monkeypatch) == (healthy, 1)
    assert [body.diverged for body in bodies] == [True]

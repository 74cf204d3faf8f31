"""A requirement on the recovery time needs a network that works when the run ends."""

import json

import pytest

import decmesh
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.studies.study.requirements import row_results
from decmesh.studies.study.run import SCENARIO_RUNS
from decmesh.studies.study.task import StudyTask, run_task
from decmesh.verdict.analysis import RunAnalysis

SHORT = ("run.duration_s=0.5", "election.period_s=0.02", "board.*.initial_deg=0.5")
BRAKED = ("failsafe.mode=fail-operational", "unattended.how=braked")
REQUIRED = 'require=["recovery_ms <= 150"]'
REPAIRED = '{at_s=0.05, do="cut", link="knee-hip", duration_s=0.03}'
CUT = '{at_s=0.2, do="cut", link="knee-hip"}'
HEAL = '{at_s=0.3, do="heal"}'


def events(*tables):
    return f"event=[{', '.join(tables)}]"


def recovery_ms(*settings):
    """Return the value that a requirement sees, which must be the same in a stored study."""
    scenario = load("paper", [*SHORT, *BRAKED, REQUIRED, *settings])
    run = RunAnalysis(simulated(scenario))
    task = StudyTask(0, scenario, follows=False)
    assert run.ending == "complete"
    entry = json.loads(json.dumps(SCENARIO_RUNS.encode(run_task(task))))
    assert row_results(scenario.requirements, SCENARIO_RUNS.decode(task, entry)) == run.requirements
    (result,) = run.requirements
    assert ("no correct election" in result.message) == (result.value is None)
    assert entry["recovery_ms"] == run.measure("recovery_ms")
    return result.value


@pytest.mark.quick_cases(0, 7)
@pytest.mark.parametrize(
    "tables",
    [
        ('{at_s=0.2, do="unplug", joint="hip"}', HEAL),
        (REPAIRED, CUT),
        (REPAIRED, '{at_s=0.498, do="cut", link="knee-hip"}'),
        (REPAIRED, '{at_s=0.2, do="cut", link="knee-hip", one_way=true}'),
        (REPAIRED, '{at_s=0.2, do="cut", link="hip-knee", one_way=true}'),
        (REPAIRED, '{at_s=0.49, do="loss", loss=1}'),
        (REPAIRED, '{at_s=0.4, do="loss", loss=0.999}'),
        ('{at_s=0.05, do="unplug", joint="hip", duration_s=0.02}', CUT),
    ],
)
def test_a_repair_does_not_hide_a_lasting_fault(tables):
    assert recovery_ms(events(*tables)) is None


def test_a_repair_of_every_fault_gives_the_measured_time():
    assert recovery_ms(events(REPAIRED, CUT, HEAL)) == 2


@pytest.mark.quick_cases(0, 3, 6)
@pytest.mark.parametrize(
    "settings",
    [
        ["link.loss=1"],
        ["link.loss=0.999"],
        ["link.corrupt=1"],
        ["link.burst_start=0.01", "link.burst_end=0"],
        ["link.delay_ms=30", "election.rounds=2"],
        ["link.delay_ms=30", "election.rounds=2", events('{at_s=0.495, do="loss", loss=0.01}')],
        [
            "election.protocol=quorum",
            events('{at_s=0.2, do="delay", link="knee-hip", delay_ms=30}'),
        ],
        ["election.protocol=quorum", events('{at_s=0.2, do="loss", link="knee-hip", loss=0.999}')],
    ],
)
def test_a_network_that_does_not_work_has_no_recovery_time(settings):
    assert recovery_ms(*settings) is None


@pytest.mark.quick_cases(2)
@pytest.mark.parametrize("seed", range(6))
def test_moderate_loss_leaves_nothing_to_recover_from(seed):
    assert recovery_ms("link.loss=0.4", f"run.seed={seed}") == 0
    harmless = events('{at_s=0.45, do="faults", duplicate=0.01}')
    assert recovery_ms("link.loss=0.4", f"run.seed={seed}", harmless) == 0


def test_a_cut_with_a_route_around_it_keeps_the_measured_time():
    radio = ("election.medium=wireless", "election.range=2", "election.rounds=18")
    assert recovery_ms(*radio, events(REPAIRED, CUT)) == recovery_ms(*radio, events(REPAIRED)) > 0


def test_a_detached_module_is_not_an_outage():
    plug = {"at_s": 0.05, "do": "plug", "joint": "neck", "module": "head"}
    detach = {"at_s": 0.35, "do": "unplug", "joint": "neck"}
    result = decmesh.run("add-module", set={"run.duration_s": 0.5, "event": [plug, detach]})
    result.require("recovery_ms > 0")


@pytest.mark.quick_cases(0)
@pytest.mark.parametrize(
    ("fault", "defined"),
    [
        ({"do": "unplug", "joint": "left_hip"}, [False, True, False]),
        ({"do": "unplug", "joint": "left_hip_yaw"}, [True, True, True]),
        ({"do": "cut", "link": "left_knee-left_hip"}, [False, True, False]),
        ({"do": "cut", "link": "left_ankle-right_ankle"}, [True, True, False]),
        ({"do": "cut", "link": "left_ankle-right_ankle", "duration_s": 0.01}, [True, True, True]),
    ],
)
def test_a_lasting_fault_concerns_its_own_leg(fault, defined):
    heal = {"at_s": 0.05 if fault["do"] == "cut" else 0.15, "do": "heal"}
    changes = {"run.duration_s": 0.3, "event": [heal, {"at_s": 0.1, **fault}]}
    measures = decmesh.run("biped", set=changes).measures
    values = [measures[f"{side}recovery_ms"] for side in ("left_", "right_", "")]
    assert [value is not None for value in values] == defined


@pytest.mark.slow
@pytest.mark.parametrize("duration", [{}, {"duration_s": 1}])
@pytest.mark.usefixtures("_forked_workers")
def test_stress_reports_a_lasting_fault_of_the_scenario(tmp_path, duration):
    cut = {"at_s": 0.45, "do": "cut", "link": "knee-hip", **duration}
    changes = {"run.duration_s": 0.5, "event": [cut], "require": ["recovery_ms <= 150"]}
    test = decmesh.stress("paper", set=changes, runs=30, workers=1, out=tmp_path / "out")
    assert "recovery_ms <= 150 is violated" in " ".join(test.baseline.messages)


@pytest.mark.parametrize(("at_s", "expected_ms"), [(0.39, None), (0.41, 2)])
def test_a_lasting_fault_counts_from_five_failed_elections_on(at_s, expected_ms):
    assert recovery_ms(events(REPAIRED, f'{{at_s={at_s}, do="loss", loss=0.999}}')) == expected_ms


def test_a_repaired_link_does_not_hide_a_missing_leaf():
    assert recovery_ms(events(REPAIRED, '{at_s=0.21, do="unplug", joint="hip"}')) is None

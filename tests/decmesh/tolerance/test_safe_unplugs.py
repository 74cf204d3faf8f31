"""The longest unplug that `stress` reports as safe, against a dense sweep of random robots.

`DECMESH_SWEPT_ROBOTS=7` sweeps seven robots in full, and `-s` prints the figures.
"""

import os
from random import Random

import pytest

import decmesh
from decmesh.evaluation.cases import EVALUATIONS
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.scenario.messages.suggested_table import table_text
from decmesh.scenario.reading import read_scenario, tree_of
from decmesh.sweep.journal import Journal, study_folder
from decmesh.sweep.runner import Sweep
from decmesh.tolerance.plans.faults import Fault, Plan, seconds, targets_of
from decmesh.tolerance.plans.options import StressOptions
from decmesh.tolerance.stress_test import StressTest
from decmesh.tolerance.trials.runner import PlanRunner
from decmesh.tolerance.views.result_text import unplug_cells
from decmesh.verdict.analysis import RunAnalysis
from tests import commands
from tests.decmesh.tolerance.models import Pool

pytestmark = pytest.mark.slow

ROBOTS = int(os.environ.get("DECMESH_SWEPT_ROBOTS", "0"))
JOINTS = 3
GROWTH, STARTS = 1.15, 16
"""The ratio of consecutive durations in the sweep, and the start times of each."""


def random_robot(seed, folder):
    """Write a body of three joints that rises from a slight bow, and return its file."""
    draw, body = Random(seed), folder / "body.toml"
    size = "--mass", draw.randint(30, 95), "--height", round(draw.uniform(1.3, 1.9), 2)
    parts = draw.choice([(), ("--parts", "typical")])
    assert commands.decmesh("new", *size, *parts, "--out", body).returncode == 0
    bow = draw.uniform(0.2, 0.6)
    (file := folder / "robot.toml").write_text(
        f"""
        extends = "body.toml"
        run = {{ duration_s = 1.5, seed = {seed} }}
        unattended.how = "{draw.choice(["braked", "limp"])}"
        board."*".clock.start_up_ms = {draw.choice([0, 20, 50])}
        board.ankle.initial_deg = {-4 * bow:.1f}
        board.knee.initial_deg = {-8 * bow:.1f}
        board.hip.initial_deg = {33 * bow:.1f}
        """,
        encoding="utf-8",
    )
    return file


def swept_outages(target, subject):
    """Yield the plans of each duration, shortest first, with new start times for each.

    Tick 0 is special, because the board never runs. The other starts are denser during the rise.
    """
    draw, ticks = Random(target.name), 1
    while ticks <= subject.longest_ticks:
        shares = ((part + draw.random()) / (STARTS - 1) for part in range(STARTS - 1))
        starts = dict.fromkeys([0, *(int(share**2 * subject.ticks) for share in shares)])
        yield list(filter(subject.permits, (Plan((Fault(target, t, ticks),)) for t in starts)))
        ticks = max(round(GROWTH * ticks), ticks + 1)


def first_failures_s(test, sweep, joints):
    """Return the shortest unplug of each joint that fails in the sweep, or None."""
    subject = test.subject
    runner = PlanRunner(subject, sweep, test.options.allow, lambda: None)
    assert not runner.run_fault_free().failed

    def first_failure_s(target):
        for plans in swept_outages(target, subject):
            if any(outcome.failed for outcome in runner.run(plans)):
                return seconds(plans[0].faults[0].ticks, subject.tick_s)
        return None

    targets = targets_of("unplug", subject.scenario)
    return {each.name: first_failure_s(each) for each in targets if each.name in joints}


def compared(seed, folder, rows="unplug"):
    """Return the suggested claims of a robot, and the joints whose figure is not safe."""
    folder.mkdir(exist_ok=True)
    source = read_scenario(str(random_robot(seed, folder)))
    test = StressTest(source, StressOptions(rows=(rows,), longest_s=5.0))
    with Journal(study_folder(folder / "out", "")) as journal:
        result = test.run(sweep := Sweep(EVALUATIONS, journal, Pool()), lambda: None)
        passes_s = {row.target: row.passes_at_s or 0.0 for row in result.tolerance}
        fails_s = first_failures_s(test, sweep, passes_s)
    assert passes_s
    print(f"robot {seed}: table {passes_s}, sweep {fails_s}")
    unsafe = [joint for joint, time_s in fails_s.items() if time_s and time_s <= passes_s[joint]]
    return result.suggested_claims, unsafe


def test_a_knee_that_fails_with_one_tick_has_no_figure(tmp_path):
    assert compared(3, tmp_path, "unplug knee") == ({}, [])


@pytest.mark.usefixtures("_forked_workers")
def test_the_figure_is_below_the_sweep_and_its_claim_holds(tmp_path):
    claims, unsafe = compared(1, tmp_path, "unplug knee")
    assert (claims, unsafe) == ({"unplug knee": "15ms"}, [])
    file = tmp_path / "robot.toml"
    file.write_text(f"{file.read_text('utf-8')}\n{table_text(claims)}\n", encoding="utf-8")
    assert decmesh.test(file, out=tmp_path / "test", workers=1)


@pytest.mark.skipif(not ROBOTS, reason="takes minutes; set DECMESH_SWEPT_ROBOTS")
def test_at_most_one_figure_in_ten_reaches_the_first_failure_of_the_sweep(tmp_path):
    unsafe = [joint for seed in range(ROBOTS) for joint in compared(seed, tmp_path / str(seed))[1]]
    assert 10 * len(unsafe) <= JOINTS * ROBOTS


def knee_search(folder, settings, runs=None, pool=None):
    source = read_scenario("paper")._replace(tree=tree_of("paper", settings))
    test = StressTest(source, StressOptions(runs, longest_s=0.2, rows=("unplug knee",)))
    with Journal(study_folder(folder, "")) as journal:
        return test.run(Sweep(EVALUATIONS, journal, pool or Pool()), lambda: None)


def unplug_row(folder, boot_ms, *settings):
    settings = "run.duration_s=0.5", f"board.*.clock.start_up_ms={boot_ms}", *settings
    (row,) = knee_search(folder, settings).tolerance
    return row, settings


@pytest.mark.parametrize("limit", ["runs", "stop"])
def test_a_shortened_search_gives_no_figure_and_no_claim(limit, tmp_path):
    limits = {"runs": 40} if limit == "runs" else {"pool": Pool(runs_max=40)}
    result = knee_search(tmp_path, ["run.duration_s=0.5"], **limits)
    (row,) = result.tolerance
    assert (row.kinds, row.narrowed) == (["sole-exceeded"], True)
    assert (row.passes_at_s, row.passed_runs, row.recovery_ms) == (None, 0, None)
    assert not result.suggested_claims
    assert [cells[1] for cells in unplug_cells(result)] == ["needs more runs"]


def test_a_small_budget_still_reports_that_one_tick_fails(tmp_path):
    result = knee_search(tmp_path, ["run.duration_s=0.5", "board.*.clock.start_up_ms=300"], 10)
    assert [cells[1] for cells in unplug_cells(result)] == ["none"]


@pytest.mark.parametrize(("boot_ms", "is_too_long"), [(5, False), (300, True)])
def test_a_boot_that_alone_is_too_long_is_named(boot_ms, is_too_long, tmp_path):
    row, _ = unplug_row(tmp_path, boot_ms)
    assert row.boot_too_long == is_too_long == (row.passes_at_s is None) == (not row.recovery_ms)


def test_the_recovery_is_the_slowest_that_a_run_gives(tmp_path):
    row, settings = unplug_row(tmp_path, 20, "unattended.how=braked")
    plugs, limit_s = [], 0.9 * row.fails_at_s if row.fails_at_s else 0.2
    for each in (each for each in row.outages if each.duration_s <= limit_s):
        event = f"at_s={each.start_s}, do='unplug', joint='knee', duration_s={each.duration_s}"
        scenario = load("paper", [*settings, "run.duration_s=1", f"event=[{{{event}}}]"])
        plugs += RunAnalysis(simulated(scenario)).plugs
    slowest = max(plugs, key=lambda plug: plug.correct_election_s)
    assert (row.passed_runs, row.recovery_parts_ms) == (len(plugs), slowest.recovery_parts_ms)
    assert row.recovery_ms == pytest.approx(1e3 * slowest.correct_election_s)
    assert row.recovery_parts_ms["boot"] == 20

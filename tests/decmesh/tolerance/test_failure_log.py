"""A claim stays refuted in its folder while a stored fault within it still fails."""

import shutil
import tomllib
from pathlib import Path
from typing import Any

import pytest

import decmesh
from decmesh.scenario.reading import read_scenario, tree_of
from decmesh.tolerance.failure_log import FILE, FailureLog, LoggedFailure
from decmesh.tolerance.finding_folder import FindingFolder
from decmesh.tolerance.plans.claims import parse_claim
from decmesh.tolerance.plans.faults import Plan
from decmesh.tolerance.plans.stored_faults import StoredFault, last_faults, stored_fault
from decmesh.tolerance.plans.subject import Subject
from decmesh.tolerance.searches.claim_spaces import claim_space
from decmesh.tolerance.searches.results import ClaimResult

pytestmark = pytest.mark.usefixtures("_forked_workers")

ROBOT = 'extends = "paper"\n[run]\nduration_s = 1.0\n'
CLAIM = "motor-stuck knee=900ms"
NARROWER = {
    "cut=50ms": "cut=49ms",
    "unplug knee=50ms": "unplug hip=50ms",
    "unplug=permanent": "unplug=1s",
    "sensor=50ms": "cut=50ms",
    "flap=300ms": "flap=100ms",
    "delay=3ms": "delay=2ms",
    "push=20N": "push=19N",
    "motor-weak=50%": "motor-weak=51%",
    "loss=10%": "loss=9%",
    "bursts=7%": "loss=50%",
    "jitter=3ms": "jitter=2ms",
}


def subject_of(*settings: str) -> Subject:
    tree = tree_of("paper", ["run.duration_s=1", "board.*.servo.torque_limit_nm=200", *settings])
    return Subject(read_scenario("paper")._replace(tree=tree), 0.3)


@pytest.mark.quick_cases(0, 3, 6, 9)
@pytest.mark.parametrize(("claim", "narrower"), NARROWER.items())
def test_a_stored_fault_gives_the_same_run_only_within_its_claim(
    claim: str, narrower: str, tmp_path: Path
) -> None:
    subject = subject_of()
    scenario = subject.scenario
    space, other = (claim_space(parse_claim(text), subject) for text in (claim, narrower))
    plans = space.required()
    for plan in plans[:: len(plans) // 10]:
        assert (stored := stored_fault(plan, scenario))
        assert (rebuilt := space.plan_of(stored, scenario))
        assert subject.scenario_of(rebuilt) == subject.scenario_of(plan)
        assert not (space.is_at_limit(plan) and other.plan_of(stored, scenario))
    first = min(plans, key=lambda plan: plan.first_tick or 0)
    finding = tomllib.loads(subject.file_text(first, tmp_path))
    assert stored_fault(first, scenario) in list(last_faults(finding))


@pytest.mark.parametrize("claim", ["cut=50ms", "loss=10%", "delay=3ms"])
def test_a_stored_fault_outlasts_another_seed_and_tick(claim: str) -> None:
    before, after = subject_of(), subject_of("run.seed=77", "run.tick_ms=0.5")
    plan = claim_space(parse_claim(claim), before).required()[0]
    assert (stored := stored_fault(plan, before.scenario))
    assert (rebuilt := claim_space(parse_claim(claim), after).plan_of(stored, after.scenario))
    assert stored_fault(rebuilt, after.scenario) == stored


def test_a_damaged_line_is_reported_and_hides_no_other(tmp_path: Path, capfd) -> None:
    (tmp_path / FILE).write_bytes(b'[]\n\xff\n{"fault":{"ev')
    failure = LoggedFailure(StoredFault(link={"loss": 0.1}, seed=1))
    for _ in range(2):
        FailureLog(tmp_path, []).add(failure)
    assert FailureLog(tmp_path, []).earlier == [failure]
    assert "3 invalid lines (first: line 1)" in capfd.readouterr().err


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig"])
def test_a_log_that_an_editor_saved_loses_no_entry(encoding: str, tmp_path: Path) -> None:
    first, second = (LoggedFailure(StoredFault(), origin) for origin in ("hüfte-", "knie-"))
    FailureLog(tmp_path, []).add(first)
    file = tmp_path / FILE
    file.write_text(file.read_text("utf-8"), encoding, newline="\r\n")
    for failure in (first, second):
        FailureLog(tmp_path, []).add(failure)
    assert FailureLog(tmp_path, []).earlier == [first, second]


def test_a_log_in_another_encoding_is_reported_and_kept(
    tmp_path: Path, capfd: pytest.CaptureFixture[str]
) -> None:
    failure = LoggedFailure(StoredFault(), "knee-")
    (tmp_path / FILE).write_bytes(saved := '{"fault":{}}\r\n'.encode("utf-16"))
    FailureLog(tmp_path, []).add(failure)
    assert "save the file as UTF-8" in capfd.readouterr().err
    assert (tmp_path / FILE).read_bytes().startswith(saved)
    assert FailureLog(tmp_path, []).earlier == [failure]


def test_a_scenario_skips_the_failures_of_the_others_in_its_test(tmp_path: Path) -> None:
    for origin in ("a-", "a-b-", "renamed-"):
        FailureLog(tmp_path, []).add(LoggedFailure(StoredFault(), origin))
    folder = FindingFolder(tmp_path).with_prefix("a-", ["a-", "a-b-"])
    assert [each.origin for each in folder.earlier_failures()] == ["a-", "renamed-"]


@pytest.mark.slow
def test_a_claim_stays_refuted_while_its_fault_fails(tmp_path: Path) -> None:
    file, out = tmp_path / "robot.toml", tmp_path / "out"

    def tested(claim: str = CLAIM, robot: str = ROBOT, **options: Any) -> ClaimResult:
        file.write_text(robot)
        return decmesh.stress(file, tolerate=claim, workers=1, out=out, **options).claims[0]

    first = tested()
    assert first.finding
    assert tested() == first
    (out / FILE).unlink()
    # Two runs leave none for the search.
    assert tested("motor-stuck knee=1ms", runs=2).status == "unconfirmed"
    assert not first.finding.scenario.exists()
    assert tested(runs=2).finding == first.finding
    assert tested(robot=f"{ROBOT}seed = 5\n", runs=2).status == "fails"
    repaired = f"{ROBOT}[board.knee.passive]\nstiffness_nm_rad = 2000\ndamping_nm_s_rad = 100\n"
    resumed = tested(robot=repaired, runs=2, allow="sole-exceeded")
    shutil.rmtree(out)
    assert resumed == tested(robot=repaired, runs=2, allow="sole-exceeded")
    assert resumed.runs_to_confirm
    assert resumed.finding is None


def test_a_finding_allows_the_warnings_of_scenario_and_search(tmp_path: Path) -> None:
    text = subject_of('allow=["late-fault"]').file_text(Plan(), tmp_path, allow={"sole-exceeded"})
    assert tomllib.loads(text)["allow"] == ["late-fault", "sole-exceeded"]

"""Every verdict names the lack of a single leader, and keeps its status."""

import pytest

import decmesh
from decmesh.live.finished_runs import outcome_view
from decmesh.metrics.network.leaderless import Leaderless
from decmesh.recording.trajectory import simulated
from decmesh.tolerance.views.claim_text import claim_result, claims_meaning
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.follow_up_policy import FollowUpPolicy
from decmesh.verdict.records.judgement import Reason
from decmesh.verdict.records.kinds import Category
from decmesh.verdict.rules.leaderless_text import GAP_LIMIT, OVERLAP_LIMIT, leaderless_notes
from decmesh.verdict.rules.verdict_text import verdict_text
from tests import commands

pytestmark = pytest.mark.usefixtures("_forked_workers")

BRAKED = 'extends = "paper"\nrun.duration_s = 2\nunattended.how = "braked"\n'
DEAF_HIP = """election.protocol = "quorum"
event = [{ at_s = 1.55, do = "cut", link = "knee-hip", one_way = true }]
"""
NO_LEADER = "no leader from 1.6 s on"
ALLOWED = 'allow = ["failed-elections"]\n'


def robot_file(folder, text):
    path = folder / "robot.toml"
    path.write_text(BRAKED + text)
    return path


def checked(folder, text):
    return decmesh.test(robot_file(folder, text), out=folder / "test", workers=1)


def verdict_of(name, keys):
    run = simulated(decmesh.Robot(decmesh.Scenario(name, keys)).scenario)
    return outcome_view(RunAnalysis(run, follow_up=FollowUpPolicy.TEST)).verdict


@pytest.mark.quick_cases(0)
@pytest.mark.parametrize("allow", [[], ["--allow", "failed-elections"]])
def test_run_and_explain_name_the_stretch_of_the_follow_up(tmp_path, allow):
    file, out = robot_file(tmp_path, DEAF_HIP), tmp_path / "run"
    for arguments in (["run", file, "--twin", "--out", out, *allow], ["explain", out]):
        result = commands.decmesh(*arguments)
        assert result.returncode == 0
        assert (NO_LEADER in " ".join(result.stdout.split())) == (not allow)
        assert (GAP_LIMIT in result.stderr) == (not allow)


@pytest.mark.slow
@pytest.mark.parametrize("allow", ["", ALLOWED])
def test_the_run_line_of_a_test_names_it(tmp_path, allow):
    result = checked(tmp_path, DEAF_HIP + allow)
    assert result.passed
    assert (NO_LEADER in result.checks[0].line) == (not allow)
    assert (GAP_LIMIT in " ".join(result.notes)) == (not allow)
    shown = commands.decmesh("test", tmp_path / "robot.toml", "--out", tmp_path / "shown").stdout
    (line,) = (line for line in shown.splitlines() if line.startswith("PASS  "))
    assert (NO_LEADER in line) == (not allow)


@pytest.mark.quick_cases(1)
@pytest.mark.parametrize("allow", [(), "failed-elections"])
def test_a_claim_counts_its_runs(tmp_path, allow):
    file = robot_file(tmp_path, 'run.tick_ms = 5\nboard."*".initial_deg = 0.5\n')
    options = {"runs": 3, "allow": allow, "out": tmp_path / "stress", "workers": 1}
    result = decmesh.stress(file, tolerate="cut knee-hip=permanent", **options)
    (claim,) = result.claims
    assert (0 < claim.leaderless <= claim.runs) == (not allow)
    line = claim_result(claim._replace(status="holds"))  # A confirmation takes many more runs.
    assert ("without a single leader" in line) == (not allow)
    held = result._replace(claims=[claim._replace(status="holds")])
    assert (GAP_LIMIT in claims_meaning(held, [])[-1]) == (not allow)
    assert GAP_LIMIT not in claims_meaning(held, ["leader_max_ms <= 60000"])[-1]


@pytest.mark.parametrize(
    ("side", "requirement", "is_advised"),
    [
        (None, "leader_max_ms <= 3000", False),
        (None, "leader_p50_ms <= 3000", True),
        (None, "leaderless_ms <= 9000", False),
        (None, "overlap_ms == 0", True),
        ("left", "left_leaderless_ms < 500", False),
        ("left", "leader_max_ms < 500", False),
        ("left", "left_leader_max_ms < 500", False),
        ("left", "right_leader_max_ms < 500", True),
    ],
)
def test_the_note_suggests_no_requirement_that_is_set(side, requirement, is_advised):
    (note,) = leaderless_notes([Leaderless(1.6, 6.0, "none", side)], [requirement], "pass")
    assert "from 1.6 s to 6 s" in note
    assert (GAP_LIMIT in note) == is_advised


@pytest.mark.slow
@pytest.mark.parametrize(
    ("events", "limit"),
    [(DEAF_HIP, GAP_LIMIT), ('event = [{ at_s = 1.55, do = "cut", link = "all" }]', OVERLAP_LIMIT)],
)
def test_the_suggested_limit_fails_the_robot(tmp_path, events, limit):
    (note,) = (note for note in checked(tmp_path, events).notes if "the robot had" in note)
    assert f'require "{limit}" to' in note
    assert not checked(tmp_path, f'require = ["{limit}"]\n{events}').passed


@pytest.mark.slow
def test_a_failed_run_gets_no_advice_on_how_to_fail(tmp_path):
    file, out = robot_file(tmp_path, f'require = ["fell == 1"]\n{DEAF_HIP}'), tmp_path / "run"
    for arguments in (["run", file, "--twin", "--report"], ["test", file]):
        result = commands.decmesh(*arguments, "--out", out / arguments[0])
        printed = result.stdout + result.stderr
        assert "the robot had no leader from 1.6 s to" in printed
        assert GAP_LIMIT not in printed
    assert "to make that a failure" not in (out / "run" / "report.html").read_text()


@pytest.mark.slow
def test_a_result_names_it(tmp_path):
    assert NO_LEADER in repr(decmesh.run(robot_file(tmp_path, DEAF_HIP)))


def test_a_stretch_that_ends_in_the_follow_up_has_its_end():
    cut = {"at_s": 0.55, "do": "cut", "link": "knee-hip", "duration_s": 5}
    verdict = verdict_of("paper", {"run.duration_s": 5, "event": [cut]})
    assert verdict == "PASS: the robot stood, but had several leaders from 0.6 s to 5.602 s"


@pytest.mark.slow
def test_the_leg_is_named():
    links = "left_ankle-left_knee", "left_knee-left_hip"
    cuts = [{"at_s": 0.05, "do": "cut", "link": link} for link in links]
    keys = {"run.duration_s": 4.2, "election.protocol": "quorum", "event": cuts}
    scenario = decmesh.Scenario("biped", keys)
    verdict = outcome_view(RunAnalysis(simulated(decmesh.Robot(scenario).scenario))).verdict
    assert "no leader in the left leg from 0.1 s on" in verdict
    assert "right leg" not in verdict


def test_other_statuses_name_it_too():
    reason, stretch = Reason(Category.UNDECIDED, "open"), Leaderless(1.6, 6.0, "varying")
    text = verdict_text([reason], leaderless=[stretch])
    assert text == "INCONCLUSIVE: open; the robot had no single leader from 1.6 s on"


@pytest.mark.quick_cases(2)
@pytest.mark.parametrize(
    ("events", "is_lost"),
    [
        ("", False),
        ('{at_s=1.01, do="unplug", joint="ankle", duration_s=0.2}', False),
        (  # The other side's leader remains, so this fail-over takes no time.
            (
                '{at_s=0.85, do="cut", link="knee-hip", duration_s=0.5},'
                '{at_s=1.01, do="unplug", joint="hip", duration_s=0.2}'
            ),
            True,
        ),
    ],
)
def test_a_failover_of_zero_is_explained_if_no_leader_was_lost(tmp_path, events, is_lost):
    check = checked(tmp_path, f'require = ["failover_ms <= 10"]\nevent = [{events}]\n').checks[1]
    assert (check.status, check.value) == ("pass", 0)
    assert ("no leader was lost" in check.message) != is_lost

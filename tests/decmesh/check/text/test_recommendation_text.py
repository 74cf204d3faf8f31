"""The answer of `check` on the rounds: its place, and the effect of pasting it."""

import csv
import json
import shlex

import pytest

from decmesh.check.text.recommendation_text import NO_ROUNDS, ONLY_ELECTIONS, RESOLVED
from decmesh.check.text.redundancy_text import SPARE_LOSS_NOTE
from tests.commands import decmesh
from tests.decmesh.check.headline import expected_code
from tests.decmesh.studies.without_figures import without_figures

pytestmark = pytest.mark.slow

LOSSY, BUS = "paper link.loss=0.15", "bus.kind=can-fd run.link_frame=compact"
QUORUM, GOSSIP = "election.protocol=quorum", "election.timer=gossip"
BURSTS = "paper link.burst_start=0.005 link.burst_end=0.05"


def check(words, *options):
    name, *settings = words.split()
    done = decmesh("check", name, *(f"--set={each}" for each in settings), *options)
    assert done.returncode == expected_code(done.stdout), done.stderr
    return [line for line in done.stdout.splitlines() if not line.startswith("importing")]


def report(words, *options):
    return json.loads("".join(check(words, "--json", *options)))


def test_the_recommendation_comes_first_and_other_rounds_name_their_purpose():
    _, answer, cost, warning, *others = check(f"{LOSSY} link.delay_ms=1", "--verbose")
    assert answer == (
        "recommended: 8 rounds, so that at most 1 in 1,000 elections fails;"
        " use --set election.rounds=8"
    )
    assert cost == (
        "  cost: 8 ms per decision, and up to about 0.1 % of the time with several leaders"
    )
    assert warning.endswith("4 rounds suffice without loss; the recommendation above covers this")
    assert [line for line in others if "election.rounds=" in line] == others[-2:-1]
    assert others[-1] == SPARE_LOSS_NOTE


def test_a_warning_in_json_keeps_its_own_fix():
    assert report(f"{LOSSY} link.delay_ms=1")["warnings"][0].endswith("--set election.rounds=4")


@pytest.mark.parametrize("rounds", [6, 12])
def test_sufficient_rounds_are_kept(rounds):
    answer = check(f"{LOSSY} election.rounds={rounds}")[1]
    assert answer.startswith(f"recommended: {rounds} rounds")
    assert answer.endswith("; the current election settings suffice")


@pytest.mark.parametrize(
    ("words", "kept"),
    [
        ("board.knee.servo.kd_nm_s_rad=60", "election.rounds=12"),
        ("election.protocol=event-triggered", "election.rounds=12"),
        (
            "election.protocol=event-triggered election.params.repeats=9",
            "election.params.repeats=9",
        ),
    ],
)
def test_no_advice_removes_a_reserve(words, kept):
    loop = report(f"paper link.loss=0.001 election.rounds=12 {words}")["loop"]
    assert kept in loop["agreement"]["recommended"]["overrides"]


def test_rounds_are_not_offered_as_the_remedy_of_an_instability():
    short_foot = "board.ankle.foot={ahead_m=0.2,behind_m=0.01}"
    lines = check(f"{LOSSY} board.knee.servo.kd_nm_s_rad=60 {short_foot}")
    assert lines[1].endswith("; use --set election.rounds=6")
    assert ONLY_ELECTIONS in lines


def test_lossless_links_get_no_answer():
    assert not any("recommended" in line for line in check("paper"))


@pytest.mark.parametrize(
    "words",
    [
        f"{LOSSY} election.period_s=0.004",
        f"{LOSSY} {QUORUM} {GOSSIP} board.hip.clock.skew_ppm=50 election.period_s=0.03",
        f"{LOSSY} {BUS} bus.every_ticks=3 election.protocol=event-triggered",
        f"{LOSSY} election.timer=free board.hip.clock.offset_ms=2",
        f"{LOSSY} body.legs=2 {QUORUM}",
        f"{BURSTS} failsafe.mode=basic {QUORUM}",
        f"chain body.modules=5 link.loss=0.15 {BUS} bus.every_ticks=2 election.rounds=5",
        f"chain body.modules=12 link.loss=0.01 {QUORUM} {GOSSIP}",
        f"ring link.loss=0.15 {GOSSIP}",
        f"add-module link.loss=0.15 {QUORUM} election.rounds=6",
    ],
)
def test_the_pasted_options_reach_the_goal_without_a_new_warning(words):
    if "body.legs" in words:
        pytest.importorskip("mujoco")
    before = report(words)
    after = report(words, *shlex.split(check(words)[1].partition("; use ")[2]))
    old, new = (each["loop"]["agreement"] for each in (before, after))
    assert set(after["warnings"]) <= set(before["warnings"])
    assert new["under_loss"]["worst"]["rate"] <= 1e-3
    assert new["recommended"]["rounds"] == old["recommended"]["rounds"]


def test_the_recommendation_includes_the_remedy_of_an_overloaded_bus():
    words = f"{LOSSY} bus.kind=can"
    _, answer, *_, advice = check(words)
    assert advice == f"verified to be valid and stable: {answer.partition('; use ')[2]}"
    after = report(words, *shlex.split(answer.partition("; use ")[2]))
    assert after["bus"]["load"] < 1
    assert after["loop"]["agreement"]["under_loss"]["worst"]["rate"] <= 1e-3


@pytest.mark.parametrize(
    ("words", "cause"),
    [
        (f"{BURSTS} failsafe.mode=fail-operational", "outages isolate a board"),
        (f"{LOSSY} election.incomplete=keep-last", "--set election.incomplete=each-side"),
    ],
)
def test_one_line_names_the_cause_if_no_rounds_help(words, cause):
    _, answer, *others = check(words, "--verbose")
    assert answer.startswith(NO_ROUNDS)
    assert cause in answer
    assert not any("for 1 in" in line for line in others)


def test_a_resolved_scenario_is_referred_to_its_source(tmp_path):
    (path := tmp_path / "robot.json").write_text("\n".join(check(LOSSY, "--resolved")))
    _, answer, _, note, *_ = check(str(path))
    assert answer.endswith("--set election.rounds=6")
    assert note == RESOLVED


@pytest.mark.parametrize(
    ("words", "cause"),
    [
        ("wireless", "wireless elections"),
        ("hysteresis link.loss=0.1", "a custom election rule"),
        (f"{LOSSY} run.mode=realtime election.rounds=3", "a realtime robot"),
        (f"{LOSSY} election.protocol=event-triggered election.params.threshold_rad=0.01", "_rad"),
        ("paper election.timer=free board.hip.clock.skew_ppm=50", "free timers that drift apart"),
        ("wireless election.period_s=0.003 election.rounds=2", "wireless elections"),
    ],
)
@pytest.mark.usefixtures("_in_empty_folder")
def test_the_study_runs_where_no_rounds_can_be_recommended(words, cause, tmp_path):
    _, answer, command, *_ = check(f"{words} run.duration_s=0.5")
    assert f"{cause}; measure them" in answer
    program, *arguments = shlex.split(command)
    assert program == "decmesh"
    arguments[arguments.index("--seeds") + 1] = "1"
    done = without_figures(*arguments, "--no-follow-up", "--workers=1", "--out", tmp_path / "study")
    assert done.exit_code == 0, done.stderr
    rows = list(csv.DictReader((tmp_path / "study/runs.csv").read_text().splitlines()))
    assert len({row["election.rounds"] for row in rows}) > 1
    assert all(row["failed_elections"] for row in rows)


def test_the_study_includes_the_rounds_of_the_robot():
    assert "election.rounds=2,4,6,7,10 " in check("hysteresis link.loss=0.1 election.rounds=7")[2]

"""The measure `failed_elections` is the printed count, and no limit on it passes by omission."""

import csv
import re

import pytest

import decmesh
from decmesh.scenario.requirements import parse_requirement
from decmesh.text.consensus_rows import consensus_rows

pytestmark = pytest.mark.usefixtures("_in_empty_folder", "_forked_workers")
GATED = {"run.duration_s": 1, "require": ["failed_elections == 0"]}
OUTAGE = {"event": [{"at_s": 0.35, "do": "unplug", "joint": "j1", "duration_s": 0.3}]}


def run(name, settings):
    return decmesh.run(name, set=GATED | settings, follow_up=False)


def test_agreed_elections_without_a_winner_count_in_every_output():
    result = run("chain", OUTAGE | {"body.modules": 4})
    assert (result.measures["agreed"], result.measures["failed_elections"]) == (1, 3)
    assert any(each.message.startswith("3 of 10 ") for each in result.verdicts)
    assert result.status == "fail"


@pytest.mark.parametrize("loss", [0, 0.7])
def test_the_consensus_row_and_the_warning_add_up(loss):
    lossy = {"link": [{"link": "j3-j4", "loss": loss}], "election.rounds": 4, "run.duration_s": 3}
    result = run("chain", OUTAGE | lossy | {"body.modules": 4})
    no_winner = result.epochs.enabled_boards == 0
    assert (no_winner & result.epochs.agreed()).any()
    _, text = next(consensus_rows(result.summary["consensus"], result._motion, verbose=False))
    (warning,) = (each.message for each in result.verdicts if each.kind == "failed-elections")
    failed, total, *ways = map(int, re.findall(r"\d+", warning.partition(";")[0]))
    assert f" {no_winner.sum()} with no winner" in warning
    assert sum(ways) == failed == result.measures["failed_elections"]
    assert text.startswith(f"{total - failed} of {total} elections succeeded")


@pytest.mark.parametrize("limit", ["1%", "100%", "0.01", "2.5"])
@pytest.mark.parametrize("side", ["", "left_"])
def test_a_share_is_rejected(side, limit):
    with pytest.raises(ValueError, match="whole number"):
        parse_requirement(f"{side}failed_elections <= {limit}")


@pytest.mark.parametrize(
    ("name", "settings", "value", "status"),
    [
        ("paper", {}, 0, "pass"),
        ("paper", {"run.duration_s": 0.002}, None, "fail"),
        ("paper", {"election.enabled": False}, None, "fail"),
        ("chain", OUTAGE | {"body.modules": 1}, 0, "inconclusive"),
    ],
)
def test_elections_that_were_not_held_do_not_pass(name, settings, value, status):
    (result,) = run(name, settings).summary["requirements"]
    assert (result["value"], result["status"]) == (value, status)


@pytest.mark.slow
def test_two_legs_have_their_sum():
    measures = run("biped", {"event": [], "link.loss": 0.4}).measures
    left, right = measures["left_failed_elections"], measures["right_failed_elections"]
    assert measures["failed_elections"] == left + right > max(left, right)


@pytest.mark.slow
@pytest.mark.parametrize(
    "fault", [{"tolerate.loss": "10%"}, {"event": [{"at_s": 0.95, "do": "loss", "loss": 0.2}]}]
)
def test_the_limit_holds_in_a_claim_and_after_a_late_fault(fault):
    checks = decmesh.test("paper", set=GATED | fault, workers=1).checks
    assert any(each.status == "fail" and "failed_elections" in each.message for each in checks)


@pytest.mark.slow
def test_a_study_has_its_column(tmp_path):
    decmesh.study("paper", {"link.loss": [0, 0.4]}, set={"run.duration_s": 1}, workers=1, out="out")
    rows = list(csv.DictReader((tmp_path / "out/runs.csv").read_text().splitlines()))
    assert [row["failed_elections"] for row in rows] == ["0", "8"]

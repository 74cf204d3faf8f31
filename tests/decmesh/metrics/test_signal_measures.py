"""The measures of signals in requirements, claims and studies."""

import re

import pytest

import decmesh
from decmesh.evaluation.totals import longer_requirements
from tests.decmesh.recording.test_signal_columns import RULE, UNPLUG, settings

pytestmark = pytest.mark.slow
SCRIPT = "5,x,2;6,x,-3;7,x,1;5,bad,0;6,bad,nan;7,bad,0"


@pytest.fixture(scope="module")
def result():
    return decmesh.run("paper", set=settings(script=SCRIPT) | {"event": [UNPLUG]})


def test_the_measures_skip_gaps(result):
    assert [result.measures[f"hip.x.{each}"] for each in ("max", "min", "last")] == [2, -3, 1]


@pytest.mark.parametrize("text", ["max <= 1", "min >= -1", "last == 0", "max != 5"])
def test_one_non_finite_value_violates_every_requirement(result, text):
    with pytest.raises(AssertionError, match=r"hip\.bad is nan at 0\.006 s"):
        result.require(f"hip.bad.{text}")


def test_a_signal_that_was_never_recorded_lists_the_others(result):
    with pytest.raises(AssertionError, match=r"hip\.y was never recorded.*hip\.x, hip\.bad"):
        result.require("hip.y.max <= 1")


@pytest.mark.parametrize("name", ["knee.x.max", "hop.x.max", "hip.x", "hip.x.mean", "hip.a.b.max"])
def test_a_name_that_no_run_can_have_is_rejected(result, name):
    with pytest.raises(ValueError, match="unknown measure"):
        result.require(f"{name} <= 1")


def test_the_side_of_a_joint_does_not_select_a_leg():
    pytest.importorskip("mujoco")
    keys = RULE | {"run.duration_s": 0.2, "event": []}
    measures = decmesh.run("biped", set=keys).measures
    assert (measures["left_hip.board.max"], measures["right_hip.board.max"]) == (2, 5)


def test_a_longer_run_keeps_the_limits_on_extremes_only():
    texts = ["hip.x.max <= 1", "hip.x.min >= 0", "hip.x.last >= 1"]
    assert longer_requirements(texts, {}) == texts[:2]


@pytest.mark.usefixtures("_forked_workers")
def test_a_study_has_only_the_requested_columns_even_from_its_journal(tmp_path):
    def columns(*measures):
        keys = settings(0.1, script=SCRIPT)
        table = decmesh.study(
            "paper", set=keys, vary={"run.seed": [1]}, measure=measures, out=tmp_path, workers=1
        )
        return {name: value for name, value in table[0].items() if name.startswith("hip.")}

    assert columns("hip.x.max") == {"hip.x.max": 2}
    assert columns("hip.x.min", "hip.y.max") == {"hip.x.min": -3, "hip.y.max": None}
    assert columns("energy_j") == {}


@pytest.mark.usefixtures("_forked_workers")
def test_an_election_without_a_body_records_nothing():
    rule = RULE["election.protocol"]
    table = decmesh.measure_consensus(graph="line", boards=3, loss=0, epochs=3, protocol=rule)
    assert [row["wrong_winner"] for row in table] == [0]


@pytest.mark.usefixtures("_forked_workers")
def test_a_study_gives_each_reason_for_a_missing_value(caplog):
    vary = {"board.hip.params.script": ["5,x,nan", "5,y,1"]}
    decmesh.study("paper", set=settings(0.1), vary=vary, measure="hip.x.max", workers=1)
    assert "1 of 2 runs: hip.x is nan" in caplog.text
    assert "1 of 2 runs: hip.x was never recorded" in caplog.text


def test_an_invalid_name_in_the_follow_up_is_reported_before_the_fall():
    keys = settings(script="900,a b,1") | {"event": [UNPLUG]}
    (reason,) = decmesh.run("paper", set=keys, follow_up=True).summary["reasons"]
    assert re.match(r"hip failed.* ValueError.*'a b'.*signal_laws.py:.*fell", reason["message"])

"""A script's verdict is that of its run, whatever the script changes afterwards."""

import importlib
import math
import sys
from pathlib import Path

import numpy as np
import pytest

import decmesh
from decmesh.verdict.repeats import repeater
from decmesh.verdict.rules.verdict_text import ONLY_THE_RUN

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("_in_empty_folder")]
SHORT = {"run.duration_s": 1, "run.tick_ms": 5}
LATER = {"scale": 1.0}
NAMED_LAW = """
import later_knobs


class Law:
    def __init__(self, config):
        pass

    def torque_nm(self, seen):
        load, scale = seen.body.supported, later_knobs.SCALE if seen.tick > 300 else 1.0
        gravity_nm = load.mass_kg * 9.81 * load.x_m
        return -scale * (gravity_nm + 60 * seen.error_rad + 20 * seen.rate_rad_s)
"""


class Law:
    """Its scale first acts after the end of the run, so no comparison of the motion shows it."""

    SCALE = 1.0

    def __init__(self, config):
        pass

    def torque_nm(self, seen):
        later = self.SCALE * LATER["scale"] * getattr(np, "LATER", 1) * getattr(math, "LATER", 1)
        load, scale = seen.body.supported, later if seen.tick > 300 else 1.0
        gravity_nm = load.mass_kg * 9.81 * load.x_m
        return -scale * (gravity_nm + 60 * seen.error_rad + 20 * seen.rate_rad_s)


CUSTOM = SHORT | {"board.hip.controller": Law}
NAMED = SHORT | {"board.hip.controller": "later_law:Law"}


@pytest.fixture
def follow_ups(monkeypatch):
    """One entry for each simulated follow-up."""
    calls, simulate = [], repeater.simulate_follow_up

    def counted(*arguments, **options):
        calls.append(None)
        return simulate(*arguments, **options)

    monkeypatch.setattr(repeater, "simulate_follow_up", counted)
    return calls


@pytest.fixture
def knobs(monkeypatch):
    """The file of a named law's scale, which is 0."""
    Path("later_law.py").write_text(NAMED_LAW)
    (file := Path("later_knobs.py")).write_text("SCALE = 0.0\n")
    monkeypatch.syspath_prepend(Path.cwd())
    yield file
    sys.modules.pop("later_knobs", None)


def test_only_the_verdict_simulates_a_follow_up_of_built_in_boards_and_only_once(follow_ups):
    result = decmesh.run("paper", set=SHORT)
    _ = result.ticks, result.epochs, result.latency, result.time_to_leader, result.indices
    _ = result.events, result.fell, result.ending, dict(result.measures), result.figure()
    assert not follow_ups
    assert result
    result.require("fell == 0")
    assert result.summary["status"] == decmesh.load(result.save("run")).status == "pass"
    assert ONLY_THE_RUN not in repr(result)
    assert len(follow_ups) == 1


def test_custom_code_is_followed_up_at_once_and_only_once(follow_ups):
    robot = decmesh.Robot("paper", set=CUSTOM)
    robot.step(200)
    result = robot.result()
    assert len(follow_ups) == 1
    assert (result.status, len(follow_ups)) == ("pass", 1)


def test_without_a_follow_up_the_result_says_so(follow_ups, monkeypatch):
    monkeypatch.setattr(Law, "SCALE", 0.0)
    result = decmesh.run("paper", set=CUSTOM, follow_up=False)
    assert result
    assert ONLY_THE_RUN in repr(result)
    assert not follow_ups
    assert not decmesh.run("paper", set=CUSTOM)


@pytest.mark.parametrize(
    "change",
    [
        lambda patch: patch.setattr(Law, "SCALE", 0.0),
        lambda patch: patch.setitem(LATER, "scale", 0.0),
        lambda patch: patch.setattr(np, "LATER", 0.0, raising=False),
        lambda patch: patch.setattr(math, "LATER", 0.0, raising=False),
    ],
    ids=["class", "global", "library", "standard library"],
)
def test_a_later_change_does_not_fail_a_healthy_run(monkeypatch, change):
    result = decmesh.run("paper", set=CUSTOM)
    change(monkeypatch)
    assert result.status == "pass"
    assert ONLY_THE_RUN not in repr(result)


@pytest.mark.parametrize("follow_up", [None, True])
def test_a_later_change_of_a_class_hides_no_failure(monkeypatch, follow_up):
    with monkeypatch.context() as patch:
        patch.setattr(Law, "SCALE", 0.0)
        result = decmesh.run("paper", set=CUSTOM, follow_up=follow_up)
    assert result.status == "fail"


def test_a_named_class_is_followed_up_with_the_assignments_of_its_run(knobs):
    module = importlib.import_module(knobs.stem)
    results = []
    for module.SCALE in (1.0, 0.0, 1.0):
        results.append(decmesh.run("paper", set=NAMED))
    assert [result.status for result in results] == ["pass", "fail", "pass"]


def test_a_later_edit_of_a_module_hides_no_failure(knobs):
    result = decmesh.run("paper", set=NAMED)
    knobs.write_text("SCALE = 1.00\n")
    assert result.status == "fail"


def test_a_later_change_of_a_data_file_hides_no_failure():
    law = NAMED_LAW.replace("pass", "self.scale = float(Path('scale.txt').read_text())")
    law = law.replace("import later_knobs", "from pathlib import Path")
    Path("later_law.py").write_text(law.replace("later_knobs.SCALE", "self.scale"))
    results = []
    for scale in "01":
        Path("scale.txt").write_text(scale)
        results.append(decmesh.run("paper", set=NAMED))
    assert [result.status for result in results] == ["fail", "pass"]


def test_only_a_pass_is_true():
    late = SHORT | {"event": [{"at_s": 0.95, "do": "unplug", "joint": "knee"}]}
    results = [decmesh.run("paper", set=late, follow_up=follows) for follows in (None, False)]
    assert [(each.status, bool(each)) for each in results] == [
        ("fail", False),
        ("inconclusive", False),
    ]


def test_the_allow_of_the_scenario_applies():
    keys = SHORT | {"event": [{"at_s": 0.95, "do": "loss", "loss": 0.1, "duration_s": 0.02}]}
    assert not decmesh.run("paper", set=keys, follow_up=False)
    assert decmesh.run("paper", set=keys | {"allow": ["late-fault"]}, follow_up=False)


@pytest.mark.parametrize(("follow_up", "status"), [(True, "fail"), (False, "inconclusive")])
def test_a_study_can_omit_the_follow_up(follow_up, status):
    keys = SHORT | {"event": [{"at_s": 0.95, "do": "unplug", "joint": "knee"}]}
    table = decmesh.study("paper", {"link.loss": [0]}, set=keys, follow_up=follow_up, workers=1)
    assert table.column("status") == [status]


def test_a_stress_test_with_an_unconfirmed_claim_is_false():
    result = decmesh.stress("paper", set=SHORT, tolerate="loss=5%", runs=3, workers=1)
    assert [claim.status for claim in result.claims] == ["unconfirmed"]
    assert not result

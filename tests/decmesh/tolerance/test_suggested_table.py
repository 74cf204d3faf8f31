"""The `[tolerate]` table that a stress test suggests."""

import json
import tomllib
from html import unescape
from random import Random

import pytest

import decmesh
from decmesh.scenario.reading import read_scenario, tree_of
from decmesh.scenario.specification import claims_in
from decmesh.tolerance.plans.claims import parse_claim
from decmesh.tolerance.plans.faults import further_targets, outage_targets
from decmesh.tolerance.plans.subject import Subject
from decmesh.tolerance.searches.claim_spaces import claim_space
from decmesh.tolerance.searches.results import Outage
from decmesh.tolerance.suggested_claims import RUNS_MIN, omitted_rows, suggested_claims
from decmesh.tolerance.views.page import stress_page
from decmesh.tolerance.views.text import stress_output
from tests import commands
from tests.decmesh.emulation import needs_mujoco
from tests.decmesh.tolerance.examples import TABLE, loss, passing_row, result

ALL_PASS = dict.fromkeys(("cut", "cut-all", "flap", "sensor", "motor"), "500ms") | {"unplug": "1s"}


def subject_of(*settings, name="paper"):
    return Subject(read_scenario(name)._replace(tree=tree_of(name, settings)), 1.0)


@pytest.fixture(scope="module")
def paper():
    return subject_of()


def table(subject, failures=None):
    """Return all rows by name. Outages of 1 s pass, except from the durations in `failures`."""
    rows = {}
    for target in outage_targets(subject.scenario) + further_targets(subject.scenario, 1000):
        name = f"{target.kind} {target.name}"
        rows[name] = passing_row(target.kind, target.name, RUNS_MIN)._replace(
            fails_at_s=(fails_at_s := (failures or {}).get(name)),
            passes_at_s=(int(900 * fails_at_s) / 1e3 or None) if fails_at_s else 1.0,
            outages=[Outage(0.0, 1.0, False, each) for each in target.sensor_faults or [None]],
            holder=any(board in subject.scenario.holders for board in target.boards),
        )
    return rows


def suggested(subject, rows, *kinds):
    selected = [row for row in rows.values() if not kinds or row.fault in kinds]
    return suggested_claims(result(tolerance=selected), subject)


def test_parts_with_equal_limits_share_a_claim_and_none_is_permanent(paper):
    assert suggested(paper, table(paper)) == ALL_PASS


def test_a_claim_has_the_limit_of_its_weakest_row(paper):
    failures = {"one-way hip-knee": 0.045, "motor-stuck hip": 0.2, "sensor hip.imu": 0.004}
    failures |= {"unplug knee": 0.024, "unplug hip": 0.039, "unplug ankle": 0.588}
    assert suggested(paper, table(paper, failures)) == ALL_PASS | {
        "cut": "20ms",
        "cut ankle-knee": "500ms",
        "unplug": "21ms",
        "unplug hip": "35ms",
        "unplug ankle": "529ms",
        "motor": "100ms",
        "motor ankle": "500ms",
        "motor knee": "500ms",
        "sensor": "2ms",
        "sensor *.encoder": "500ms",
        "sensor *.gyroscope": "500ms",
    }


@pytest.mark.parametrize(
    "change",
    [
        {"runs": RUNS_MIN - 1},
        {"coverage": 0.99},
        {"fails_at_s": 0.001, "passes_at_s": None},
    ],
)
def test_a_row_without_evidence_excludes_the_claims_that_cover_it(paper, change):
    rows = table(paper)
    rows["unplug knee"] = rows["unplug knee"]._replace(**change)
    assert suggested(paper, rows, "unplug") == {"unplug ankle": "1s", "unplug hip": "1s"}


def test_a_row_without_a_passed_outage_gets_no_claim(paper):
    row = table(paper)["cut-all all"]._replace(fails_at_s=1.0, outages=[Outage(0.0, 1.0, True)])
    assert suggested(paper, {"": row}) == {}


def test_a_claim_needs_all_its_rows_and_fault_types(paper):
    rows = table(paper)
    assert suggested(paper, rows, "cut") == {}
    assert suggested(paper, rows, "one-way", "motor-off").keys() == {"one-way", "motor-off"}
    imu = rows["sensor hip.imu"]
    assert suggested(paper, {"": imu}) == {"sensor hip.imu": "500ms"}
    assert suggested(paper, {"": imu._replace(outages=imu.outages[1:])}) == {}


@pytest.mark.parametrize(
    ("name", "change", "reason"),
    [
        ("cut knee-hip", {}, "one-way rows"),
        ("unplug knee", {"runs": RUNS_MIN - 1}, "more runs"),
        ("sensor hip.imu", {"fails_at_s": 0.001, "narrowed": False}, "no long enough outage"),
        ("unplug knee", {"passes_at_s": None}, "more runs"),
        ("unplug knee", {"fails_at_s": 0.001, "passes_at_s": None, "runs": 7}, "a single tick"),
        ("unplug knee", {"rested": 1, "holder": True}, "at rest"),
    ],
)
def test_an_omitted_row_is_named_with_its_reason(paper, name, change, reason):
    rows = table(paper)
    stress = result(tolerance=[rows["unplug hip"], rows[name]._replace(**change)])
    claims = suggested_claims(stress, paper)
    (line,) = lines = omitted_rows(stress, paper, claims)
    assert line.startswith(f"No claim for {name}: ")
    assert reason in line
    stress = result(suggested_claims=claims, omitted_claims=lines)
    assert line in stress_output(stress)
    assert line in unescape(stress_page(stress).html())


def test_a_complete_table_omits_nothing(paper):
    stress = result(tolerance=list(table(paper).values()), loss=loss(0.9))
    assert omitted_rows(stress, paper, suggested_claims(stress, paper)) == []


def test_rest_in_one_row_excludes_all(paper):
    rows = table(paper)
    rows["unplug knee"] = rows["unplug knee"]._replace(rested=1)
    assert suggested(paper, rows) == {}


def test_no_limit_is_shorter_than_a_tick_or_a_flap():
    subject = subject_of("run.tick_ms=5")
    rows = table(subject, {"cut-all all": 0.005, "flap knee-hip": 0.05})
    assert suggested(subject, rows, "cut-all", "flap") == {"flap ankle-knee": "500ms"}


def test_loss_needs_a_confirmed_rate(paper):
    stress = result(loss=loss(0.9), bursts=loss(0.05))
    assert suggested_claims(stress, paper) == {"loss": "40%", "bursts": "2%"}
    stress = result(loss=loss(None), bursts=loss(0.9)._replace(rested=1))
    assert suggested_claims(stress, paper) == {}


@needs_mujoco
@pytest.mark.slow
def test_both_legs_share_a_claim_and_resting_holders_get_none():
    subject = subject_of(name="biped")
    rows = table(subject, {"unplug left_knee": 0.05, "unplug right_knee": 0.06})
    rows["unplug left_hip_roll"] = rows["unplug left_hip_roll"]._replace(rested=3)
    assert suggested(subject, rows, "unplug") == {
        "unplug left_knee": "45ms", "unplug right_knee": "54ms",
        "unplug *_ankle": "1s", "unplug *_hip": "1s",
    }  # fmt: skip


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(5))
def test_no_claim_exceeds_a_row_even_if_joints_are_named_like_faults(seed):
    names = Random(seed).sample(["all", "cut", "unplug", "imu", "left_1", "right_1", "true"], 3)
    subject = subject_of(*(f'board.{index}.joint="{name}"' for index, name in enumerate(names)))
    random = Random(seed)
    failures = {name: random.choice([0.001, 0.03, 0.3, 1.0]) for name in table(subject)}
    rows = table(subject, failures)
    for name in random.sample(list(rows), 3):
        del rows[name], failures[name]
    text = str(result(suggested_claims=suggested(subject, rows))).split("\n\n")[1]
    claims = [parse_claim("=".join(pair)) for pair in claims_in(tomllib.loads(text)).items()]
    assert claims
    for claim in claims:
        for target in claim_space(claim, subject).targets:
            share = 0.9 if target.kind == "unplug" else 0.5
            assert claim.limit <= share * failures[f"{target.kind} {target.name}"] + 1e-9, claim


def test_terminal_page_and_python_show_the_same_table():
    stress = result(suggested_claims={"cut": "10ms", "sensor *.imu": "1s"})
    terminal = "\n".join(map(str, stress_output(stress)))
    for text in (terminal, unescape(stress_page(stress).html()), str(stress)):
        assert '[tolerate]\ncut = "10ms"\n"sensor *.imu" = "1s"' in text
        assert "decmesh test" in text
    assert any("no [tolerate]" in str(part) for part in stress_output(TABLE))


@pytest.mark.slow
@pytest.mark.processes
@pytest.mark.usefixtures("_forked_workers")
def test_the_printed_table_is_confirmed_but_a_stopped_test_suggests_none(tmp_path, monkeypatch):
    monkeypatch.setenv("COLUMNS", "20")
    file, out = tmp_path / "robot.toml", tmp_path / "stress"
    file.write_text('extends = "paper"\n[run]\nduration_s = 1.0\ntick_ms = 2\nseed = 7\n')
    stopped = decmesh.stress(file, rows="unplug knee", time_s=1e-6, out=out, workers=1)
    assert (stopped.complete, stopped.suggested_claims) == (False, {})

    done = commands.decmesh("stress", file, "--rows", "unplug knee", "--out", out, "--workers", 1)
    (text,) = (part for part in done.stdout.split("\n\n") if part.startswith("[tolerate]"))
    claims = claims_in(tomllib.loads(text))
    assert list(claims) == ["unplug knee"]
    assert claims == json.loads((out / "stress.json").read_text())["suggested_claims"]
    file.write_text(f"{file.read_text()}\n{text}\n")
    assert decmesh.test(file, out=tmp_path / "test", workers=1)

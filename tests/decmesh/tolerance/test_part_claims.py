"""Claims that name their parts."""

import json
import tomllib
from random import Random

import pytest

import decmesh
from decmesh.failure import FailedError
from decmesh.scenario.reading import tree_of
from decmesh.scenario.specification import claims_in
from decmesh.tolerance.plans.claims import KINDS, SCALES, parse_claim
from decmesh.tolerance.searches.claim_spaces import claim_space
from decmesh.tolerance.searches.untested import unnamed_parts
from tests.commands import decmesh as command
from tests.decmesh.emulation import needs_mujoco
from tests.decmesh.tolerance.test_claims import REAL_LIMITS, subject_of


def labels(key, *settings):
    limit = SCALES[KINDS[key.split()[0]].unit].example
    space = claim_space(parse_claim(f"{key}={limit}"), subject_of(*settings))
    return [target.label for target in space.targets]


@pytest.mark.parametrize(
    ("key", "selected"),
    [
        ("unplug  ankle", ["unplug ankle"]),
        ("unplug *e", ["unplug ankle", "unplug knee"]),
        ("cut knee-hip", ["cut knee-hip", "one-way knee-hip", "one-way hip-knee"]),
        ("cut hip-*", ["cut knee-hip", "one-way knee-hip", "one-way hip-knee"]),
        ("one-way hip-knee", ["one-way hip-knee"]),
        ("flap hip-knee", ["flap knee-hip"]),
        ("delay all", ["delay all"]),
        ("motor knee", ["motor-off knee", "motor-stuck knee"]),
        ("sensor *.imu", ["sensor hip.imu"]),
        ("sensor knee", ["sensor knee.encoder", "sensor knee.gyroscope"]),
        ("encoder-offset hip", ["offset hip.encoder"]),
    ],
)
def test_a_pattern_selects_parts(key, selected):
    assert labels(key) == selected


@needs_mujoco
def test_a_pattern_selects_both_sides():
    assert labels("unplug *_knee", "body.legs=2") == ["unplug left_knee", "unplug right_knee"]


def test_only_the_named_motor_needs_a_torque_limit():
    limit = "board.hip.servo.torque_limit_nm=200"
    assert labels("motor-weak hip", limit) == ["motor-weak hip"]
    with pytest.raises(FailedError, match="knee has the default torque limit"):
        labels("motor-weak knee", limit)


@pytest.mark.parametrize(
    ("key", "named"),
    [
        ("unplug toe", "'toe' matches no part; choose from ankle, knee, hip$"),
        ("cut knee", "choose from ankle-knee, knee-hip; knee-"),
        ("imu knee", "choose from hip.imu$"),
        ("loss knee-hip", "all links at once; remove 'knee-hip'"),
        ("cut-all all", "all links at once"),
    ],
)
def test_an_invalid_part_is_rejected_with_its_fix(key, named):
    with pytest.raises(FailedError, match=named):
        labels(key)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("legs", "kinds"),
    [
        (1, ("cut", "flap", "unplug", "delay", "motor", "motor-weak", "encoder", "sensor-drift")),
        pytest.param(2, ("unplug", "push"), marks=needs_mujoco),
    ],
)
def test_its_runs_are_those_of_its_parts_in_the_claim_for_all_parts(legs, kinds):
    event = 'event=[{at_s=0.05, do="heal", link="all"}]'
    subject = subject_of("run.duration_s=0.12", REAL_LIMITS, event, f"body.legs={legs}")
    random = Random(legs)
    for kind in kinds:
        traits = KINDS[kind]
        for limit in (SCALES[traits.unit].example, *["permanent"] * traits.can_be_permanent):
            whole = claim_space(parse_claim(f"{kind}={limit}"), subject)
            name = random.choice(whole.targets).name
            names = {name, "-".join(reversed(name.split("-")))}
            expected = {plan for plan in whole.required() if plan.faults[0].target.name in names}
            part = claim_space(parse_claim(f"{kind} {name}={limit}"), subject)
            assert set(part.required()) == expected != set()


def test_the_other_links_and_boards_are_listed_as_untested():
    subject = subject_of()
    claims = map(parse_claim, ("unplug ankle=1s", "unplug hip=2s", "cut knee-hip=1s", "flap=1s"))
    claimed = [target for claim in claims for target in claim_space(claim, subject).targets]
    assert [entry[:2] for entry in unnamed_parts(subject.scenario, claimed)] == [
        ("knee", ["unplug"]),
        ("ankle-knee", ["cut", "one-way"]),
        ("knee-ankle", ["one-way"]),
    ]


@pytest.mark.parametrize("key", ["sensor hip.imu", '"sensor hip.imu"'])
def test_a_setting_keeps_the_dot_of_a_sensor(key, tmp_path):
    (file := tmp_path / "a.toml").write_text('extends = "paper"\ntolerate."sensor hip.imu" = "1s"')
    assert claims_in(tree_of(str(file), [f"tolerate.{key}=2s"])) == {"sensor hip.imu": "2s"}
    assert claims_in(tree_of(str(file), [f"tolerate.{key}=false"])) == {}


def test_an_unquoted_part_is_rejected_with_its_fix():
    with pytest.raises(decmesh.ScenarioError, match="quote the whole key"):
        decmesh.test("paper", set={"tolerate.unplug.ankle": "1s"})


@pytest.mark.slow
@pytest.mark.usefixtures("_forked_workers")
def test_a_weak_part_does_not_set_the_limit_of_another(tmp_path):
    claims = {"unplug ankle": "200ms", "unplug": "200ms"}
    result = decmesh.stress(
        "paper", set={"run.duration_s": 2}, tolerate=claims, runs=8, out=tmp_path, workers=1
    )
    ankle, every = result.claims
    assert (ankle.parts, ankle.finding, ankle.runs_to_confirm) == ("ankle", None, 138)
    assert (every.parts, every.status, every.runs, every.runs_to_confirm) == (None, "fails", 3, 415)
    assert every.finding.faults[0].startswith("unplug knee")


@pytest.mark.slow
def test_json_junit_and_findings_name_the_parts(tmp_path):
    claims = '[tolerate]\n"cut knee-hip" = "permanent"\n"sensor *.imu" = "1s"'
    (tmp_path / "a.toml").write_text(f'extends = "paper"\nrun.duration_s = 2\n{claims}')
    done = command("test", "a.toml", "--workers", "1", "--json", "--junit", "a.xml", cwd=tmp_path)
    _, cut, imu = json.loads(done.stdout, parse_constant=pytest.fail)["checks"]
    assert done.returncode == 24
    keys = "kind", "parts", "permanent", "limit", "runs"
    assert [cut["claim"][key] for key in keys] == ["cut", "knee-hip", True, None, 3]
    assert cut["message"] == "cut knee-hip from 0 s: sole-exceeded"
    assert cut["file"].endswith("a-claim-cut-knee-hip.toml")
    assert imu["file"].endswith("a-claim-sensor-any-imu.toml")
    assert 'name="cut knee-hip=permanent"' in (tmp_path / "a.xml").read_text()
    (event,) = tomllib.loads((tmp_path / cut["file"]).read_text())["event"]
    assert "duration_s" not in event

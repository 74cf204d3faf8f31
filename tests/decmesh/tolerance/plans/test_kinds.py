"""Every record of a fault, an impairment and a claim, and the rule that names are not compared."""

import ast
import re
from pathlib import Path
from random import Random

import pytest

from decmesh import tolerance
from decmesh.scenario.reading import read_scenario, tree_of
from decmesh.tolerance.plans.claims import KINDS, SCALES, parse_claim
from decmesh.tolerance.plans.fault_tables import describe, describe_plan
from decmesh.tolerance.plans.faults import Fault, Impairment, Plan, targets_of
from decmesh.tolerance.plans.kinds import FAULT_KINDS, IMPAIRMENT_KINDS, LINK, SEGMENT
from decmesh.tolerance.plans.plan_space import LINK_KINDS
from decmesh.tolerance.plans.presence import presence_change
from decmesh.tolerance.plans.subject import Subject
from decmesh.tolerance.searches.claim_spaces import claim_space
from decmesh.tolerance.searches.untested import untested_faults

PACKAGE = Path(tolerance.__file__).parent
MANUAL = (Path(__file__).parents[4] / "deploy/docs/reference/stress.md").read_text()
CLAIMS_SECTION = MANUAL.partition("### Kinds of claims")[2].partition("\n#")[0]
VALUES = {
    "none": None,
    "fault type": "stuck",
    "period": 20,
    "loss": 0.5,
    "delay": 3,
    "shift": 2.0,
    "share": 0.5,
    "force": 30.0,
}


@pytest.fixture(scope="module")
def subject():
    tree = tree_of("paper", ["run.duration_s=0.1", "board.*.servo.torque_limit_nm=200"])
    return Subject(read_scenario("paper")._replace(tree={**tree, "event": []}), 0.1)


def sample(kind, subject):
    target = targets_of(kind, subject.scenario)[0]
    return Fault(target, 10, 30, VALUES[target.traits.value])


def listed(subject, *plans):
    entries = untested_faults(subject.scenario, (), plans)
    return {(entry.target, fault) for entry in entries for fault in entry.faults}


@pytest.mark.parametrize("kind", FAULT_KINDS)
def test_a_fault_resolves_to_the_events_that_its_record_specifies(kind, subject):
    fault, traits = sample(kind, subject), FAULT_KINDS[kind]
    events = subject.scenario_of(Plan((fault,))).events
    starts, ends = zip(*fault.spans, strict=True)
    assert subject.permits(Plan((fault,)))
    assert (len(starts) > 1) == traits.repeats
    assert {event.tick for event in events} == {*starts, *ends * traits.part.has_ending_command}
    assert (presence_change(events[0].command) is not None) == traits.part.removes_board
    assert traits.part is LINK or (traits.scope == "each" and not traits.cuts)


@pytest.mark.parametrize("kind", FAULT_KINDS)
def test_a_fault_is_described_listed_and_searched(kind, subject):
    fault, traits = sample(kind, subject), FAULT_KINDS[kind]
    text = describe(fault, subject.tick_s)
    others = (sample(other, subject) for other in FAULT_KINDS if other != kind)
    assert fault.target.name in text
    assert ("{value}" in traits.description) == (fault.value is not None)
    assert text not in {describe(other, subject.tick_s) for other in others}
    # A push is a disturbance, which the list of untested faults leaves out.
    assert len(listed(subject) - listed(subject, Plan((fault,)))) == (traits.part is not SEGMENT)
    assert kind in LINK_KINDS or any(kind in claim.faults for claim in KINDS.values())


@pytest.mark.parametrize("kind", IMPAIRMENT_KINDS)
def test_an_impairment_resolves_and_is_described_listed_and_searched(kind, subject):
    traits = IMPAIRMENT_KINDS[kind]
    plan = Plan(impairment=Impairment(kind, 2 if traits.is_in_ticks else 0.2))
    level = "2 ms" if traits.is_in_ticks else "20 %"
    assert subject.scenario_of(plan).digest != subject.scenario.digest
    assert describe_plan(plan, subject.tick_s) == [f"{level} {traits.noun} on every link"]
    assert listed(subject) - listed(subject, plan) == {("links", traits.listed_as)}
    assert KINDS[kind].impairment == kind


@pytest.mark.parametrize("kind", [kind for kind in KINDS if KINDS[kind].sensors != ("roll",)])
def test_a_claim_draws_valid_faults_in_the_unit_of_its_limit(kind, subject):
    """`test_claims.py` has the claims that need two legs."""
    traits = KINDS[kind]
    space = claim_space(parse_claim(f"{kind}={SCALES[traits.unit].example}"), subject)
    plan = space.further(Random(1), subject.start_times(()))
    assert bool(traits.faults) != bool(traits.impairment)
    assert all(fault.has_size != (traits.unit == "duration") for fault in traits.fault_traits)
    assert subject.scenario_of(plan).digest != subject.scenario.digest


def test_the_manual_lists_exactly_the_rows_of_the_tolerance_table():
    rows = dict(re.findall(r"^\| `([a-z-]+)` \| `[^`]+` \| (yes|no) \|", MANUAL, re.MULTILINE))
    assert rows == {
        kind: "yes" if traits.is_basic else "no"
        for kind, traits in FAULT_KINDS.items()
        if traits.row != "none"
    }


def test_the_manual_names_every_claim():
    assert set(KINDS) - set(re.findall(r"`([a-z-]+)[=`]", CLAIMS_SECTION)) == set()


def test_no_basic_row_is_added():
    """`--strict` judges these rows, so another one would change exit codes."""
    basic = [kind for kind, traits in FAULT_KINDS.items() if traits.is_basic]
    assert basic == ["cut", "one-way", "unplug", "sensor"]


def name_comparisons(source):
    """List the lines that test a kind against a name, a part of one, or a list of names."""
    names = {*FAULT_KINDS, *IMPAIRMENT_KINDS, *KINDS}
    lines = []
    for node in ast.walk(ast.parse(source)):
        match node:
            case ast.Compare(left=subject, comparators=[*others]):
                pass
            case ast.Match(subject=subject, cases=cases):
                others = [case.pattern for case in cases]
            case ast.Call(ast.Attribute(subject, "startswith" | "endswith"), [*others]):
                pass
            case _:
                continue
        constants = (each for other in others for each in ast.walk(other))
        texts = {str(each.value).strip("-") for each in constants if isinstance(each, ast.Constant)}
        pattern = r"(kind|\.fault)$" if texts & names else r"(target|claim|impairment)\.kind$"
        if re.search(pattern, ast.unparse(subject)):
            lines.append(node.lineno)
    return lines


@pytest.mark.parametrize(
    "source",
    [
        'fault.target.kind != "flap"',
        'kind in ("cut", "one-way")',
        "target.kind in SIGNED",
        'row.fault == "one-way"',
        'target.kind.startswith("motor-")',
        'match claim.kind:\n    case "push": pass',
    ],
)
def test_a_comparison_of_names_is_detected(source):
    assert name_comparisons(source) == [1]


@pytest.mark.slow
def test_no_module_compares_the_name_of_a_kind():
    """Add a property to the record instead. `explanation` handles events, not these kinds."""
    files = (path for path in PACKAGE.rglob("*.py") if path.parent.name != "explanation")
    assert [f"{path}:{n}" for path in files for n in name_comparisons(path.read_text())] == []

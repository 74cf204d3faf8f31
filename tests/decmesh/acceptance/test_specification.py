"""The keys `allow` and `[tolerate]`, and the scenarios that a test rejects."""

import tomllib
from pathlib import Path
from typing import Any

import pytest

import decmesh
from decmesh.acceptance.specification import parse_specification
from decmesh.scenario.load import load
from decmesh.scenario.reading import tree_of
from decmesh.scenario.specification import claims_in, commented_claims, specification_notes
from decmesh.tolerance.plans.claims import KINDS
from decmesh.tolerance.searches.results import ClaimResult
from decmesh.tolerance.views.claim_text import claim_result


def test_the_keys_leave_the_digest_unchanged() -> None:
    assert load("paper", ["tolerate.cut=100ms", 'allow=["chatter"]']).digest == load("paper").digest


@pytest.mark.parametrize(
    ("text", "claims"),
    [
        ("tolerate.loss = 0.2", {"cut": "1s", "loss": "0.2"}),
        ("tolerate.cut = false", {}),
        ("tolerate = false", {}),
    ],
)
def test_claims_are_inherited_unless_dropped(
    text: str, claims: dict[str, str], tmp_path: Path
) -> None:
    (tmp_path / "base.toml").write_text('extends = "paper"\ntolerate.cut = "1s"')
    (tmp_path / "robot.toml").write_text(f'extends = "base.toml"\n{text}')
    tables = tree_of(str(tmp_path / "robot.toml"))
    assert claims_in(tables) == claims
    assert any(specification_notes(tables)) == bool(claims)


@pytest.mark.parametrize(("has_links", "claim"), [(True, ("loss", 0.05)), (False, ("push", 10.0))])
def test_the_commented_table_is_valid_when_uncommented(has_links, claim) -> None:
    text = commented_claims(has_links=has_links)
    assert not tomllib.loads(text)
    assert "untested" in text
    lines = (line.removeprefix("# ") for line in text.splitlines()[3:])
    claims, _ = parse_specification("body", tomllib.loads("\n".join(lines)))
    assert [each[:2] for each in claims] == [claim]


@pytest.mark.parametrize(
    ("changes", "named"),
    [
        ({"tolerate.cutt": "1s"}, "'cut'"),
        ({"tolerate.cut": "0.1ms"}, "paper: tolerate: 'cut=0.1ms'"),
        ({"tolerate.cut": True}, "cut = True"),
        ({"tolerate.require": ["fell == 0"]}, "top-level"),
        ({"tolerate": ["cut=1s"]}, "not a table"),
        ({"allow": ["chater"]}, "'chatter'"),
        ({"run.mode": "realtime"}, "realtime"),
        ({"board.hip.command": ["./absent"]}, "board.hip.command"),
    ],
)
def test_invalid_input_is_rejected_before_any_run(
    changes: dict[str, Any], named: str, tmp_path: Path
) -> None:
    with pytest.raises(decmesh.ScenarioError, match=named):
        decmesh.test("paper", set=changes, out=tmp_path / "out")
    assert not (tmp_path / "out").exists()


def test_an_empty_list_of_scenarios_does_not_pass(tmp_path: Path) -> None:
    with pytest.raises(decmesh.FailedError, match="no scenario"):
        decmesh.test(tmp_path.glob("*.toml"))


def test_a_pass_of_any_kind_names_its_tested_limit_and_failed_elections() -> None:
    for kind in KINDS:
        claim = ClaimResult(kind, kind, 0.9, "holds", 68, 68)
        text = claim_result(claim._replace(tested_limit=0.75, elections=8, failed_elections=2))
        assert "75" in text
        assert "25 % of 8 elections" in text
        assert ("stood" in text) == (KINDS[kind].impairment is not None)


@pytest.mark.parametrize(("runs", "start"), [(0, "not tested"), (37, "no failure in 37 runs")])
def test_an_unfinished_claim_names_the_runs_that_it_needs(runs: int, start: str) -> None:
    text = claim_result(ClaimResult("loss", "loss", 0.1, "unconfirmed", runs, 68, complete=False))
    assert text.startswith(start)
    assert text.endswith("takes 68 runs")

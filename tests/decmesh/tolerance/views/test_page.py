"""The page of a stress test names violated requirements and has no plot without a failure."""

import re
from html import unescape

import pytest

from decmesh.scenario.requirements import parse_requirement
from decmesh.tolerance.searches.results import ClaimResult
from decmesh.tolerance.views.page import stress_page
from decmesh.verdict.rules.requirements import judged
from tests.decmesh.tolerance.examples import (
    FELL,
    failing_row,
    finding,
    loss,
    passing_row,
    result,
    search,
)

TEXT = "leader_p99_ms <= 250"
VIOLATION = judged(parse_requirement(TEXT), 302.0).message
FAILURE = {"kinds": ["fall", "requirement"], "messages": [FELL, VIOLATION], "requirements": [TEXT]}
FINDING = finding("found", "a cut")._replace(**FAILURE)


@pytest.mark.slow
@pytest.mark.parametrize(
    "part",
    [
        {"baseline": FINDING},
        {"tolerance": [failing_row("cut", "knee-hip", 0.25, **FAILURE)]},
        {"loss": loss()._replace(finding=FINDING)},
        {"bursts": loss()._replace(finding=FINDING, burst_s=0.025)},
        {"search": search(findings=[FINDING])},
        {"claims": [ClaimResult("cut=1s", "cut", 1.0, "fails", 3, 700, FINDING)]},
    ],
    ids=lambda part: next(iter(part)),
)
def test_every_kind_of_finding_names_its_requirement(part) -> None:
    page = stress_page(result(**part))
    assert f"fall, requirement {TEXT}" in unescape(page.html())
    assert any(TEXT in line for line in page.openings[0].warnings)


def test_results_without_a_failure_are_tabulated_but_not_plotted() -> None:
    passed = loss()._replace(curve=loss().curve[:2], finding=None)
    page = stress_page(result(tolerance=[passing_row("cut", "knee-hip")], loss=passed))
    html = page.html()
    assert [section.anchor for section in page.sections] == ["tolerance", "loss"]
    assert ("<img" in html, "<details" in html) == (False, False)
    assert "no failure up to 1 s in 3 runs" in html


@pytest.mark.slow
@pytest.mark.parametrize("fault", [None, "stuck"])
def test_the_type_column_appears_only_if_a_failure_has_a_type(fault) -> None:
    rows = [
        failing_row("cut", "knee-hip", 0.25),
        failing_row("sensor", "hip", 0.5, sensor_fault=fault),
    ]
    html = stress_page(result(tolerance=rows)).html()
    assert ("Type" in re.findall(r"<th .*?>(.*?)</th>", html)) == bool(fault)
    assert '<th class="short">Failure</th><th class="n">Runs</th>' in html


@pytest.mark.slow
def test_the_counts_of_runs_are_explained_below_their_tables() -> None:
    sections = stress_page(result(tolerance=[failing_row("unplug", "hip", 0.25)])).sections
    failures, unplugs = sections[0].blocks[:2]
    assert "Runs" in dict(failures.notes).keys() & failures.header
    assert [*dict(unplugs.notes)] == [*unplugs.header[1:]]

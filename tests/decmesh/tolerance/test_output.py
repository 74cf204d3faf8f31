"""The terminal output, the page and the JUnit cases of a stress test."""

import re
import shlex
from html import escape, unescape
from io import StringIO
from pathlib import Path

import pytest
from matplotlib import style

from decmesh.plots.figures import STYLE
from decmesh.progress import PlainConsole
from decmesh.tolerance.searches.results import ClaimResult, SearchResult, StressResult, Untested
from decmesh.tolerance.views import charts, result_text
from decmesh.tolerance.views.junit import junit_cases
from decmesh.tolerance.views.page import stress_page
from decmesh.tolerance.views.text import stress_output
from tests.decmesh.tolerance.examples import (
    FELL,
    TABLE,
    failing_row,
    finding,
    loss,
    passing_row,
    result,
    search,
)

BASELINE = result(baseline=finding("no-fault"))


def printed(stress: StressResult) -> str:
    file = StringIO()
    console = PlainConsole(file=file, width=1000)
    for part in stress_output(stress):
        console.print(part)
    return file.getvalue()


def test_a_failing_row_has_its_duration_start_fault_type_and_failure() -> None:
    text = printed(TABLE)
    assert re.search(
        r"hip\.imu +stuck +11 ms +0\.125 s +fall *\nknee-hip +cut +42 ms +0\.125 s +fall", text
    )
    assert "no failure up to 1 s in 64 runs" in text
    assert "failing row had 5 runs" in text
    assert TABLE.notes[0] in text
    assert "safe" not in text.lower()
    assert "coverage" not in text.lower()


def test_the_widest_row_of_a_human_body_fits_80_columns() -> None:
    kinds = ["off-reference", "sole-exceeded", "foot-slip"]
    row = failing_row("sensor", "ankle.gyroscope", 0.123, sensor_fault="intermittent", kinds=kinds)
    (line,) = re.findall(r"^ankle\.gyroscope .*", printed(result(tolerance=[row])), re.MULTILINE)
    assert len(line) <= 80
    assert "off-reference +2" in line


@pytest.mark.slow
def test_terminal_and_page_have_the_same_table_of_unplugs() -> None:
    parts = {"boot": 200.0, "agreeing_election": 3.0}
    passed = {"passes_at_s": 0.036, "passed_runs": 97, "recovery_parts_ms": parts}
    rows = [
        failing_row("unplug", "knee", 0.001, boot_too_long=True),
        failing_row("unplug", "hip", 0.04, recovery_ms=203.0, **passed),
        failing_row("unplug", "ankle", 1.0, narrowed=False),
    ]
    page = re.sub(r"<[^>]*>", " ", stress_page(result(tolerance=rows)).html())
    for text in (printed(result(tolerance=rows)), unescape(page)):
        words = " ".join(text.split())
        assert "up to tried re-election limit" in words.lower()
        assert "knee none 0 - fall with 1 ms hip 36 ms 97 203 ms fall with 40 ms" in words
        assert "ankle needs more runs 0 - fall with <= 1 s" in words
        assert "A figure needs a full search: use --rows unplug" in words
        assert "knee: the boot alone is too long" in words
        assert "hip re-election: boot 200 ms, agreeing election 3 ms" in words


def test_incomplete_rows_do_not_look_complete() -> None:
    rows = [passing_row("cut", "a-b", coverage=0.999), passing_row("unplug", "c", 0, 0.0)]
    text = printed(result(tolerance=rows))
    assert re.search(r"a-b .* in 3 runs, 99 % coverage", text)
    assert re.search(r"c +unplug +not tested", text)
    assert "2 of 2 rows" in text
    assert "decmesh run" not in text


def test_a_row_claims_only_the_longest_outage_that_was_run() -> None:
    assert "up to 1 s" in result_text.row_result(passing_row("cut", "a-b"), longest_s=2.0)


def test_the_tolerated_loss_comes_with_its_meaning_and_its_curve() -> None:
    text = printed(result(loss=loss()))
    assert re.search(r"loss: 20 %.*less than 5 % probability.*95 % confidence.*107 runs", text)
    assert re.search(r"50 % +8 +3 +8\.5 to 75\.6 %", text)
    assert "no rate confirmed" in printed(result(loss=loss(None)))


def test_a_tolerated_loss_names_its_runs_that_did_not_recover() -> None:
    assert "12 of these" in printed(result(loss=loss()._replace(unrecovered=12)))


def test_terminal_page_and_json_list_the_untested_fault_types() -> None:
    untested = [Untested(f"{joint}.imu", ["stuck", "slow"], "not-reached") for joint in "ab"]
    stress = result(untested=untested)
    assert "a.imu, b.imu: stuck, slow" in printed(stress)
    page = stress_page(stress)
    assert "stuck, slow" in page.html()
    assert page.openings[0].severity == "caution"
    entry = {"target": "a.imu", "faults": ["stuck", "slow"], "reason": "not-reached"}
    assert stress.as_json()["untested"][0] == entry


def test_intervals_are_rounded_outwards() -> None:
    assert result_text.interval(0.01299, 0.05001) == "1.2 to 5.1 %"
    assert result_text.interval(0.0, 1.0) == "0 to 100 %"


def test_only_random_plans_give_a_failing_share() -> None:
    guided = printed(result(search=search()))
    assert "25 of 48 plans" in guided
    assert "52.1 %" not in guided
    assert "  cut knee-hip for 42 ms at 0.1 s\n  -12.5 N push" in guided
    assert re.findall(r"(\S+): fall \(not fully shrunk\)", guided) == ["combination-2.toml"]
    sampled = printed(result(search=search(interval=(0.372, 0.667))))
    assert "52.1 % (95 % interval 37.2 to 66.7 %)" in sampled


def test_a_search_without_a_failure_reports_its_closest_plan() -> None:
    text = printed(result(search=search(failures=0, findings=[])))
    assert "No failure in 48 plans" in text
    assert "80 % of a limit" in text
    assert "Not tested" in printed(result(search=search(plans=0, failures=0, findings=[])))


@pytest.mark.parametrize(
    ("stress", "name"),
    [
        (TABLE, "sensor-hip-imu"),
        (BASELINE, "no-fault"),
        (result(loss=loss()), "loss"),
        (result(search=search()), "combination-1"),
    ],
)
def test_the_command_of_the_worst_finding_can_be_pasted(stress: StressResult, name: str) -> None:
    text = printed(stress)
    (line,) = re.findall(r"decmesh run .*", text)
    assert shlex.split(line) == ["decmesh", "run", f"my runs/findings/{name}.toml"]
    assert "--live" in text


def test_a_path_is_not_mistaken_for_an_option() -> None:
    assert result_text.run_command(Path("-x/a.toml")) == "decmesh run ./-x/a.toml"


def test_findings_fail_junit_cases_only_if_strict() -> None:
    def failed(stress: StressResult, *, strict: bool) -> list[str]:
        cases = junit_cases(stress, strict=strict)
        return [case.name for case in cases if case.outcome == "failure"]

    assert failed(TABLE, strict=False) == []
    assert failed(TABLE, strict=True) == ["sensor hip.imu", "cut knee-hip", "loss on every link"]
    assert failed(result(search=search()), strict=True) == ["combination-1", "combination-2"]
    assert failed(BASELINE, strict=False) == ["without added faults"]
    assert "cut-knee-hip.toml" in list(junit_cases(TABLE, strict=False))[2].message


def test_an_untested_row_is_a_skipped_junit_case() -> None:
    stress = result(tolerance=[passing_row("cut", "a-b", 0, 0.0)])
    for strict in (False, True):
        outcomes = [case.outcome for case in junit_cases(stress, strict=strict)]
        assert outcomes == ["passed", "skipped", "failure"]  # Nothing else was tested.


def test_the_map_shows_every_outage_and_marks_the_shortest_failure() -> None:
    row = TABLE.tolerance[0]
    with style.context(["default", STYLE]):
        (axes,) = charts.outage_map(row, TABLE).axes
    passed, failed, _level, ring = axes.lines
    assert (len(passed.get_xdata()), len(failed.get_xdata())) == (3, 2)
    assert ring.get_xydata().tolist() == [[0.125, 0.011]]
    assert axes.get_yscale() == "log"
    assert axes.get_ylim()[0] < 0.011


@pytest.mark.slow
def test_the_page_is_self_contained_and_user_text_stays_text() -> None:
    name = "<i>$x^$"
    rows = [failing_row("cut", name, 0.042, messages=["<script>"]), passing_row("unplug", "hip")]
    html = stress_page(result(scenario=name, tolerance=rows, loss=loss(), notes=[name])).html()
    assert escape(name) in html
    assert not re.search("<i>|<script", html)
    assert re.findall(r'src="([^;]*)', html) == ["data:image/svg+xml"] * 2
    for text in ("42 ms", "no failure up to 1 s in 3 runs", "Tolerated loss: 20 %", "decmesh run"):
        assert text in html


def test_the_page_shows_combinations_or_the_failure_without_faults() -> None:
    html = stress_page(result(search=search())).html()
    assert "cut knee-hip for 42 ms at 0.1 s" in html
    assert "not fully shrunk" in html
    (opening,) = stress_page(BASELINE).openings
    assert (opening.severity, opening.warnings) == ("failure", [FELL])


def test_an_incomplete_search_does_not_get_a_green_page() -> None:
    def severity(stress: StressResult) -> str:
        return stress_page(stress).openings[0].severity

    assert severity(result(search=search(failures=0, findings=[]))) == "good"
    assert severity(result(search=search(plans=0, failures=0, findings=[]))) == "caution"
    assert severity(result(tolerance=[passing_row("cut", "a-b", 0, 0.0)])) == "caution"


@pytest.mark.parametrize(("margin", "text"), [(0.25, "75 %"), (-999.0, "No margin")])
def test_an_allowed_excess_is_not_given_as_a_share(margin: float, text: str) -> None:
    search = SearchResult(2, 0.0, 10, 0, None, margin, [])
    (line,) = result_text.search_margin(search)
    assert text in line


def test_strict_fails_no_case_of_a_further_row_or_of_bursts() -> None:
    rows = [failing_row("motor-off", "knee", 0.03), failing_row("flap", "a-b", 0.2, period_s=0.05)]
    rows.append(passing_row("cut", "a-b"))
    stress = result(tolerance=rows, bursts=loss()._replace(burst_s=0.03))
    cases = list(junit_cases(stress, strict=True))
    assert [case.outcome for case in cases] == ["passed"] * 5
    assert cases[-1].name == "loss in bursts of 30 ms on every link"
    assert (stress.has_findings, stress.as_json()["other_findings"]) == (False, 3)
    assert "3 other findings" in result_text.left_out(stress)
    assert re.search(r"a-b +flap 50 ms +200 ms", printed(stress))
    assert "Tolerated loss in bursts of 30 ms: 20 %" in printed(stress)


def test_only_a_confirmed_claim_passes_in_junit_and_on_the_page() -> None:
    claims = [
        ClaimResult("loss=20%", "loss", 0.2, "holds", 68, 68),
        ClaimResult("cut=1s", "cut", 1.0, "unconfirmed", 30, 700),
        ClaimResult("unplug=1s", "unplug", 1.0, "fails", 8, 400, finding("claim", "unplug hip")),
    ]
    cases = list(junit_cases(result(claims=claims), strict=False))[1:]
    assert [(case.name, case.outcome) for case in cases] == [
        ("loss=20%", "passed"),
        ("cut=1s", "failure"),
        ("unplug=1s", "failure"),
    ]
    assert re.search(r"cut=1s +unconfirmed .*30 runs.*700", printed(result(claims=claims)))
    severities = [stress_page(result(claims=claims[:n])).openings[0].severity for n in (1, 2, 3)]
    assert severities == ["good", "failure", "failure"]

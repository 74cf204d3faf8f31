"""Conformance results as a terminal table, as JSON and as JUnit XML."""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from rich.table import Table
from rich.text import Text

from decmesh.conformance.comparison import ClauseResult, Verdict
from decmesh.conformance.suite import ConformanceSuite
from decmesh.tabular.junit import JunitCase, write_cases

STYLES = {
    ClauseResult.PASSED: "green",
    ClauseResult.FAILED: "bold red",
    ClauseResult.NOT_TRIED: "dim",
}


def verdict_table(verdicts: Sequence[Verdict]) -> Table:
    """Return a table of the clauses with their specification sections and results."""
    table = Table("Clause", "Section", "Result", "Details", box=None, pad_edge=False)
    for clause, result, detail, _sent in verdicts:
        section = str(clause.section or "")
        table.add_row(clause.name, section, Text(result, STYLES[result]), detail or clause.rule)
    return table


def json_report(suite: ConformanceSuite) -> dict[str, Any]:
    """Return the results and response times for JSON output."""
    clauses = [
        {"clause": verdict.clause.name, "section": verdict.clause.section, "result": verdict.result,
         "why": verdict.detail, "sent": verdict.sent}
        for verdict in suite.verdicts
    ]  # fmt: skip
    times = suite.response_times
    p50_ms, p99_ms = (None, None) if times is None else (1e3 * time_s for time_s in times)
    return {"clauses": clauses, "answer_ms_p50": p50_ms, "answer_ms_p99": p99_ms}


def summary_line(suite: ConformanceSuite) -> str:
    """Return one line with the result counts and the response times."""
    results = [verdict.result for verdict in suite.verdicts]
    counts = ", ".join(f"{results.count(result)} {result}" for result in ClauseResult)
    times = suite.response_times
    if times is None:
        return counts
    p50_ms, p99_ms = (1e3 * time_s for time_s in times)
    return f"{counts}; torque response time: median {p50_ms:.2f} ms, p99 {p99_ms:.2f} ms"


def write_junit(
    verdicts: Sequence[Verdict], path: Path, *, name: str, times_s: Mapping[str, float]
) -> None:
    """Write JUnit XML with one test case per clause. Raises OSError."""
    cases = map(_junit_case, verdicts)
    timed = [case._replace(time_s=times_s.get(case.name, 0.0)) for case in cases]
    write_cases(timed, path, name=name)


def _junit_case(verdict: Verdict) -> JunitCase:
    clause, result, detail, sent = verdict
    group = f"section {clause.section or 'all'}"
    if result is ClauseResult.FAILED:
        rule = f"{clause.rule}\nsent: {sent}" if sent else clause.rule
        return JunitCase(group, clause.name, "failure", detail, rule)
    if result is ClauseResult.NOT_TRIED:
        return JunitCase(group, clause.name, "skipped", detail)
    return JunitCase(group, clause.name, "passed")

"""Conformance results as a terminal table, as JSON and as JUnit XML."""

import re
from collections.abc import Sequence
from pathlib import Path
from typing import Any
from xml.etree import ElementTree as ET

from rich.table import Table
from rich.text import Text

from decmesh.conformance.comparison import ClauseResult, Verdict
from decmesh.conformance.suite import ConformanceSuite

STYLES = {
    ClauseResult.PASSED: "green",
    ClauseResult.FAILED: "bold red",
    ClauseResult.NOT_TRIED: "dim",
}
_NOT_XML = re.compile("[\x00-\x08\x0b\x0c\x0e-\x1f\ud800-\udfff\ufffe\uffff]")
"""Characters that XML 1.0 forbids even as references. ElementTree writes them unchecked."""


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


def write_junit(verdicts: Sequence[Verdict], path: Path, *, name: str) -> None:
    """Write JUnit XML with one test case per clause. Raises OSError."""
    results = [verdict.result for verdict in verdicts]
    counts = {
        "name": _xml_text(name),
        "tests": str(len(results)),
        "failures": str(results.count(ClauseResult.FAILED)),
        "skipped": str(results.count(ClauseResult.NOT_TRIED)),
    }
    suite = ET.Element("testsuite", counts)
    for clause, result, detail, sent in verdicts:
        attributes = {
            "classname": f"section {clause.section or 'all'}",
            "name": _xml_text(clause.name),
        }
        case = ET.SubElement(suite, "testcase", attributes)
        if result is ClauseResult.FAILED:
            failure = ET.SubElement(case, "failure", message=_xml_text(detail))
            failure.text = _xml_text(f"{clause.rule}\nsent: {sent}" if sent else clause.rule)
        elif result is ClauseResult.NOT_TRIED:
            ET.SubElement(case, "skipped", message=_xml_text(detail))
    ET.ElementTree(suite).write(path, encoding="utf-8", xml_declaration=True)


def _xml_text(text: str) -> str:
    return _NOT_XML.sub(lambda match: ascii(match[0])[1:-1], text)

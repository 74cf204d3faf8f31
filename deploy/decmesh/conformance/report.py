"""What came out of an examination, as a table for people and as JUnit XML for their CI."""

import re
from collections.abc import Sequence
from pathlib import Path
from typing import Any
from xml.etree import ElementTree as ET

from rich.table import Table
from rich.text import Text

from decmesh.conformance.comparison import ClauseResult, Verdict
from decmesh.conformance.suite import Examination

STYLES = {
    ClauseResult.PASSED: "green",
    ClauseResult.FAILED: "bold red",
    ClauseResult.NOT_TRIED: "dim",
}
_NOT_XML = re.compile("[\x00-\x08\x0b\x0c\x0e-\x1f\ud800-\udfff\ufffe\uffff]")
"""Characters that XML 1.0 forbids even as references. ElementTree writes them unchecked."""


def verdict_table(verdicts: Sequence[Verdict]) -> Table:
    """Show each clause, its section of the specification and what came out."""
    table = Table("Clause", "Section", "Result", "Details", box=None, pad_edge=False)
    for clause, result, why, _sent in verdicts:
        section = str(clause.section or "")
        table.add_row(clause.name, section, Text(result, STYLES[result]), why or clause.rule)
    return table


def facts(exam: Examination) -> dict[str, Any]:
    """Give the same for programs."""
    clauses = [
        {"clause": one.clause.name, "section": one.clause.section, "result": one.result,
         "why": one.why, "sent": one.sent}
        for one in exam.verdicts
    ]  # fmt: skip
    times = exam.answer_times
    p50_ms, p99_ms = (None, None) if times is None else (1e3 * time_s for time_s in times)
    return {"clauses": clauses, "answer_ms_p50": p50_ms, "answer_ms_p99": p99_ms}


def summed_up(exam: Examination) -> str:
    """Put it into a line."""
    results = [verdict.result for verdict in exam.verdicts]
    counts = ", ".join(f"{results.count(result)} {result}" for result in ClauseResult)
    times = exam.answer_times
    if times is None:
        return counts
    p50_ms, p99_ms = (1e3 * time_s for time_s in times)
    return f"{counts}; torque response time: median {p50_ms:.2f} ms, p99 {p99_ms:.2f} ms"


def write_junit(verdicts: Sequence[Verdict], path: Path, *, name: str) -> None:
    """Write JUnit XML, a test case for each clause. Raises OSError."""
    results = [verdict.result for verdict in verdicts]
    counts = {
        "name": _xml_text(name),
        "tests": str(len(results)),
        "failures": str(results.count(ClauseResult.FAILED)),
        "skipped": str(results.count(ClauseResult.NOT_TRIED)),
    }
    suite = ET.Element("testsuite", counts)
    for clause, result, why, sent in verdicts:
        about = {"classname": f"section {clause.section or 'all'}", "name": _xml_text(clause.name)}
        case = ET.SubElement(suite, "testcase", about)
        if result is ClauseResult.FAILED:
            failure = ET.SubElement(case, "failure", message=_xml_text(why))
            failure.text = _xml_text(f"{clause.rule}\nsent: {sent}" if sent else clause.rule)
        elif result is ClauseResult.NOT_TRIED:
            ET.SubElement(case, "skipped", message=_xml_text(why))
    ET.ElementTree(suite).write(path, encoding="utf-8", xml_declaration=True)


def _xml_text(text: str) -> str:
    return _NOT_XML.sub(lambda found: ascii(found[0])[1:-1], text)

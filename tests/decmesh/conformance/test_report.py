"""The JUnit report."""

from xml.etree import ElementTree as ET

from decmesh.conformance.clauses import CLAUSES
from decmesh.conformance.comparison import ClauseResult, Verdict
from decmesh.conformance.report import write_junit


def test_junit_stays_valid_whatever_a_board_prints(tmp_path):
    output = "\x1b[31m<é&>\x00\x0c\udcff\uffff\n"
    results = ClauseResult.FAILED, ClauseResult.NOT_TRIED
    verdicts = [Verdict(CLAUSES[0]._replace(name=output), result, output) for result in results]
    write_junit(verdicts, tmp_path / "report.xml", name=output, times_s={})
    suite = ET.parse(tmp_path / "report.xml").getroot()  # noqa: S314 - written above
    shown = "\\x1b[31m<é&>\\x00\\x0c\\udcff\\uffff\n"
    assert suite.get("name") == shown
    assert [(case.get("name"), case[0].get("message")) for case in suite] == [(shown, shown)] * 2

"""A JUnit file is current and valid."""

from xml.etree import ElementTree as ET

import pytest

from decmesh.tabular.junit import JunitCase, write_cases
from decmesh.user_files.stale_junit import remove_stale_junit
from tests.commands import decmesh

PASSED = [JunitCase("paper", "complete", "passed")]


@pytest.mark.slow
@pytest.mark.parametrize(
    "argv",
    [
        ["run", "no-such-scenario"],
        ["run", "paper", "--no-such-option"],
        ["run", "paper", "--require", "fell =="],
        ["study", "paper", "--vary", "nothing=1,2"],
        ["stress", "paper", "--runs", "0"],
        ["conform", "no-such-program", "--joint", "nose"],
    ],
    ids=" ".join,
)
def test_an_earlier_file_does_not_survive_an_error(argv, tmp_path):
    write_cases(PASSED, file := tmp_path / "result.xml", name="earlier")
    assert decmesh(*argv, "--junit", file, cwd=tmp_path).returncode == 2
    assert not file.exists() or "<failure" in file.read_text()  # A study lists its invalid runs.


def test_only_results_are_removed(tmp_path):
    results, scenario, link = (tmp_path / name for name in ("a.xml", "robot.toml", "link.xml"))
    write_cases(PASSED, results, name="earlier")
    scenario.write_text('description = "<testsuite>"')
    link.symlink_to(results)
    remove_stale_junit(["run", "--junit", str(results), "--help"])
    assert results.exists()
    remove_stale_junit(["run", f"--junit={link}", "--junit", str(scenario), "--junit"])
    assert (results.exists(), scenario.exists()) == (False, True)
    write_cases(PASSED, link, name="later")
    assert link.is_symlink()
    assert b"later" in results.read_bytes()


def test_the_file_has_the_elements_and_attributes_of_the_xunit_schema(tmp_path):
    """The names are those of junit-10.xsd, by which the xUnit plugin of Jenkins validates."""
    outcomes = ("passed", "failure", "skipped")
    cases = [JunitCase("group", outcome, outcome, "why\x1b", "details") for outcome in outcomes]
    write_cases(cases, tmp_path / "result.xml", name="suite")
    suite = ET.parse(tmp_path / "result.xml").getroot()  # noqa: S314 - written by this test
    counts = {"tests": "3", "failures": "1", "errors": "0", "skipped": "1"}
    assert (suite.tag, suite.attrib) == ("testsuite", {"name": "suite", "time": "0.000", **counts})
    assert [(case.tag, set(case.attrib)) for case in suite] == [
        ("testcase", {"name", "classname", "time"})
    ] * 3
    assert [(child.tag, set(child.attrib)) for case in suite for child in case] == [
        ("system-out", set()),
        ("failure", {"message"}),
        ("skipped", {"message"}),
    ]

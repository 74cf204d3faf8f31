"""A pytest plugin that skips the tests of MuJoCo where it is not installed, as on Intel Macs.

Tests need it indirectly, through scenarios and random robots, so a list of them would be incomplete
on every machine that has it. A test is instead skipped if its failure names the missing package.
`conftest.py` registers the plugin only without MuJoCo, so it hides no failure elsewhere.
"""

import sys

import pytest

from plant_server.session.engines import MUJOCO_REQUIREMENT

ERRORS = "No module named 'mujoco'", f"pip install '{MUJOCO_REQUIREMENT}'"


def skip_if_missing(report, path):
    errors = [line for line in report.longreprtext.splitlines() if line.startswith("E ")]
    if report.failed and any(error in line for error in ERRORS for line in errors):
        report.outcome, report.longrepr = "skipped", (str(path), 1, "needs the extra [mujoco]")


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(collector):
    report = yield
    skip_if_missing(report, collector.path)
    if report.skipped:  # Another test file must not import the half-executed module.
        name = ".".join(collector.path.relative_to(collector.config.rootpath).with_suffix("").parts)
        sys.modules.pop(name, None)
    return report


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item):
    report = yield
    skip_if_missing(report, item.path)
    return report

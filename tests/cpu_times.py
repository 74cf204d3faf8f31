"""A pytest plugin that lists the test files with the most CPU time, child processes included."""

from collections import Counter
from contextlib import suppress

import psutil
import pytest

PROPERTY = "cpu_s"


def process_tree_cpu_s():
    """Return the CPU time of this process and its descendants, whether running or reaped."""
    total_s, root = 0.0, psutil.Process()
    for process in (root, *root.children(recursive=True)):
        with suppress(psutil.Error):
            times = process.cpu_times()
            total_s += times.user + times.system + times.children_user + times.children_system
    return total_s


class CpuTimes:
    """Each worker measures when it leaves a file; the reports carry the time to the controller."""

    def __init__(self, shown):
        self._shown = shown
        self._by_file = Counter()
        self._leaves_file = False
        self._measured_s = None

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_protocol(self, item, nextitem):
        self._leaves_file = nextitem is None or nextitem.path != item.path
        if self._measured_s is None:
            self._measured_s = process_tree_cpu_s()
        return (yield)

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self):
        report = yield
        if report.when == "teardown" and self._leaves_file:
            before_s, self._measured_s = self._measured_s, process_tree_cpu_s()
            report.user_properties.append((PROPERTY, max(0.0, self._measured_s - before_s)))
        return report

    def pytest_runtest_logreport(self, report):
        self._by_file[report.fspath] += dict(report.user_properties).get(PROPERTY, 0.0)

    def pytest_terminal_summary(self, terminalreporter):
        terminalreporter.section(f"most expensive files, of {self._by_file.total():,.0f} CPU-s")
        for file, cpu_s in self._by_file.most_common(self._shown):
            terminalreporter.line(f"{cpu_s:7.1f} s  {file}")

"""A pytest plugin that measures the CPU and wall time of each test file, child processes included.

A file with far more wall time than CPU time mostly waits, and can run beside the others.
The speed of a host varies, even within a run, so each worker also times a fixed workload now and
then. Compare two tables in units of that workload.
"""

import csv
import fcntl
import os
import time
from collections import Counter
from contextlib import suppress
from statistics import fmean

import psutil
import pytest

from tests.host_speed import workload_s

PROPERTY, WORKLOAD = "cpu_and_wall_s", "workload_s"
WORKLOAD_INTERVAL_S = 60.0


def process_tree_cpu_s():
    """Return the CPU time of this process and its descendants, whether running or reaped."""
    total_s, root = 0.0, psutil.Process()
    for process in (root, *root.children(recursive=True)):
        with suppress(psutil.Error):
            times = process.cpu_times()
            total_s += times.user + times.system + times.children_user + times.children_system
    return total_s


class CpuTimes:
    """Each worker measures when it leaves a file; the reports carry the times to the controller."""

    def __init__(self, shown, table):
        """List the `shown` most expensive files, and append all to the CSV file `table`, if any."""
        self._shown = shown
        self._table = table
        self._cpu_s, self._wall_s = Counter(), Counter()
        self._leaves_file = False
        self._measured_s = None
        self._workloads_s, self._workload_due_s = [], 0.0

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_protocol(self, item, nextitem):
        self._leaves_file = nextitem is None or nextitem.path != item.path
        if self._measured_s is None:
            self._measured_s = process_tree_cpu_s(), time.monotonic()
        return (yield)

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self):
        report = yield
        if report.when == "teardown" and self._leaves_file:
            before_s, self._measured_s = self._measured_s, (process_tree_cpu_s(), time.monotonic())
            used_s = [max(0.0, b - a) for a, b in zip(before_s, self._measured_s, strict=True)]
            report.user_properties.append((PROPERTY, used_s))
            if time.monotonic() >= self._workload_due_s:
                report.user_properties.append((WORKLOAD, workload_s()))
                self._workload_due_s = time.monotonic() + WORKLOAD_INTERVAL_S
                self._measured_s = process_tree_cpu_s(), time.monotonic()
        return report

    def pytest_runtest_logreport(self, report):
        cpu_s, wall_s = dict(report.user_properties).get(PROPERTY, (0.0, 0.0))
        self._cpu_s[report.fspath] += cpu_s
        self._wall_s[report.fspath] += wall_s
        self._workloads_s += [value for key, value in report.user_properties if key == WORKLOAD]

    def pytest_terminal_summary(self, terminalreporter, config):
        if hasattr(config, "workerinput") or not self._workloads_s:
            return
        workload = f"{fmean(self._workloads_s):.4f}"
        if self._shown:
            totals = f"{self._cpu_s.total():,.0f} CPU-s and {self._wall_s.total():,.0f} s"
            terminalreporter.section(f"most expensive files, of {totals}; workload {workload} s")
            terminalreporter.line("  CPU (s)  wall (s)  file")
            for file, cpu_s in self._cpu_s.most_common(self._shown):
                terminalreporter.line(f"{cpu_s:9.1f} {self._wall_s[file]:9.1f}  {file}")
        if self._table:
            self._append_to_table(config.getoption("markexpr"), workload)

    def _append_to_table(self, selection, workload):
        """Append, so that one table holds all runs of pytest in `.ci/run`."""
        self._table.parent.mkdir(parents=True, exist_ok=True)
        with self._table.open("a", encoding="utf-8", newline="") as stream:
            fcntl.flock(stream, fcntl.LOCK_EX)
            rows = csv.writer(stream, lineterminator="\n")
            if stream.seek(0, os.SEEK_END) == 0:
                rows.writerow(("file", "cpu_s", "wall_s", "selection", WORKLOAD))
            for file, cpu_s in self._cpu_s.most_common():
                rows.writerow(
                    (file, f"{cpu_s:.2f}", f"{self._wall_s[file]:.2f}", selection, workload)
                )

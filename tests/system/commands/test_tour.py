"""The command of `make run`: separate processes through loss, a cut and a replaced board."""

import json
import re

import pytest

from tests.commands import decmesh
from tests.system.rig import twin_digest


@pytest.mark.core
def test_the_tour_prints_its_processes_and_events_and_stands(tmp_path):
    done = decmesh("run", "tour", "--report", "--out", tmp_path)
    assert done.returncode == 0, done.stderr
    lines = [line.strip() for line in done.stderr.splitlines() if not line.startswith("plant:")]
    pids = dict(re.findall(r"(\w+) \(pid (\d+)\)", lines[0]))
    assert list(pids) == ["plant", "ankle", "knee", "hip"]
    log = [re.sub(r"pid \d+", "pid", line) for line in lines]
    assert [line for line in log if re.match(r"\d.* s  |started hip|killed", line)] == [
        "0.500 s  knee-hip: loss 30 %",
        "1.450 s  knee-hip: loss cleared",
        "1.850 s  ankle-knee: cut; partitioned: ankle | knee, hip",
        "2.150 s  ankle-knee: cut cleared; no partition remains",
        "2.650 s  hip unplugged",
        "started hip (pid)",
        "3.150 s  hip is back",
    ]

    labels = {line.split()[0] for line in done.stdout.splitlines()}
    assert {"Rounds", "Latency", "Leaders", "Faults"} <= labels
    assert "Messages" not in labels
    assert done.stdout.splitlines()[-1] == str(tmp_path / "report.html")
    assert "ankle-knee cut" in (tmp_path / "report.html").read_text()
    summary = json.loads((tmp_path / "summary.json").read_text())
    assert [verdict["kind"] for verdict in summary["verdicts"]] == ["failed-elections"]
    assert summary["state_sha256"] == twin_digest(source="tour")


@pytest.mark.slow
@pytest.mark.parametrize("command", [("run", "paper"), ("paper",)])
def test_verbose_prints_all_figures(command, tmp_path):
    done = decmesh(*command, "--twin", "--verbose", "--set=run.duration_s=0.2", "--out", tmp_path)
    labels = {line.partition(" ")[0] for line in done.stdout.splitlines()}
    assert {"Agreement", "Winners", "Decision", "Leader", "Messages", "Bytes", "Leaders"} <= labels


@pytest.mark.parametrize("command", [("run", "paper"), ("paper",)])
def test_verbose_logs_every_event(command, tmp_path):
    event = 'event=[{at_s=0.05, do="unplug", joint="hip", duration_s=0.05}]'
    short = "--set=run.duration_s=0.2", "--set", event
    log = decmesh(*command, "--verbose", *short, "--out", tmp_path).stderr
    for text in ("hip: unplug requested", "killed hip (pid", "hip: admitted, incarnation 2"):
        assert text in log


def test_a_report_keeps_standard_output_valid_json(tmp_path):
    short = "--set", "run.duration_s=0.2"
    done = decmesh("run", "paper", "--twin", "--report", "--json", *short, "--out", tmp_path)
    assert json.loads(done.stdout)["ticks"] == 200
    assert done.stderr.splitlines() == [str(tmp_path / "report.html")]

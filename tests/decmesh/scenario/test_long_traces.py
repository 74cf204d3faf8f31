"""A run covers the long logs that `check` asks for, and rejects more changes than it can store."""

import pytest

from decmesh.scenario.load import load
from decmesh.scenario.traces import steps
from protocol.robot.link_traces import LinkTraces
from protocol.robot.scenario import ScenarioError

OWN_STARTS = ["link.knee-hip.trace_start_s=7"]


def busy_log(folder, length_s):
    """Return the setting for 100 pings per second, each of which changes the delay."""
    rows = (f"{i / 100},{2 + i % 2 * 2}\n" for i in range(100 * length_s))
    (path := folder / "log.csv").write_text("time_s,rtt_ms\n" + "".join(rows))
    return f"link.trace={path}"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("length_s", "run_s", "starts", "changes"),
    [(300, 300, OWN_STARTS, 60_000), (20, 500, [], 50_000)],
)
def test_a_run_has_every_change_of_a_long_log(tmp_path, length_s, run_s, starts, changes):
    scenario = load("paper", [busy_log(tmp_path, length_s), f"run.duration_s={run_s}", *starts])
    assert sum(step.due_tick < 1000 * run_s for step in LinkTraces(scenario).steps) == changes


@pytest.mark.parametrize(("starts", "share"), [([], 600), (OWN_STARTS, 300)])
def test_the_traces_share_the_limit(tmp_path, monkeypatch, starts, share):
    monkeypatch.setattr(steps, "CHANGES_MAX", 600)
    settings = [busy_log(tmp_path, 8), *starts]
    load("paper", [*settings, f"run.duration_s={share / 100}"])
    with pytest.raises(ScenarioError, match=f"{share} changes per trace after {share // 100} s"):
        load("paper", [*settings, f"run.duration_s={share / 100 + 0.01}"])

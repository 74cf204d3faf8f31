"""Without a follow-up, a trace is a condition. A long outage and a late event stay open."""

import pytest

import decmesh

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore::UserWarning")]

BRIEF = [sample for start in range(25, 600, 50) for sample in (start, start + 1)]
LATE = {"at_s": 5.5, "duration_s": 0.3}


@pytest.mark.parametrize(
    ("lost", "settings", "status"),
    [
        (BRIEF, {}, "pass"),
        (BRIEF, {"link.jitter_ms": 1}, "pass"),
        (BRIEF, {"link.loss": 0.05}, "pass"),
        (BRIEF, {"link.delay_ms": 1}, "pass"),
        ([*range(50, 70), *range(560, 590)], {}, "pass"),
        ([*BRIEF, *range(560, 590)], {}, "inconclusive"),
        ([*BRIEF, *range(570, 600)], {}, "inconclusive"),
        (BRIEF, {"event": [LATE | {"do": "loss", "loss": 1.0}]}, "inconclusive"),
        (BRIEF, {"event": [LATE | {"do": "delay", "delay_ms": 9}]}, "inconclusive"),
        (BRIEF, {"event": [{"at_s": 5.5, "do": "loss", "loss": 0.5}]}, "inconclusive"),
    ],
)
def test_the_status_of_a_run_on_a_trace(lost, settings, status, tmp_path):
    rows = (f"{i / 100:.2f},{2 + i % 2},{int(i in lost)}\n" for i in range(600))
    (tmp_path / "link.csv").write_text("time_s,delay_ms,loss\n" + "".join(rows))
    trace = {"link.trace": str(tmp_path / "link.csv"), "run.duration_s": 6, "election.rounds": 40}
    result = decmesh.run("paper", set=trace | settings, follow_up=False)
    assert result.summary["status"] == status

"""Without a follow-up, a trace is a condition. A long outage and a late event stay open."""

import numpy as np
import pytest

import decmesh
from decmesh.verdict.rules.bad_stretches import DELAY_MARGIN_S, LOSS_MARGIN, worse_span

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


@pytest.mark.parametrize(
    ("samples", "delay_ms", "loss", "status"),
    [
        (range(500, 600), 2, 0.6, "inconclusive"),
        (range(400, 500), 2, 0.6, "inconclusive"),
        (range(500, 600), 15, 0, "inconclusive"),
        (range(50, 150), 2, 0.6, "pass"),
        ([*range(50, 150), *range(500, 600)], 15, 0, "pass"),
        (range(600), 2, 0.3, "pass"),
    ],
)
def test_a_late_stretch_without_an_outage_stays_open(samples, delay_ms, loss, status, tmp_path):
    bad = f"{delay_ms},{loss}"
    rows = (f"{i / 100:.2f},{bad if i in samples else f'{2 + i % 2},0'}\n" for i in range(600))
    (tmp_path / "link.csv").write_text("time_s,delay_ms,loss\n" + "".join(rows))
    trace = {"link.trace": str(tmp_path / "link.csv"), "run.duration_s": 6, "election.rounds": 60}
    result = decmesh.run("paper", set=trace, follow_up=False)
    assert result.summary["status"] == status
    assert ("in the trace" in str(result.summary["reasons"])) == (status != "pass")


def test_a_stationary_log_rarely_has_a_bad_stretch():
    random, alarms = np.random.default_rng(0), 0
    for _ in range(300):
        lost = random.random(1000) < random.choice([0.001, 0.02, 0.1])
        spikes_s = (random.random(1000) < 0.02) * random.exponential(0.03, 1000)
        delays_s = random.lognormal(-6, 0.6, 1000) + spikes_s
        for values, margin in (lost, LOSS_MARGIN), (delays_s, DELAY_MARGIN_S):
            alarms += worse_span(np.repeat(values, 10), 1000, 6000, margin) is not None
    assert alarms == 0

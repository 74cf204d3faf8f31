"""A measure of the elections has one value in every output, and no failure improves it."""

import json
from math import ceil, inf

import numpy as np
import pytest

from decmesh.api.measures import Measures
from decmesh.recording.trajectory import simulated
from decmesh.report.comparison.measures import measure_rows
from decmesh.scenario.load import load
from decmesh.studies.study.task import StudyTask, run_task
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.summary import consensus_keys

EPOCHS = 20
OUTAGE = 'unattended.how="braked"', 'event=[{at_s=1,do="unplug",joint="all",duration_s=0.5}]'
RANKS = {"p50": 0.5, "p99": 0.99, "max": 1.0}


@pytest.mark.parametrize(
    "faults", [(), ("link.loss=0.1",), ("link.loss=0.5",), ("link.loss=1",), OUTAGE], ids=str
)
def test_every_output_has_the_value_over_all_epochs(faults):
    scenario = load("paper", [f"run.duration_s={EPOCHS / 10}", *faults])
    run, row = RunAnalysis(simulated(scenario)), run_task(StudyTask(0, scenario))
    times_ms = sorted(run.latency.agreement_ms[np.isfinite(run.latency.agreement_ms)])
    assert (len(times_ms) == EPOCHS) == (not faults)
    ranked_ms = times_ms + [inf] * (EPOCHS - len(times_ms))
    by_rank = {rank: ranked_ms[ceil(share * EPOCHS) - 1] for rank, share in RANKS.items()}
    expected = {f"latency_{rank}_ms": value for rank, value in by_rank.items()}
    expected["agreed"] = len(times_ms) / EPOCHS

    for name, value in expected.items():
        (result,) = run.requirement_results([f"{name} <= 1"])
        assert (row[name], Measures(lambda _: run)[name], result.value) == (value,) * 3, name
    stored = json.loads(json.dumps(consensus_keys(run), allow_nan=False))["latency_ms"] or {}
    assert {rank: stored.get(rank) or inf for rank in RANKS} == by_rank
    cells = {each.name: each.values[0].split()[0] for each in measure_rows([run])}
    for name in ("agreed", "latency_max_ms"):
        assert float(cells[name].replace("infinite", "inf")) == expected[name]

"""Elections on a moving support: the cases, and their comparison with the original controller."""

import csv
from pathlib import Path

import numpy as np
import pytest
from rich.console import Console

from decmesh.scenario.load import load
from decmesh.studies.figure_files import save_figure
from decmesh.studies.posture.elections import (
    compare_with_original,
    grid,
    write_csv,
)
from decmesh.studies.posture.elections_figure import elections_drawing
from decmesh.studies.posture.elections_table import elections_table
from decmesh.studies.posture.excitation import excitation
from decmesh.studies.posture.frequency_response import BANDS, FrequencyResponse, centres_hz
from decmesh.studies.posture.run import BODY_SWAY, ORIGINAL, TRUNK, AngleResult, PostureResult
from decmesh.studies.posture.sway import Sway
from decmesh.studies.run_status import RunStatus
from protocol.robot.scenario import ScenarioError

SCENARIO = "translation"
PERIODS_S, LOSSES = (0.05, 0.1), (0.0, 0.2)


def fake_results() -> list[PostureResult]:
    """Return fake results: elections double gain and sway, and with loss, seed 2 falls."""
    periodic = excitation(load(SCENARIO))
    results = []
    for case in grid(
        scenario=SCENARIO, settings=(), periods_s=PERIODS_S, losses=LOSSES, seeds=2, cycles=3
    ):
        gain = 1.0 if case.body == ORIGINAL else 2.0
        response = FrequencyResponse(
            centres_hz(BANDS, 10.0), np.full(11, gain + 0j), np.full(11, 1.0 / gain)
        )
        angle_result = AngleResult(response, Sway(gain, 1.0, 1.0, 1.0))
        fell = case.loss > 0.0 and case.seed == 2
        angles = {} if fell else {BODY_SWAY: angle_result, TRUNK: angle_result}
        status = RunStatus("complete", None)
        results.append(PostureResult(case, periodic, 2, status, 36.0, angles, 1.0, "0" * 64))
    return results


def test_without_loss_one_seed_is_enough() -> None:
    cases = grid(
        scenario=SCENARIO, settings=(), periods_s=PERIODS_S, losses=LOSSES, seeds=2, cycles=3
    )
    assert len(cases) == 1 + 2 + 2 * 2
    assert cases[0].body == ORIGINAL
    for case in cases[1:]:
        scenario = load(case.scenario, list(case.settings))
        assert scenario.election.period_ticks == round(1000 * (case.period_s or 0.0))
        assert {link.changes["loss"] for link in scenario.link_faults} == {case.loss}


def test_invalid_period_is_reported_before_any_run() -> None:
    with pytest.raises(ScenarioError, match="not a whole number of ticks"):
        grid(scenario=SCENARIO, settings=(), periods_s=(0.0155,), losses=(0.0,), seeds=1, cycles=3)


def test_every_period_and_loss_is_compared_with_the_original() -> None:
    rows = compare_with_original(reversed(fake_results()))
    assert [(row.angle, row.loss, row.period_s) for row in rows] == [
        (angle, loss, period_s)
        for angle in (BODY_SWAY, TRUNK)
        for loss in LOSSES
        for period_s in PERIODS_S
    ]
    for row in rows:
        assert (row.runs, row.fell) == ((2, 1) if row.loss else (1, 0))
        assert row.rms_share == (2.0, 2.0, 2.0)
        assert row.apart == (1.0, 1.0, 1.0)
        assert row.coherence_share == pytest.approx((0.5, 0.5, 0.5))


def test_comparison_is_empty_without_the_original() -> None:
    assert compare_with_original(fake_results()[1:]) == []


@pytest.mark.slow
def test_table_csv_and_figure_show_all_rows(tmp_path: Path) -> None:
    rows = compare_with_original(fake_results())
    console = Console(width=80)
    with console.capture() as capture:
        console.print(elections_table(rows))
    lines = [line.split() for line in capture.get().splitlines()]
    assert ["20%", "0.05", *["2.00*", "1.00*", "0.50*"] * 2, "50", "(1.3-99)", "1/2"] in lines
    write_csv(rows, tmp_path / "elections.csv")
    with (tmp_path / "elections.csv").open(encoding="utf-8", newline="") as file:
        written = list(csv.DictReader(file))
    assert len(written) == len(rows)
    assert [float(line["apart_mean"]) for line in written] == [1.0] * len(rows)
    paths = [save_figure(lambda: elections_drawing(rows), tmp_path / name) for name in ("a", "b")]
    for first, second in zip(*paths, strict=True):
        assert first.read_bytes() == second.read_bytes()

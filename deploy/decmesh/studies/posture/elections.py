"""The effect of elections on the response to a moving support, over T_e and frame loss.

Every T_e is run with every loss and compared with the original controller, in which all joints move
at once. Without loss there are no random link faults, so one run is enough.

Each case is a scenario, and is run as in `decmesh measure posture`.
"""

from collections.abc import Iterable, Sequence
from itertools import product
from pathlib import Path
from typing import NamedTuple

import numpy as np

from decmesh.scenario.load import load
from decmesh.studies.all_errors import load_all
from decmesh.studies.fall_rate import FallRate, fall_rate
from decmesh.studies.posture.excitation import MotionRequest, settings_of
from decmesh.studies.posture.run import (
    BODY_SWAY,
    DISTRIBUTED,
    ORIGINAL,
    TRUNK,
    PostureCase,
    PostureResult,
)
from decmesh.studies.study.overlaps import SettingOrder
from decmesh.tabular.csv_file import write_csv_rows

CSV = "elections.csv"


class ElectionSway(NamedTuple):
    """Statistics of one angle over the runs with one T_e and one loss."""

    period_s: float
    loss: float
    angle: str
    runs: int
    fell: int
    rms_share: Spread | None
    """RMS sway relative to that of the original controller; None if all runs fell."""
    apart: Spread | None
    """RMS over the bands of H minus the original's H, relative to the RMS of the original's H."""
    coherence_share: Spread | None
    """Mean coherence of the bands, relative to that of the original controller."""
    failed: int = 0
    """Runs with a controller fault."""

    @property
    def partial(self) -> bool:
        """Whether its means cover only some of the runs."""
        return 0 < self.fell + self.failed < self.runs

    @property
    def fall_rate(self) -> FallRate | None:
        """The fall rate of the runs that did not fail."""
        return fall_rate(self.fell, self.runs - self.failed)


class Spread(NamedTuple):
    """The mean, minimum and maximum of a value over runs."""

    mean: float
    least: float
    most: float


def grid(
    *,
    scenario: str,
    settings: Sequence[str],
    periods_s: Sequence[float],
    losses: Sequence[float],
    seeds: int,
    cycles: int,
) -> list[PostureCase]:
    """Return the original's case, then every T_e with every loss. Raises `ScenarioError`."""
    common = settings_of(scenario, settings, MotionRequest(cycles))
    order, first_seed = SettingOrder(scenario, common), load(scenario, common).run.seed

    def case_of(run: tuple[str, int, float | None, float]) -> PostureCase:
        body, seed, period_s, loss = run
        point = {"election.enabled": "false" if body == ORIGINAL else "true"}
        if body != ORIGINAL:
            overrides = {"election.period_s": period_s, "link.loss": loss, "run.seed": seed}
            point |= {key: str(value) for key, value in overrides.items()}
        changes = tuple(order.for_point(point))
        resolved = load(scenario, list(changes))
        return PostureCase(scenario, body, seed, changes, resolved, period_s, loss)

    elected = (
        (DISTRIBUTED, seed, period_s, loss)
        for period_s, loss in product(periods_s, losses)
        for seed in range(first_seed, first_seed + (seeds if loss else 1))
    )
    return load_all(case_of, [(ORIGINAL, first_seed, None, 0.0), *elected])


def compare_with_original(results: Iterable[PostureResult]) -> list[ElectionSway]:
    """Compare the runs with the original. The list is empty if that did not run, or fell."""
    runs = list(results)
    originals = [result for result in runs if result.case.body == ORIGINAL and result.angles]
    elected = [result for result in runs if result.case.body == DISTRIBUTED]
    if not originals:
        return []
    keys = sorted({(result.case.loss, result.case.period_s or 0.0) for result in elected})
    return [
        _compare_group(
            [run for run in elected if (run.case.loss, run.case.period_s) == (loss, period_s)],
            originals[0],
            angle,
        )
        for angle in (BODY_SWAY, TRUNK)
        for loss, period_s in keys
    ]


def write_csv(rows: Sequence[ElectionSway], path: Path) -> None:
    """Write a line for each T_e, loss and angle. Raises OSError."""
    names = ElectionSway._fields
    spreads = [f"{name}_{part}" for name in names[5:8] for part in Spread._fields]
    lines: list[Sequence[object]] = [[*names[:5], *spreads, "failed"]]
    for row in rows:
        values = [value for part in row[5:8] for value in part or [None] * 3]
        lines.append([*row[:5], *values, row.failed])
    write_csv_rows(lines, path)


def _compare_group(
    runs: Sequence[PostureResult], original: PostureResult, angle: str
) -> ElectionSway:
    measured = [run.angles[angle] for run in runs if run.angles]
    baseline, baseline_sway = original.angles[angle]
    size = np.linalg.norm(baseline.response)
    case, failed = runs[0].case, sum(run.status.failure is not None for run in runs)
    assert case.period_s is not None, "it is of a run with elections"
    return ElectionSway(
        period_s=case.period_s,
        loss=case.loss,
        angle=angle,
        runs=len(runs),
        fell=len(runs) - len(measured) - failed,
        rms_share=_spread([result.sway.rms_deg / baseline_sway.rms_deg for result in measured]),
        apart=_spread(
            [
                float(np.linalg.norm(result.response.response - baseline.response) / size)
                for result in measured
            ]
        ),
        coherence_share=_spread(
            [
                float(result.response.coherence.mean() / baseline.coherence.mean())
                for result in measured
            ]
        ),
        failed=failed,
    )


def _spread(values: Sequence[float]) -> Spread | None:
    return Spread(float(np.mean(values)), min(values), max(values)) if values else None

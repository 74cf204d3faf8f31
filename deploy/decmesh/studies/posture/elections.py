"""What electing one joint at a time does to the answer to a moving support, over T_e and loss.

Every T_e is run with every loss, and compared with the original controller, where all boards move
at once. Without loss nothing is drawn by chance, so that one run is enough.

Rule: a case is a scenario, and its run that of `decmesh measure posture`.
"""

from collections.abc import Iterable, Sequence
from itertools import product
from pathlib import Path
from typing import NamedTuple

import numpy as np

from decmesh.scenario.load import load
from decmesh.studies.fall_rate import FallRate, fall_rate
from decmesh.studies.posture.excitation import AskedMotion, settings_of
from decmesh.studies.posture.run import (
    BODY_SWAY,
    DISTRIBUTED,
    ORIGINAL,
    TRUNK,
    PostureCase,
    PostureResult,
)
from decmesh.studies.study.design import Point
from decmesh.studies.study.overlaps import SettingOrder
from decmesh.tabular.csv_file import write_csv_rows
from protocol.robot.scenario import ScenarioError

SCENARIO = "translation"
PERIODS_S = (0.02, 0.05, 0.1, 0.2, 0.5, 1.0)
LOSSES = (0.0, 0.1, 0.3)
CSV = "elections.csv"


class ElectionSway(NamedTuple):
    """One T_e, one loss and one angle; of its runs the mean, the least and the most."""

    period_s: float
    loss: float
    angle: str
    runs: int
    fell: int
    rms_share: "Spread | None"
    """Rms of the sway over that of the original controller; None if all fell."""
    apart: "Spread | None"
    """Rms over the bands of H less H of the original, over the rms of the latter."""
    coherence_share: "Spread | None"
    """Mean coherence of the bands over that of the original controller."""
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
    """Of a number over runs."""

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
    """Run the original first, then every T_e with every loss. Raises `ScenarioError`."""
    common = settings_of(scenario, settings, AskedMotion(cycles))
    order, first_seed = SettingOrder(scenario, common), load(scenario, common).run.seed
    cases: list[PostureCase] = []
    complaints: dict[str, None] = {}

    def add(
        body: str, seed: int, own: Point, period_s: float | None = None, loss: float = 0.0
    ) -> None:
        changes = tuple(order.of(own))
        try:
            resolved = load(scenario, list(changes))
        except ScenarioError as error:
            complaints.update(dict.fromkeys(str(error).splitlines()))
        else:
            cases.append(PostureCase(scenario, body, seed, changes, resolved, period_s, loss))

    add(ORIGINAL, first_seed, {"election.enabled": "false"})
    for period_s, loss in product(periods_s, losses):
        for seed in range(first_seed, first_seed + (seeds if loss else 1)):
            own = {"election.period_s": period_s, "link.loss": loss, "run.seed": seed}
            point = {"election.enabled": "true"} | {key: str(value) for key, value in own.items()}
            add(DISTRIBUTED, seed, point, period_s, loss)
    if complaints:
        raise ScenarioError("\n".join(complaints))
    return cases


def summed_up(results: Iterable[PostureResult]) -> list[ElectionSway]:
    """Compare with the original; empty if that has not been run, or has fallen."""
    found = list(results)
    originals = [result for result in found if result.case.body == ORIGINAL and result.angles]
    elected = [result for result in found if result.case.body == DISTRIBUTED]
    if not originals:
        return []
    keys = sorted({(result.case.loss, result.case.period_s or 0.0) for result in elected})
    return [
        _summed_up(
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


def _summed_up(runs: Sequence[PostureResult], original: PostureResult, angle: str) -> ElectionSway:
    stood = [run.angles[angle] for run in runs if run.angles]
    usual, usual_sway = original.angles[angle]
    size = np.linalg.norm(usual.response)
    case, failed = runs[0].case, sum(run.failure is not None for run in runs)
    assert case.period_s is not None, "it is of a run with elections"
    return ElectionSway(
        case.period_s,
        case.loss,
        angle,
        len(runs),
        len(runs) - len(stood) - failed,
        _spread([answer.sway.rms_deg / usual_sway.rms_deg for answer in stood]),
        _spread(
            [
                float(np.linalg.norm(answer.response.response - usual.response) / size)
                for answer in stood
            ]
        ),
        _spread(
            [float(answer.response.coherence.mean() / usual.coherence.mean()) for answer in stood]
        ),
        failed,
    )


def _spread(values: Sequence[float]) -> Spread | None:
    return Spread(float(np.mean(values)), min(values), max(values)) if values else None

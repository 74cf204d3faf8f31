"""Posture results averaged over seeds, for each scenario and body."""

from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

import numpy as np

from decmesh.studies.posture.excitation import Excitation
from decmesh.studies.posture.frequency_response import FrequencyResponse
from decmesh.studies.posture.humans import (
    SCORED_GROUP,
    HumanGroup,
    HumanLikeness,
    human_groups,
)
from decmesh.studies.posture.run import BODY_SWAY, TRUNK, AngleResult, PostureResult
from decmesh.studies.posture.sway import Sway
from decmesh.tabular.columns import Floats

TRUNK_GROUPS = {0.5: "upper closed 0.5", 1.0: "upper closed 1"}
"""The human reference group for the trunk, by peak-to-peak tilt in degrees."""

GAIN_MIN = 0.01
"""A response with a smaller gain is negligible; its phase and coherence are noise."""


class PostureMean(NamedTuple):
    """The summary of all seeds of one scenario and body."""

    scenario: str
    body: str
    excitation: Excitation
    cycles: int
    """Evaluated cycles per run."""
    runs: int
    fell: int
    """Runs that did not fail but have no response."""
    angles: dict[str, MeanAngleResult]
    """The mean results by angle name; empty if no run has a response."""
    path_mm_s: float | None
    score: float | None
    """Mean human-likeness of the runs, or None if there is no human data for this stimulus."""
    failed: int = 0
    """Runs with a controller fault."""


class MeanAngleResult(NamedTuple):
    """The results of one angle, averaged over runs."""

    response: FrequencyResponse
    """Means of H and of the coherence."""
    gain_min: Floats
    """The smallest gain of any run, (B,)."""
    gain_max: Floats
    sway: Sway


def means(results: Iterable[PostureResult], likeness: HumanLikeness) -> Iterator[PostureMean]:
    """Summarise the seeds of each scenario and body, in the order of the grid."""
    groups: dict[tuple[str, str], list[PostureResult]] = {}
    for result in results:
        groups.setdefault((result.case.scenario, result.case.body), []).append(result)
    for (scenario, body), runs in groups.items():
        measured = [run for run in runs if run.angles]
        paths = [run.path_mm_s for run in measured if run.path_mm_s is not None]
        scores = [score for run in measured if (score := run.score(likeness)) is not None]
        names = measured[0].angles if measured else ()
        failed = sum(run.status.failure is not None for run in runs)
        yield PostureMean(
            scenario=scenario,
            body=body,
            excitation=runs[0].excitation,
            cycles=runs[0].cycles,
            runs=len(runs),
            fell=len(runs) - len(measured) - failed,
            angles={name: _mean([run.angles[name] for run in measured]) for name in names},
            path_mm_s=_average(paths),
            score=_average(scores),
            failed=failed,
        )


def reference_group(angle: str, excitation: Excitation) -> HumanGroup | None:
    """Return the human group to compare an angle with: eyes closed, as the robots lack vision."""
    if not excitation.compares_with_humans:
        return None
    groups = human_groups()
    if angle == BODY_SWAY:
        return groups[SCORED_GROUP]
    if angle == TRUNK:
        nearest = min(TRUNK_GROUPS, key=lambda size: abs(np.log(size / excitation.motion.size)))
        return groups[TRUNK_GROUPS[nearest]]
    return None


def _mean(results: Sequence[AngleResult]) -> MeanAngleResult:
    responses = [result.response for result in results]
    gains = np.array([response.gain for response in responses])
    sways = np.array([result.sway for result in results])
    return MeanAngleResult(
        FrequencyResponse(
            responses[0].frequencies_hz,
            np.mean([response.response for response in responses], axis=0),
            np.mean([response.coherence for response in responses], axis=0),
        ),
        gains.min(axis=0),
        gains.max(axis=0),
        Sway(*(float(value) for value in sways.mean(axis=0))),
    )


def _average(values: Sequence[float]) -> float | None:
    return float(np.mean(values)) if values else None

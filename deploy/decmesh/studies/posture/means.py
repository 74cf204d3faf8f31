"""Posture, seed by seed summed up: what tables and figures show of each scenario and body."""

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
from decmesh.studies.posture.run import BODY_SWAY, TRUNK, Answer, PostureResult
from decmesh.studies.posture.sway import Sway
from decmesh.tabular.columns import Floats

TRUNK_GROUPS = {0.5: "upper closed 0.5", 1.0: "upper closed 1"}
"""By peak-to-peak tilt in degrees."""

GAIN_MIN = 0.01
"""Less is as good as no answer: its phase and its coherence are chance."""


class PostureMean(NamedTuple):
    """All seeds of one scenario and body."""

    scenario: str
    body: str
    excitation: Excitation
    cycles: int
    """Those that count, of each run."""
    runs: int
    fell: int
    """Runs that did not fail but have no response."""
    angles: "dict[str, MeanAnswer]"
    """By name; none if all fell."""
    path_mm_s: float | None
    score: float | None
    """Mean human-likeness of the runs; None: humans were not measured on such a support."""
    failed: int = 0
    """Runs with a controller fault."""


class MeanAnswer(NamedTuple):
    """What one angle did on average."""

    response: FrequencyResponse
    """Means of H and of the coherence."""
    gain_least: Floats
    """Of the runs, (B,)."""
    gain_most: Floats
    sway: Sway


def means(results: Iterable[PostureResult], likeness: HumanLikeness) -> Iterator[PostureMean]:
    """Sum up the seeds of each scenario and body, in the order of the grid."""
    groups: dict[tuple[str, str], list[PostureResult]] = {}
    for result in results:
        groups.setdefault((result.case.scenario, result.case.body), []).append(result)
    for (scenario, body), runs in groups.items():
        stood = [run for run in runs if run.angles]
        paths = [run.path_mm_s for run in stood if run.path_mm_s is not None]
        scores = [score for run in stood if (score := run.score(likeness)) is not None]
        names = stood[0].angles if stood else ()
        failed = sum(run.failure is not None for run in runs)
        yield PostureMean(
            scenario,
            body,
            runs[0].excitation,
            runs[0].cycles,
            len(runs),
            len(runs) - len(stood) - failed,
            {name: _mean([run.angles[name] for run in stood]) for name in names},
            _average(paths),
            _average(scores),
            failed,
        )


def humans_beside(angle: str, excitation: Excitation) -> HumanGroup | None:
    """The group that an angle compares with: eyes closed, as our robots have none."""
    if not excitation.compares_with_humans:
        return None
    groups = human_groups()
    if angle == BODY_SWAY:
        return groups[SCORED_GROUP]
    if angle == TRUNK:
        nearest = min(TRUNK_GROUPS, key=lambda size: abs(np.log(size / excitation.motion.size)))
        return groups[TRUNK_GROUPS[nearest]]
    return None


def _mean(answers: Sequence[Answer]) -> MeanAnswer:
    responses = [answer.response for answer in answers]
    gains = np.array([response.gain for response in responses])
    sways = np.array([answer.sway for answer in answers])
    return MeanAnswer(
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

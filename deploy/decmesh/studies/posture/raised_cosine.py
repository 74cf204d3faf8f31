"""The response of a body to a support that moves once, along a raised cosine.

COMTEST defines the output so that a body that ends upright has a step response. For a tilt, it is
the tilt minus the body sway. For a translation, it is the position of the centre of mass in space.

There are two differences from COMTEST. The position of the centre of mass is exact here, whereas
COMTEST assumes a height of 0.95 m above the ankle. A body that follows a tilt or leans further has
no response here, whereas COMTEST inverts a negative output.

As in `run`, each case is a scenario, and a body that fell has no response.
"""

from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np

from decmesh.metrics.posture.indices import SAMPLES_PER_S
from decmesh.recording.posture import com_m
from decmesh.recording.trajectory import Trajectory, simulated
from decmesh.scenario.load import load
from decmesh.studies.planar_only import planar
from decmesh.studies.posture.excitation import (
    CM,
    NO_MOTION,
    TILT,
    SupportMotion,
    amplitude_settings,
    event_key,
    support_motion,
)
from decmesh.studies.posture.run import PostureCase, body_cases, case_status, collect_cases
from decmesh.studies.posture.step_response import StepResponse, step_response
from decmesh.studies.run_status import RunStatus
from decmesh.tabular.columns import Floats
from decmesh.tabular.csv_file import write_csv_records
from decmesh.verdict.analysis import RunAnalysis
from plant_server.session.record import COMPLETE
from protocol.robot.scenario import ScenarioError

HOLD_S = 10.0
"""The time for which COMTEST's platform holds its position, and in which the body can settle."""
RESPONSE_MIN = 1e-6
"""A final output below this fraction of the support's travel counts as no response."""
CSV = "raised-cosine.csv"


class StepResult(NamedTuple):
    """The result of one run."""

    case: PostureCase
    motion: SupportMotion
    status: RunStatus
    times_s: Floats
    """Times of the 100 Hz samples since the support started to move, (S,)."""
    support: Floats
    """The support's position in the motion's unit, positive in the direction of travel, (S,)."""
    output: Floats
    """The body's output, with the same unit and sign, (S,)."""
    response: StepResponse | None
    """The step-response indices, or None if the body fell or follows its support."""
    state_sha256: str


def grid(
    scenarios: Sequence[str], *, out_s: float, amplitude: float | None, settings: Sequence[str]
) -> list[PostureCase]:
    """Return every scenario and body, with a motion that takes `out_s`. Raises `ScenarioError`."""

    def cases(scenario: str) -> Iterator[PostureCase]:
        base = planar(load(scenario, list(settings)), "a posture study")
        motion, tick_s = support_motion(base), base.run.tick_s
        if motion is None:
            raise ScenarioError(f"{base.name}: {NO_MOTION}")
        key = event_key(scenario, settings, motion, tick_s)
        ends_s = motion.start_tick * tick_s + out_s + HOLD_S
        common = [
            *settings,
            f'{key}.stimulus={{kind = "raised-cosine", out_s = {out_s:g}}}',
            f"run.duration_s={ends_s:g}",
            *amplitude_settings(key, motion, amplitude),
        ]
        yield from body_cases(scenario, common, 0)

    return collect_cases(scenarios, cases)


def measure(case: PostureCase) -> StepResult:
    """Run one case in-process and analyse it."""
    return analyse_run(case, simulated(case.resolved))


def analyse_run(case: PostureCase, run: Trajectory) -> StepResult:
    """Analyse a run from the tick in which its support starts to move."""
    motion = support_motion(run.scenario)
    assert motion is not None, "its grid saw to that"
    stride = max(1, round(1.0 / (SAMPLES_PER_S * run.tick_s)))
    ticks = slice(motion.start_tick, None, stride)
    support = motion.positions(run)[ticks] if run.ticks > motion.start_tick else np.zeros(1)
    positions_m = com_m(run.scenario.boards, run.orientations_rad[ticks])
    if motion.axis == TILT:
        output: Floats = support - np.degrees(np.arctan2(*positions_m.T))
    else:
        output = support + positions_m[:, 0] / CM
    if motion.size < 0.0:
        support, output = -support, -output
    times_s = np.arange(len(output), dtype=np.float64) * (stride * run.tick_s)
    status = case_status(case, RunAnalysis(run))
    responds = status.ending == COMPLETE and output[-1] > RESPONSE_MIN * abs(motion.size)
    response = step_response(times_s, output) if responds else None
    return StepResult(
        case=case,
        motion=motion,
        status=status,
        times_s=times_s,
        support=support,
        output=output,
        response=response,
        state_sha256=run.state_sha256,
    )


def write_csv(results: Sequence[StepResult], path: Path) -> None:
    """Write a line per run. Raises OSError."""
    write_csv_records([facts(result) for result in results], path)


def facts(result: StepResult) -> dict[str, Any]:
    """Return a run's CSV and JSON record: stimulus, body and COMTEST's indices."""
    response = result.response
    values = response or (None,) * len(StepResponse._fields)
    return {
        "scenario": result.case.scenario,
        "body": result.case.body,
        "stimulus": result.motion.axis,
        "peak_to_peak": result.motion.size,
        "unit": result.motion.unit,
        "ending": result.status.ending,
        **dict(zip(StepResponse._fields, values, strict=True)),
        "overshoot_percent": response and response.overshoot_percent,
        "state_sha256": result.state_sha256,
        **result.status._asdict(),
    }

"""A support that moves once, in a raised cosine, and how a body gets over it.

COMTEST takes the answer so that a body that stands as upright as before has a step response: on a
tilt it is the tilt less the body sway, on a translation where the centre of mass is in space. Here
the second is exact, where COMTEST puts the centre of mass 0.95 m above the ankle. And a body that
goes with a tilt, or farther, has no answer, where COMTEST turns what is below 0 round.

Rule: as in `run`, a case is a scenario, and a body that fell has no answer.
"""

from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np

from decmesh.metrics.indices import SAMPLES_PER_S
from decmesh.recording.posture import com_m
from decmesh.recording.trajectory import Trajectory, simulated
from decmesh.scenario.load import load
from decmesh.studies.posture.excitation import (
    CM,
    NO_MOTION,
    TILT,
    SupportMotion,
    amplitude_settings,
    event_key,
    support_motion,
)
from decmesh.studies.posture.run import PostureCase, bodies_on, of_all
from decmesh.studies.posture.step_response import StepResponse, step_response
from decmesh.studies.run_status import RunStatus, status_of
from decmesh.tabular.columns import Floats
from decmesh.tabular.csv_file import write_csv_records
from plant_server.session.record import COMPLETE
from protocol.robot.scenario import ScenarioError

HOLD_S = 10.0
"""So long COMTEST's platform stays out, and so long the body has to settle."""
NOTHING = 1e-6
"""Such a share of the support's way is no answer."""
CSV = "raised-cosine.csv"


class StepResult(NamedTuple):
    """What came of a run."""

    case: PostureCase
    motion: SupportMotion
    ending: str
    times_s: Floats
    """100 Hz samples since the support began to move, (S,)."""
    support: Floats
    """In the motion's unit, the way that it goes positive, (S,)."""
    answer: Floats
    """Likewise, (S,)."""
    response: StepResponse | None
    """None: the body fell, or goes with its support, so that nothing is left."""
    state_sha256: str
    verdicts: str | None = None
    failure: str | None = None

    @property
    def status(self) -> RunStatus:
        """The ending, the kinds of verdicts and the error."""
        return RunStatus(self.ending, self.verdicts, self.failure)


def grid(
    scenarios: Sequence[str], *, out_s: float, amplitude: float | None, settings: Sequence[str]
) -> list[PostureCase]:
    """Every scenario and body, on a support that takes so long. Raises `ScenarioError`."""

    def cases(scenario: str) -> Iterator[PostureCase]:
        plain = load(scenario, list(settings))
        motion, tick_s = support_motion(plain), plain.run.tick_s
        if motion is None:
            raise ScenarioError(f"{plain.name}: {NO_MOTION}")
        key = event_key(scenario, settings, motion, tick_s)
        ends_s = motion.begins_tick * tick_s + out_s + HOLD_S
        common = [
            *settings,
            f'{key}.stimulus={{kind = "raised-cosine", out_s = {out_s:g}}}',
            f"run.duration_s={ends_s:g}",
            *amplitude_settings(key, motion, amplitude),
        ]
        yield from bodies_on(scenario, common, 0)

    return of_all(scenarios, cases)


def measure(case: PostureCase) -> StepResult:
    """Run one case in the twin, and judge it."""
    return judged(case, simulated(case.resolved))


def judged(case: PostureCase, run: Trajectory) -> StepResult:
    """Judge a run from when its support begins to move."""
    motion = support_motion(run.scenario)
    assert motion is not None, "its grid saw to that"
    apart = max(1, round(1.0 / (SAMPLES_PER_S * run.tick_s)))
    ticks = slice(motion.begins_tick, None, apart)
    support = motion.of(run)[ticks] if run.ticks > motion.begins_tick else np.zeros(1)
    places_m = com_m(run.scenario.boards, run.orientations_rad[ticks])
    if motion.axis == TILT:
        answer: Floats = support - np.degrees(np.arctan2(*places_m.T))
    else:
        answer = support + places_m[:, 0] / CM
    if motion.size < 0.0:
        support, answer = -support, -answer
    times_s = np.arange(len(answer), dtype=np.float64) * (apart * run.tick_s)
    status = status_of(run)
    stood = status.ending == COMPLETE and answer[-1] > NOTHING * abs(motion.size)
    response = step_response(times_s, answer) if stood else None
    return StepResult(
        case,
        motion,
        status.ending,
        times_s,
        support,
        answer,
        response,
        run.state_sha256,
        status.verdicts,
        status.failure,
    )


def write_csv(results: Sequence[StepResult], path: Path) -> None:
    """Write a line per run. Raises OSError."""
    write_csv_records([facts(result) for result in results], path)


def facts(result: StepResult) -> dict[str, Any]:
    """A run for programs: what moved and whom, and COMTEST's indicators."""
    found = result.response
    values = found or (None,) * len(StepResponse._fields)
    return {
        "scenario": result.case.scenario,
        "body": result.case.body,
        "stimulus": result.motion.axis,
        "peak_to_peak": result.motion.size,
        "unit": result.motion.unit,
        "ending": result.ending,
        **dict(zip(StepResponse._fields, values, strict=True)),
        "overshoot_percent": found and found.overshoot_percent,
        "state_sha256": result.state_sha256,
        **result.status._asdict(),
    }

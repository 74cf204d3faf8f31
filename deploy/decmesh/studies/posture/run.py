"""Measure the frequency response of a body that stands on a moving support.

Every scenario is run in-process with three bodies. In *original*, all joints move at once. In
*distributed*, the boards elect the joint that moves. *passive* is a reference with springs and
dampers instead of motors.

Each case is a scenario, so `decmesh run` reproduces every run bit for bit. The first cycle of the
stimulus is discarded for both responses and sway. A body that fell, or whose controller failed, has
no response.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np

from decmesh.metrics.posture.indices import SAMPLES_PER_S
from decmesh.recording.changing_body import measure_body
from decmesh.recording.posture import com_m
from decmesh.recording.trajectory import Trajectory, simulated
from decmesh.scenario.load import load
from decmesh.studies.all_errors import load_all
from decmesh.studies.posture.excitation import (
    Excitation,
    MotionRequest,
    excitation,
    settings_of,
)
from decmesh.studies.posture.frequency_response import (
    CYCLES_MIN,
    FrequencyResponse,
    frequency_response,
)
from decmesh.studies.posture.humans import HumanLikeness
from decmesh.studies.posture.passive_body import passive_settings
from decmesh.studies.posture.sway import Sway, path_m, sway
from decmesh.studies.run_status import RunStatus, status_of
from decmesh.studies.study.design import DesignError, check_run_count
from decmesh.tabular.csv_file import write_csv_records
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records import gates
from plant_server.session.record import COMPLETE
from protocol.robot.scenario import Scenario, ScenarioError

BODY_SWAY, TRUNK = "body sway", "trunk"
"""The measured angles in space: from the lowest joint to the centre of mass, and of the trunk."""
ORIGINAL, DISTRIBUTED, PASSIVE = "original", "distributed", "passive"
BODIES = (ORIGINAL, DISTRIBUTED, PASSIVE)
RESPONSES_CSV, SWAY_CSV = "responses.csv", "sway.csv"


class PostureCase(NamedTuple):
    """The definition of one run."""

    scenario: str
    body: str
    seed: int
    settings: tuple[str, ...]
    """The `--set` options that turn the scenario into this run."""
    resolved: Scenario
    """The scenario with those settings, so that workers need no access to its file."""
    period_s: float | None = None
    """T_e, if the case overrides the scenario's."""
    loss: float = 0.0
    """The frame loss probability, if the case overrides the scenario's."""


class PostureResult(NamedTuple):
    """The result of one run."""

    case: PostureCase
    excitation: Excitation
    cycles: int
    """The number of evaluated cycles."""
    status: RunStatus
    ended_s: float
    angles: dict[str, AngleResult]
    """The results by angle name; empty if the body fell."""
    path_mm_s: float | None
    """Path length of the centre of mass per second, relative to the lowest joint."""
    state_sha256: str

    def score(self, likeness: HumanLikeness) -> float | None:
        """Return the human-likeness of the body sway, for tilts at COMTEST's frequencies."""
        if not self.excitation.compares_with_humans or not self.angles:
            return None
        return likeness.score(self.angles[BODY_SWAY].response.response)


class AngleResult(NamedTuple):
    """The frequency response and the sway of one angle."""

    response: FrequencyResponse
    """Degrees per degree of tilt, or per centimetre of translation."""
    sway: Sway


def grid(
    scenarios: Sequence[str], request: MotionRequest, *, seeds: int, settings: Sequence[str]
) -> list[PostureCase]:
    """Return every scenario, seed and body. Raises `ScenarioError` with all errors."""
    try:
        check_run_count(len(set(scenarios)) * seeds * len(BODIES))
    except DesignError as error:
        raise ScenarioError(str(error)) from error

    def cases(scenario: str) -> Iterator[PostureCase]:
        common = settings_of(scenario, settings, request)
        for seed_offset in range(seeds):
            yield from body_cases(scenario, common, seed_offset)

    return collect_cases(scenarios, cases)


def collect_cases(
    scenarios: Sequence[str], cases: Callable[[str], Iterable[PostureCase]]
) -> list[PostureCase]:
    """Concatenate the cases of several scenarios. Raises `ScenarioError` with all errors."""
    return [*each for each in load_all(lambda name: [*cases(name)], dict.fromkeys(scenarios))]


def body_cases(scenario: str, common: Sequence[str], seed_offset: int) -> Iterator[PostureCase]:
    """Yield the three bodies on one support, with the scenario's seed plus `seed_offset`."""
    base = load(scenario, list(common))
    seed = base.run.seed + seed_offset
    body_settings = {
        ORIGINAL: ("election.enabled=false",),
        DISTRIBUTED: ("election.enabled=true",),
        PASSIVE: passive_settings(base),
    }
    for body in BODIES:
        settings = (*common, f"run.seed={seed}", *body_settings[body])
        yield PostureCase(scenario, body, seed, settings, load(scenario, list(settings)))


def measure(case: PostureCase) -> PostureResult:
    """Run one case in-process and analyse it."""
    return analyse_run(case, simulated(case.resolved))


def case_status(case: PostureCase, run: RunAnalysis) -> RunStatus:
    """Return a run's status. The passive body is saturated by design, having no usable torque."""
    status = status_of(run)
    return status.under(gates.PASSIVE_BODY) if case.body == PASSIVE else status


def analyse_run(case: PostureCase, run: Trajectory) -> PostureResult:
    """Analyse the whole cycles of a run, except the first."""
    periodic = excitation(run.scenario)
    cycles = min(
        periodic.cycle.repeats, (run.ticks - periodic.first_tick) // periodic.ticks_per_cycle
    )
    analysis = RunAnalysis(run)
    status = case_status(case, analysis)
    is_measurable = status.ending == COMPLETE and cycles >= CYCLES_MIN
    angles, path = _analyse_angles(run, periodic, cycles) if is_measurable else ({}, None)
    return PostureResult(
        case=case,
        excitation=periodic,
        cycles=max(0, cycles - 1),
        status=status,
        ended_s=analysis.ended_s,
        angles=angles,
        path_mm_s=path,
        state_sha256=run.state_sha256,
    )


def _analyse_angles(
    run: Trajectory, periodic: Excitation, cycles: int
) -> tuple[dict[str, AngleResult], float]:
    per_cycle = periodic.ticks_per_cycle
    ticks = slice(periodic.first_tick, periodic.first_tick + cycles * per_cycle)
    orientations_rad = run.orientations_rad[ticks]
    positions_m = measure_body(run, np.arange(ticks.start, ticks.stop), orientations_rad, com_m)
    angles_deg = {
        BODY_SWAY: np.degrees(np.arctan2(*positions_m.T)),
        TRUNK: np.degrees(orientations_rad[:, run.scenario.structure.trunk]),
    }
    stimulus = periodic.motion.positions(run)[ticks]
    results = {
        name: AngleResult(
            frequency_response(
                stimulus,
                angle_deg,
                cycle_s=periodic.cycle.duration_s,
                cycles=cycles,
                bands=periodic.bands,
            ),
            sway(stimulus[per_cycle:], angle_deg[per_cycle:]),
        )
        for name, angle_deg in angles_deg.items()
    }
    stride = max(1, round(1.0 / (SAMPLES_PER_S * run.tick_s)))
    counted_s = (cycles - 1) * periodic.cycle.duration_s
    return results, 1e3 * path_m(positions_m[per_cycle::stride]) / counted_s


def write_csv(
    results: Sequence[PostureResult], likeness: HumanLikeness, folder: Path
) -> list[Path]:
    """Write a line per run, angle and frequency, and a line per run. Raises OSError."""
    files = {
        RESPONSES_CSV: [row for result in results for row in _response_rows(result)],
        SWAY_CSV: [_sway_row(result, likeness) for result in results],
    }
    for name, rows in files.items():
        write_csv_records(rows, folder / name)
    return [folder / name for name in files]


def facts(result: PostureResult, likeness: HumanLikeness) -> dict[str, Any]:
    """Return a run's JSON record, with the contents of both CSV files."""
    responses: dict[str, dict[str, list[float]]] = {}
    for angle, (response, _) in result.angles.items():
        responses[angle.replace(" ", "_")] = {
            "frequency_hz": response.frequencies_hz.tolist(),
            "gain": response.gain.tolist(),
            "phase_deg": response.phase_deg.tolist(),
            "coherence": response.coherence.tolist(),
        }
    settings = list(result.case.settings)
    return {**_sway_row(result, likeness), "responses": responses, "settings": settings}


def _response_rows(result: PostureResult) -> Iterator[dict[str, Any]]:
    for angle, angle_result in result.angles.items():
        response = angle_result.response
        for band, frequency_hz in enumerate(response.frequencies_hz):
            yield {
                **_identifying_columns(result),
                "angle": angle,
                "frequency_hz": round(float(frequency_hz), 6),
                "gain": float(response.gain[band]),
                "phase_deg": float(response.phase_deg[band]),
                "coherence": float(response.coherence[band]),
                "real": float(response.response[band].real),
                "imaginary": float(response.response[band].imag),
            }


def _sway_row(result: PostureResult, likeness: HumanLikeness) -> dict[str, Any]:
    row = {**_identifying_columns(result), "cycles": result.cycles}
    row |= {"ending": result.status.ending, "ended_s": result.ended_s}
    for angle in (BODY_SWAY, TRUNK):
        angle_result = result.angles.get(angle)
        values = angle_result.sway if angle_result else (None,) * len(Sway._fields)
        names = (f"{angle.replace(' ', '_')}_{name}" for name in Sway._fields)
        row |= dict(zip(names, values, strict=True))
    row |= {"path_mm_s": result.path_mm_s, "human_likeness": result.score(likeness)}
    return {**row, "state_sha256": result.state_sha256, **result.status._asdict()}


def _identifying_columns(result: PostureResult) -> dict[str, Any]:
    """Return the columns that identify a run and its stimulus."""
    periodic = result.excitation
    return {
        "scenario": result.case.scenario,
        "body": result.case.body,
        "seed": result.case.seed,
        "stimulus": periodic.motion.axis,
        "peak_to_peak": periodic.motion.size,
        "unit": periodic.motion.unit,
    }

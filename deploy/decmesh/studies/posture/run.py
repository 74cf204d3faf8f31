"""Measuring posture: a support moves, and the frequency response of the body that stands on it.

Every scenario is played in the twin by three bodies: *original*, where all boards move at once,
*distributed*, where they elect the one that moves, and *passive*, which has springs and dampers at
its joints and no motors, for scale.

Rule 1: a case is a scenario, so every run can be had again with `decmesh run`, to the bit.
Rule 2: the first cycle of the stimulus does not count, neither for responses nor for sway.
Rule 3: a body that fell, or whose controller failed, has no response.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np

from decmesh.metrics.indices import SAMPLES_PER_S
from decmesh.recording.changing_body import as_it_was
from decmesh.recording.posture import com_m
from decmesh.recording.trajectory import Trajectory, simulated
from decmesh.scenario.load import load
from decmesh.studies.posture.excitation import (
    AskedMotion,
    Excitation,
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
from plant_server.session.record import COMPLETE
from protocol.robot.scenario import Scenario, ScenarioError

BODY_SWAY, TRUNK = "body sway", "trunk"
"""The centre of mass as seen from the lowest joint, and the link on top, both in space."""
ORIGINAL, DISTRIBUTED, PASSIVE = "original", "distributed", "passive"
BODIES = (ORIGINAL, DISTRIBUTED, PASSIVE)
RESPONSES_CSV, SWAY_CSV = "responses.csv", "sway.csv"


class PostureCase(NamedTuple):
    """One run."""

    scenario: str
    body: str
    seed: int
    settings: tuple[str, ...]
    """What `--set` makes of the scenario to get this run."""
    resolved: Scenario
    """The scenario with those settings, so that workers need no access to its file."""
    period_s: float | None = None
    """T_e, where it is not the scenario's."""
    loss: float = 0.0
    """Share of all frames that is lost, where it is not the scenario's."""


class PostureResult(NamedTuple):
    """What came of a run."""

    case: PostureCase
    excitation: Excitation
    cycles: int
    """Those that count."""
    ending: str
    ended_s: float
    angles: "dict[str, Answer]"
    """By name; none if the body fell."""
    path_mm_s: float | None
    """Way of the centre of mass in a second, relative to the lowest joint."""
    state_sha256: str
    verdicts: str | None = None
    failure: str | None = None

    @property
    def status(self) -> RunStatus:
        """The ending, the kinds of verdicts and the error."""
        return RunStatus(self.ending, self.verdicts, self.failure)

    def score(self, likeness: HumanLikeness) -> float | None:
        """How far from human its body sway is: of tilts at COMTEST's frequencies."""
        if not self.excitation.compares_with_humans or not self.angles:
            return None
        return likeness.score(self.angles[BODY_SWAY].response.response)


class Answer(NamedTuple):
    """What one angle did."""

    response: FrequencyResponse
    """Degrees per degree of tilt, or per centimetre of translation."""
    sway: Sway


def grid(
    scenarios: Sequence[str], asked: AskedMotion, *, seeds: int, settings: Sequence[str]
) -> list[PostureCase]:
    """Every scenario, seed and body. Raises `ScenarioError` with all mistakes."""
    try:
        check_run_count(len(set(scenarios)) * seeds * len(BODIES))
    except DesignError as error:
        raise ScenarioError(str(error)) from error

    def cases(scenario: str) -> Iterator[PostureCase]:
        common = settings_of(scenario, settings, asked)
        for number in range(seeds):
            yield from bodies_on(scenario, common, number)

    return of_all(scenarios, cases)


def of_all(
    scenarios: Sequence[str], cases: Callable[[str], Iterable[PostureCase]]
) -> list[PostureCase]:
    """Join the cases of several scenarios. Raises `ScenarioError` with the mistakes of all."""
    found: list[PostureCase] = []
    complaints: dict[str, None] = {}
    for scenario in dict.fromkeys(scenarios):
        try:
            found += cases(scenario)
        except ScenarioError as error:
            complaints |= dict.fromkeys(str(error).splitlines())
    if complaints:
        raise ScenarioError("\n".join(complaints))
    return found


def bodies_on(scenario: str, common: Sequence[str], number: int) -> Iterator[PostureCase]:
    """All bodies on one support, with a seed that is so much above the scenario's."""
    plain = load(scenario, list(common))
    seed = plain.run.seed + number
    own = {
        ORIGINAL: ("election.enabled=false",),
        DISTRIBUTED: ("election.enabled=true",),
        PASSIVE: passive_settings(plain),
    }
    for body in BODIES:
        settings = (*common, f"run.seed={seed}", *own[body])
        yield PostureCase(scenario, body, seed, settings, load(scenario, list(settings)))


def measure(case: PostureCase) -> PostureResult:
    """Run one case in the twin, and judge it."""
    return judged(case, simulated(case.resolved))


def judged(case: PostureCase, run: Trajectory) -> PostureResult:
    """Judge a run by the whole cycles that it has, but for the first."""
    found = excitation(run.scenario)
    cycles = min(found.cycle.repeats, (run.ticks - found.first_tick) // found.ticks_per_cycle)
    status = status_of(run)
    stood = status.ending == COMPLETE and cycles >= CYCLES_MIN
    answers, path = _answers(run, found, cycles) if stood else ({}, None)
    return PostureResult(
        case,
        found,
        max(0, cycles - 1),
        status.ending,
        run.ticks * run.tick_s,
        answers,
        path,
        run.state_sha256,
        status.verdicts,
        status.failure,
    )


def _answers(run: Trajectory, found: Excitation, cycles: int) -> tuple[dict[str, Answer], float]:
    per_cycle = found.ticks_per_cycle
    ticks = slice(found.first_tick, found.first_tick + cycles * per_cycle)
    orientations_rad = run.orientations_rad[ticks]
    places_m = as_it_was(run, np.arange(ticks.start, ticks.stop), orientations_rad, com_m)
    angles_deg = {
        BODY_SWAY: np.degrees(np.arctan2(*places_m.T)),
        TRUNK: np.degrees(orientations_rad[:, run.scenario.structure.trunk]),
    }
    stimulus = found.motion.of(run)[ticks]
    answers = {
        name: Answer(
            frequency_response(
                stimulus,
                angle_deg,
                cycle_s=found.cycle.duration_s,
                cycles=cycles,
                bands=found.bands,
            ),
            sway(stimulus[per_cycle:], angle_deg[per_cycle:]),
        )
        for name, angle_deg in angles_deg.items()
    }
    apart = max(1, round(1.0 / (SAMPLES_PER_S * run.tick_s)))
    counted_s = (cycles - 1) * found.cycle.duration_s
    return answers, 1e3 * path_m(places_m[per_cycle::apart]) / counted_s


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
    """A run for programs: what is in both files."""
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
    for angle, answer in result.angles.items():
        response = answer.response
        for band, frequency_hz in enumerate(response.frequencies_hz):
            yield {
                **_which(result),
                "angle": angle,
                "frequency_hz": round(float(frequency_hz), 6),
                "gain": float(response.gain[band]),
                "phase_deg": float(response.phase_deg[band]),
                "coherence": float(response.coherence[band]),
                "real": float(response.response[band].real),
                "imaginary": float(response.response[band].imag),
            }


def _sway_row(result: PostureResult, likeness: HumanLikeness) -> dict[str, Any]:
    row = {**_which(result), "cycles": result.cycles, "ending": result.ending}
    row["ended_s"] = result.ended_s
    for angle in (BODY_SWAY, TRUNK):
        answer = result.angles.get(angle)
        values = answer.sway if answer else (None,) * len(Sway._fields)
        names = (f"{angle.replace(' ', '_')}_{name}" for name in Sway._fields)
        row |= dict(zip(names, values, strict=True))
    row |= {"path_mm_s": result.path_mm_s, "human_likeness": result.score(likeness)}
    return {**row, "state_sha256": result.state_sha256, **result.status._asdict()}


def _which(result: PostureResult) -> dict[str, Any]:
    """Which run a row is of: what moved, and whom."""
    found = result.excitation
    return {
        "scenario": result.case.scenario,
        "body": result.case.body,
        "seed": result.case.seed,
        "stimulus": found.motion.axis,
        "peak_to_peak": found.motion.size,
        "unit": found.motion.unit,
    }

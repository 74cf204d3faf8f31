"""The study of readings: each is fitted in a swarm, and what was found is run in the twin.

Rule 1: it is a fit. The values are chosen so that the printed figures come out, so that they do
        says little of the paper; that they do *not* come out, for a reading, says more.
Rule 2: what is reported comes from the twin, so it can be had again with `decmesh run`, to the bit.
Rule 3: the seed decides all chance; a reading's search does not depend on which others are made.
"""

from collections.abc import Sequence
from pathlib import Path
from typing import Any, NamedTuple

from msgspec import convert

from decmesh.metrics.summary import Summary, summary
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.studies.interpretations.catalogue import (
    EQUATION,
    KNOWN,
    SCENARIO,
    TextReading,
    Values,
    readings,
)
from decmesh.studies.interpretations.score import Score, score
from decmesh.studies.interpretations.search import SearchEffort, search
from decmesh.studies.run_status import RunStatus, joined_kinds
from decmesh.studies.sweep import Experiment, journal_key
from decmesh.tabular.csv_file import write_csv_records

CSV = "readings.csv"
THOROUGH, QUICK = SearchEffort(192, 10), SearchEffort(64, 4)
AS_SHIPPED = "paper"
"""In place of a reading's name: the scenario itself, which is the equation's, without a search."""


class ReadingCase(NamedTuple):
    """One reading to fit."""

    reading: TextReading
    effort: SearchEffort | None
    """None: the values that are shipped."""
    seed: int

    @property
    def name(self) -> str:
        """What its row is called."""
        return AS_SHIPPED if self.effort is None else self.reading.name


class ReadingResult(NamedTuple):
    """The best that was found for a reading, run in the twin."""

    name: str
    values: Values
    settings: list[str]
    """What `--set` makes of the scenario to get the distributed controller's run."""
    score: Score
    original: Summary
    """As in `summary.json`."""
    distributed: Summary


def reading_names(*, combined: bool) -> list[str]:
    """Of all readings, or of those that depart from the equation in one thing at most."""
    return [reading.name for reading in readings() if combined or "+" not in reading.name]


def cases(names: Sequence[str], effort: SearchEffort, seed: int) -> list[ReadingCase]:
    """The shipped scenario, and the readings of those names; all if there is none.

    Raises ValueError, with a line for the user.
    """
    known = {reading.name: reading for reading in readings()}
    unknown = [name for name in names if name not in known]
    if unknown:
        raise ValueError(f"unknown interpretation {unknown[0]!r}; choose from {', '.join(known)}")
    chosen = [known[name] for name in dict.fromkeys(names or known)]
    shipped = ReadingCase(known[EQUATION], None, seed)
    return [shipped, *(ReadingCase(reading, effort, seed) for reading in chosen)]


def measure(case: ReadingCase) -> ReadingResult:
    """Fit one reading, and run what was found."""
    reading = case.reading
    if case.effort is None:
        values = KNOWN[0]
    else:
        scenario = load(SCENARIO, list(reading.settings))
        values = search(scenario, reading, case.effort, case.seed).values
    settings = [*reading.settings, *values.settings]
    original, distributed = (
        _run([*settings, f"election.enabled={elects}"]) for elects in ("false", "true")
    )
    found = score(original, distributed)
    return ReadingResult(case.name, values, settings, found, original, distributed)


def statuses(result: ReadingResult) -> list[RunStatus]:
    """Return the status of both runs with the fitted values."""
    return [
        RunStatus(
            run["ending"],
            joined_kinds(entry["kind"] for entry in run["verdicts"]) if "verdicts" in run else None,
        )
        for run in (result.original, result.distributed)
    ]


def best(results: Sequence[ReadingResult]) -> ReadingResult:
    """Which meets most; of equal ones, which comes closest."""
    return max(results, key=lambda result: result.score.rank)


def facts(result: ReadingResult) -> dict[str, Any]:
    """What `--json` tells of a reading."""
    shank_deg, thigh_deg, trunk_deg = result.values.posture_deg
    return {
        "reading": result.name,
        "figures_met": result.score.figures,
        "path_measures_met": result.score.shape,
        "energies_met": result.score.energies,
        "shank_deg": shank_deg,
        "thigh_deg": thigh_deg,
        "trunk_deg": trunk_deg,
        "period_s": result.values.period_s,
        "gravity_weight": result.values.gravity_weight,
        "ki_per_s": result.values.ki_per_s,
    }


def write_csv(results: Sequence[ReadingResult], path: Path) -> None:
    """Write one line per reading. Raises OSError."""
    write_csv_records([_flat(result) for result in results], path)


def _run(settings: list[str]) -> Summary:
    scenario = load(SCENARIO, settings)
    return summary(simulated(scenario), mode="twin")


def _flat(result: ReadingResult) -> dict[str, Any]:
    """One row: `facts`, then `original_TS_overshoot_deg`, ... and how to have it again."""
    row = facts(result)
    for run in (result.original, result.distributed):
        kind = run["controller"]
        row[f"{kind}_ending"] = run["ending"]
        for name, indices in run["indices"].items():
            for key in ("overshoot_deg", "rise_s", "rise_90_s"):
                row[f"{kind}_{name}_{key}"] = indices[key]
        row[f"{kind}_energy_positive_j"] = run["energy_j"]["positive"]
        row |= {f"{kind}_{key}": value for key, value in run["com_path"].items()}
        row[f"{kind}_state_sha256"] = run["state_sha256"]
    row["settings"] = " ".join(result.settings)
    return row


FITS = Experiment[ReadingCase, ReadingResult](
    task=measure,
    key=lambda case: journal_key(load(SCENARIO, list(case.reading.settings)), fit=case),
    encode=lambda result: {"fit": result},
    decode=lambda _case, entry: convert(entry["fit"], ReadingResult),
)

"""The files and JSON keys of `measure te` and `study loss` in release 02fa7b8.

They are derived from the rows of a study and written in addition to `runs.csv`.
"""

from collections.abc import Iterator, Sequence
from itertools import groupby
from operator import itemgetter
from pathlib import Path
from statistics import fmean

from decmesh.metrics.posture.indices import Indices
from decmesh.studies.election_period.run import PERIOD, variables
from decmesh.studies.loss import LOSS, ROUNDS, SETTLING
from decmesh.studies.run_status import FAILED
from decmesh.studies.study.requirements import EVIDENCE
from decmesh.studies.study.run import SEED
from decmesh.studies.study.task import SUMMARY, Row
from decmesh.tabular.csv_file import write_csv_records
from plant_server.session.record import FELL

_STATES = ("holding", "extrapolating", "reckoning")


def te_runs(rows: Sequence[Row]) -> list[Row]:
    """Return each row with `period_s` and the keys of its run summary."""
    runs = [{"period_s": row.get(PERIOD), **row.get(SUMMARY, {}), **row} for row in rows]
    return [{key: run[key] for key in run if key not in (SUMMARY, EVIDENCE)} for run in runs]


def write_te_csv(rows: Sequence[Row], folder: Path) -> Path:
    """Write `te.csv`. Raises OSError."""
    return _write([_te_row(row) for row in rows if row["ending"] != FAILED], folder / "te.csv")


def write_loss_csv(rows: Sequence[Row], folder: Path) -> Path:
    """Write `loss.csv`. Raises OSError."""
    return _write(_loss_rows(rows), folder / "loss.csv")


def loss_means(rows: Sequence[Row]) -> Iterator[Row]:
    """Summarise the seeds of each loss rate and round count, including runs that fell."""
    for (loss, rounds), group in groupby(_loss_rows(rows), key=itemgetter("loss", "rounds")):
        runs = list(group)
        standing = [run for run in runs if run["ending"] != FELL]
        epochs = sum(run["epochs"] for run in runs)
        settling_s = [run["settling_band_s"] for run in runs]
        yield {
            "loss": loss,
            "rounds": rounds,
            "runs": len(runs),
            "fell": len(runs) - len(standing),
            "epochs": epochs,
            "agreed": sum(run["agreed"] for run in runs) / max(1, epochs),
            "several_enabled": sum(run["several_enabled"] for run in runs) / max(1, epochs),
            "standing_deg": _mean_min_max(standing, "standing_deg"),
            "astray_deg": _mean_min_max(runs, "astray_deg"),
            "settling_band_s": None if None in settling_s else max(settling_s),
            **{state: fmean(run[state] for run in runs) for state in _STATES},
        }


def _te_row(row: Row) -> Row:
    indices = [f"{name}_{index}" for name in variables([row]) for index in Indices._fields]
    none, several = _epochs(row, "none_enabled"), _epochs(row, "several_enabled")
    enabled = {
        "enabled_0": none,
        "enabled_1": (row["epochs"] or 0) - none - several,
        "enabled_2_or_more": several,
    }
    return {
        "period_s": row.get(PERIOD),
        **_select(row, "ending", "ended_s", *indices),
        "energy_positive_j": row["energy_j"],
        **_select(row, "energy_absolute_j", "energy_net_j", "state_sha256", "epochs"),
        **(dict.fromkeys(enabled) if row["epochs"] is None else enabled),
    }


def _loss_rows(rows: Sequence[Row]) -> list[Row]:
    return [
        {
            "loss": float(row[LOSS]),
            "rounds": row[ROUNDS],
            "seed": row.get(SEED, 1),
            **_select(row, "ending", "ended_s", "epochs"),
            "agreed": _epochs(row, "agreed"),
            "several_enabled": _epochs(row, "several_enabled"),
            **_select(row, "standing_deg", "astray_deg"),
            "settling_band_s": row[SETTLING],
            **_select(row, *_STATES, "state_sha256"),
        }
        for row in rows
        if row["ending"] != FAILED
    ]


def _select(row: Row, *keys: str) -> Row:
    return {key: row[key] for key in keys}


def _epochs(row: Row, measure: str) -> int:
    """Convert a fraction of the epochs back to their count."""
    return round(float(row[measure] * row["epochs"])) if row["epochs"] else 0


def _mean_min_max(runs: Sequence[Row], key: str) -> tuple[float, float, float] | None:
    values = [run[key] for run in runs if run[key] is not None]
    return (fmean(values), min(values), max(values)) if values else None


def _write(rows: Sequence[Row], path: Path) -> Path:
    write_csv_records(rows, path)
    return path

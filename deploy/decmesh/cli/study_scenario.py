"""The command `decmesh study SCENARIO`: a study of one's own."""

from collections.abc import Sequence
from pathlib import Path
from statistics import fmean
from typing import TYPE_CHECKING, Annotated, Any, Literal, NamedTuple

import typer
from rich.table import Table

from decmesh.cli.scenarios import ScenarioArgument
from decmesh.cli.strict import StrictOption
from decmesh.cli.study_runner import (
    SchedulerOption,
    close_study,
    statuses_of,
    studying,
    warnings_of,
)
from decmesh.cli.terminal import JsonOption, OutOption, SetOption, say, tell
from decmesh.failure import FailedError
from protocol.process.exit_codes import ExitCode

if TYPE_CHECKING:
    from decmesh.studies.study.design import Point, ValueRange
    from decmesh.studies.study.run import Row, Study

MEASURED = "overshoot_deg,settling_band_s,energy_j,several_enabled"
CANDIDATES = 200
SHOWN = 10
"""Candidates that are told of a search; the file has all."""
BEST = "best.toml"
VaryOption = Annotated[
    list[str],
    typer.Option(
        metavar="KEY=VALUES",
        help="Values to sweep: A,B,… or LOW:HIGH:STEP. Keys within one --vary change together.",
    ),
]
SamplesOption = Annotated[
    int | None,
    typer.Option(min=1, help="Sample this many points instead of running the full grid."),
]
SamplingOption = Annotated[
    Literal["latin", "random"],
    typer.Option(help="Sampling method: Latin hypercube or independent random points."),
]
MeasureOption = Annotated[
    str,
    typer.Option(
        metavar="NAME,…", help="Measures for the table and the figure; runs.csv has all of them."
    ),
]
OptimiseOption = Annotated[
    str | None,
    typer.Option(metavar="NAME", help="Minimise this measure within the --vary ranges."),
]


class AskedStudy(NamedTuple):
    """What somebody wants to know."""

    scenario: str
    settings: Sequence[str]
    keys: Sequence[str]
    """All that vary."""
    axes: Sequence[str]
    """Those over which to look at the runs."""
    points: "Sequence[Point]"
    """None: the least is searched for, within `ranges`."""
    ranges: "dict[str, ValueRange]"
    in_samples: bool
    measured: Sequence[str]
    """Names of measures, first that of which the least is searched for."""


def study(
    scenario: ScenarioArgument,
    vary: VaryOption,
    seeds: Annotated[
        int, typer.Option(min=1, help="Runs per point, with seeds counting up from run.seed.")
    ] = 1,
    samples: SamplesOption = None,
    sampling: SamplingOption = "latin",
    measure: MeasureOption = MEASURED,
    optimise: OptimiseOption = None,
    scheduler: SchedulerOption = None,
    settings: SetOption = None,
    out_folder: OutOption = None,
    as_json: JsonOption = False,
    strict: StrictOption = False,
) -> None:
    """Run a parameter sweep of a scenario.

    Runs in-process on all cores and writes one row per run to runs.csv. To
    resume a study or add values to it, repeat the command with the same --out.

    Example: decmesh study paper --vary link.loss=0:0.4:0.2 --seeds 3
    """
    from decmesh.studies.study.optimise import least

    names = [*([optimise] if optimise else []), *measure.split(",")]
    drawing = samples or (CANDIDATES if optimise else None)
    asked = _asked(
        scenario, settings or [], vary, names, drawing, sampling, seeds=seeds, search=bool(optimise)
    )
    runs, best = len(asked.points) or drawing or 0, None
    with studying(
        scenario,
        asked.settings,
        out_folder,
        f"study-{Path(scenario).stem}",
        runs=runs,
        seeds=seeds,
        further=_needs_further_runs(asked),
        measured=asked.measured,
        optimising=optimise is not None,
        scheduler=scheduler,
    ) as running:
        if optimise is None:
            running.run(asked.points)
        else:
            best = least(optimise, asked.ranges, running.run, candidates=runs, seed=1)
    _tell(asked, running, best, as_json=as_json)
    close_study(running, strict=strict)


def _asked(
    scenario: str,
    settings: Sequence[str],
    vary: Sequence[str],
    measured: Sequence[str],
    samples: int | None,
    sampling: Literal["latin", "random"],
    *,
    seeds: int,
    search: bool,
) -> AskedStudy:
    """Make sense of what was typed. Raises `typer.BadParameter`."""
    from decmesh.studies.study import design
    from decmesh.studies.study.overlaps import overlap_warnings

    try:
        given = [design.read(text) for text in vary]
        if seeds > 1 and (key := design.seed_key(given)):
            raise typer.BadParameter(f"--seeds cannot be combined with --vary {key}")
        asked = AskedStudy(
            scenario=scenario,
            settings=[*settings, *design.constructor_settings(given, settings)],
            keys=[one.key for keys in given for one in keys],
            axes=design.axes(given, in_samples=samples is not None),
            points=[] if search else design.points(given, samples, sampling, runs_per_point=seeds),
            ranges=design.searched(given) if search else {},
            in_samples=samples is not None,
            measured=list(dict.fromkeys(measured)),
        )
        for warning in (*design.step_warnings(given), *overlap_warnings(scenario, settings, given)):
            say(warning)
    except design.DesignError as error:
        raise typer.BadParameter(str(error), param_hint="--vary") from error
    return asked


def _needs_further_runs(asked: AskedStudy) -> bool:
    """See that the scenario can be run and measured so; tell whether that takes further runs.

    Raises `ScenarioError`, or `typer.BadParameter`.
    """
    from decmesh.scenario.load import load
    from decmesh.scenario.settings import hint
    from decmesh.studies.study.measures import FurtherMeasures, names_for
    from protocol.robot.scenario_conflicts import lockstep_overrides

    found = load(asked.scenario, list(asked.settings))
    if found.realtime is not None:
        options = " --set ".join(lockstep_overrides(found.rig.transport))
        raise typer.BadParameter(
            f"studies run in-process and do not support realtime; add --set {options}"
        )
    known = names_for(found)
    for name in asked.measured:
        if name not in known:
            line = f"unknown measure {name!r}; {hint(name, known)}"
            raise typer.BadParameter(line, param_hint="--measure")
    return not set(asked.measured).isdisjoint(FurtherMeasures._fields)


def _is_solution(point: "Point", rows: "Sequence[Row]", measure: str) -> bool:
    """Whether the runs of all seeds at a point count for the optimisation."""
    from decmesh.studies.study.design import cell_of
    from decmesh.studies.study.optimise import NEVER, cost

    values = {key: cell_of(text) for key, text in point.items()}
    own = [row for row in rows if all(row[key] == value for key, value in values.items())]
    return all(cost(row, measure) < NEVER for row in own)


def _best_rows(rows: "Sequence[Row]", keys: Sequence[str], measure: str) -> "list[Row]":
    """Return the runs of the best candidates: all seeds of each, and each run once."""
    from decmesh.studies.study.optimise import cost
    from decmesh.studies.study.run import SEED

    candidates: dict[tuple[object, ...], dict[object, Row]] = {}
    for row in rows:
        candidates.setdefault(tuple(row[key] for key in keys), {})[row.get(SEED)] = row
    ranked = sorted(
        candidates.values(), key=lambda runs: fmean(cost(row, measure) for row in runs.values())
    )
    return [row for runs in ranked[:SHOWN] for row in runs.values()]


def _best_line(measure: str, best: "tuple[Point, float] | None") -> str:
    if best is None:
        return (
            "No solution: every candidate failed, fell, lost its posture, was unstable or had no"
            f" {measure}. Change the --vary ranges or increase run.duration_s."
        )
    point, least = best
    setting = " ".join(f"{key}={value}" for key, value in point.items())
    return f"{measure} is {least:.4g} with {setting}"


def _tell(
    asked: AskedStudy, study: "Study", best: "tuple[Point, float] | None", *, as_json: bool
) -> None:
    """Write all rows, and tell what they come to. Raises `FailedError` if there was no run."""
    from decmesh.studies.run_status import FAILED
    from decmesh.studies.study.figure import study_figure
    from decmesh.studies.study.files import write_rows, write_scenario
    from decmesh.studies.study.groups import grouped
    from decmesh.studies.study.table import study_table, table_notes

    rows, title, words = study.rows, f"{len(study.rows):,} runs", list[str]()
    if not rows:
        return
    if all(row["ending"] == FAILED and not row.get("verdicts") for row in rows):
        raise FailedError(
            ExitCode.BAD_INPUT, f"every run failed; first error: {rows[0]['failure']}"
        )
    facts: dict[str, Any] = {"complete": study.complete, "runs": len(rows)}
    if best is not None:
        rows = _best_rows(rows, asked.keys, asked.measured[0])
        title = f"The best of {title}"
        best = best if _is_solution(best[0], study.rows, asked.measured[0]) else None
        words = [_best_line(asked.measured[0], best), ""]
        facts |= dict(zip(("best", "least"), best or (None, None), strict=True))
    groups = grouped(rows, asked.keys, asked.measured)

    def write() -> list[Path]:
        files = write_rows(study)
        if best is not None:
            files.append(study.folder / BEST)
            write_scenario(asked.scenario, study.settings_of(best[0]), files[-1])
        picture = study.folder / "runs"
        drawn = study_figure(
            study.rows, asked.axes, asked.measured, picture, drawn=asked.in_samples
        )
        return [*files, *drawn]

    shown: list[Table | str] = [study_table(title, asked.keys, asked.measured, groups)]
    shown += [*table_notes(groups), *words, *warnings_of(statuses_of(study))]
    tell({**facts, "groups": groups}, shown, write, as_json=as_json)

"""The comparison with which a report of several runs opens, as tables of the page."""

from collections.abc import Sequence
from dataclasses import replace

from decmesh.report.comparison.differences import Trait, differences
from decmesh.report.comparison.measures import measure_rows, notes_on
from decmesh.report.comparison.remark import remark
from decmesh.report.page import Comparison, PageTable
from decmesh.report.runs import ReportedRun
from decmesh.verdict.rules.leaderless_text import final_stretches
from decmesh.verdict.rules.verdict_text import main_reason
from protocol.process.streams import one_line

SHOWN_MAX = 15
"""Further differences go into a collapsed table, so that the measures stay on the first screen."""
LISTED_MAX = 2000


def comparison(runs: Sequence[ReportedRun]) -> Comparison:
    """Build the tables of settings and measures, with one column per run."""
    traits = differences([run.recording for run in runs])
    analyses = [run.analysis for run in runs]
    measures = measure_rows(analyses)
    folders = [run.folder for run in runs]
    settings = _table(
        "Settings",
        "The keys that differ, as for --set. Events include the commands given during a run.",
        ["setting", *folders],
        traits[:SHOWN_MAX],
    )
    further = _table(
        f"{len(traits) - SHOWN_MAX:,} more settings differ",
        f"The list ends after {LISTED_MAX:,}." if traits[LISTED_MAX:] else "The table continues.",
        settings.header,
        traits[SHOWN_MAX:LISTED_MAX],
    )
    results = _table(
        "Measures",
        "Named as in requirements and studies. Rounds and times are those of the worse leg."
        if any(run.two_legs for run in runs)
        else "Named as in requirements and studies.",
        ["measure", *folders],
        measures,
    )
    return Comparison(
        settings=settings if traits else None,
        further=replace(further, folded=True) if further.rows else None,
        measures=replace(results, notes=[*_reasons(runs), *notes_on(measures, analyses)]),
        remark=remark(runs, same_settings=not traits),
    )


def _table(title: str, caption: str, header: Sequence[str], rows: Sequence[Trait]) -> PageTable:
    cells = [[row.name, *row.values] for row in rows]
    return PageTable(title, caption, header, cells, text_columns=frozenset(range(len(header))))


def _reasons(runs: Sequence[ReportedRun]) -> list[tuple[str, str]]:
    """Return each verdict other than a plain pass, with its runs, and its main reason."""
    folders: dict[tuple[str, str], list[str]] = {}
    for run in runs:
        analysis = run.analysis
        leaderless = final_stretches(analysis, analysis.follow_up, analysis.allow)
        if (reasons := analysis.judgement.counted(analysis.gate)) or leaderless:
            verdict = analysis.status.name, main_reason(reasons, leaderless=leaderless)
            folders.setdefault(verdict, []).append(run.folder)
    return [
        (one_line(f"{status} ({', '.join(names)})"), one_line(f"{reason}."))
        for (status, reason), names in folders.items()
    ]

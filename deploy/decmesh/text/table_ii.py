"""The paper's Table II ("Dynamic performance") beside the measured values.

Published values are copied as printed, and each index keeps the paper's definition. Where that
definition is uninformative, an extra row gives an alternative. `NOTES_PAGE` explains deviations.
"""

from collections.abc import Iterator, Sequence
from io import StringIO
from typing import NamedTuple

from rich import box
from rich.console import Group
from rich.table import Table
from rich.text import Text

from decmesh.metrics.posture.paper_match import PAPERS_SHA256
from decmesh.progress import PlainConsole
from decmesh.text.abbreviations import meanings
from decmesh.verdict.summary import Summary
from plant_server.session.record import DIVERGED, FELL
from protocol.counts import all_names

TEXT_COLUMNS = 92
RELATIVE = 0.10
ABSOLUTE_S = 0.05
ROUNDING = 1e-9
MET = "✓"
MISSING = "—"
NOT_MET = "*"
NOT_SETTLED = "did not settle"
NOT_MEANINGFUL = "not meaningful"
OVERSHOOT = "overshoot_deg"
NOTES_PAGE = "Paper reproduction"
"""The title of a page of the manual. A report may be read where decmesh is not installed."""


class PublishedIndex(NamedTuple):
    """The published values of one index in Table II."""

    original: float
    distributed: float


PAPER: dict[tuple[str, str], PublishedIndex] = {
    ("TS", "overshoot_deg"): PublishedIndex(2.5118, 2.1166),
    ("TS", "rise_s"): PublishedIndex(0.80, 0.84),
    ("TS", "settling_paper_s"): PublishedIndex(9.99, 9.99),
    ("KNEE", "overshoot_deg"): PublishedIndex(3.4765, 0.0),
    ("KNEE", "rise_s"): PublishedIndex(0.07, 0.31),
    ("KNEE", "settling_paper_s"): PublishedIndex(9.99, 9.99),
    ("BS", "overshoot_deg"): PublishedIndex(0.0961, 0.3075),
    ("BS", "rise_s"): PublishedIndex(0.81, 0.86),
    ("BS", "settling_paper_s"): PublishedIndex(9.99, 9.99),
    ("", "positive"): PublishedIndex(196.72, 68.25),
}
"""Lippi, Molinari, Seel: "Distributed Bio-inspired Humanoid Posture Control", Table II.

Its energy, "the integral of the mechanical power provided at the joints", is compared with the
positive work.
"""


class IndexRow(NamedTuple):
    """The summary key, label and format of one index."""

    key: str
    label: str
    unit: str
    """Suffix of the number, including any space."""
    decimals: int


ROWS = (
    IndexRow("overshoot_deg", "overshoot", "°", 4),
    IndexRow("rise_s", "rise time", " s", 2),
    IndexRow("rise_90_s", "rise time, 90 %", " s", 2),
    IndexRow("settling_paper_s", "settling time", " s", 2),
    IndexRow("settling_band_s", "settling, 2 % band", " s", 2),
)
ENERGY_ROWS = (
    IndexRow("positive", "energy, positive", " J", 2),
    IndexRow("absolute", "energy, absolute", " J", 2),
    IndexRow("net", "energy, |net|", " J", 2),
)
COM = "CoM"
PATH_ROWS = (
    IndexRow("forward_cm", "forward excursion", " cm", 2),
    IndexRow("enclosed_cm2", "enclosed area", " cm²", 2),
    IndexRow("path_over_chord", "path/chord ratio", "", 3),
    IndexRow("backtrack_cm", "backtrack", " cm", 2),
)
"""Additional rows. The paper describes the shape of the path but does not quantify it."""

DIFFERS_FROM_PAPER = (
    "This run differs from the paper's experiment, so published values are not shown."
)
FITTED_KEYS = (OVERSHOOT, "rise_s")
"""The indices to which the omitted parameters were fitted. A settling time is the last sample,
whatever the motion."""
FITTED = (
    "The start pose, T_e, gravity weight and K_i were fitted to these overshoots and rise times,"
    " because the paper omits them. A match does not validate the model."
)


class ColumnRun(NamedTuple):
    """A summary and which of the paper's two columns it belongs to."""

    column: int
    summary: Summary


class Comparison(NamedTuple):
    """Whether a run matches one published value."""

    name: str
    row: IndexRow
    column: int
    is_met: bool


class Footnote(NamedTuple):
    """The mark and text of a footnote."""

    mark: str
    text: str


def performance_table(original: Summary | None, distributed: Summary | None) -> Table:
    """Build Table II with published and measured values, for one or both controllers."""
    runs = _runs(original, distributed)
    compared = any(run.summary["papers"] for run in runs)
    table = Table(
        box=box.SIMPLE_HEAD, title="Dynamic performance", title_style="bold", padding=(0, 1, 0, 0)
    )
    table.add_column("Variable", no_wrap=True)
    table.add_column("Index", no_wrap=True)
    for run in runs:
        title = _TITLES[run.column]
        if compared:
            table.add_column(f"{title}\npaper", justify="right", no_wrap=True)
        heading = "\ndecmesh\u00a0\u00a0" if compared else f"{title}\u00a0\u00a0"
        table.add_column(heading, justify="right", no_wrap=True)
    for name, rows in sections(runs):
        for row in rows:
            pairs = [cells(name, row, run) for run in runs]
            row_cells = [cell for pair in pairs for cell in pair[0 if compared else 1 :]]
            first = name if row is rows[0] else ""
            table.add_row(first, row.label, *row_cells, end_section=row is rows[-1])
    return table


def notes_on(runs: Sequence[ColumnRun]) -> list[Footnote]:
    """Explain the marks in a table of any number of runs."""
    footnotes = [Footnote(MISSING, "Reference not reached, or not settled at the end.")]
    if any(run.summary["papers"] for run in runs):
        footnotes.append(Footnote(MET, "Within 10 % or 0.05 s of the paper."))
        footnotes.append(Footnote("Fit", FITTED))
    if not all(each.is_met for each in _comparisons(runs)):
        hint = f'see "{NOTES_PAGE}" in the manual'
        footnotes.append(Footnote(NOT_MET, f"Differs from the paper; {hint}."))
    changed = [
        run.summary["scenario"] in PAPERS_SHA256 and not run.summary["papers"] for run in runs
    ]
    if any(changed):
        footnotes.append(Footnote("Note", DIFFERS_FROM_PAPER))
    return footnotes


def path_line(original: dict[str, float | None], distributed: dict[str, float | None]) -> str:
    """Describe how elections change the shape of the centre-of-mass path."""
    changes: dict[str, list[str]] = {"reduce": [], "increase": [], "do not change": []}
    for row in PATH_ROWS:
        before, after = original[row.key], distributed[row.key]
        if before is not None and after is not None:
            verb = "reduce" if after < before else "increase" if after > before else "do not change"
            changes[verb].append(row.label)
    clauses = [f"{verb} the {all_names(labels)}" for verb, labels in changes.items() if labels]
    return f"CoM path: elections {'; they '.join(clauses)}."


def match_lines(runs: Sequence[ColumnRun]) -> Iterator[str]:
    """Count the matches among the fitted indices, and name the published values that differ."""
    comparisons = [*_comparisons(runs)]
    fitted = [each.is_met for each in comparisons if each.row.key in FITTED_KEYS]
    yield f"Matches: {sum(fitted)} of {len(fitted)} overshoots and rise times."
    missed: dict[str, list[str]] = {}
    for name, row, column, is_met in comparisons:
        if not is_met:
            label = f"{name} {row.label}" if name else "energy"
            missed.setdefault(label, []).append(_TITLES[column].lower())
    if missed:
        listed = (f"{label} ({' and '.join(columns)})" for label, columns in missed.items())
        yield f"Not reproduced: {', '.join(listed)}."


def report(original: Summary | None, distributed: Summary | None) -> Group:
    """Render the table, its footnotes, the comparison of the CoM paths and the count of matches."""
    runs = _runs(original, distributed)
    footnotes = _listed([*_variables(runs), *notes_on(runs)])
    parts = Group(performance_table(original, distributed), footnotes)
    if original and distributed and original["papers"] and distributed["papers"]:
        line = path_line(original["com_path"], distributed["com_path"])
        parts.renderables.extend([Text(), Text(line), *map(Text, match_lines(runs))])
    return parts


def text(original: Summary | None, distributed: Summary | None) -> str:
    """Render the report as plain text, without colours."""
    out = StringIO()
    console = PlainConsole(file=out, width=TEXT_COLUMNS, color_system=None, force_terminal=False)
    console.print(report(original, distributed))
    lines = (line.rstrip() for line in out.getvalue().splitlines())
    return "\n".join(lines).replace("\u00a0", " ") + "\n"


def meets(key: str, value: float | None, paper: float) -> bool:
    """Return whether a measured value is within 10 % or, for a time, 0.05 s of the paper's."""
    return value is not None and abs(value - paper) <= margin(key, paper) + ROUNDING


def margin(key: str, paper: float) -> float:
    """Return the largest accepted deviation from a published value."""
    relative = RELATIVE * abs(paper)
    return max(relative, ABSOLUTE_S) if key.endswith("_s") else relative


_TITLES = ("Original", "Distributed")


def _runs(original: Summary | None, distributed: Summary | None) -> list[ColumnRun]:
    return [
        ColumnRun(column, summary)
        for column, summary in enumerate((original, distributed))
        if summary is not None
    ]


def sections(runs: Sequence[ColumnRun]) -> Iterator[tuple[str, tuple[IndexRow, ...]]]:
    """Yield the name and rows of each section: the variables, "" for energy, and `COM`."""
    for name in dict.fromkeys(name for run in runs for name in run.summary["indices"]):
        yield name, ROWS
    yield "", ENERGY_ROWS
    yield COM, PATH_ROWS


def value_of(name: str, key: str, run: ColumnRun) -> float | None:
    """Return the measured value for one row of a section."""
    summary_keys = {"": "energy_j", COM: "com_path"}
    summary = run.summary
    values = (
        summary[summary_keys[name]] if name in summary_keys else summary["indices"].get(name, {})
    )
    value: float | None = values.get(key)
    return abs(value) if key == "net" and value is not None else value


def _variables(runs: Sequence[ColumnRun]) -> list[Footnote]:
    """Explain the abbreviations in the table's first column."""
    names = (name for name, _ in sections(runs) if name)
    return [
        Footnote(name, f"{meaning[0].upper()}{meaning[1:]}.")
        for name, meaning in meanings(names).items()
    ]


def _published(name: str, key: str, run: ColumnRun) -> float | None:
    printed = PAPER.get((name, key)) if run.summary["papers"] else None
    return None if printed is None else printed[run.column]


def _comparisons(runs: Sequence[ColumnRun]) -> Iterator[Comparison]:
    return (
        Comparison(name, row, run.column, meets(row.key, value_of(name, row.key, run), paper))
        for name, rows in sections(runs)
        for row in rows
        for run in runs
        if (paper := _published(name, row.key, run)) is not None
    )


def cells(name: str, row: IndexRow, run: ColumnRun) -> tuple[Text, Text]:
    """Format the published and the measured value, with a mark if they can be compared."""
    value = value_of(name, row.key, run)
    cell = Text(measured(name, row, run))
    published = _published(name, row.key, run)
    if published is None:
        return Text(), cell.append("\u00a0\u00a0")
    paper = Text(format_value(row, published), style="dim")
    if meets(row.key, value, published):
        return paper, cell.append(f" {MET}", style="green")
    return paper, cell.append(f" {NOT_MET}", style="yellow")


def measured(name: str, row: IndexRow, run: ColumnRun) -> str:
    """Format a measured value. A body that fell has neither a settling time nor an overshoot."""
    if needs_standing_body(row.key) and has_fallen(run.summary):
        return NOT_MEANINGFUL if row.key == OVERSHOOT else NOT_SETTLED
    return format_value(row, value_of(name, row.key, run))


def needs_standing_body(key: str) -> bool:
    """Return whether an index is an overshoot or a settling time, which a fall invalidates."""
    return key == OVERSHOOT or key.startswith("settling")


def has_fallen(summary: Summary) -> bool:
    """Return whether the body fell or collapsed, or its integration diverged."""
    return summary["ending"] in (FELL, DIVERGED) or summary.get("collapse") is not None


def format_value(row: IndexRow, value: float | None) -> str:
    """Format a value with its unit."""
    return MISSING if value is None else f"{value:.{row.decimals}f}{row.unit}"


def _listed(lines: Sequence[Footnote]) -> Table:
    """Lay out footnotes with the marks on the left and the text on the right."""
    grid = Table.grid(padding=(0, 2, 0, 0), pad_edge=False)
    grid.add_column(no_wrap=True)
    grid.add_column()
    for line in lines:
        grid.add_row(f" {line.mark}", line.text, style="dim")
    return grid

"""Tables of benchmark results and of their comparison with an earlier run."""

from collections.abc import Iterator, Sequence

from rich.table import Table

from tests.bench.compare import Change
from tests.bench.registry import kind_of
from tests.bench.results import GroupResult, Results
from tests.bench.spread import Spread

COLUMN_FIGURES = ("p50_us", "p99_us", "cpu_us")
"""Figures that have their own column."""
HEADINGS = ("", "median", "min", "max", "p50 µs", "p99 µs", "CPU µs")
RATIO = "ratio"
"""The figure name with which ratios are formatted."""
Row = tuple[str, ...]


def rows(group: GroupResult) -> Iterator[Row]:
    """Yield a row for each contender and each of its additional figures, then the ratios."""
    for name, entry in group.entries.items():
        main, *others = entry.figures
        extra_cells = [
            _cell(entry.spread(key).median, key) if key in others else "" for key in COLUMN_FIGURES
        ]
        yield (name, *_cells(entry.spread(main), main), *extra_cells)
        for key in others:
            if key not in COLUMN_FIGURES:
                yield (f"  {kind_of(key).label}", *_cells(entry.spread(key), key), *[""] * 3)
    for name, ratio in group.ratios.items():
        yield (f"  {name}", *_cells(ratio.spread(), RATIO), *[""] * 3)


def result_table(results: Results) -> Table:
    """Return the table of all results."""
    table = Table(*HEADINGS, title="decmesh bench")
    for column in table.columns[1:]:
        column.justify = "right"
    for group in results.groups.values():
        table.add_section()
        table.add_row(f"[bold]{group.title}")
        for row in rows(group):
            table.add_row(*row)
    return table


def markdown(results: Results) -> str:
    """Return the table of all results as Markdown."""
    lines = [HEADINGS, ("---", *["--:"] * (len(HEADINGS) - 1))]
    for group in results.groups.values():
        lines.append((f"**{group.title}**", *[""] * (len(HEADINGS) - 1)))
        lines += ((row[0].strip(), *row[1:]) for row in rows(group))
    return "".join(f"| {' | '.join(line)} |\n" for line in lines)


def footnotes(results: Results) -> Iterator[str]:
    """Yield the notes below the table: machine, versions, load and missing contenders."""
    machine = results.machine
    versions = ", ".join(f"{name} {version}" for name, version in machine["versions"].items())
    fifo = " under SCHED_FIFO" if results.settings.get("fifo") else ""
    yield (
        f"{results.settings['repeats']} repeats, taken in turn{fifo}; {machine['cores']} cores of"
        f" {machine['processor']}, {machine['system']}, Python {machine['python']}, {versions},"
        f" boards {machine['boards']} unless noted;"
        f" commit {machine['commit']}, {machine['when']}"
    )
    loads = [load for group in results.groups.values() for load in group.load]
    if loads:
        yield f"load before and after each group: {min(loads):.1f} to {max(loads):.1f}"
    for group in results.groups.values():
        for name, reason in group.missing.items():
            yield f"without {name}: {reason}"


def comparison_table(changes: Sequence[Change]) -> Table:
    """Return the table of the figures that have changed."""
    table = Table("", "figure", "then", "now", "now/then", "", title="since then")
    for change in changes:
        if change.verdict != "same":
            style = "red" if change.verdict == "worse" else "green"
            ratio = change.name.startswith("ratio: ")
            figure = RATIO if ratio else change.figure
            cells = [_cell(spread.median, figure) for spread in (change.previous, change.current)]
            table.add_row(
                f"{change.group}: {change.name}",
                kind_of(change.figure).label,
                *cells,
                f"{change.factor:.2f}",
                f"[{style}]{change.verdict}",
            )
    return table


def _cells(values: Spread, figure: str) -> list[str]:
    return [_cell(value, figure) for value in values[:3]]


def _cell(value: float, figure: str) -> str:
    decimals = kind_of(figure).decimals
    if value and abs(value) < 0.5 * 10**-decimals:
        return f"{value:.1e}"
    return f"{value:,.{decimals}f}"

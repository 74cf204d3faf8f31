"""The figure of a benchmark run, with panels for systems, scaling and engines."""

from pathlib import Path

from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.ticker import FuncFormatter, LogLocator, NullLocator

from tests.bench.results import GroupResult, Results

DECMESH_COLOUR, OTHER_COLOUR = "#c1272d", "#3b6ea5"


def draw_figure(results: Results, path: Path) -> None:
    """Draw the panels for which there are results."""
    drawn = [
        (draw, [results.groups[name] for name in names if name in results.groups])
        for draw, names in (
            (_systems, ("systems",)),
            (_growth, ("growth", "processes")),
            (_engines, ("plant",)),
        )
    ]
    drawn = [(draw, groups) for draw, groups in drawn if any(group.entries for group in groups)]
    if not drawn:
        return
    figure = Figure(figsize=(5.0 * len(drawn), 4.2), layout="constrained")
    panels = figure.subplots(1, len(drawn), squeeze=False)[0]
    for panel, letter, (draw, groups) in zip(panels, "ABC", drawn, strict=False):
        draw(panel, groups)
        panel.set_title(letter, loc="left", fontweight="bold")
        panel.grid(visible=True, which="major", linewidth=0.4)
    figure.savefig(path, dpi=150)


def _log_x_axis(panel: Axes) -> None:
    """Give a panel a logarithmic x axis with plain, well-spaced labels."""
    panel.set_xscale("log")
    panel.xaxis.set_major_locator(LogLocator(subs=(1.0, 2.0, 5.0)))
    panel.xaxis.set_minor_locator(NullLocator())
    panel.xaxis.set_major_formatter(FuncFormatter(lambda value, _position: f"{value:g}"))


def _systems(panel: Axes, groups: list[GroupResult]) -> None:
    """Plot each system's tick duration as a dot at p50 and a line to p99."""
    (group,) = groups
    entries = sorted(group.entries.items(), key=lambda item: -item[1].spread("p50_us").median)
    for row, (name, entry) in enumerate(entries):
        p50, p99 = (entry.spread(key).median for key in ("p50_us", "p99_us"))
        colour = _colour(name)
        panel.plot([p50, p99], [row, row], color=colour, linewidth=1.5)
        panel.plot([p50], [row], "o", color=colour, markersize=5)
    panel.set_yticks(range(len(entries)), [name for name, _ in entries], fontsize=8)
    _log_x_axis(panel)
    panel.set_xlabel("p50 (dot) to p99 of a tick, µs")


def _growth(panel: Axes, groups: list[GroupResult]) -> None:
    """Plot the cost per board against the number of boards."""
    for group, style in zip(groups, ("o-", "s--"), strict=False):
        boards = [int(name.split()[0]) for name in group.entries]
        costs = [entry.spread("us_per_board") for entry in group.entries.values()]
        medians = [cost.median for cost in costs]
        bars = [[m - c.low for m, c in zip(medians, costs, strict=True)]]
        bars.append([c.high - m for m, c in zip(medians, costs, strict=True)])
        label = "one process, CPU time" if "twin" in group.title else "a process each, wall time"
        panel.errorbar(boards, medians, yerr=bars, fmt=style, label=label, capsize=3)
    _log_x_axis(panel)
    panel.set_ylim(bottom=0.0)
    panel.set_xlabel("boards")
    panel.set_ylabel("per board and tick, µs")
    panel.legend(loc="lower right")


def _engines(panel: Axes, groups: list[GroupResult]) -> None:
    """Plot each engine's cost per tick as a dot: a logarithmic axis has no zero for bars."""
    (group,) = groups
    entries = sorted(group.entries.items(), key=lambda item: -item[1].spread("us_per_tick").median)
    costs = [entry.spread("us_per_tick").median for _, entry in entries]
    panel.scatter(costs, range(len(entries)), color=[_colour(name) for name, _ in entries])
    panel.set_yticks(range(len(entries)), [name for name, _ in entries], fontsize=8)
    _log_x_axis(panel)
    panel.set_xlabel("the body alone, µs per tick")


def _colour(name: str) -> str:
    return DECMESH_COLOUR if name.startswith("decmesh") else OTHER_COLOUR

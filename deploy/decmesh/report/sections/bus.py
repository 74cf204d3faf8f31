"""The report's section on the bus."""

from collections.abc import Iterator, Sequence

from decmesh.metrics.network.bus import BusLineSummary, BusLinkSummary, bus_lines
from decmesh.recording.bus_history import BusHistory
from decmesh.report.charts.bus import LINKS_SHOWN_MAX, TICKS_SHOWN_MAX, bus_load, bus_timeline
from decmesh.report.epoch_choice import Occurrence, chosen_elections, occurrences
from decmesh.report.page import Block, Section
from decmesh.report.pictures import Pictures
from decmesh.report.runs import ReportedRun, by_leg, remarks
from decmesh.report.sections.run_table import NONE, run_table
from decmesh.scenario.line_text import LINES_NAMED_MAX

HEADER = ("link", "queued", "delivered", "late", "dropped", "mean delay", "max delay", "max gap")
LINE_HEADER = ("line", "mean load", "peak load", "boards")


def bus(runs: Sequence[ReportedRun], pictures: Pictures, epoch: int | None) -> Iterator[Section]:
    """Yield the section if any of the runs had a bus; `epoch` selects the election to draw."""
    buses = {run: totals for run in runs if (totals := run.analysis.bus) and totals.sent}
    with_bus, has_lines = list(buses), any(len(totals.lines) > 1 for totals in buses.values())
    if not with_bus:
        return
    blocks: list[Block] = [
        remark
        for run in with_bus
        for remark in remarks(runs, [run], next(bus_lines(buses[run].as_json())))
    ]
    blocks += pictures.add_per_run(
        "bus-load",
        with_bus,
        lambda run: bus_load(run.recording.trajectory, _history(run), run.limits),
        title="Bus load",
        reading="Share of the time in which the bus was busy."
        + f" Each curve is one line, of at most {LINES_NAMED_MAX}." * has_lines,
        wide=True,
    )
    if has_lines:
        lines = [(run, _line_cells(line)) for run in with_bus for line in buses[run].lines]
        reading = "Only frames on the same line compete. The peak is that of any 100 ms."
        blocks += run_table(runs, "Lines", reading, LINE_HEADER, lines, last_is_text=True)
    chosen = {run: chosen_elections(by_leg([run])[0], epoch) for run in with_bus}
    for occurrence in occurrences(chosen):
        blocks += _elections(pictures, occurrence)
    blocks += run_table(
        runs,
        "Frames on the bus (times in ms)",
        "Delay is the time from queuing to arrival, and a gap is a time without any arrival. "
        "Link faults, such as loss, act after the bus and are not counted here.",
        [*HEADER, *["line"] * has_lines],
        [
            (run, _cells(link) + [link.line] * has_lines)
            for run in with_bus
            for link in buses[run].links
        ],
        last_is_text=has_lines,
    )
    yield Section("bus", "Bus", blocks)


def _elections(pictures: Pictures, occurrence: Occurrence) -> Sequence[Block]:
    votes = {
        run: range(scene.first_tick, scene.first_tick + scene.ticks)
        for run, scene in occurrence.scenes.items()
    }
    return pictures.add_per_run(
        f"bus-election{occurrence.file_suffix}",
        [*votes],
        lambda run: bus_timeline(run.recording, _history(run), votes[run]),
        title=f"One election on the bus{occurrence.title_suffix}",
        reading=(
            "Each bar is a transmission; links are in order of priority, and a step board has one "
            "row for all its neighbours on a line. Grey lines separate the "
            "ticks, and dashed lines mark the start of the election and the decision. At most "
            f"{LINKS_SHOWN_MAX} links and {TICKS_SHOWN_MAX} ticks are shown."
        ),
        wide=True,
    )


def _history(run: ReportedRun) -> BusHistory:
    assert run.recording.trajectory.bus is not None
    return run.recording.trajectory.bus


def _line_cells(line: BusLineSummary) -> list[str]:
    loads = (f"{100 * load:.1f} %" for load in (line.load, line.load_peak))
    return [line.name, *loads, ", ".join(line.joints)]


def _cells(link: BusLinkSummary) -> list[str]:
    times_ms = link.delay_mean_ms, link.delay_max_ms
    return [
        f"{link.sender} → {link.receiver}",
        *(f"{frames:,}" for frames in (link.sent, link.delivered, link.late, link.dropped)),
        *(NONE if time_ms is None else f"{time_ms:.3f}" for time_ms in times_ms),
        f"{link.gap_max_ms:,g}",
    ]

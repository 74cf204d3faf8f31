"""The report's section on the bus."""

from collections.abc import Iterator, Sequence

from decmesh.metrics.network.bus import BusLinkSummary, bus_lines
from decmesh.recording.bus_history import BusHistory
from decmesh.report.charts.bus import LINKS_SHOWN_MAX, TICKS_SHOWN_MAX, bus_load, bus_timeline
from decmesh.report.page import Block, Section
from decmesh.report.pictures import Pictures
from decmesh.report.runs import ReportedRun, by_leg, remarks
from decmesh.report.sections.motion_and_elections import shown_epoch
from decmesh.report.sections.run_table import NONE, run_table

HEADER = ("link", "queued", "delivered", "late", "dropped", "mean delay", "max delay", "max gap")


def bus(runs: Sequence[ReportedRun], pictures: Pictures, epoch: int | None) -> Iterator[Section]:
    """Yield the section if any of the runs had a bus; `epoch` selects the election to draw."""
    buses = {run: totals for run in runs if (totals := run.analysis.bus) and totals.sent}
    with_bus = list(buses)
    if not with_bus:
        return
    blocks: list[Block] = [
        remark
        for run in with_bus
        for remark in remarks(runs, [run], *bus_lines(buses[run]._asdict()))
    ]
    blocks += pictures.add_per_run(
        "bus-load",
        with_bus,
        lambda run: bus_load(run.recording.trajectory, _history(run)),
        title="Bus load",
        reading="Share of the time in which the bus was busy; with UARTs, the busiest line.",
        wide=True,
    )
    votes = {
        run.number: range(scene.first_tick, scene.first_tick + scene.rounds)
        for run in with_bus
        if (scene := shown_epoch(by_leg([run])[0], epoch)) is not None
    }
    blocks += pictures.add_per_run(
        "bus-election",
        [run for run in with_bus if run.number in votes],
        lambda run: bus_timeline(run.recording, _history(run), votes[run.number]),
        title="One election on the bus",
        reading=(
            "Each bar is a transmission; links are in order of priority, and a step board has one "
            "row for all its neighbours. Grey lines separate the "
            "ticks, and dashed lines mark the start of the election and the decision. At most "
            f"{LINKS_SHOWN_MAX} links and {TICKS_SHOWN_MAX} ticks are shown."
        ),
        wide=True,
    )
    blocks.append(
        run_table(
            runs,
            "Frames on the bus (times in ms)",
            "Delay is the time from queuing to arrival, and a gap is a time without any arrival. "
            "Link faults, such as loss, act after the bus and are not counted here.",
            HEADER,
            [(run, _cells(link)) for run in with_bus for link in buses[run].links],
        )
    )
    yield Section("bus", "Bus", blocks)


def _history(run: ReportedRun) -> BusHistory:
    assert run.recording.trajectory.bus is not None
    return run.recording.trajectory.bus


def _cells(link: BusLinkSummary) -> list[str]:
    times_ms = link.delay_mean_ms, link.delay_max_ms
    return [
        f"{link.sender} → {link.receiver}",
        *(f"{frames:,}" for frames in (link.sent, link.delivered, link.late, link.dropped)),
        *(NONE if time_ms is None else f"{time_ms:.3f}" for time_ms in times_ms),
        f"{link.gap_max_ms:,g}",
    ]

"""What became of the frames of a run, link by link, and how long they were on their way."""

from collections.abc import Sequence

import numpy as np

from decmesh.metrics.latency import Distribution, spread, ways_ns
from decmesh.metrics.link_counts import FATES
from decmesh.recording.delivery_status import DeliveryStatus
from decmesh.report.charts import distributions as charts
from decmesh.report.charts.distributions import log_limits
from decmesh.report.delivery import delivery_label
from decmesh.report.page import Block, Figure, PageTable, Section
from decmesh.report.pictures import Pictures
from decmesh.report.runs import ReportedRun, remarks
from decmesh.report.sections.run_table import (
    NO_BARRIER,
    NO_WALL_TIME,
    NONE,
    SPREAD_HEADER,
    in_ms,
    run_table,
    spread_cells,
)
from decmesh.tabular.column_statistics import (
    matching_rows,
)
from decmesh.tabular.columns import Floats

MEANINGS = {
    DeliveryStatus.HEARD: "consumed in the tick after it was sent ('heard' in exported data)",
    DeliveryStatus.LATE: "consumed in a later tick",
    DeliveryStatus.LOST: "dropped by a link fault",
    DeliveryStatus.CORRUPT: "corrupted in transit and rejected by the receiver",
    DeliveryStatus.CUT: "the link was cut",
    DeliveryStatus.DROPPED: "dropped by the bus, because its queue overflowed or it timed out",
    DeliveryStatus.SKIPPED: "not put on the bus, because of bus.every_ticks",
    DeliveryStatus.NOBODY: "the receiving board was absent or had restarted ('nobody' in exported data)",
    DeliveryStatus.VOID: (
        "the sender died during or just after that tick, or the plant instructed the receiver to "
        "continue without the frame"
    ),
    DeliveryStatus.PENDING: "the recording ends before it was due",
}
ALWAYS_COUNTED = {DeliveryStatus.HEARD, DeliveryStatus.LATE, DeliveryStatus.LOST}
"""Also where no frame has come to that."""
NO_SHARED_CLOCK = (
    "One-way latency is unavailable: the processes do not report a shared clock, so their "
    "timestamps cannot be compared."
)
NOT_TIMED = "One-way latency is unavailable: the boards reported no timestamps."


def traffic(runs: Sequence[ReportedRun], pictures: Pictures) -> Section:
    """Fates and one-way times, as figures and as numbers; or why there are none."""
    linked = [run for run in runs if any(link.sent for link in run.links)]
    ways = {run.number: found for run in linked if (found := _ways_ms(run))}
    blocks: list[Block] = [
        *pictures.each(
            "fates",
            linked,
            lambda run: charts.fates(run.links, run.joints),
            title="Frame delivery",
            reading=(
                "Frames sent on each directed link, by delivery status. A frame is on time if it "
                "is consumed in the tick after it was sent."
            ),
        ),
        *_way_figures(linked, ways, pictures),
    ]
    if linked:
        blocks += [_links_table(runs, linked), *_refused_table(runs)]
    if ways:
        blocks.append(_ways_table(runs, ways))
    blocks += remarks(runs, [run for run in runs if run.in_realtime], NO_BARRIER)
    alone = [run for run in runs if not run.links and not run.in_realtime]
    blocks += remarks(runs, alone, "A robot with one board has no links.")
    quiet = [run for run in runs if run.links and run not in linked]
    blocks += remarks(runs, quiet, "The run ended before the first frame was sent.")
    silent = [run for run in linked if run.number not in ways]
    for why in (NO_WALL_TIME, NO_SHARED_CLOCK, NOT_TIMED):
        blocks += remarks(runs, [run for run in silent if _why_untimed(run) == why], why)
    return Section("links", "Links", blocks)


def _ways_ms(run: ReportedRun) -> list[tuple[str, Floats]]:
    """One-way times of each link that has any."""
    if not run.recording.clocks_shared:
        return []
    found = [
        (run.link_name(*pair), in_ms(ways_ns(link)))
        for pair, link in sorted(run.recording.links.items())
    ]
    return [(name, ways_ms) for name, ways_ms in found if matching_rows(ways_ms, np.isfinite)]


def _why_untimed(run: ReportedRun) -> str:
    if not run.timed:
        return NO_WALL_TIME
    return NOT_TIMED if run.recording.clocks_shared else NO_SHARED_CLOCK


def _way_figures(
    runs: Sequence[ReportedRun], ways: dict[int, list[tuple[str, Floats]]], pictures: Pictures
) -> list[Figure]:
    rows: dict[int, list[tuple[str, Distribution]]] = {
        number: [(name, times) for name, of in found if (times := spread(of)) is not None]
        for number, found in ways.items()
    }
    ends = [np.array([(of.p50, of.most) for _, of in found]) for found in rows.values()]
    shared = log_limits(ends)
    if shared is None:
        return []
    return pictures.each(
        "ways",
        [run for run in runs if run.number in rows],
        lambda run: charts.ranges(rows[run.number], shared, "One-way latency (ms, log scale)"),
        title="Link latency",
        reading=(
            "Percentiles of the time from the start of transmission to arrival, for each "
            "directed link."
        ),
    )


def _links_table(runs: Sequence[ReportedRun], linked: Sequence[ReportedRun]) -> PageTable:
    found = {fate for run in linked for link in run.links for fate in FATES if link.fates[fate]}
    used = [fate for fate in FATES if fate in found | ALWAYS_COUNTED]
    rows = [
        (
            run,
            [
                run.link_name(link.sender, link.receiver),
                f"{link.sent:,}",
                *(f"{link.fates[fate]:,}" for fate in used),
                f"{link.bytes_sent:,}",
                _reasons(link.refused),
            ],
        )
        for run in linked
        for link in run.links
    ]
    return run_table(
        runs,
        "Frames per directed link",
        "The delivery status columns add up to the frames sent. The last column counts frames "
        "that failed the receiver's checks, by reason, including during warm-up.",
        ["link", "sent", *(delivery_label(fate) for fate in used), "bytes", "rejected"],
        rows,
        last_is_text=True,
        notes=[(delivery_label(fate), MEANINGS[fate]) for fate in used],
    )


def _refused_table(runs: Sequence[ReportedRun]) -> list[PageTable]:
    """What boards refused though no link model had touched it: trouble of the real network."""
    rows = [
        (run, [joint, _reasons(refused)])
        for run in runs
        for joint, refused in zip(run.joints, run.recording.refused_by_network, strict=True)
        if any(refused.values())
    ]
    if not rows:
        return []
    reading = (
        "Rejected frames that no injected fault explains, by reason. They indicate an unknown "
        "sender or a real network problem."
    )
    header = ["board", "rejected"]
    return [run_table(runs, "Unexpected rejected frames", reading, header, rows, last_is_text=True)]


def _ways_table(
    runs: Sequence[ReportedRun], ways: dict[int, list[tuple[str, Floats]]]
) -> PageTable:
    rows = [
        (run, [name, *spread_cells(ways_ms, ".3f")])
        for run in runs
        for name, ways_ms in ways.get(run.number, [])
    ]
    return run_table(
        runs,
        "One-way latency (ms)",
        "Latency percentiles of each directed link, over the frames that have timestamps.",
        ["link", *SPREAD_HEADER],
        rows,
    )


def _reasons(refused: dict[str, int]) -> str:
    counted = [f"{reason} {number:,}" for reason, number in refused.items() if number]
    return ", ".join(counted) or NONE

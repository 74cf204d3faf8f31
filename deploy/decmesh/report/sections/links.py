"""The report's section on links: the delivery status and latency of their frames."""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from itertools import zip_longest

import numpy as np

from decmesh.metrics.network.latency import spread, transit_times_ns
from decmesh.metrics.network.link_counts import SENT_STATUSES, LinkCounts
from decmesh.recording.delivery_status import DeliveryStatus
from decmesh.report.charts import distributions as charts
from decmesh.report.charts.distributions import log_limits
from decmesh.report.delivery import delivery_label, listed_links, listed_statuses
from decmesh.report.page import Block, Figure, PageTable, Section
from decmesh.report.pictures import Pictures
from decmesh.report.runs import ReportedRun, remarks
from decmesh.report.sections.run_table import (
    NO_BARRIER,
    NO_WALL_TIME,
    NONE,
    in_ms,
    run_table,
    times_table,
)
from decmesh.tabular.column_statistics import matching_rows
from decmesh.tabular.columns import Floats

MEANINGS = {
    DeliveryStatus.HEARD: "consumed in the tick after it was sent ('heard' in exported data)",
    DeliveryStatus.LATE: "consumed in a later tick",
    DeliveryStatus.LOST: "dropped by a link fault",
    DeliveryStatus.CORRUPT: "corrupted in transit and rejected by the receiver",
    DeliveryStatus.CUT: "the link was cut",
    DeliveryStatus.DROPPED: "dropped by the bus, because its queue overflowed or it timed out",
    DeliveryStatus.SKIPPED: "not put on the bus, because of bus.every_ticks",
    DeliveryStatus.NOBODY: (
        "the receiving board was absent or had restarted ('nobody' in exported data)"
    ),
    DeliveryStatus.VOID: (
        "the sender died during or just after that tick, or the plant instructed the receiver to "
        "continue without the frame"
    ),
    DeliveryStatus.PENDING: "the recording ends before it was due",
}
LINK_ROWS_MAX = 25
"""Tables with more rows are collapsed."""
NO_SHARED_CLOCK = (
    "One-way latency is unavailable: the processes do not report a shared clock, so their "
    "timestamps cannot be compared."
)
SUMMED = (
    "Links on which no frame was late, missed or rejected are added up in one row. It includes "
    "any link to a free socket, whose frames have no receiver."
)
NOT_TIMED = "One-way latency is unavailable: the boards reported no timestamps."


def traffic(runs: Sequence[ReportedRun], pictures: Pictures) -> Section:
    """Build the section on delivery and one-way latency, with remarks on runs without such data."""
    linked = [run for run in runs if any(link.sent for link in run.analysis.link_counts)]
    latencies = {run: by_link for run in linked if (by_link := _latencies_ms(run))}
    blocks: list[Block] = [
        *pictures.add_per_run(
            "fates",
            linked,
            lambda run: charts.deliveries(_link_rows(run)),
            title="Frame delivery",
            reading=(
                "Frames sent on each directed link, by delivery status. A frame is on time if it "
                "is consumed in the tick after it was sent."
            ),
        ),
        *range_figures(
            "ways",
            latencies,
            pictures,
            "One-way latency (ms, log scale)",
            title="Link latency",
            reading=(
                "Percentiles of the time from the start of transmission to arrival, for each "
                "directed link. This measures the host that ran the processes, not the simulated "
                "bus or link delay."
            ),
        ),
    ]
    if linked:
        blocks += [*_links_table(runs, linked), *_rejected_table(runs), *_reconnections(runs)]
    blocks += remarks(runs, [run for run in linked if len(_unlisted(run)) > 1], SUMMED)
    blocks += times_table(
        runs,
        "One-way latency (ms)",
        "Latency percentiles of each directed link, over the frames that have timestamps. A frame "
        "sent before its receiver was plugged in does not count.",
        "link",
        latencies,
        folded_above=LINK_ROWS_MAX,
    )
    blocks += remarks(runs, [run for run in runs if run.in_realtime], NO_BARRIER)
    single_board = [run for run in runs if not run.analysis.link_counts and not run.in_realtime]
    blocks += remarks(runs, single_board, "A robot with one board has no links.")
    without_frames = [run for run in runs if run.analysis.link_counts and run not in linked]
    blocks += remarks(runs, without_frames, "No frame was sent in the reported time.")
    untimed = [run for run in linked if run not in latencies]
    for reason in (NO_WALL_TIME, NO_SHARED_CLOCK, NOT_TIMED):
        blocks += remarks(runs, [run for run in untimed if _untimed_reason(run) == reason], reason)
    return Section("links", "Links", blocks)


def _unlisted(run: ReportedRun) -> list[LinkCounts]:
    """Return the links that carried frames, but get no row of their own."""
    listed = listed_links(run.analysis.link_counts, two_legs=run.two_legs)
    return [link for link in run.analysis.link_counts if link.sent and link not in listed]


def _link_rows(run: ReportedRun) -> dict[str, LinkCounts]:
    """Return the counts of the listed links by name, followed by the sum of the others."""
    listed = listed_links(run.analysis.link_counts, two_legs=run.two_legs)
    others = _unlisted(run)
    free = run.scenario.sockets - {link.sender for link in run.analysis.link_counts if link.sent}
    rows = {
        run.link_name(link.sender, link.receiver) + " (free socket)" * (link.receiver in free): link
        for link in (listed + others if len(others) == 1 else listed)
        if link.sender not in free
    }
    if len(others) > 1:
        sizes = [link.bytes_sent for link in others]
        rows[f"{'other' if listed else 'all'} links ({len(others)})"] = others[0]._replace(
            sent=sum(link.sent for link in others),
            deliveries={
                status: sum(link.deliveries[status] for link in others) for status in SENT_STATUSES
            },
            bytes_sent=None if None in sizes else sum(filter(None, sizes)),
        )
    return rows


def _latencies_ms(run: ReportedRun) -> list[tuple[str, Floats]]:
    """Return the one-way latencies of each link that has any."""
    if not run.recording.clocks_shared:
        return []
    by_link = [
        (run.link_name(*pair), in_ms(transit_times_ns(link)))
        for pair, link in sorted(run.recording.links.items())
    ]
    return [
        (name, latencies_ms)
        for name, latencies_ms in by_link
        if matching_rows(latencies_ms, np.isfinite)
    ]


def _untimed_reason(run: ReportedRun) -> str:
    if not run.timed:
        return NO_WALL_TIME
    return NOT_TIMED if run.recording.clocks_shared else NO_SHARED_CLOCK


def range_figures(
    name: str,
    times_ms: Mapping[ReportedRun, Sequence[tuple[str, Floats]]],
    pictures: Pictures,
    label: str,
    **texts: str,
) -> list[Figure]:
    """Add a figure with the percentiles of each run's named times, on a common axis."""
    rows = {
        run: [(row, times) for row, values_ms in named if (times := spread(values_ms))]
        for run, named in times_ms.items()
    }
    limits_ms = log_limits([np.array(times[1:]) for own in rows.values() for _, times in own])
    if limits_ms is None:
        return []
    runs = [run for run in rows if rows[run]]
    return pictures.add_per_run(
        name, runs, lambda run: charts.ranges(rows[run], limits_ms, label), **texts
    )


def _links_table(runs: Sequence[ReportedRun], linked: Sequence[ReportedRun]) -> list[PageTable]:
    used = listed_statuses(link for run in linked for link in run.analysis.link_counts)
    rows = [
        (
            run,
            [
                name,
                f"{link.sent:,}",
                *(f"{link.deliveries[delivery]:,}" for delivery in used),
                "unknown" if link.bytes_sent is None else f"{link.bytes_sent:,}",
                _reasons(link.rejected),
            ],
        )
        for run in linked
        for name, link in _link_rows(run).items()
    ]
    return run_table(
        runs,
        "Frames per directed link",
        "The delivery status columns add up to the frames sent. The last column counts frames "
        "that failed the receiver's checks, by reason, including during warm-up.",
        ["link", "sent", *(delivery_label(delivery) for delivery in used), "bytes", "rejected"],
        rows,
        last_is_text=True,
        notes=[(delivery_label(delivery), MEANINGS[delivery]) for delivery in used],
        folded=len(rows) > LINK_ROWS_MAX,
    )


def _rejected_table(runs: Sequence[ReportedRun]) -> list[PageTable]:
    """Tabulate rejected frames that no injected fault explains, which indicate network problems."""
    rows = [
        (run, [joint, _reasons(rejected)])
        for run in runs
        for joint, total, expected in zip_longest(
            run.joints, run.recording.network_rejections, run.recording.reconnection_rejections
        )
        if (rejected := Counter(total) - Counter(expected))
    ]
    reading = (
        "Rejected frames that no injected fault explains, by reason. They indicate an unknown "
        "sender, a real network problem, or retransmissions after a plug beside a Zenoh subscriber."
    )
    header = ["board", "rejected"]
    return run_table(runs, "Unexpected rejected frames", reading, header, rows, last_is_text=True)


def _reconnections(runs: Sequence[ReportedRun]) -> Iterator[Block]:
    """State how many frames were discarded because boards joined or left."""
    for run in runs:
        counts = [
            f"{joint} {count:,}"
            for joint, rejected in zip(
                run.joints, run.recording.reconnection_rejections, strict=False
            )
            if (count := sum(rejected.values()))
        ]
        if counts:
            text = (
                "When a board joins or leaves, its neighbours retransmit their last frames, and "
                f"receivers discard the outdated ones. Frames discarded: {', '.join(counts)}."
            )
            yield from remarks(runs, [run], text)


def _reasons(rejected: dict[str, int]) -> str:
    parts = [f"{reason} {count:,}" for reason, count in rejected.items() if count]
    return ", ".join(parts) or NONE

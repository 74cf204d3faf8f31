"""Frame counts of each directed link, by delivery status.

Every sent frame has exactly one status, so the counts add up to the number of frames sent.
"""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from decmesh.recording.arrays import LinkHistory, Recording
from decmesh.recording.delivery_status import DeliveryStatus
from decmesh.tabular.column_statistics import integer_sum
from decmesh.tabular.columns import Floats, blocks

SENT_STATUSES = (
    DeliveryStatus.HEARD,
    DeliveryStatus.LATE,
    DeliveryStatus.LOST,
    DeliveryStatus.CORRUPT,
    DeliveryStatus.CUT,
    DeliveryStatus.DROPPED,
    DeliveryStatus.SKIPPED,
    DeliveryStatus.NOBODY,
    DeliveryStatus.VOID,
    DeliveryStatus.PENDING,
)
"""The possible statuses of a sent frame: delivered first, then undelivered, then unknown."""
MISSED = (
    DeliveryStatus.LOST,
    DeliveryStatus.CORRUPT,
    DeliveryStatus.CUT,
    DeliveryStatus.DROPPED,
    DeliveryStatus.VOID,
)
"""The statuses of a frame that its receiver missed despite being present."""


class LinkCounts(NamedTuple):
    """One directed link over the whole run."""

    sender: int
    receiver: int
    sent: int
    deliveries: dict[DeliveryStatus, int]
    """Number of frames for each status in `SENT_STATUSES`; they add up to `sent`."""
    rejected: dict[str, int]
    bytes_sent: int | None
    """None if a frame has no known size."""


def counts(recording: Recording) -> list[LinkCounts]:
    """Count the frames of every directed link by delivery status, from the ground up."""
    return [
        LinkCounts(
            sender,
            receiver,
            integer_sum(link.sent),
            _delivery_counts(link),
            {reason: number for reason, number in link.rejected.items() if number},
            _bytes_sent(link),
        )
        for (sender, receiver), link in sorted(recording.links.items())
    ]


def _bytes_sent(link: LinkHistory) -> int | None:
    is_partial = any(link.lacks_size(block).any() for block in blocks(len(link.sent)))
    return None if is_partial else integer_sum(link.frame_bytes)


def _delivery_counts(link: LinkHistory) -> dict[DeliveryStatus, int]:
    counted = np.zeros(len(DeliveryStatus), np.int64)
    for block in blocks(len(link.sent)):
        counted += np.bincount(
            link.delivery[block][link.sent[block]], minlength=len(DeliveryStatus)
        )
    return {status: int(counted[status]) for status in SENT_STATUSES}


def total(links: Sequence[LinkCounts]) -> tuple[int, dict[DeliveryStatus, int]]:
    """Return the number of frames sent and the count of each status, over all links."""
    deliveries = {
        status: sum(link.deliveries[status] for link in links) for status in SENT_STATUSES
    }
    return sum(link.sent for link in links), deliveries


def missed_share(link: LinkHistory, bin_ticks: int) -> Floats:
    """Return the share of missed frames among those sent in each bin of `bin_ticks` ticks.

    Frames that had no receiver, that the bus skipped or that were still in transit at the end do
    not count. A bin in which no frame counts is NaN. The last bin may be shorter.
    """
    length = -(-len(link.sent) // bin_ticks)
    totals, lost = np.zeros((2, length), np.int64)
    for block in blocks(len(link.sent)):
        bins = np.arange(block.start, block.stop) // bin_ticks
        sent, status = link.sent[block], link.delivery[block]
        missed = sent & np.isin(status, MISSED)
        counted = missed | (sent & np.isin(status, (DeliveryStatus.HEARD, DeliveryStatus.LATE)))
        totals += np.bincount(bins[counted], minlength=length)
        lost += np.bincount(bins[missed], minlength=length)
    share: Floats = np.divide(lost, totals, out=np.full(length, np.nan), where=totals > 0)
    return share

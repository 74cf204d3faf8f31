"""What became of the frames of each directed link, counted.

Rule: every frame that was sent has one fate, so the fates add up to the frames sent.
"""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from decmesh.recording.arrays import LinkHistory, Recording
from decmesh.recording.delivery_status import DeliveryStatus
from decmesh.tabular.column_statistics import (
    integer_sum,
)
from decmesh.tabular.columns import (
    Floats,
    blocks,
)

FATES = (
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
"""What a frame that was sent can come to, from good to bad to unknown."""
MISSED = (
    DeliveryStatus.LOST,
    DeliveryStatus.CORRUPT,
    DeliveryStatus.CUT,
    DeliveryStatus.DROPPED,
    DeliveryStatus.VOID,
)
"""What becomes of a frame that somebody was there to hear, and did not."""


class LinkCounts(NamedTuple):
    """One directed link over the whole run."""

    sender: int
    receiver: int
    sent: int
    fates: dict[DeliveryStatus, int]
    """Each of `FATES`; they add up to `sent`."""
    refused: dict[str, int]
    bytes_sent: int


def counts(recording: Recording) -> list[LinkCounts]:
    """Count the fates on every directed link, from the ground up."""
    return [
        LinkCounts(
            sender,
            receiver,
            integer_sum(link.sent),
            _fate_counts(link),
            {reason: number for reason, number in link.refused.items() if number},
            integer_sum(link.frame_bytes),
        )
        for (sender, receiver), link in sorted(recording.links.items())
    ]


def _fate_counts(link: LinkHistory) -> dict[DeliveryStatus, int]:
    counted = np.zeros(len(DeliveryStatus), np.int64)
    for block in blocks(len(link.sent)):
        counted += np.bincount(link.fate[block][link.sent[block]], minlength=len(DeliveryStatus))
    return {fate: int(counted[fate]) for fate in FATES}


def total(links: Sequence[LinkCounts]) -> tuple[int, dict[DeliveryStatus, int]]:
    """Frames sent and their fates, over all links."""
    fates = {fate: sum(link.fates[fate] for link in links) for fate in FATES}
    return sum(link.sent for link in links), fates


def missed_share(link: LinkHistory, bin_ticks: int) -> Floats:
    """Which share of the frames sent in each stretch of ticks was lost on its way, or void.

    Frames to nobody, and those that were still under way at the end, do not count. NaN where
    no frame counts. Length: as many stretches as there are; the last may be short.
    """
    length = -(-len(link.sent) // bin_ticks)
    of, lost = np.zeros((2, length), np.int64)
    for block in blocks(len(link.sent)):
        bins = np.arange(block.start, block.stop) // bin_ticks
        sent, fate = link.sent[block], link.fate[block]
        missed = sent & np.isin(fate, MISSED)
        counted = missed | (sent & np.isin(fate, (DeliveryStatus.HEARD, DeliveryStatus.LATE)))
        of += np.bincount(bins[counted], minlength=length)
        lost += np.bincount(bins[missed], minlength=length)
    share: Floats = np.divide(lost, of, out=np.full(length, np.nan), where=of > 0)
    return share

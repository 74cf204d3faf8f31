"""Labels for the delivery status of a frame, and the links that get a row in charts and tables."""

from collections.abc import Iterable, Sequence

from decmesh.metrics.network.link_counts import MISSED, SENT_STATUSES, LinkCounts, total
from decmesh.recording.delivery_status import DeliveryStatus

ALL_LINKS_MAX = 12
"""A robot with at most this many directed links gets a row for each."""
LABELS = {DeliveryStatus.HEARD: "on time", DeliveryStatus.NOBODY: "no receiver"}
ALWAYS_COUNTED = {DeliveryStatus.HEARD, DeliveryStatus.LATE, DeliveryStatus.LOST}
"""Statuses that tables list even if no frame has them."""


def delivery_label(delivery: DeliveryStatus) -> str:
    """Return the label shown in the report."""
    return LABELS.get(delivery, delivery.name.lower())


def listed_statuses(links: Iterable[LinkCounts]) -> list[DeliveryStatus]:
    """Return the statuses that tables count. None is added to another, so the tables agree."""
    _sent, frames = total(list(links))
    return [status for status in SENT_STATUSES if frames[status] or status in ALWAYS_COUNTED]


def listed_links(links: Sequence[LinkCounts], *, two_legs: bool) -> list[LinkCounts]:
    """Return the links that get a row: of a large planar robot, only those with an incident."""
    if two_legs or len(links) <= ALL_LINKS_MAX:
        return list(links)
    sent_max = max(link.sent for link in links)
    return [link for link in links if _had_incident(link, sent_max)]


def _had_incident(link: LinkCounts, sent_max: int) -> bool:
    """Return whether a frame was late, missed or rejected, or a board was absent for a time."""
    frames = link.deliveries
    if link.rejected or any(frames[status] for status in (DeliveryStatus.LATE, *MISSED)):
        return True
    was_used = frames[DeliveryStatus.HEARD] > 0  # The link to a free socket never is.
    return was_used and (frames[DeliveryStatus.NOBODY] > 0 or link.sent < sent_max)

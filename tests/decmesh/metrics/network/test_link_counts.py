import numpy as np
import pytest

from decmesh.metrics.network.link_counts import MISSED, SENT_STATUSES, counts, missed_share, total
from decmesh.recording.arrays import LinkHistory
from decmesh.recording.delivery_status import DeliveryStatus
from tests.decmesh.recordings import recording, run


def history(statuses: list[DeliveryStatus]) -> LinkHistory:
    size = len(statuses)
    zeros = np.zeros(size, dtype=np.int64)
    return LinkHistory(
        sent=np.array([status != DeliveryStatus.UNSAID for status in statuses], dtype=bool),
        delivery=np.array(statuses, dtype=np.int64),
        consumed_tick=zeros,
        frame_bytes=zeros,
        sent_ns=zeros,
        arrived_ns=zeros,
        rejected={},
    )


def test_status_counts_add_up_to_the_frames_sent() -> None:
    recorded = recording(run("hotplug"))
    links = counts(recorded)
    assert [(link.sender, link.receiver) for link in links] == sorted(recorded.links)
    for link in links:
        statuses = recorded.links[link.sender, link.receiver].delivery
        assert (
            sum(link.deliveries.values())
            == link.sent
            == int((statuses != DeliveryStatus.UNSAID).sum())
        )
        assert link.bytes_sent == 104 * link.sent
    assert {link.sent for link in links if link.sender == 2} == {8000}
    sent, deliveries = total(links)
    assert sent == sum(deliveries.values()) == 38_000


def test_every_status_of_a_sent_frame_is_counted() -> None:
    assert set(SENT_STATUSES) == set(DeliveryStatus) - {DeliveryStatus.UNSAID}
    assert set(MISSED) < set(SENT_STATUSES)


@pytest.mark.parametrize(
    ("statuses", "expected"),
    [
        (
            [DeliveryStatus.HEARD, DeliveryStatus.HEARD, DeliveryStatus.LOST, DeliveryStatus.LATE],
            [0.0, 0.5],
        ),
        ([DeliveryStatus.CUT, DeliveryStatus.CORRUPT, DeliveryStatus.VOID], [1.0, 1.0]),
        (
            [
                DeliveryStatus.NOBODY,
                DeliveryStatus.LOST,
                DeliveryStatus.NOBODY,
                DeliveryStatus.PENDING,
                DeliveryStatus.UNSAID,
            ],
            [1.0, None, None],
        ),
        ([], []),
    ],
)
def test_missed_share_counts_only_frames_with_a_receiver(
    statuses: list[DeliveryStatus], expected: list[float | None]
) -> None:
    shares = missed_share(history(statuses), 2)
    assert [None if np.isnan(share) else share for share in shares] == expected

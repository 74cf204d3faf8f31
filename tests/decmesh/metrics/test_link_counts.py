import numpy as np
import pytest

from decmesh.metrics.link_counts import FATES, MISSED, counts, missed_share, total
from decmesh.recording.arrays import LinkHistory
from decmesh.recording.delivery_status import DeliveryStatus
from tests.decmesh.recordings import recording, run


def history(fates: list[DeliveryStatus]) -> LinkHistory:
    size = len(fates)
    nothing = np.zeros(size, dtype=np.int64)
    return LinkHistory(
        sent=np.array([fate != DeliveryStatus.UNSAID for fate in fates], dtype=bool),
        fate=np.array(fates, dtype=np.int64),
        heard_tick=nothing,
        frame_bytes=nothing,
        sent_ns=nothing,
        arrived_ns=nothing,
        refused={},
    )


def test_the_fates_of_all_frames_sent_add_up() -> None:
    of = recording(run("hotplug"))
    links = counts(of)
    assert [(link.sender, link.receiver) for link in links] == sorted(of.links)
    for link in links:
        fate = of.links[link.sender, link.receiver].fate
        assert sum(link.fates.values()) == link.sent == int((fate != DeliveryStatus.UNSAID).sum())
        assert link.bytes_sent == 104 * link.sent
    assert {link.sent for link in links if link.sender == 2} == {8000}
    sent, fates = total(links)
    assert sent == sum(fates.values()) == 38_000


def test_every_fate_of_a_frame_that_was_sent_is_counted() -> None:
    assert set(FATES) == set(DeliveryStatus) - {DeliveryStatus.UNSAID}
    assert set(MISSED) < set(FATES)


@pytest.mark.parametrize(
    ("fates", "expected"),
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
def test_a_share_is_of_the_frames_that_somebody_was_there_to_hear(
    fates: list[DeliveryStatus], expected: list[float | None]
) -> None:
    found = missed_share(history(fates), 2)
    assert [None if np.isnan(share) else share for share in found] == expected

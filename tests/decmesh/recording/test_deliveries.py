"""Every frame has exactly one delivery status, determined by its link and its two boards."""

from collections import Counter
from functools import cache

import pytest

from decmesh.recording.delivery_status import NEVER, DeliveryStatus, FrameOutcome
from decmesh.recording.replay.reconstruction import Reconstruction
from plant_server.spool.spool import Spool
from protocol.robot.states import COUNTERS
from protocol.wire.frames import CRC_BYTES, TorqueFrame, decode, encode
from tests.decmesh.spools import SHORT, bad_link, spool

Frames = dict[tuple[int, int, int], FrameOutcome]


def track_frames(records: Spool) -> Frames:
    """Return the frames by sender, receiver and sending tick; assert that each settles once."""
    reconstruction = Reconstruction(records)
    outcomes: Frames = {}

    def keep(settled: list[FrameOutcome]) -> None:
        for frame in settled:
            key = (*frame.link, frame.sent_tick)
            assert key not in outcomes, "settled twice"
            outcomes[key] = frame

    for record in records.ticks:
        keep(reconstruction.tick(record).settled)
    keep(reconstruction.end())
    return outcomes


@cache
def frames(name: str, *settings: str) -> Frames:
    return track_frames(spool(name, *settings))


def counts(
    outcomes: Frames, link: tuple[int, int], first: int, end: int
) -> Counter[DeliveryStatus]:
    return Counter(outcomes[*link, tick].delivery for tick in range(first, end))


@pytest.mark.slow
@pytest.mark.parametrize("name", SHORT)
def test_every_frame_has_exactly_one_status(name: str) -> None:
    adjacency = spool(name).scenario.adjacency
    links = [(sender, receiver) for sender, others in enumerate(adjacency) for receiver in others]
    expected = {(*link, record.tick) for link in links for record in spool(name).ticks}
    assert set(frames(name)) == expected


@pytest.mark.slow
@pytest.mark.parametrize("name", SHORT)
def test_consumption_ticks_match_the_receipts(name: str) -> None:
    """The consumed frames are exactly those that the receipts list."""
    adjacency = spool(name).scenario.adjacency
    receipts: dict[tuple[int, int, int], int] = {}
    for record in spool(name).ticks:
        for receiver, answer in enumerate(record.answers):
            if not answer:
                continue
            uses = decode(TorqueFrame, answer).links
            for sender, use in zip(adjacency[receiver], uses, strict=True):
                for age in range(64):
                    if use.heard_mask >> age & 1:
                        receipts.setdefault((sender, receiver, record.tick - 1 - age), record.tick)
    consumed = {
        key: outcome.consumed_tick
        for key, outcome in frames(name).items()
        if outcome.consumed_tick != NEVER
    }
    assert consumed == receipts
    for (_, _, sent_tick), frame in frames(name).items():
        assert (frame.delivery is DeliveryStatus.HEARD) == (frame.consumed_tick == sent_tick + 1)
        assert (frame.delivery is DeliveryStatus.LATE) == (frame.consumed_tick > sent_tick + 1)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("parameters", "status", "late_ticks"),
    [
        ({}, DeliveryStatus.HEARD, 0),
        ({"loss": 1.0}, DeliveryStatus.LOST, None),
        ({"burst_start": 1.0, "burst_end": 0.0}, DeliveryStatus.LOST, None),
        ({"cut": 1.0}, DeliveryStatus.CUT, None),
        ({"cut": 1.0, "loss": 1.0}, DeliveryStatus.CUT, None),
        ({"corrupt": 1.0}, DeliveryStatus.CORRUPT, None),
        ({"delay_ticks": 4.0}, DeliveryStatus.LATE, 4),
        ({"reorder": 1.0}, DeliveryStatus.LATE, 1),
        ({"duplicate": 1.0}, DeliveryStatus.HEARD, 0),
        ({"duplicate": 1.0, "delay_ticks": 31.0, "jitter_ticks": 0.0}, DeliveryStatus.LATE, 31),
    ],
)
def test_status_follows_the_link_parameters(
    parameters: dict[str, float], status: DeliveryStatus, late_ticks: int | None
) -> None:
    outcomes = track_frames(bad_link(**parameters))
    last = 299 - (late_ticks or 0)
    for link in [(1, 2), (2, 1)]:
        assert counts(outcomes, link, 0, last) == Counter({status: last})
        for tick in range(last):
            consumed_tick = NEVER if late_ticks is None else tick + 1 + late_ticks
            assert outcomes[*link, tick].consumed_tick == consumed_tick
    assert counts(outcomes, (0, 1), -10, 299) == Counter({DeliveryStatus.HEARD: 309}), (
        "the other link has no faults"
    )


def test_frames_in_transit_at_the_end_are_pending() -> None:
    outcomes = track_frames(bad_link(delay_ticks=4.0))
    assert counts(outcomes, (1, 2), 295, 300) == Counter({DeliveryStatus.PENDING: 5})
    assert counts(outcomes, (0, 1), 299, 300) == Counter({DeliveryStatus.PENDING: 1})


def test_warm_up_has_no_link_faults() -> None:
    assert counts(track_frames(bad_link(cut=1.0)), (1, 2), -10, -1) == Counter(
        {DeliveryStatus.HEARD: 9}
    )


def test_the_earlier_of_two_copies_determines_the_status() -> None:
    """Each of the two copies is independently up to 5 ticks late."""
    records = bad_link(duplicate=1.0, jitter_ticks=5.0)
    kinds = counts(track_frames(records), (1, 2), 0, 290)
    assert set(kinds) == {DeliveryStatus.HEARD, DeliveryStatus.LATE}
    assert kinds[DeliveryStatus.HEARD] > 290 / 6, "more often than one copy alone would be"


def test_an_unplugged_board_neither_sends_nor_receives() -> None:
    """In `hotplug`, the hip is unplugged in tick 100 and returns in tick 200."""
    outcomes = frames("hotplug")
    up, down = (1, 2), (2, 1)
    assert outcomes[*down, 99].delivery is DeliveryStatus.VOID, (
        "the sender had left when the frame was due"
    )
    assert counts(outcomes, down, 100, 200) == Counter({DeliveryStatus.UNSAID: 100})
    assert counts(outcomes, down, 200, 399) == Counter({DeliveryStatus.HEARD: 199})
    assert counts(outcomes, up, 98, 99) == Counter({DeliveryStatus.HEARD: 1})
    assert counts(outcomes, up, 99, 200) == Counter({DeliveryStatus.NOBODY: 101}), (
        "these frames were not addressed to the new board"
    )
    assert counts(outcomes, up, 200, 399) == Counter({DeliveryStatus.HEARD: 199})


@pytest.mark.slow
@pytest.mark.parametrize("name", SHORT)
def test_s22_reconstructed_frames_have_the_crc_of_their_receipts(name: str) -> None:
    reconstruction = Reconstruction(spool(name))
    adjacency = spool(name).scenario.adjacency
    for record in spool(name).ticks:
        tick = reconstruction.tick(record)
        for (sender, receiver), frame in tick.links.items():
            answer = tick.answers[sender]
            assert answer is not None
            use = answer.links[adjacency[sender].index(receiver)]
            assert use.sent_crc == int.from_bytes(frame[-CRC_BYTES:], "little")
        assert len(tick.links) == sum(
            len(adjacency[board]) for board, answer in enumerate(tick.answers) if answer
        )


def test_s22_a_frame_with_a_different_crc_is_omitted() -> None:
    """The knee's frames differ, as an external board's would, but their statuses are known."""
    records = spool()
    ticks = []
    for record in records.ticks:
        ankle, knee, hip = record.answers
        frame = decode(TorqueFrame, knee)
        links = tuple(use._replace(sent_crc=use.sent_crc ^ 1) for use in frame.links)
        ticks.append(record._replace(answers=(ankle, encode(frame._replace(links=links)), hip)))
    reconstruction = Reconstruction(records)
    for record in ticks:
        assert set(reconstruction.tick(record).links) == {(0, 1), (2, 1)}
    assert track_frames(records._replace(ticks=ticks)) == frames("paper")


def test_network_rejections_are_those_beyond_the_link_model() -> None:
    """The knee reports three more stale frames than it rejects in the replay."""
    records, counter = bad_link(corrupt=0.3), COUNTERS.index("refused_tick")
    ticks = []
    for record in records.ticks:
        ankle, knee, hip = record.answers
        frame = decode(TorqueFrame, knee)
        if record.tick >= 100 and frame.counter == counter:
            frame = frame._replace(counted=frame.counted + 3)
        ticks.append(record._replace(answers=(ankle, encode(frame), hip)))
    reconstruction = Reconstruction(records)
    for record in ticks:
        reconstruction.tick(record)
    assert [reconstruction.network_rejections(board) for board in range(3)] == [{}, {"tick": 3}, {}]
    damaged = Counter(frame.delivery for frame in track_frames(records).values())[
        DeliveryStatus.CORRUPT
    ]
    rejected = [reconstruction.link_rejections(link) for link in [(1, 2), (2, 1)]]
    assert [set(reasons) for reasons in rejected] == [{"corrupt"}, {"corrupt"}]
    assert sum(reasons["corrupt"] for reasons in rejected) == damaged > 100

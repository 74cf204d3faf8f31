"""The vectorised wireless channel matches the firmware, and agrees as theory predicts."""

from fractions import Fraction

import pytest

from decmesh.studies.consensus.case import ConsensusCase
from decmesh.studies.consensus.graphs import Topology, arc_table
from decmesh.studies.consensus.network import EpochBatch, run_batch
from decmesh.studies.consensus.wireless_cases import parse_ranges, wireless_channel, wireless_grid
from decmesh.studies.consensus.wireless_flood import WirelessFlood
from module_agent.firmware.election.elector import urgency
from module_agent.firmware.election.wireless_consensus import AirConsensus
from module_agent.firmware.links.link_model import LinkModel
from module_agent.firmware.superposition import Air, Antenna, level
from protocol.robot.events import PERFECT

pytestmark = pytest.mark.sampling


@pytest.mark.parametrize("channel", [Air(), Air(weakest=300, noise=20)])
@pytest.mark.parametrize(("boards", "reach"), [(3, 2), (40, 1), (60, 60), (200, 5)])
def test_vectorised_state_matches_the_firmware_after_every_slot_pair(
    channel: Air, boards: int, reach: int
) -> None:
    """The reference is an `Antenna` and an `AirConsensus` per board. Sums omit lost frames."""
    table = arc_table(Topology("line", boards, reach=reach))
    flood = WirelessFlood(table, channel, seed=4, loss=0.2, epochs=range(2, 5), period_ticks=500)
    rules = [AirConsensus(channel, level(urgency(4, board, 3), board)) for board in range(boards)]
    antennas = [
        Antenna(channel, seed=4, receiver=board, senders=range(boards)) for board in range(boards)
    ]
    faults = PERFECT._replace(loss=0.2)
    incoming = [
        [
            (other, LinkModel(seed=4, sender=other, receiver=board, initial_faults=faults))
            for other in table.senders[table.receivers == board].tolist()
        ]
        for board in range(boards)
    ]
    for slot in range(1500, 1512):
        sent = {index: board.estimate for index, board in enumerate(rules) if board.authorised}
        for board, antenna, links in zip(rules, antennas, incoming, strict=True):
            senders = [other for other, link in links if link.delivery(slot).late_ticks]
            board.receive(antenna.receive(slot, [(o, sent[o]) for o in senders if o in sent]))
        flood.step()
        assert flood.best.reshape(-1, boards)[1].tolist() == [board.estimate for board in rules]
        assert flood.authorised.reshape(-1, boards)[1].tolist() == [b.authorised for b in rules]
        assert flood.enabled[1] == sum(board.enabled for board in rules)


def cases(noise: float = 0.0, rounds: int | None = None) -> list[ConsensusCase]:
    return wireless_grid(
        wireless_channel(0.1, noise),
        parse_ranges("1,4,all"),
        boards=[3, 12],
        losses=[0.0, 0.3],
        rounds=rounds,
        epochs=60,
        seed=2,
    )


def test_all_epochs_agree_and_the_slowest_takes_at_least_the_diameter() -> None:
    """The maximum advances by at most one wireless range per pair of slots."""
    for case in cases():
        epochs = run_batch(EpochBatch(case, 0, case.epochs)).epochs
        rounds = [epoch.agreed_round for epoch in epochs]
        assert all(rounds), case
        assert max(map(int, filter(None, rounds))) >= case.diameter


def test_at_least_one_board_is_enabled_despite_noise() -> None:
    """With loss and noise, an election may have several winners, but never none."""
    for case in cases(noise=0.04, rounds=30):
        epochs = run_batch(EpochBatch(case, 0, case.epochs)).epochs
        assert min(epoch.enabled for epoch in epochs) >= 1


def test_wired_and_wireless_cases_have_the_same_number_of_rounds() -> None:
    all_cases = cases()
    assert [case.network for case in all_cases[::4]] == ["line", "air 1", "air 4", "air all"]
    assert [case.diameter for case in all_cases[::2]] == [2, 11, 2, 11, 1, 3, 1, 1]
    assert {case.rounds for case in all_cases if case.boards == 12} == {11}
    assert (
        Fraction(all_cases[4].air.weakest, 1024) <= Fraction(1, 10) if all_cases[4].air else False
    )


@pytest.mark.parametrize(
    ("weakest", "noise", "error"),
    [
        (0.0, 0.0, "--weakest 0 .*to 1"),
        (2.0, 0.0, "0.001 to 1"),
        (0.1, 0.05, "--noise 0.05 .*--weakest.* 0.025"),
        (0.1, -1.0, "--noise -1"),
    ],
)
def test_invalid_channel_is_rejected(weakest: float, noise: float, error: str) -> None:
    with pytest.raises(ValueError, match=error):
        wireless_channel(weakest, noise)


@pytest.mark.parametrize("text", ["0", "near", "1,,2", "-1"])
def test_invalid_range_is_rejected(text: str) -> None:
    with pytest.raises(ValueError, match="--range"):
        parse_ranges(text)

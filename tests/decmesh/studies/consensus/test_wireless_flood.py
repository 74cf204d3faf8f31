"""The air by arrays equals what each board makes of its sums, and agrees as theory says."""

from fractions import Fraction

import pytest

from decmesh.studies.consensus.case import ConsensusCase
from decmesh.studies.consensus.graphs import Topology, arc_table
from decmesh.studies.consensus.network import EpochBatch, play
from decmesh.studies.consensus.wireless_cases import air, air_grid, reaches
from decmesh.studies.consensus.wireless_flood import WirelessFlood
from module_agent.firmware.elector import urgency
from module_agent.firmware.link_model import LinkModel
from module_agent.firmware.superposition import Air, Antenna, level
from module_agent.firmware.wireless_consensus import AirConsensus
from protocol.robot.events import PERFECT

pytestmark = pytest.mark.sampling


@pytest.mark.parametrize("carried", [Air(), Air(weakest=300, noise=20)])
@pytest.mark.parametrize(("boards", "reach"), [(3, 2), (40, 1), (60, 60), (200, 5)])
def test_after_every_pair_of_slots_every_board_knows_what_its_sums_tell_it(
    carried: Air, boards: int, reach: int
) -> None:
    """`Antenna` and `AirConsensus`, one for each board; lost frames are absent from the sums."""
    table = arc_table(Topology("line", boards, reach=reach))
    air = WirelessFlood(table, carried, seed=4, loss=0.2, epochs=range(2, 5), period_ticks=500)
    own = [AirConsensus(carried, level(urgency(4, board, 3), board)) for board in range(boards)]
    antennas = [
        Antenna(carried, seed=4, receiver=board, senders=range(boards)) for board in range(boards)
    ]
    standing = PERFECT._replace(loss=0.2)
    near = [
        [
            (other, LinkModel(seed=4, sender=other, receiver=board, standing=standing))
            for other in table.speakers[table.listeners == board].tolist()
        ]
        for board in range(boards)
    ]
    for slot in range(1500, 1512):
        said = {each: board.known for each, board in enumerate(own) if board.authorised}
        for board, antenna, links in zip(own, antennas, near, strict=True):
            heard = [other for other, link in links if link.fate(slot).late_ticks]
            board.hear(antenna.receive(slot, [(o, said[o]) for o in heard if o in said]))
        air.play()
        assert air.known.reshape(-1, boards)[1].tolist() == [board.known for board in own]
        assert air.authorised.reshape(-1, boards)[1].tolist() == [b.authorised for b in own]
        assert air.enabled[1] == sum(board.enabled for board in own)


def cases(noise: float = 0.0, rounds: int | None = None) -> list[ConsensusCase]:
    return air_grid(
        air(0.1, noise),
        reaches("1,4,all"),
        boards=[3, 12],
        losses=[0.0, 0.3],
        rounds=rounds,
        epochs=60,
        seed=2,
    )


def test_all_agree_in_finitely_many_slots_and_never_before_the_maximum_can_be_there() -> None:
    """It goes one range further a pair of slots, at best."""
    for case in cases():
        epochs = play(EpochBatch(case, 0, case.epochs)).epochs
        taken = [epoch.agreed_round for epoch in epochs]
        assert all(taken), case
        assert max(map(int, filter(None, taken))) >= case.diameter


def test_with_noise_the_largest_still_takes_itself_for_it() -> None:
    """The failure is several, never none: at any loss, noise or number of slots."""
    for case in cases(noise=0.04, rounds=30):
        epochs = play(EpochBatch(case, 0, case.epochs)).epochs
        assert min(epoch.enabled for epoch in epochs) >= 1


def test_wires_stand_beside_the_air_with_as_many_rounds() -> None:
    made = cases()
    assert [case.network for case in made[::4]] == ["line", "air 1", "air 4", "air all"]
    assert [case.diameter for case in made[::2]] == [2, 11, 2, 11, 1, 3, 1, 1]
    assert {case.rounds for case in made if case.boards == 12} == {11}
    assert Fraction(made[4].air.weakest, 1024) <= Fraction(1, 10) if made[4].air else False


@pytest.mark.parametrize(
    ("weakest", "noise", "complaint"),
    [
        (0.0, 0.0, "--weakest 0 .*to 1"),
        (2.0, 0.0, "0.001 to 1"),
        (0.1, 0.05, "--noise 0.05 .*--weakest.* 0.025"),
        (0.1, -1.0, "--noise -1"),
    ],
)
def test_air_that_does_not_carry_is_refused(weakest: float, noise: float, complaint: str) -> None:
    with pytest.raises(ValueError, match=complaint):
        air(weakest, noise)


@pytest.mark.parametrize("text", ["0", "near", "1,,2", "-1"])
def test_a_range_is_a_number_of_joints_or_all(text: str) -> None:
    with pytest.raises(ValueError, match="--range"):
        reaches(text)

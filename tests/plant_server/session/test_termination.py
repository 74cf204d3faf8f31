"""The exit code of each way in which a run can end, and the report of lost boards."""

import pytest

from plant_server.session.record import COMPLETE, CUT_OFF, DIVERGED, FELL, STOPPED
from plant_server.session.termination import (
    LINES_MAX,
    RUN_ENDS,
    BoardLosses,
    Boards,
    Death,
    Failed,
    exit_code,
    losses,
)
from protocol.process.exit_codes import ExitCode
from protocol.robot.events import BoardFault, Departure, MidwayDeparture, Unplug
from protocol.robot.states import FaultCode
from tests.plant_server.plant import HIP, KNEE, open_tick, plant, reply, run_tick

JOINTS = ["ankle", "knee", "hip"]
DEATH, FAILED = Death("knee", 150, "died"), Failed("hip", 7, 1, "NameError: no\nc.py:3")
BOARDS: dict[Boards, BoardLosses] = {
    "well": BoardLosses(),
    "failed": BoardLosses((), (FAILED,)),
    "died": BoardLosses((DEATH,), (FAILED,)),
}


@pytest.mark.parametrize(
    ("ending", "boards", "code"),
    [
        (STOPPED, "died", 130),
        (STOPPED, "well", 130),
        (CUT_OFF, "well", 5),
        (DIVERGED, "died", 20),
        (DIVERGED, "well", 20),
        (FELL, "died", 3),
        (FELL, "failed", 3),
        (FELL, "well", 3),
        (COMPLETE, "died", 5),
        (COMPLETE, "failed", 21),
        (COMPLETE, "well", 0),
        ("another word", "well", 5),
    ],
)
def test_a_run_ends_with_the_code_of_its_row(ending: str, boards: Boards, code: int) -> None:
    assert exit_code(ending, BOARDS[boards]) == code


def test_no_row_is_shadowed_by_an_earlier_one() -> None:
    for number, row in enumerate(RUN_ENDS):
        earlier = [other for other in RUN_ENDS[:number] if other.ending == row.ending]
        assert all(other.boards not in ("any", row.boards) for other in earlier)
    assert {row.code for row in RUN_ENDS} < set(ExitCode)


def test_a_board_that_is_unplugged_has_not_died() -> None:
    lost = losses(
        [
            (3, Unplug(0)),
            (3, Departure(0, "unplugged")),
            (5, MidwayDeparture(1, "died")),
            (6, Departure(2, "silent")),
            (7, BoardFault(0, FaultCode.ELECTION_RAISED, "no idea")),
        ],
        JOINTS,
    )
    assert lost.deaths == [Death("knee", 5, "died"), Death("hip", 6, "silent")]
    assert lost.faults == [Failed("ankle", 7, 3, "no idea")]


def test_each_loss_gets_a_line_up_to_the_limit() -> None:
    assert [*BOARDS["died"].lines(0.001)] == [
        "knee died at 0.150 s, in tick 150",
        "hip failed at 0.007 s, in tick 7: fault 1, NameError: no",
    ]
    silent = Death("hip", 20, "silent")
    assert [*BoardLosses((silent,)).lines(0.001)] == [
        "hip was silent for too long at 0.020 s, in tick 20"
    ]
    many = [*BoardLosses([DEATH] * 100).lines(0.001)]
    assert len(many) == LINES_MAX + 1
    assert many[-1] == f"and {100 - LINES_MAX} more; see summary.json"


def test_the_plant_lists_the_losses_of_completed_ticks_only() -> None:
    lockstep = plant(ticks=3)
    open_tick(lockstep)
    lockstep.remove(KNEE, "died")
    assert lockstep.plant.lost == BoardLosses([], [])
    for board in lockstep.waiting_for:
        reply(lockstep, board)
    lockstep.close()
    lockstep.remove(HIP, "unplugged")
    run_tick(lockstep)
    assert lockstep.plant.lost == BoardLosses([Death("knee", 0, "died")], [])

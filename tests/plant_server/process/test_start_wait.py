"""The plant's messages during a long wait for the first enrolments."""

from unittest.mock import MagicMock

import pytest

from plant_server.process import board_processes
from plant_server.process.console import Console
from protocol.robot.scenario import Security

WAIT = "plant: waiting for hip"


@pytest.mark.parametrize(
    ("programs", "expected"),
    [
        (["hip"], [f"{WAIT}; start the external program of hip"]),
        (["knee"], [WAIT, "plant: if a board is running but does not enrol"]),
    ],
)
def test_a_program_that_has_not_started_is_only_awaited(programs, expected, monkeypatch, capsys):
    monkeypatch.setattr(board_processes, "LOG_AFTER_S", -1.0)
    monkeypatch.setattr(board_processes, "HINT_AFTER_S", -1.0)
    enrolment = MagicMock(joints=["ankle", "knee", "hip"], absent=["hip"])
    enrolment.linked.side_effect = [False, False, False, True, True]
    network, console = MagicMock(security=Security.SECRET), Console(None, by_hand=True)
    boards = board_processes.BoardProcesses(
        network, enrolment, MagicMock(), console, None, MagicMock(), MagicMock()
    )
    monkeypatch.setattr(boards, "_handle_next", lambda: None)
    boards.external_programs = boards.expected_programs = programs
    boards.wait_for_all(range(2, 3))
    assert [line.partition(",")[0] for line in capsys.readouterr().err.splitlines()] == expected

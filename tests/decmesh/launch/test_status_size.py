"""The status merges equal links and counters, and hides no fault."""

import io
from itertools import pairwise
from types import SimpleNamespace

import pytest
from rich.console import Console

from decmesh.launch.status import render_status
from decmesh.launch.status_counters import ROUTINE, merged_counters
from decmesh.launch.status_links import link_lines
from protocol.wire.status import DeadlineStatus
from tests.decmesh.statuses import board_status, link_status, robot_status

CUT, LOSS = {"cut": 1.0}, {"loss": 0.07}


def chain(modules, usual, faults, **changes):
    """Return a chain with a free socket. `faults` has keys such as `j1-j2` and `j2>j1`."""
    joints = [f"j{number}" for number in range(1, modules + 1)]
    boards = [board_status(joint, counters={}) for joint in joints]
    boards.append(board_status("top", state="absent", socket=True, module=None))
    links = [
        link_status(
            *ends, faults=usual | faults.get(">".join(ends), faults.get("-".join(cable), {}))
        )
        for cable in pairwise([*joints, "top"])
        for ends in (cable, cable[::-1])
    ]
    return robot_status(boards=boards, links=links, **changes)


def printed(robot, **options):
    console = Console(file=io.StringIO(), width=80)
    for part in render_status(robot, **options):
        console.print(part)
    return [line.strip() for line in console.file.getvalue().splitlines()]


def test_the_usual_boards_of_a_long_chain_share_a_row():
    robot = chain(30, LOSS, {})
    fault = SimpleNamespace(code=1, text="failed")
    changes = {2: {"enabled": True}, 5: {"incarnation": 2}, 9: {"fault": fault}}
    for n in range(1, 31):
        usual = {"incarnation": 1, "state": "running", "enabled": False, "torque_nm": float(n)}
        robot.boards[n - 1] = board_status(f"j{n}", **usual | changes.get(n, {}))
    rows = printed(robot)[2:7]
    assert [row.split()[0] for row in rows[:4]] == ["j2", "j5", "j9", "top"]
    assert " ".join(rows[4].split()) == "27 others 1 running no 1.00 to 30.00 -"
    assert len(printed(robot, scrolls=True)) == len(printed(robot)) + 26


def test_twelve_modules_with_faults_fit_between_two_prompts():
    robot = chain(12, LOSS, {"j4-j5": CUT})
    robot.sides[:] = robot.joints[:4], robot.joints[4:12]
    for index, board in enumerate(robot.boards[:12]):
        board.counters.update(dict.fromkeys(ROUTINE, 1000 + index))
    for index in (7, 9):
        robot.boards[index].counters.update(refused_incarnation=1, refused_tick=index)
    lines = printed(robot)
    assert "empty socket" in lines[15]
    assert lines[16:] == [
        "link j4-j5: loss 7 %, cut",
        "all other links: loss 7 %",
        "j8, j10: rejected 2 frames (from a replaced board), 1 each",
        "j8, j10: rejected 16 frames (too late or too early), 9 at j10",
        "max of 12 boards: held a missing sample for 1,011 ticks, extrapolated for 1,011",
        "ticks, reckoned for 1,011 ticks, missed a frame in 1,011 elections",
    ]


@pytest.mark.parametrize(
    ("modules", "faults", "line"),
    [
        (3, {"j1-j2": CUT}, "link j1-j2: cut"),
        (3, {"j3-top": CUT}, "link j3-top: cut"),
        (30, {"j1-j2": LOSS, "j9>j8": LOSS}, "links j1-j2, j9 to j8: loss 7 %"),
    ],
)
def test_faulty_links_are_named(modules, faults, line):
    assert list(link_lines(chain(modules, {}, faults))) == [line, "all other links: no faults"]


def test_a_free_socket_has_no_links():
    assert not list(link_lines(chain(1, {}, {})))


def test_invalid_samples_and_unknown_counters_name_their_board():
    knee = board_status("knee", counters={"held_ticks": 2, "stuck_samples": 1, "new_resets": 3})
    assert list(merged_counters([board_status("ankle"), knee])) == [
        "knee: 1 stuck sensor sample",
        "knee: 3 new resets",
        "knee: held a missing sample for 2 ticks",
    ]


def test_the_deadlines_of_a_large_robot_share_a_line():
    deadlines = [DeadlineStatus(f"j{n}", 100.0, 50, n % 8, n / 2, 13 - n, 0) for n in range(1, 13)]
    *_, line = render_status(chain(12, {}, {}, realtime=deadlines))
    assert line == "worst timing: missed 7 of 50 (j7), wake-up delay 6.0 ms, torque age 12 ms"


@pytest.mark.parametrize("count", range(12))
def test_twelve_modules_fit_with_any_number_of_faulty_links(count):
    faults = {f"j{n}-j{n + 1}": {"delay_ticks": float(n)} for n in range(1, count + 1)}
    lines = printed(chain(12, LOSS, faults))
    assert len(lines) <= 23
    assert sum("delay" in line for line in lines) == count


def test_the_full_form_of_top_merges_the_counters_too():
    boards = [board_status(f"j{n}", counters=dict.fromkeys(ROUTINE, n)) for n in range(1, 6)]
    (line,) = merged_counters(boards)
    assert [*render_status(robot_status(boards=boards), compact=False)][-1] == line

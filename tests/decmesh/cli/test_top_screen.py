"""`top` fits a small terminal, and shows the election figures and no raw counter names."""

import io

import pytest
from msgspec.structs import replace
from rich.console import Console

from decmesh.cli.election_grid import _brief_rows
from decmesh.cli.top_screen import TopScreen
from decmesh.launch.status_counters import ROUTINE
from decmesh.live.live_timeline import NO_SPOOL, ElectionTotals
from plant_server.session.status import status
from plant_server.session.watch import PlantWatch
from protocol.robot.biped import CHAIN_JOINTS, SIDES
from protocol.robot.states import COUNTERS
from protocol.wire.status import ElectionStatus, MotorFaultStatus, SensorFaultStatus
from tests.plant_server.plant import JOINTS, plant, run_tick

COLUMNS, ROWS = 80, 24
CONSENSUS = {
    "epochs": 12,
    "rounds_to_agreement": {"2": 6, "5": 1, "never": 5},
    "latency_ms": {"p50": 2.0, "p99": None, "max": None},
}


@pytest.fixture
def robot():
    lockstep = plant()
    run_tick(lockstep)
    return status(lockstep, PlantWatch(list(JOINTS)))


def shown(robot, elections=NO_SPOOL, first_line=0, *, verbose=False):
    """Return the rows of the screen with single spaces, after checking that they fit."""
    console = Console(file=io.StringIO(), width=COLUMNS, height=ROWS)
    screen = TopScreen(console, verbose=verbose)
    screen.first_line = first_line
    console.print(screen.render(robot, elections, 1000.0), crop=False)
    lines = console.file.getvalue().splitlines()
    assert len(lines) <= ROWS
    assert max(map(len, lines)) <= COLUMNS
    assert not any("…" in line for line in lines)
    return [" ".join(line.split()) for line in lines]


LEADERS = ["exactly one for 90 % of the time, never several", "no leader for 120 ms at 1 s"]


def totals(side="", failed=5):
    return ElectionTotals(side, failed, CONSENSUS, leader_lines=LEADERS)


def test_the_rows_are_those_of_a_result(robot):
    assert shown(robot, [totals()])[1:6] == [
        "Consensus 7 of 12 elections succeeded",
        "Rounds median 2 to agreement (7 of 12 elections)",
        "Latency median 2 ms to agreement (simulated); 5 of 12 never agreed",
        "Leaders exactly one for 90 % of the time, never several",
        "no leader for 120 ms at 1 s",
    ]
    assert "p50 2 ms; p99, max: never" in shown(robot, [totals()], verbose=True)


@pytest.mark.parametrize(
    ("enabled", "state", "text"),
    [
        ("hip", "running", "hip leads"),
        ("ankle hip", "holding", "several leaders: ankle, hip"),
        ("hip", "absent", "no leader"),
        ("", "running", "no leader"),
    ],
)
def test_the_present_leaders_need_no_spool(robot, enabled, state, text):
    election = ElectionStatus(*[0] * len(ElectionStatus.__struct_fields__))
    boards = [
        replace(board, enabled=board.joint in enabled, state=state, election=election)
        for board in robot.boards
    ]
    for tick in (-1, 0, 5):  # No board leads during the warm-up.
        assert (f"Now {text}" in shown(replace(robot, tick=tick, boards=boards))) == (tick >= 0)


def test_only_verbose_has_the_counters_that_any_loss_raises(robot):
    counters = dict.fromkeys((*ROUTINE, "stuck_samples"), 3)
    robot = replace(robot, boards=[replace(robot.boards[0], counters=counters)])
    for verbose in (False, True):
        text = " ".join(shown(robot, verbose=verbose))
        assert ("stuck" in text, "held a missing sample" in text) == (True, verbose)


def test_every_counter_is_described_and_can_be_scrolled_to(robot):
    counters = {name: 101 + index for index, name in enumerate(COUNTERS)}
    robot = replace(robot, boards=[replace(board, counters=counters) for board in robot.boards])
    robot = replace(robot, instructions=["start a board"] * 10)
    assert "scroll" in shown(robot)[-1]
    text = " ".join(shown(robot, first_line=1000, verbose=True))
    assert "_" not in text
    assert all(str(count) in text.split() for count in counters.values())


def test_hardware_faults_have_their_size(robot):
    lines = shown(
        replace(
            robot,
            sensor_faults=[SensorFaultStatus("knee", "torque", "offset", 5.0)],
            motor_faults=[MotorFaultStatus("hip", "weak", 0.2)],
        )
    )
    assert "knee: torque is offset by +5 N m" in lines
    assert any(line.startswith("hip: motor is weak at 20 % of its limit") for line in lines)


def test_two_legs_with_faults_on_all_links_need_no_scrolling(robot):
    holders = [f"{side}_{axis}" for side in SIDES for axis in ("ankle_roll", "hip_roll", "hip_yaw")]
    joints = [*CHAIN_JOINTS[:6], *holders]
    cables = [(0, 1), (1, 2), (0, 3), (3, 4), (4, 5)]
    links = [
        replace(
            robot.links[0],
            sender=joints[sender],
            receiver=joints[receiver],
            faults={"cut": True} if cable == (0, 1) else {"loss": 0.2},
            one_way=False,
        )
        for cable in cables
        for sender, receiver in (cable, cable[::-1])
    ]
    boards = [replace(robot.boards[0], joint=joint, state="reconstructing") for joint in joints]
    robot = replace(robot, boards=boards, links=links)
    lines = shown(robot, [totals(side, failed) for failed, side in enumerate(SIDES)])
    assert lines[3:5] == [
        "Right leg 11 of 12 elections succeeded; median 2 rounds, 2 ms",
        "Leaders no leader for 120 ms at 1 s",
    ]
    assert lines[-3:] == [
        "link left_ankle-left_knee: cut",
        "all other links: loss 20 %",
        "press q to quit",
    ]


@pytest.mark.parametrize(
    ("never", "median_ms", "max_ms", "ending"),
    [(0, 2.0, 5.0, "succeeded; agreed in at most 5 rounds, 5 ms"), (8, None, None, "succeeded")],
)
def test_a_brief_row_has_only_finite_figures(never, median_ms, max_ms, ending):
    consensus = {
        "epochs": 7 + never,
        "rounds_to_agreement": {"2": 6, "5": 1, "never": never},
        "latency_ms": {"p50": median_ms, "max": max_ms},
    }
    assert next(_brief_rows(ElectionTotals("", never, consensus)))[1].endswith(ending)


def test_twelve_modules_with_loss_and_an_unplugged_board_need_no_scrolling(robot):
    counters = dict.fromkeys((*ROUTINE, "refused_tick", "refused_incarnation"), 1000)
    usual = replace(robot.boards[0], state="reconstructing", incarnation=1, counters=counters)
    boards = [
        replace(usual, joint=f"j{n}", enabled=n == 2, torque_nm=-100.0 - n) for n in range(1, 13)
    ]
    absent = replace(boards[8], state="absent", incarnation=0, torque_nm=None, counters={})
    boards[8] = absent
    boards.append(replace(absent, joint="top", socket=True, module=None))
    joints = [board.joint for board in boards]
    robot = replace(robot, boards=boards, sides=[joints[:8], joints[9:12]])
    lines = shown(robot, [totals()])
    assert lines[-1] == "press q to quit"
    assert lines[9] == "j2 1 reconstructing * -102.00 j9 - absent -"
    assert set(joints) <= set(" ".join(lines[8:15]).split())

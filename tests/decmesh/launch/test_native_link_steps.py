"""The native loop applies the steps of a trace exactly as the Python plant does."""

from collections import Counter
from pathlib import Path
from random import Random

import pytest

import decmesh
from decmesh.launch.native.choice import LOOP_AVAILABLE, LOOP_VARIABLE
from decmesh.launch.native.loop import NativeLoop
from decmesh.launch.twin import Twin
from decmesh.metrics.injected.history import fault_history
from decmesh.recording.continuation import continuation
from decmesh.recording.trajectory import simulated
from decmesh.scenario.lengthening import lengthened
from decmesh.scenario.load import load
from module_agent.assembly import build_board
from plant_server.native.block import Detail
from plant_server.session.roster import Roster
from protocol.robot.link_traces import LinkTraces
from protocol.robot.scenario import Scenario
from protocol.wire.frames import FRAME_BYTES_MAX, ProtocolError
from tests.decmesh.launch.test_native_callbacks import PARTS, SERVO, compare_scenario
from tests.decmesh.launch.test_native_loop import assert_same, bits, compare_block, plant_state

pytestmark = [
    pytest.mark.skipif(not LOOP_AVAILABLE, reason="installed without a C compiler"),
    pytest.mark.filterwarnings("ignore:trace of link"),
]

FAULTS = (
    'do = "unplug"\njoint = "knee"',
    'do = "cut"\nlink = "knee-hip"',
    'do = "faults"\nlink = "ankle-knee"\nloss = 0.5\ndelay_ms = 3',
    'do = "faults"\nlink = "knee-hip"\nloss = 0.25',
)
BUSES = {
    "no bus": "",
    "bus": '[bus]\nkind = "can-fd"\n',
    "sparse bus": '[bus]\nkind = "can-fd"\nevery_ticks = 2\n',
}


def traced(folder: Path, seed: int, faults: int, tables: str = "") -> Scenario:
    """Return a robot with a random trace, which timed faults meet in random ticks."""
    rng, time_s, rows = Random(seed), 0.0, []
    while time_s < 0.3:
        rows.append([round(time_s, 3), rng.randrange(6), rng.choice((0, 0, 0, 0.3, 1))])
        time_s += rng.choice((0.001, 0.004, 0.01))
    text = f'format = 2\nextends = "paper"\n[run]\nduration_s = 0.3\n[[link]]\ntrace = {rows}\n'
    if seed % 2:  # Its joints change their modes, which leaves ticks open.
        text += '[failsafe]\nmode = "fail-operational"\n[unattended]\nhow = "braked"\n'
    for fault in rng.sample(FAULTS, faults):
        at_s, for_s = rng.randrange(1, 150) / 1e3, rng.randrange(20, 100) / 1e3
        text += f"[[event]]\nat_s = {at_s}\nduration_s = {for_s}\n{fault}\n"
    (folder / "robot.toml").write_text(text + tables)
    return load(str(folder / "robot.toml"))


def compare(scenario: Scenario, rng: Random) -> int:
    """Alternate blocks of random length and detail with Python ticks; count the native steps."""
    twin, reference = Twin(scenario, build_board), Twin(scenario, build_board)
    loop, plant, native_steps = NativeLoop(twin), twin.lockstep.plant, 0
    traces = LinkTraces(scenario)
    while not plant.over:
        detail = rng.choice(list(Detail))
        if block := loop.advance(rng.choice((1, 2, 7, 40, 200)), detail):
            compare_block(block, detail, reference, Counter())
            native_steps += sum(traces.is_step(*entry) for entry in block.events)
        else:
            assert bits(twin.tick()) == bits(reference.tick())
        assert plant_state(twin) == plant_state(reference)
        assert plant.roster.links == reference.lockstep.plant.roster.links
    return native_steps


@pytest.mark.parametrize("bus", BUSES)
@pytest.mark.parametrize("seed", range(8))
def test_blocks_of_any_length_equal_python_ticks(seed: int, bus: str, tmp_path: Path) -> None:
    scenario = traced(tmp_path, seed, faults=3, tables=BUSES[bus])
    assert compare(scenario, Random(seed)) > len(LinkTraces(scenario).steps) / 2


def test_a_command_waits_for_room_beside_the_order_of_the_bus(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Only a board with many links lacks room, so here an odd number of bytes counts as none."""
    command_for, has_room = Roster.command_for, set[bool]()

    def crowded(roster: Roster, board: int, bytes_max: int = FRAME_BYTES_MAX) -> bytes:
        if bytes_max < FRAME_BYTES_MAX:
            has_room.add(bytes_max % 2 == 0)
        return b"" if bytes_max % 2 else command_for(roster, board, bytes_max)

    monkeypatch.setattr(Roster, "command_for", crowded)
    assert compare(traced(tmp_path, 0, faults=0, tables=BUSES["sparse bus"]), Random(0))
    assert has_room == {False, True}


@pytest.mark.slow
@pytest.mark.parametrize("bus", BUSES)
def test_a_custom_servo_sees_the_commands_of_a_python_board(
    bus: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / PARTS.name).write_bytes(PARTS.read_bytes())
    monkeypatch.chdir(tmp_path)
    tables = f'{BUSES[bus]}[controller]\nknee = "{SERVO}"\n'
    seen = compare_scenario(traced(tmp_path, 0, faults=0, tables=tables), 0)
    assert seen["native ticks"] > 10 * seen["Python ticks"]


@pytest.mark.parametrize("seed", range(4))
def test_trajectory_equals_that_of_the_python_loop(
    seed: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    scenario = traced(tmp_path, seed, faults=2)
    native = simulated(scenario)
    monkeypatch.setenv(LOOP_VARIABLE, "python")
    assert_same(native, simulated(scenario))


@pytest.mark.parametrize("bus", BUSES)
@pytest.mark.parametrize("is_repeat", [False, True])
def test_steps_need_no_python_ticks(is_repeat: bool, bus: str, tmp_path: Path) -> None:
    scenario = traced(tmp_path, 0, faults=0, tables=BUSES[bus])
    if is_repeat:
        scenario = continuation(simulated(scenario), {}, scenario.run.ticks)
    twin = Twin(scenario, build_board)
    loop, python_ticks = NativeLoop(twin), []
    while not twin.lockstep.plant.over:
        if not loop.advance(10_000):
            python_ticks.append(twin.tick().tick)
    assert len(scenario.events) > 20
    assert len(python_ticks) == 1  # It admits the boards.


@pytest.mark.parametrize("seed", range(6))
def test_a_continuation_has_the_link_faults_of_a_longer_run(seed: int, tmp_path: Path) -> None:
    scenario = traced(tmp_path, seed, faults=seed % 4)
    longer = simulated(lengthened(scenario, 400))
    repeat = simulated(continuation(simulated(scenario), {}, 400))
    assert repeat.events == longer.events
    assert fault_history(repeat).link_intervals == fault_history(longer).link_intervals


def test_a_continuation_has_the_link_faults_of_a_script(tmp_path: Path) -> None:
    traced(tmp_path, 0, faults=0)
    robot = decmesh.Robot(tmp_path / "robot.toml")
    robot.step(50)
    robot.do("faults", link="knee-hip", loss=0.25, duration_s=0.1)
    robot.step(250)
    run = robot.result().ticks
    repeat = simulated(continuation(run, {}, 400))
    assert any(fault_history(run).link_intervals.values())
    assert fault_history(repeat).link_intervals == fault_history(run).link_intervals


def test_a_robot_needs_no_python_ticks_for_steps(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    expected = simulated(traced(tmp_path, 0, faults=0))
    robot = decmesh.Robot(tmp_path / "robot.toml")
    monkeypatch.delattr(Twin, "tick")
    assert not robot.step(expected.ticks)
    assert_same(robot.result(follow_up=False).ticks, expected)


def test_the_faults_of_a_script_meet_the_steps_as_in_python(tmp_path: Path) -> None:
    traced(tmp_path, 0, faults=0)
    runs = []
    for ticks in (1, 50):  # Python runs single ticks.
        robot = decmesh.Robot(tmp_path / "robot.toml")
        while robot.step(ticks):
            if robot.tick % 100 == 0:
                robot.do(
                    "faults", link="knee-hip", loss=0.5, delay_ms=3, at_s=0.01, duration_s=0.06
                )
        runs.append(robot.result(follow_up=False).ticks)
    assert_same(*runs)


def test_a_robot_that_is_interrupted_in_a_step_keeps_its_earlier_ticks(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def interrupt(*_: object) -> None:
        raise KeyboardInterrupt

    whole = simulated(traced(tmp_path, 0, faults=0))
    robot = decmesh.Robot(tmp_path / "robot.toml")
    robot.step(next(tick for tick, _ in whole.events if tick > 100) - 2)
    expected = robot.result().ticks
    with monkeypatch.context() as patch:
        patch.setattr(Roster, "change", interrupt)
        with pytest.raises(KeyboardInterrupt):
            robot.step(100)
    assert_same(robot.result().ticks, expected)
    with pytest.raises(ProtocolError):  # It must not go on without the step.
        robot.step(100)

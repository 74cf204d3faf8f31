"""Each cell of the table in `features.md` is checked against the product.

A supported pair runs in-process, in realtime on a simulated host. An external program needs
processes and a serial chip needs hardware, so their pairs are not run: the test only resolves the
scenario and builds the boards' configurations.
"""

import os
import re
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from itertools import combinations, product
from random import Random
from typing import NamedTuple

import pytest

from decmesh.launch.twin import Twin
from decmesh.scenario.load import load
from module_agent.assembly import build_board
from module_agent.firmware.config import BoardConfig, ProgramSource, board_config
from protocol.robot.scenario import Scenario, ScenarioError
from protocol.wire.frames import TorqueFrame, decode
from tests.commands import decmesh
from tests.decmesh.emulation import needs_emulator, needs_mujoco
from tests.docs.documents import CHAPTERS, ROOT, blocks, matches, session, text_of
from tests.module_agent.custom.programs import AGENT
from tests.module_agent.step.projects import needs_compiler
from tests.realtime.robot import RealtimeRobot

PAGE = CHAPTERS / "reference/features.md"
TEMPLATES = ROOT / "module_agent" / "c" / "step"
SOURCE = "board.{joint}.source={source}"
LAW = "board.{joint}.controller={templates}/servo/servo.c:torque_nm"
CHIP = "board.{joint}.mcu.core=cortex-m4f"
CAN_FD = ("bus.kind=can-fd", "bus.data_bit_rate=10000000", "run.link_frame=compact")
RS485, UART = ((f"bus.kind={kind}", "bus.bit_rate=25000000") for kind in ("rs485", "uart"))
"""These buses are fast enough for the frames of two legs."""
PER_CABLE = "bus.per=cable", "run.link_frame=compact"


class Feature(NamedTuple):
    """A row or a column of the table."""

    settings: Sequence[str]
    name_pattern: str
    """The feature's name in an error message."""
    is_configured: Callable[[BoardConfig], object]
    """True for at least one board, unless the settings were ignored."""
    marks: Sequence[pytest.MarkDecorator] = ()


def protocol(name: str) -> Feature:
    return Feature([f"election.protocol={name}"], name, lambda board: board.protocol == name)


ROBOT = {
    "Two legs": Feature(["body.legs=2"], "two legs", lambda board: board.leg, [needs_mujoco]),
    "Realtime": Feature(["run.mode=realtime"], "realtime", lambda board: board.cadence),
    "Bus": Feature([], r"\bbus\b", lambda board: board.on_bus),
    "Spare links": Feature(
        ['network.spare_links=["ankle-hip"]'], "spare_links", lambda board: board.spare_neighbours
    ),
    "Own timers": Feature(
        ["election.timer=free"], "election.timer", lambda board: board.has_own_timer
    ),
}
ELECTIONS = {
    "Max-consensus": protocol("max-consensus"),
    "Quorum": protocol("quorum"),
    "Event-triggered": protocol("event-triggered"),
    "Wireless": Feature(
        ["election.medium=wireless", "election.range=2"], "wireless", lambda board: board.air
    ),
    "Custom rule": Feature(
        ["election.protocol=hysteresis:Hysteresis"], "custom rule", lambda board: board.rule
    ),
}
STEP_BOARDS = {
    "Step board, host library": Feature(
        [SOURCE],
        "step board",
        lambda board: board.step and not (board.mcu or board.step.serial),
        [needs_compiler],
    ),
    "Step board, emulated chip": Feature(
        [SOURCE, CHIP],
        "step board",
        lambda board: board.step and board.mcu,
        [needs_compiler, needs_emulator],
    ),
    "Step board, serial chip": Feature(
        [SOURCE, "board.{joint}.serial.port=unopened-{joint}"],
        "step board|real chip",
        lambda board: board.step and board.step.serial,
        [needs_compiler],
    ),
}
BOARDS = {
    "Built-in board": Feature(
        [], "built-in board", lambda board: not (board.step or board.mcu or board.controller)
    ),
    "Python controller": Feature(
        ["board.{joint}.controller=computed_torque:ComputedTorque"],
        "Python controller",
        lambda board: board.controller and not board.compiled,
    ),
    "JSON program": Feature(
        [
            "board.{joint}.controller=program:Program",
            f"board.{{joint}}.params.command=\"{{{{python}}}} -IS '{AGENT}'\"",
        ],
        "JSON program",
        lambda board: isinstance(board.controller, ProgramSource),
    ),
    "Controller in C, host library": Feature(
        [LAW], "controller in C", lambda board: board.compiled and not board.mcu, [needs_compiler]
    ),
    "Controller in C, emulated chip": Feature(
        [LAW, CHIP],
        "controller in C|emulat",
        lambda board: board.compiled and board.mcu,
        [needs_compiler, needs_emulator],
    ),
    "External program": Feature(
        ['board.{joint}.command=["{{python}}", "-m", "deploy.boards.smallest_board", "{{board}}"]'],
        "external program",
        lambda board: board.foreign_links,
    ),
    "Built-in firmware, emulated chip": Feature(
        [CHIP],
        "mailbox firmware|emulat",
        lambda board: board.has_mailbox_firmware,
        [needs_emulator],
    ),
    **STEP_BOARDS,
}
FEATURES = ROBOT | ELECTIONS | BOARDS


def read_table(heading: str) -> list[list[str]]:
    """Return the header and the rows of a section's table, without links and emphasis."""
    section = text_of(PAGE).partition(f"# {heading}\n")[2].partition("\n#")[0]
    text = re.sub(r"\[([^]]*)\]\([^)]*\)", r"\1", section).replace("**", "")
    return [line.strip("| ").split(" | ") for line in text.splitlines() if line.startswith("| ")]


def read_cells() -> dict[tuple[str, str], str]:
    """Return the text of each cell by row and column."""
    (_, *columns), *rows = read_table("Feature combinations")
    return {
        (row, column): cell
        for row, *cells in rows
        for column, cell in zip(columns, cells, strict=True)
        if row != column
    }


CELLS = read_cells()


def as_parameters(pairs: Sequence[tuple[str, str]]) -> Iterator[object]:
    for pair in {frozenset(pair): pair for pair in pairs}.values():
        marks = [mark for name in pair for mark in FEATURES[name].marks]
        yield pytest.param(pair, id=" + ".join(pair), marks=[*marks, pytest.mark.slow])


def load_pair(pair: tuple[str, str], bus: Sequence[str]) -> Scenario:
    """Load a robot with the first kind of board on the hip, and a second kind below it."""
    source = TEMPLATES / ("two_legs" if "Two legs" in pair else "minimal") / "board.c"
    first, second = pair
    placed = [(first, "hip")]
    if second in BOARDS:
        placed += [(second, "ankle"), (second, "knee")]
    else:
        placed += [(second, "")]
        if first in STEP_BOARDS:
            placed += [("Step board, host library", joint) for joint in ("ankle", "knee")]
    settings = [
        setting.format(joint=joint, source=source, templates=TEMPLATES)
        for name, joint in placed
        for setting in FEATURES[name].settings
    ]
    return load("paper", ["run.duration_s=0.06", "election.rounds=auto", *settings, *bus])


def assert_rejected(pair: tuple[str, str], bus: Sequence[str] = ()) -> None:
    with pytest.raises(ScenarioError) as error:
        load_pair(pair, bus)
    # Neither the list of overrides nor the suggested fix counts as naming a feature.
    problem = str(error.value).splitlines()[0].split(" changed: ")[-1].partition(";")[0]
    for name in pair:
        assert re.search(FEATURES[name].name_pattern, problem), error.value


def assert_supported(pair: tuple[str, str], bus: Sequence[str] = ()) -> None:
    scenario = load_pair(pair, bus)
    configs = [board_config(scenario, joint) for joint in scenario.joints]
    for name in pair:
        assert any(map(FEATURES[name].is_configured, configs)), name
    if not (scenario.rig.commands or scenario.rig.serial):
        assert_runs(scenario)


def assert_runs(scenario: Scenario) -> None:
    """Every pitch joint is driven to the end, and each leg elects its hip, which leans most."""
    if scenario.realtime is None:
        twin = Twin(scenario, build_board)
        records = list(twin.run())
        assert not any(board is None or board.fault for board in twin.boards)
    else:
        records, _ = RealtimeRobot(scenario).run()
    assert records[-1].tick == scenario.run.ticks - 1
    for leg in scenario.legs:
        assert all(records[-1].torques_nm[board] for board in leg)
        replies = [[r.answers[board] for r in records if r.answers[board]][-1] for board in leg]
        assert [decode(TorqueFrame, reply).enabled for reply in replies] == [0, 0, 1]


def test_table_is_complete_and_symmetric() -> None:
    pairs = product([*ROBOT, "Wireless", *BOARDS], ROBOT | ELECTIONS)
    assert set(CELLS) == {(row, column) for row, column in pairs if row != column}
    for (row, column), cell in CELLS.items():
        assert cell in {"yes", "no", "not RS-485", "per cable", "your code"}
        assert CELLS.get((column, row), cell) == cell


@pytest.mark.parametrize("pair", list(as_parameters(list(CELLS))))
def test_cell(pair: tuple[str, str]) -> None:
    for bus in (CAN_FD, RS485, UART) if "Bus" in pair else [()]:
        if CELLS[pair] == "per cable":
            assert_rejected(pair, bus)
            assert_supported(pair, [*bus, *PER_CABLE])
        elif CELLS[pair] == "no" or (CELLS[pair], bus) == ("not RS-485", RS485):
            assert_rejected(pair, bus)
        else:
            assert_supported(pair, bus)


@pytest.mark.slow
@needs_compiler
@pytest.mark.parametrize("bus", [CAN_FD, UART])
def test_step_boards_combine_a_bus_with_spare_links(bus: Sequence[str]) -> None:
    assert_supported(("Step board, host library", "Spare links"), bus)


def test_the_reasons_are_those_of_the_rejected_pairs() -> None:
    def named(cell: str) -> list[str]:
        text = cell.lower()
        found = [name for name in FEATURES if name.lower() in text]
        return [*STEP_BOARDS] if text == "any step board" else found

    explained = {
        frozenset(pair)
        for feature, others, _ in read_table("Reasons")[1:]
        for pair in product(named(feature), named(others))
    }
    rejected = {frozenset(pair) for pair, cell in CELLS.items() if cell in ("no", "not RS-485")}
    assert explained == rejected


@pytest.mark.parametrize("pair", list(as_parameters(list(combinations(BOARDS, 2)))))
def test_boards_mix_only_within_their_group(pair: tuple[str, str]) -> None:
    if (pair[0] in STEP_BOARDS) == (pair[1] in STEP_BOARDS):
        assert_supported(pair)
    else:
        assert_rejected(pair)


@pytest.mark.slow
def test_opening_command_is_rejected_as_shown() -> None:
    command, output = session(blocks(PAGE)[0])
    argv = [sys.executable, "-m", *command.text.split()]
    result = subprocess.run(argv, capture_output=True, text=True, check=False)
    assert result.returncode == 2
    assert matches(output.text, result.stderr), result.stderr


def random_settings(rng: Random) -> list[str]:
    """Combine any features of the table. Those that exclude most others are drawn less often."""
    names = [name for name in ROBOT if rng.random() < (0.1 if name == "Realtime" else 0.55)]
    names += rng.choices([*ELECTIONS], [8, 3, 2, 1, 2])
    board = rng.choice([name for name in BOARDS if "serial" not in name])
    source = TEMPLATES / ("two_legs" if "Two legs" in names else "minimal") / "board.c"
    joints = ["ankle", "knee", "hip"] if board in STEP_BOARDS else ["hip"]
    placed = [*product(names, [""]), *product([board], joints)]
    settings = [
        setting.format(joint=joint, source=source, templates=TEMPLATES)
        for name, joint in placed
        for setting in FEATURES[name].settings
    ]
    if "Bus" in names:
        settings += rng.choice([CAN_FD, RS485, UART, ["bus.kind=can"], ["bus.kind=uart"]])
        settings += PER_CABLE * (rng.random() < 0.85)
    if "Own timers" in names:
        settings += [f"election.timer={rng.choice(['free', 'gossip'])}"]
        settings += [f"board.knee.clock.{rng.choice(['offset_ms=7', 'skew_ppm=-90'])}"]
    faults = "link.loss=0.2", "link.delay_ms=3", 'event=[{at_s=0.05, do="cut", link="knee-hip"}]'
    settings += rng.sample([*faults, "failsafe.mode=fail-operational"], 2)
    return ["run.duration_s=0.25", "election.rounds=auto", *settings]


@pytest.mark.slow
@needs_emulator
@needs_mujoco
@pytest.mark.usefixtures("_long_lease")
@pytest.mark.parametrize("seed", range(int(os.environ.get("DECMESH_FEATURE_SEEDS", "24"))))
def test_any_combination_is_rejected_or_runs(seed, tmp_path) -> None:
    settings = random_settings(Random(seed))
    arguments = ["paper", *(f"--set={setting}" for setting in settings)]
    check = decmesh("check", *arguments, cwd=tmp_path, timeout_s=400)
    assert "Traceback" not in check.stderr, settings
    if check.returncode == 2:  # Each conflict has one line, with its key and a remedy.
        lines = [line for line in check.stderr.splitlines() if not line.startswith("importing")]
        assert {bool(re.search(r"\w: .+; \w", line)) for line in lines} == {True}, lines
        return
    needs_processes = any("realtime" in each or "hip.command" in each for each in settings)
    arguments += ["--twin"] * (not needs_processes)
    # The other boards cover the follow-up, whose emulation would take most of the time.
    arguments += ["--no-follow-up"] * (CHIP.format(joint="hip") in settings)
    run = decmesh("run", *arguments, "--out", "run", cwd=tmp_path, timeout_s=400)
    assert "Traceback" not in run.stderr, settings
    assert (tmp_path / "run/run.mcap").exists() or "lacks features" in run.stderr, run.stderr

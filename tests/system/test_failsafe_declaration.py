"""External boards and custom ELFs that do, or do not, declare fail-operational mode."""

import json
import shutil

import pytest
from typer.testing import CliRunner

import decmesh
from decmesh.cli.application import app
from decmesh.conformance.script_builders import ScriptedRobot
from decmesh.conformance.suite import run_clauses
from decmesh.launch.twin import Twin
from decmesh.scenario.load import load
from module_agent.assembly import assemble
from module_agent.firmware.config import incarnation_config
from module_agent.mcu.build import cached_firmware, export_sources, firmware_compilation
from module_agent.mcu.cores import McuError
from module_agent.mcu.image import load_image
from protocol.process.exit_codes import ExitCode
from protocol.robot.events import BasicBoard
from protocol.robot.failsafe import BASIC, BASIC_BOARD_NOTE, EARLIER_RULES_NOTE, SECOND_RULES_NOTE
from protocol.robot.states import FAIL_OPERATIONAL, State
from protocol.wire.wire_features import FAILSAFE_BITS_BY_RULES
from tests import commands
from tests.decmesh.emulation import needs_emulator
from tests.failsafe_faults import ANKLE, CUT, HIP, MODE
from tests.module_agent.mcu.firmware import image_with_main
from tests.system.external_boards import BUILT_IN, SMALLEST, replayed
from tests.system.lan import IMMOVABLE

pytestmark = [pytest.mark.processes, pytest.mark.slow]

NOTE = f"the board of hip {BASIC_BOARD_NOTE}"
IGNORE_THE_MODE = "file.fail_operational = 0; board_begin("
IGNORE_THE_REVISION = "file.failsafe_revised = 0; file.failsafe_guard_gain = 0.0; board_begin("


def run(folder, *settings, options=()):
    words = [MODE, "run.duration_s=0.35", f"event=[{CUT}]", *settings]
    arguments = [word for setting in words for word in ("--set", setting)]
    result = commands.decmesh("run", "paper", "--out", folder, *options, *arguments)
    assert result.returncode == ExitCode.OK, result.stderr
    return " ".join((result.stdout + result.stderr).split())


@pytest.fixture(scope="module")
def elves(tmp_path_factory):
    """Copy today's firmware, and build one without the mode and one with its first rules."""
    root = tmp_path_factory.mktemp("firmware")
    shutil.copy(cached_firmware("cortex-m7"), root / "current.elf")
    export_sources(root)
    main = root / "mcu" / "firmware.c"
    source = main.read_text()
    earlier = source.replace(" | MAILBOX_REVISED_RULES", "")
    main.write_text(earlier.replace("board_begin(", IGNORE_THE_REVISION))
    firmware_compilation("cortex-m7", root=root).build(root / "earlier.elf")
    source = source.replace("decmesh_features", "other_name")
    main.write_text(source.replace("board_begin(", IGNORE_THE_MODE))
    firmware_compilation("cortex-m7", root=root).build(root / "basic.elf")
    return root


def test_a_board_without_the_mode_gets_one_note_that_the_report_repeats(tmp_path, monkeypatch):
    folder = tmp_path / "run"
    assert run(folder, f"board.hip.command={json.dumps(SMALLEST)}").count(NOTE) == 1
    assert decmesh.load(folder).summary["failsafe"]["basic_boards"] == ["hip"]
    assert replayed(folder)[1]["identical"]
    # The figures are built, but rendering them would take longer than the run.
    monkeypatch.setattr("decmesh.report.pictures.encode_figure", lambda *_: b"")
    report = CliRunner().invoke(app, ["report", str(folder)], catch_exceptions=False)
    assert report.exit_code == ExitCode.OK
    assert NOTE in (folder / "report.html").read_text(encoding="utf-8")


@pytest.mark.usefixtures("_long_lease")
def test_in_realtime_the_note_is_recorded_and_replays(tmp_path):
    folder = tmp_path / "run"
    output = run(
        folder, f"board.hip.command={json.dumps(SMALLEST)}", "run.mode=realtime", *IMMOVABLE
    )
    assert output.count(NOTE) == 1
    assert replayed(folder)[1]["differences"] == []


def test_a_holder_need_not_declare_the_mode():
    """Its configuration has no `fail_operational`, so a conforming program omits the bit."""
    pytest.importorskip("mujoco")
    scenario = load("biped")
    plant = Twin(scenario, assemble).lockstep.plant
    modes = [plant.check_features(board, 0).operational for board in range(len(scenario.boards))]
    assert modes == [False] * 6 + [True] * 6
    noted = [event.board for event in plant.events if isinstance(event, BasicBoard)]
    assert noted == [*range(6)]


def test_an_ankle_without_the_mode_keeps_its_link_to_the_other_ankle():
    pytest.importorskip("mujoco")
    config = incarnation_config(load("biped", ["link.loss=0.1"]), 0, None, BASIC)
    assert (config.failsafe, config.other_ankle) == (None, 3)
    assert "fail_operational" not in json.loads(config.file)


def test_an_external_board_with_the_mode_gets_no_note(tmp_path):
    folder = tmp_path / "run"
    assert BASIC_BOARD_NOTE not in run(folder, f"board.hip.command={json.dumps(BUILT_IN)}")
    assert replayed(folder)[0] == ExitCode.OK


@needs_emulator
@pytest.mark.parametrize("options", [["--twin"], []], ids=["in-process", "processes"])
@pytest.mark.parametrize("elf", ["current.elf", "basic.elf"])
def test_a_custom_elf_runs_and_is_verified_in_the_mode_that_it_declares(
    elf, options, elves, tmp_path
):
    folder, declares = tmp_path / "run", elf == "current.elf"
    mcu = f"board.hip.mcu={{core='cortex-m7', elf='{elves / elf}'}}"
    assert run(folder, mcu, options=options).count(NOTE) == (not declares)
    states = decmesh.load(folder).ticks.state
    assert bool(set(FAIL_OPERATIONAL) & set(states[:, HIP].tolist())) == declares
    assert State.PREDICTING in states[:, ANKLE]
    code, facts = replayed(folder)
    assert (code, facts["foreign"][0]["proved"]) == (ExitCode.OK, True), facts


@needs_emulator
@pytest.mark.parametrize("elf", ["current.elf", "basic.elf"])
def test_conform_tests_an_elf_in_the_mode_that_it_declares(elf, elves):
    declares = elf == "current.elf"
    assert load_image(elves / elf).features == FAILSAFE_BITS_BY_RULES[2] * declares
    arguments = "--joint", "knee", "--set", MODE, "--ticks", "0"
    result = commands.decmesh("conform", elves / elf, *arguments)
    assert result.returncode == ExitCode.OK, result.stdout
    assert (BASIC_BOARD_NOTE in " ".join(result.stderr.split())) != declares


@needs_emulator
def test_an_elf_with_the_second_rules_is_noted_verified_and_tested_by_them(elves, tmp_path):
    folder, elf, rules = tmp_path / "run", elves / "current.elf", "failsafe.rules=3"
    chips = f"board.ankle.mcu={{core='cortex-m7', elf='{elf}'}}", "board.knee.mcu.core=cortex-m7"
    output = run(folder, rules, *chips, options=["--twin"])
    assert output.count(SECOND_RULES_NOTE) == 1
    assert decmesh.load(folder).summary["failsafe"]["second_rules_boards"] == ["ankle"]
    code, facts = replayed(folder)
    assert (code, facts["foreign"][0]["proved"]) == (ExitCode.OK, True), facts
    arguments = "--joint", "ankle", "--set", MODE, "--set", rules, "--ticks", "0"
    result = commands.decmesh("conform", elf, *arguments)
    assert result.returncode == ExitCode.OK, result.stdout
    assert SECOND_RULES_NOTE in " ".join(result.stderr.split())


@needs_emulator
def test_an_elf_with_the_first_rules_is_noted_verified_and_tested_by_them(elves, tmp_path):
    folder, elf = tmp_path / "run", elves / "earlier.elf"
    output = run(folder, f"board.ankle.mcu={{core='cortex-m7', elf='{elf}'}}", options=["--twin"])
    assert output.count(f"the board of ankle {EARLIER_RULES_NOTE}") == 1
    assert decmesh.load(folder).summary["failsafe"]["earlier_boards"] == ["ankle"]
    code, facts = replayed(folder)
    assert (code, facts["foreign"][0]["proved"]) == (ExitCode.OK, True), facts
    result = commands.decmesh("conform", elf, "--joint", "ankle", "--set", MODE, "--ticks", "0")
    assert result.returncode == ExitCode.OK, result.stdout
    assert EARLIER_RULES_NOTE in " ".join(result.stderr.split())


def test_conform_passes_the_example_board_in_a_fail_operational_scenario():
    arguments = "--joint", "hip", "--role", "smallest", "--set", MODE
    result = commands.decmesh("conform", " ".join(SMALLEST), *arguments)
    assert result.returncode == ExitCode.OK, result.stdout
    assert BASIC_BOARD_NOTE in " ".join(result.stderr.split())


def test_full_conformance_does_not_need_the_mode():
    names = [clause.name for clause in run_clauses(ScriptedRobot("paper", (), "knee"), 10)]
    assert "run: hotplug" in names
    assert "run: survivor" not in names


@needs_emulator
def test_a_declaration_outside_flash_is_rejected(tmp_path):
    source = """#include "mailbox.h"
    volatile uint32_t decmesh_features = 16;
    int main(void) { while (decmesh_features) mailbox_wait(); }"""
    with pytest.raises(McuError, match="decmesh_features is not a constant in flash"):
        image_with_main(tmp_path, source)

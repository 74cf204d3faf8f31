"""External boards and custom ELFs that do, or do not, declare fail-operational mode."""

import json
import shutil
from pathlib import Path

import pytest
from typer.testing import CliRunner

import decmesh
from decmesh.cli.application import app
from decmesh.conformance.script_builders import ScriptedRobot
from decmesh.conformance.suite import run_clauses
from decmesh.scenario.load import load
from module_agent.firmware.config import incarnation_config
from module_agent.mcu.build import cached_firmware, export_sources, firmware_compilation
from module_agent.mcu.cores import McuError
from module_agent.mcu.image import load_image
from protocol.process.exit_codes import ExitCode
from protocol.robot.failsafe import BASIC_BOARD_NOTE
from protocol.robot.states import FAIL_OPERATIONAL, State
from protocol.wire.wire_features import FAILSAFE_BITS, ROLL, required_features
from tests import commands
from tests.decmesh.emulation import needs_emulator
from tests.failsafe_faults import ANKLE, CUT, HIP, MODE
from tests.module_agent.mcu.firmware import image_with_main
from tests.system.external_boards import BUILT_IN, SMALLEST, replayed
from tests.system.lan import IMMOVABLE
from tests.system.verdicts import assert_passed_unless_host_limited

pytestmark = [pytest.mark.processes, pytest.mark.slow]

NOTE = f"the board of hip {BASIC_BOARD_NOTE}"
IGNORE_THE_MODE = "file.fail_operational = 0; board_begin("
EARLIER_BITS = 16 | 32
EARLIER_RULES = "follows earlier fail-operational rules", "or set failsafe.mode=basic"


def run(folder, *settings, options=()):
    words = [MODE, "run.duration_s=0.35", f"event=[{CUT}]", *settings]
    arguments = [word for setting in words for word in ("--set", setting)]
    result = commands.decmesh(
        "run", "paper", "--out", folder, *commands.ONLY_TICKS, *options, *arguments
    )
    assert_passed_unless_host_limited(result, folder)
    return " ".join((result.stdout + result.stderr).split())


@pytest.fixture(scope="module")
def elves(tmp_path_factory):
    """Copy today's firmware, and build one without the mode and one that declares earlier rules."""
    root = tmp_path_factory.mktemp("firmware")
    shutil.copy(cached_firmware("cortex-m7"), root / "current.elf")
    export_sources(root)
    main = root / "mcu" / "firmware.c"
    source = main.read_text()
    main.write_text(source.replace("MAILBOX_FAIL_OPERATIONAL", str(EARLIER_BITS)))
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


def test_an_ankle_without_the_mode_keeps_its_link_to_the_other_ankle():
    pytest.importorskip("mujoco")
    config = incarnation_config(load("biped", ["link.loss=0.1"]), 0, None, basic=True)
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
    assert load_image(elves / elf).features == FAILSAFE_BITS * declares
    arguments = "--joint", "knee", "--set", MODE, "--ticks", "0"
    result = commands.decmesh("conform", elves / elf, *arguments)
    assert result.returncode == ExitCode.OK, result.stdout
    assert (BASIC_BOARD_NOTE in " ".join(result.stderr.split())) != declares


def assert_rejected(result, code, *texts):
    assert result.returncode == code, result.stderr
    assert "Traceback" not in result.stderr
    for text in texts:
        assert text in " ".join(result.stderr.split())


def run_with(folder, source, *settings, options=()):
    arguments = [word for setting in (MODE, *settings) for word in ("--set", setting)]
    return commands.decmesh("run", source, "--out", folder, *options, *arguments)


def declaring(features, folder):
    """Return the command of a copy of the smallest board that declares these features."""
    python, source, configuration = SMALLEST
    path = folder / "board.py"
    path.write_text(Path(source).read_text().replace("*body)", f"*body, {features})"))
    return [python, str(path), configuration]


@needs_emulator
@pytest.mark.parametrize("options", [["--twin"], []], ids=["in-process", "processes"])
def test_a_run_rejects_an_elf_with_earlier_rules(options, elves, tmp_path):
    mcu = f"board.hip.mcu={{core='cortex-m7', elf='{elves / 'earlier.elf'}'}}"
    result = run_with(tmp_path / "run", "paper", mcu, options=options)
    assert_rejected(result, ExitCode.BAD_INPUT, "board.hip.mcu.elf", *EARLIER_RULES)


@needs_emulator
def test_conform_rejects_an_elf_with_earlier_rules_except_in_basic_mode(elves):
    arguments = "conform", elves / "earlier.elf", "--joint", "knee", "--ticks", "0"
    assert_rejected(commands.decmesh(*arguments, "--set", MODE), ExitCode.BAD_INPUT, *EARLIER_RULES)
    assert commands.decmesh(*arguments).returncode == ExitCode.OK


@needs_emulator
def test_an_elf_that_reads_the_key_of_revised_rules_still_gets_it(tmp_path):
    """Firmware up to 0.16.0 declares today's bits, but follows version 1 without this key."""
    export_sources(tmp_path)
    main = tmp_path / "mcu" / "firmware.c"
    check = r"""if (!strstr((const char *)record->payload, "\"failsafe_revised\":1,"))
      return "version 1";
    return read_board_file("""
    main.write_text(main.read_text().replace("return read_board_file(", check))
    firmware_compilation("cortex-m7", root=tmp_path).build(tmp_path / "reads.elf")
    mcu = f"board.hip.mcu={{core='cortex-m7', elf='{tmp_path / 'reads.elf'}'}}"
    assert NOTE not in run(tmp_path / "run", mcu, options=["--twin"])


@needs_emulator
def test_two_legs_reject_an_elf_without_the_roll(elves, tmp_path):
    pytest.importorskip("mujoco")
    mcu = f"board.left_hip.mcu={{core='cortex-m7', elf='{elves / 'current.elf'}'}}"
    result = run_with(tmp_path / "run", "biped", mcu, options=["--twin"])
    assert_rejected(result, ExitCode.BAD_INPUT, "roll (", "decmesh firmware")


def test_the_plant_rejects_a_program_with_earlier_rules(tmp_path):
    command = json.dumps(declaring(EARLIER_BITS, tmp_path))
    result = run_with(tmp_path / "run", "paper", f"board.hip.command={command}")
    assert_rejected(result, ExitCode.PEER_LOST, *EARLIER_RULES)


def test_the_plant_of_two_legs_rejects_a_program_without_the_roll(tmp_path):
    pytest.importorskip("mujoco")
    command = json.dumps(declaring(required_features(load("biped")) & ~ROLL.bit, tmp_path))
    result = run_with(tmp_path / "run", "biped", f"board.left_hip.command={command}")
    assert_rejected(result, ExitCode.PEER_LOST, "lacks features: roll (", "upgrade decmesh")


def test_conform_rejects_a_program_with_earlier_rules(tmp_path):
    command = " ".join(declaring(EARLIER_BITS, tmp_path))
    result = commands.decmesh("conform", command, "--joint", "hip", "--set", MODE)
    assert_rejected(result, ExitCode.BAD_INPUT, *EARLIER_RULES)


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

"""The examples of "Your code" and its reference pages print the documented output."""

import json
import re
from pathlib import Path

import pytest

from decmesh.scenario.load import load
from tests.decmesh.emulation import needs_emulator
from tests.docs.documents import (
    CHAPTERS,
    FENCE,
    ROOT,
    Block,
    blocks,
    section,
    session,
    text_of,
)
from tests.docs.shell import INSTALLATION, check, check_session, run_blocks

pytestmark = pytest.mark.slow


@pytest.mark.processes
@needs_emulator
def test_the_wiring_examples_print_the_documented_results(tmp_path: Path) -> None:
    sections = [
        ("reference/firmware.md", "Fit classical CAN"),
        ("reference/firmware.md", "Survive a cut on a ring"),
    ]
    texts = [section(CHAPTERS / page, title) for page, title in sections]
    fences = FENCE.finditer(
        "".join([*texts, section(CHAPTERS / "reference/networks.md", "Several lines")])
    )
    steps = [step for fence in fences for step in session(Block("console", fence["text"], None))]
    check([INSTALLATION, *steps], run_blocks([INSTALLATION, *steps], tmp_path))


@pytest.mark.processes
@needs_emulator
def test_mcu_page_changes_the_control_law_and_finds_a_clock_rate(tmp_path: Path) -> None:
    first, *others = blocks(CHAPTERS / "reference/firmware.md")
    steps = [
        block._replace(text=re.sub(r"duration_s=[\d.]+", "duration_s=0.03", block.text))
        for block in others
        if block.kind not in ("", "console")
    ]
    opening = [INSTALLATION, *session(first)]
    out = run_blocks([*opening, *steps], tmp_path)
    check(opening, out)
    source = tmp_path / "my-firmware" / "servo.c"
    assert source.read_bytes() != source.with_suffix(".c.bak").read_bytes()
    summary = json.loads((tmp_path / "stiffer" / "summary.json").read_bytes())
    assert summary["mcu"]["hip"]["elf_sha256"] is not None
    assert summary["verdicts"] == []
    assert "overrun in" in out[-1]
    assert (tmp_path / "clock" / "runs.png").is_file()


def test_example_controllers_match_the_built_in_files(tmp_path: Path) -> None:
    """The examples equal the files apart from docstring and imports, and the TOML selects them."""
    examples = blocks(CHAPTERS / "reference/custom-code.md")
    listings = [block.text for block in examples if block.kind == "python"]
    for code, file in zip(listings[:2], ("hysteresis", "computed_torque"), strict=True):
        source = text_of(ROOT / f"deploy/decmesh/scenarios/{file}.py")
        _, _, after_docstring = source.split('"""', 2)
        # The files keep their import paths, because their bytes enter the scenario digest.
        imports = (
            "from module_agent.firmware.config import BoardConfig\n"
            "from module_agent.firmware.controller import"
        )
        assert code == after_docstring.lstrip().replace(imports, "from decmesh import BoardConfig,")
        assert len(code.splitlines()) <= 30
    by_joint, chosen = (block.text for block in examples if block.kind == "toml")
    path = tmp_path / "example.toml"
    path.write_text(by_joint, encoding="utf-8")
    assert [bool(board.controller) for board in load(str(path)).boards] == [False, False, True]
    path.write_text(f'extends = "paper"\n{chosen}', encoding="utf-8")
    scenario = load(str(path))
    assert scenario.election.rule is not None
    assert scenario.election.rule.reference == "hysteresis:Hysteresis"
    servos = [board.controller and board.controller.reference for board in scenario.boards]
    assert servos == ["computed_torque:ComputedTorque"] * 3


def test_controller_example_prints_the_documented_output(tmp_path: Path) -> None:
    check_session(blocks(CHAPTERS / "reference/custom-code.md")[0], tmp_path)


def test_program_example_prints_the_documented_output(tmp_path: Path) -> None:
    check_session(blocks(CHAPTERS / "reference/custom-code.md")[0], tmp_path)

"""The examples of "Your robot" and its reference pages print the documented output."""

import shutil
from pathlib import Path

import pytest

from decmesh.scenario.load import load
from tests import commands
from tests.decmesh.bodies.robot_import import models
from tests.decmesh.reference_runs import run_twin
from tests.docs.documents import (
    CHAPTERS,
    FENCE,
    Block,
    blocks,
    section,
    session,
)
from tests.docs.shell import check, check_session, run_blocks

pytestmark = pytest.mark.slow

GUIDE = CHAPTERS / "your-robot.md"


@pytest.mark.processes
def test_choosing_gains_prints_the_documented_advice(tmp_path: Path) -> None:
    text = section(CHAPTERS / "reference/bodies.md", "Choose gains")
    steps = [Block(f["kind"], f["text"], None) for f in FENCE.finditer(text)]
    check(steps, run_blocks(steps, tmp_path))


def shown(*titles: str) -> list[Block]:
    """Return the commands, outputs and files below the given headings of the guide."""
    text = "".join(section(GUIDE, title) for title in titles)
    return [
        step
        for block in blocks(GUIDE)
        if block.text in text
        for step in (session(block) if block.kind == "console" else [block])
    ]


def examples(page: Path) -> list[str]:
    return [block.text for block in blocks(page) if block.kind == "toml"]


@pytest.mark.processes
def test_creating_changing_and_tuning_print_the_documented_output(tmp_path: Path) -> None:
    pytest.importorskip("mujoco")
    steps = [
        *session(blocks(GUIDE)[0]),
        *shown("Change a scenario", "Check and tune the gains"),
    ]
    check(steps, run_blocks(steps, tmp_path))


def test_import_example_prints_the_documented_output(tmp_path: Path) -> None:
    pytest.importorskip("mujoco")
    shutil.copy(models.path_of(models.JVRC), tmp_path)
    (example,) = (block for block in blocks(GUIDE) if "$ decmesh import" in block.text)
    check_session(example, tmp_path)


def test_the_pole_balances(tmp_path: Path) -> None:
    path = tmp_path / "pole.toml"
    path.write_text(examples(GUIDE)[0], encoding="utf-8")
    _, outcome = run_twin(load(str(path)))
    assert outcome.ending == "complete"
    assert abs(outcome.angles_rad[0]) < 0.01


@pytest.mark.parametrize("page", ["scenarios.md", "bodies.md"])
def test_example_scenarios_of_the_reference_load(page: str, tmp_path: Path) -> None:
    texts = examples(CHAPTERS / "reference" / page)
    assert texts
    path = tmp_path / "example.toml"
    for text in texts:
        path.write_text(text, encoding="utf-8")
        load(str(path))


def test_scenario_example_prints_the_documented_output(tmp_path: Path) -> None:
    check_session(blocks(CHAPTERS / "reference/scenarios.md")[0], tmp_path)


def test_stability_example_prints_the_documented_output(tmp_path: Path) -> None:
    example = next(b for b in blocks(CHAPTERS / "reference/bodies.md") if b.kind == "console")
    check_session(example, tmp_path)


@pytest.mark.parametrize("modules", [1, 5, 14])
def test_a_chain_passes_with_loss_an_outage_and_the_module_of_the_guide(modules, tmp_path):
    (module,) = (block.text for block in shown("Any number of modules") if block.kind == "toml")
    (tmp_path / "tip.toml").write_text(module)
    middle = f"j{(modules + 1) // 2}"
    faults = {
        "none": "",
        "loss": 'link = [{link="all", loss=0.1}]' * (modules > 1),
        "outage": f'event = [{{at_s=2, do="unplug", joint="{middle}", duration_s=0.5}}]',
        "module": 'event = [{at_s=2, do="plug", joint="top", module="tip.toml"}]',
    }
    for name, text in faults.items():
        (tmp_path / f"{name}.toml").write_text(f"body.modules = {modules}\n{text}")
    result = commands.decmesh("test", ".", cwd=tmp_path, timeout_s=900)
    assert result.returncode == 0, result.stdout
    assert "4 passed" in result.stdout


def test_the_chain_prints_the_documented_output(tmp_path):
    (example,) = (block for block in blocks(GUIDE) if "$ decmesh run chain" in block.text)
    check_session(example, tmp_path)


def test_two_legs_print_the_documented_output(tmp_path):
    pytest.importorskip("mujoco")
    (example,) = (block for block in blocks(GUIDE) if "$ decmesh new --legs 2" in block.text)
    steps = session(example)
    check(steps, printed := run_blocks(steps, tmp_path))
    assert "With typical parts: stands" in printed[0]

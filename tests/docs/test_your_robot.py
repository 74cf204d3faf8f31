"""The examples of "Your robot" and its reference pages print the documented output."""

from pathlib import Path

import pytest

from decmesh.launch.twin import run_twin
from decmesh.scenario.load import load
from tests.docs.documents import (
    CHAPTERS,
    FENCE,
    Block,
    blocks,
    section,
)
from tests.docs.shell import INSTALLATION, check, check_session, run_blocks

pytestmark = pytest.mark.slow


@pytest.mark.processes
def test_choosing_gains_prints_the_documented_advice(tmp_path: Path) -> None:
    text = section(CHAPTERS / "reference/bodies.md", "Choose gains")
    steps = [INSTALLATION, *(Block(f["kind"], f["text"], None) for f in FENCE.finditer(text))]
    check(steps, run_blocks(steps, tmp_path))


def test_example_scenarios_load_and_the_pole_balances(tmp_path: Path) -> None:
    examples = [
        block.text for block in blocks(CHAPTERS / "reference/scenarios.md") if block.kind == "toml"
    ]
    pole, faults, *others = examples
    path = tmp_path / "example.toml"
    for text in (faults, *others):
        path.write_text(text, encoding="utf-8")
        load(str(path))
    path.write_text(pole, encoding="utf-8")
    _, outcome = run_twin(load(str(path)))
    assert outcome.ending == "complete"
    assert abs(outcome.angles_rad[0]) < 0.01


def test_scenario_example_prints_the_documented_output(tmp_path: Path) -> None:
    check_session(blocks(CHAPTERS / "reference/scenarios.md")[0], tmp_path)


def test_stability_example_prints_the_documented_output(tmp_path: Path) -> None:
    check_session(blocks(CHAPTERS / "reference/bodies.md")[0], tmp_path)

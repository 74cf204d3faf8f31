"""The examples of "Your code" and its reference pages print the documented output."""

import json
import re
import shutil
from pathlib import Path

import pytest

import decmesh
from decmesh.scenario.load import load
from tests.commands import ONLY_TICKS
from tests.commands import decmesh as command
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
from tests.docs.shell import check, check_session, run_blocks
from tests.module_agent.step.projects import needs_compiler

pytestmark = pytest.mark.slow

GUIDE = CHAPTERS / "your-code.md"
needs_node = pytest.mark.skipif(shutil.which("node") is None, reason="needs Node.js")
BOARD_GAINS = """
class Servo:
    def __init__(self, config): pass
    def torque_nm(self, seen):
        load, kp, kd = seen.body.supported, seen.gains.kp_nm_rad, seen.gains.kd_nm_s_rad
        return -(load.mass_kg * 9.81 * load.x_m + kp * seen.error_rad + kd * seen.rate_rad_s)
"""
ON_BOARD_GAINS = {"controller.knee": "board_gains:Servo"}
IMPORTED = """
extends = "small.toml"
run.duration_s = 1.0
unattended.how = "braked"
link = [{ loss = 0.1 }]
event = [{ at_s = 0.4, do = "unplug", joint = "knee", duration_s = 0.2 }]

[board.knee]
controller = "program:Program"
params = { command = "node agent.js" }
"""


def guide_steps(start_text: str, *, until: str | None) -> list[Block]:
    """Return the steps from the first with `start_text` to the first with `until`, or the end."""
    steps = [
        step
        for block in blocks(GUIDE)
        for step in (session(block) if block.kind == "console" else [block])
    ]
    labels = [f"{step.file} {step.text}" for step in steps]
    start, end = (
        next(number for number, label in enumerate(labels) if text in label) if text else None
        for text in (start_text, until)
    )
    return steps[start:end]


def test_the_guide_opens_with_the_documented_output(tmp_path: Path) -> None:
    check_session(blocks(GUIDE)[0], tmp_path)


@pytest.mark.processes
@pytest.mark.parametrize(
    ("start", "until"),
    [
        pytest.param("my_servo.py", "my_rule.py", id="law"),
        pytest.param("my_rule.py", "agent.js", id="rule"),
        pytest.param("agent.js", "--template servo", id="javascript", marks=needs_node),
        pytest.param("--template servo", "model.py", id="c", marks=needs_compiler),
        pytest.param("model.py", "deploy.boards.hip_board", id="port", marks=needs_compiler),
        pytest.param("deploy.boards.hip_board", "--template minimal", id="process"),
        pytest.param("--template minimal", None, id="chip", marks=needs_emulator),
    ],
)
def test_the_guide_prints_the_documented_output(
    start: str, until: str | None, tmp_path: Path
) -> None:
    steps = guide_steps(start, until=until)
    assert any(step.kind == "text" for step in steps)
    check(steps, run_blocks(steps, tmp_path))


@needs_node
@pytest.mark.usefixtures("_in_empty_folder")
def test_the_agent_in_javascript_moves_the_robot_as_the_same_law_in_python(tmp_path: Path) -> None:
    files = {block.file: block.text for block in blocks(GUIDE) if block.file}
    assert files["agent.js"] == text_of(ROOT / "deploy/examples/agent.js")
    assert len(files["agent.js"].splitlines()) <= 30
    for name in ("agent.js", "node.toml", "my_servo.py", "robot.toml"):
        (tmp_path / name).write_text(files[name], encoding="utf-8")
    faults = {
        "run.duration_s": 1.0,
        "link.loss": 0.2,
        "event": [{"at_s": 0.3, "do": "unplug", "joint": "knee", "duration_s": 0.05}],
    }
    in_node = decmesh.Scenario(tmp_path / "node.toml", faults)
    gains = {"kp": 300.0, "kd": 30.0}
    params = {"board.knee.params.kp_nm_rad": 300.0, "board.knee.params.kd_nm_s_rad": 30.0}
    (tmp_path / "python.toml").write_text('extends = "paper"\ncontroller.knee = "my_servo:Servo"')
    in_python = decmesh.run(tmp_path / "python.toml", set=faults | {"board.knee.params": gains})
    motion = in_python.ticks.state_sha256
    assert decmesh.run(in_node, set=params).ticks.state_sha256 == motion
    assert decmesh.run("paper", set=faults).ticks.state_sha256 != motion
    (tmp_path / "board_gains.py").write_text(BOARD_GAINS)
    in_python = decmesh.run(tmp_path / "python.toml", set=faults | ON_BOARD_GAINS)
    assert decmesh.run(in_node).ticks.state_sha256 == in_python.ticks.state_sha256 != motion


@needs_node
@pytest.mark.processes
def test_the_agent_in_javascript_holds_an_imported_robot_under_faults(tmp_path: Path) -> None:
    shutil.copy(ROOT / "deploy/examples/agent.js", tmp_path)
    command("import", ROOT / "deploy/examples/small.urdf", "--out", "small.toml", cwd=tmp_path)
    (tmp_path / "a.toml").write_text(IMPORTED)
    tested = command("test", "a.toml", "--workers", "1", cwd=tmp_path)
    assert tested.returncode == 0, tested.stdout + tested.stderr
    assert command("run", "a.toml", *ONLY_TICKS, "--out", "run", cwd=tmp_path).returncode == 0
    assert " lost" in command("log", "run", "--frames", cwd=tmp_path).stdout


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
    check(steps, run_blocks(steps, tmp_path))


@pytest.mark.processes
@needs_emulator
def test_firmware_page_changes_the_control_law_and_finds_a_clock_rate(tmp_path: Path) -> None:
    steps = [
        block._replace(text=re.sub(r"(duration_s=|--duration )[\d.]+", r"\g<1>0.03", block.text))
        for block in blocks(CHAPTERS / "reference/firmware.md")
        if block.kind == "bash"
    ]
    out = run_blocks(steps, tmp_path)
    source = tmp_path / "my-firmware" / "servo.c"
    assert source.read_bytes() != source.with_suffix(".c.bak").read_bytes()
    summary = json.loads((tmp_path / "stiffer" / "summary.json").read_bytes())
    assert summary["mcu"]["hip"]["elf_sha256"] is not None
    assert summary["verdicts"] == []
    assert "overrun in" in out[-1]
    assert (tmp_path / "clock" / "runs.png").is_file()


def test_the_example_controllers_are_short_and_the_toml_selects_them(tmp_path: Path) -> None:
    examples = blocks(CHAPTERS / "reference/custom-code.md")
    for file in ("hysteresis", "computed_torque"):
        source = text_of(ROOT / f"deploy/decmesh/scenarios/{file}.py")
        _, _, after_docstring = source.split('"""', 2)
        # The files keep their import paths, because their bytes enter the scenario digest.
        code = re.sub(r"from module_agent\S+", "from decmesh", after_docstring.lstrip())
        exec(code, {})  # noqa: S102 - a user's copy, as the manual describes it
        assert len(code.splitlines()) <= 30
    chosen, by_joint, _average = (block.text for block in examples if block.kind == "toml")
    path = tmp_path / "example.toml"
    path.write_text(by_joint, encoding="utf-8")
    assert [bool(board.controller) for board in load(str(path)).boards] == [False, False, True]
    path.write_text(f'extends = "paper"\n{chosen}', encoding="utf-8")
    scenario = load(str(path))
    assert scenario.election.rule is not None
    assert scenario.election.rule.reference == "hysteresis:Hysteresis"
    servos = [board.controller and board.controller.reference for board in scenario.boards]
    assert servos == ["computed_torque:ComputedTorque"] * 3


@pytest.mark.usefixtures("_in_empty_folder", "_forked_workers")
def test_the_average_passes_only_with_the_documented_allow(tmp_path: Path) -> None:
    examples = blocks(CHAPTERS / "reference/custom-code.md")
    code, scenario = (block.text for block in examples if "Average" in block.text)
    (tmp_path / "average.py").write_text(code, encoding="utf-8")
    (tmp_path / "average.toml").write_text(scenario, encoding="utf-8")
    assert decmesh.test(tmp_path / "average.toml", workers=1)
    strict = decmesh.test(tmp_path / "average.toml", set={"allow": []}, workers=1)
    assert strict.status == "fail"
    assert "failed-elections" in str(strict)


def test_the_guide_quotes_the_raft_example() -> None:
    source = " ".join(text_of(ROOT / "deploy/examples/raft.py").split())
    quotes = [block.text for block in blocks(GUIDE) if block.kind == "python" and not block.file]
    assert len(quotes) == 2
    assert all(" ".join(quote.split()) in source for quote in quotes)

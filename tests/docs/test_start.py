"""The commands of "Start" and "How it works" print the documented output."""

import re
import shlex
import shutil
from pathlib import Path

import pytest

from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh
from tests.decmesh.emulation import needs_extensions, needs_mujoco
from tests.docs.documents import CHAPTERS, ROOT, Block, blocks, section, text_of
from tests.docs.shell import check, check_session, run_blocks, run_in_clone

pytestmark = [pytest.mark.slow, pytest.mark.processes]

START = CHAPTERS / "start.md"
URDF = Path("deploy", "examples", "small.urdf")


def steps_of(title: str, folder: Path) -> list[Block]:
    """Return the blocks of a section of "Start"."""
    path = folder / "section.md"
    path.write_text(section(START, title), encoding="utf-8")
    return blocks(path)


def test_installation_and_first_runs_print_the_documented_output(tmp_path: Path) -> None:
    steps = blocks(START)[: -len(steps_of("Tutorial", tmp_path))]
    out = run_in_clone(steps, tmp_path)
    check(steps, out)
    assert next(tmp_path.glob("decmesh/runs/tour-*/report.html")).is_file()


def test_tutorial_commands_print_the_documented_output(tmp_path: Path) -> None:
    last_step = steps_of("6. Test your own robot", tmp_path)
    steps = steps_of("Tutorial", tmp_path)[: -len(last_step)]
    # The command for CI resumes the passing test, instead of repeating its runs.
    steps = [
        block._replace(text=re.sub(r"(?m)^decmesh test [^|\n]*$", r"\g<0> --out fixed", block.text))
        for block in steps
    ]
    out = run_blocks(steps, tmp_path)
    check(steps, out)
    for omitted in (
        "PASS  robot.toml  energy_j <= 40 is met: the value is 37.0",
        "INCONCLUSIVE  robot.toml  loss=20%: not tested, because the scenario's own run fails",
        "explain:   decmesh explain robot.toml",
        "the push of 10 N on trunk at 0.5 s do not matter",
        'spare_links = ["ankle-hip"]',
        "Smallest failing scenario, from 21 runs: runs/robot-explained.toml",
        "a run at the limit fails with less than 5 % probability, at 95 % confidence",
    ):
        assert omitted in "\n".join(out)
    assert (tmp_path / "results.xml").is_file()


def test_tutorial_gate_fails_without_the_fix(tmp_path: Path) -> None:
    steps = blocks(START)
    (robot,) = (block.text for block in steps if block.file == "robot.toml")
    (command,) = (block.text for block in steps if "--junit" in block.text)
    (tmp_path / "robot.toml").write_text(robot, encoding="utf-8")
    gate = decmesh(*shlex.split(command)[1:], cwd=tmp_path)
    assert gate.returncode == ExitCode.VIOLATED
    assert re.search("<failure .*sole-exceeded", text_of(tmp_path / "results.xml"))


@pytest.mark.core
@needs_mujoco
@needs_extensions  # In Python, the import and the search take many minutes.
def test_imported_robot_fails_a_claim_and_passes_with_the_proposed_cable(tmp_path: Path) -> None:
    """The fix is tested on the finding, because confirming the claim takes over 1,000 runs."""
    (tmp_path / URDF).parent.mkdir(parents=True)
    shutil.copy(ROOT / URDF, tmp_path / URDF)
    steps = steps_of("6. Test your own robot", tmp_path)
    out = run_blocks(steps, tmp_path)
    check(steps, out)
    (proposal,) = re.findall(r"spare_links = .*", "\n".join(out))
    assert text_of(tmp_path / "small.toml").endswith(f"[network]\n{proposal}\n")


def test_one_second_prints_the_documented_output(tmp_path: Path) -> None:
    check_session(blocks(CHAPTERS / "how-it-works.md")[0], tmp_path)


def test_picture_shows_keys_of_the_wire_specification() -> None:
    keys = re.findall(r">(dec/[^<]+)<", text_of(CHAPTERS / "images" / "processes.svg"))
    assert len(keys) == 3
    for key in keys:
        assert f"| `{key}` |" in text_of(ROOT / "protocol" / "README.md")

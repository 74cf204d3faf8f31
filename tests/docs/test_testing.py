"""The commands of "Test a robot", "Make it survive" and "Judging" print the documented output."""

import shlex
from pathlib import Path

import pytest

from tests.commands import decmesh
from tests.docs.documents import CHAPTERS, Block, blocks, matches, session, text_of

pytestmark = pytest.mark.slow

PAGES = [CHAPTERS / page for page in ("test.md", "survive.md", "reference/judging.md")]
BLOCKS = [block for page in PAGES for block in blocks(page)]
EXIT_CODES = {
    "decmesh test robot.toml": 24,
    "decmesh run survivor --twin --set failsafe.mode=basic": 3,
    "decmesh run hotplug --twin --set unattended.how=limp": 3,
}
"""The examples that show a failure."""


def command_of(block: Block) -> str:
    return session(block)[0].text.strip()


@pytest.mark.parametrize("block", list(filter(session, BLOCKS)), ids=command_of)
def test_example_prints_the_documented_output(block: Block, tmp_path: Path) -> None:
    command = command_of(block)
    if "survivor" in command:
        pytest.importorskip("mujoco")
    for saved in BLOCKS:
        if saved.file is not None:
            (tmp_path / saved.file).write_text(saved.text, encoding="utf-8")
    child = decmesh(*shlex.split(command)[1:], cwd=tmp_path)
    assert child.returncode == EXIT_CODES.get(command, 0), child.stderr
    assert matches(session(block)[1].text, child.stdout), child.stdout
    if "--out weak" in command:
        for file in ("weak/stress.html", "weak/findings/cut-knee-hip.toml"):
            assert file in text_of(PAGES[0])
            assert (tmp_path / file).is_file()

"""The commands of "Test a robot", "Make it survive" and "Judging" print the documented output."""

from pathlib import Path

import pytest

from tests.docs.documents import CHAPTERS, Block, blocks, session, text_of
from tests.docs.shell import check_session

pytestmark = pytest.mark.slow

PAGES = [CHAPTERS / page for page in ("test.md", "survive.md", "reference/judging.md")]
BLOCKS = [block for page in PAGES for block in blocks(page)]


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
    check_session(block, tmp_path)
    if "--out weak" in command:
        for file in ("weak/stress.html", "weak/findings/cut-knee-hip.toml"):
            assert file in text_of(PAGES[0])
            assert (tmp_path / file).is_file()

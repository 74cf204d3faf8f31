"""The examples of "Faults and hot-plug" run as documented."""

import re
from pathlib import Path

import pytest

from tests.docs.documents import CHAPTERS, Block, blocks
from tests.docs.shell import INSTALLATION, check_session, run_in_clone

pytestmark = pytest.mark.slow

BLOCKS = blocks(CHAPTERS / "faults.md")
SWAP = """\
decmesh run paper --pace 1 --duration 2min --set unattended.how=braked --out swap > swap.log 2>&1 &
until decmesh status > /dev/null 2>&1; do sleep 0.2; done
sleep 2
decmesh unplug hip
decmesh status
decmesh plug hip
sleep 1
decmesh cut ankle-knee --for 500ms
sleep 2
decmesh stop
wait
cat swap.log
decmesh report swap
"""


def test_jammed_motor_prints_the_documented_warning(tmp_path: Path) -> None:
    (block,) = (block for block in BLOCKS if "fault='jammed'" in block.text)
    check_session(block, tmp_path)


def test_the_longest_swaps_are_the_documented_ones(tmp_path: Path) -> None:
    (block,) = (block for block in BLOCKS if "decmesh stress" in block.text)
    check_session(block, tmp_path)


def test_bursts_print_the_documented_warning(tmp_path: Path) -> None:
    (scenario,) = (block for block in BLOCKS if block.file == "bursts.toml")
    (run,) = (block for block in BLOCKS if "run bursts.toml" in block.text)
    (tmp_path / "bursts.toml").write_text(scenario.text, encoding="utf-8")
    check_session(run, tmp_path)


@pytest.mark.processes
def test_commands_replace_a_board_of_a_running_robot(tmp_path: Path) -> None:
    printed = run_in_clone([INSTALLATION, Block("bash", SWAP, None)], tmp_path)[-1]
    assert re.search(r"hip.* unplugged(?s:.*)all agree \d+ ms after its return", printed)
    assert (tmp_path / "swap" / "report.html").is_file()


@pytest.mark.processes
def test_documented_module_attaches_to_the_documented_socket(tmp_path: Path) -> None:
    (commands,) = (block.text for block in BLOCKS if "--module" in block.text)
    start = "decmesh run socket.toml --duration 60 --pace 1 > run.log 2>&1 &\n"
    wait = "until decmesh status --wait; do sleep 0.2; done\n"
    steps = [INSTALLATION, *(block for block in BLOCKS if block.file)]
    steps.append(Block("bash", f"{start}{wait}{commands}decmesh stop\nwait\ncat run.log\n", None))
    assert re.search(r"neck has module", run_in_clone(steps, tmp_path)[-1])

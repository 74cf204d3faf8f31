"""Commands count the overruns that happened, and note those after the end of the run."""

import warnings
from pathlib import Path

import pytest

import decmesh as api
from tests.commands import decmesh

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("_forked_workers")]


def _robot(folder: Path, overruns_s: list[float], more: str = "") -> Path:
    file = folder / "robot.toml"
    clock = f"board.hip.clock.overrun_at_s = {overruns_s}"
    file.write_text(f'extends = "paper"\nrun.duration_s = 0.5\n{clock}\n{more}')
    return file


@pytest.mark.parametrize(
    "command", ["check", "test", "run --twin", "study --seeds 2 --measure energy_j"]
)
def test_a_late_overrun_gets_a_note_and_keeps_the_exit_code(tmp_path: Path, command: str) -> None:
    name, *options = command.split()
    done = decmesh(name, str(_robot(tmp_path, [0.499, 0.5, 500])), *options, cwd=tmp_path)
    text = " ".join((done.stdout + done.stderr).split())
    assert done.returncode == 0
    assert text.count("the overrun of hip at 0.5 s and 1 more are not before the end") == 1
    assert " to 501" in text


@pytest.mark.parametrize(("overruns_s", "count"), [([0.05, 0.499, 0.5], 2), ([500], 0)])
def test_only_overruns_in_the_run_are_tested(
    tmp_path: Path, overruns_s: list[float], count: int
) -> None:
    with warnings.catch_warnings(action="error"):
        result = api.test(_robot(tmp_path, overruns_s), out=tmp_path / "out", workers=1)
    message = result.checks[0].message
    assert result
    assert ("no fault was tested" in message) == (not count)
    assert (f"with {count} overruns" in message) == bool(count)


def test_an_absent_board_does_not_overrun(tmp_path: Path) -> None:
    unplug = 'event = [{at_s = 0.2, do = "unplug", joint = "hip", duration_s = 0.02}]'
    result = api.test(_robot(tmp_path, [0.05, 0.21], unplug), out=tmp_path / "out", workers=1)
    assert "with 1 fault and 1 overrun," in result.checks[0].message

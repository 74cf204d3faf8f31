"""Each board has its own static variables in a C library that its Python code loads."""

import ctypes
import gc
import json
import shutil
import subprocess
from pathlib import Path

import pytest

from decmesh.isolation.scratch_folder import call_in_scratch_folder
from module_agent.custom.board_modules import BoardModules
from module_agent.custom.private_libraries import COPY_PREFIX
from tests.commands import decmesh
from tests.decmesh.emulation import needs_linux

pytestmark = [pytest.mark.slow, pytest.mark.skipif(not shutil.which("cc"), reason="needs cc")]
COUNTER = "int calls; int count(void) { return ++calls; }"
LAW = """
from ctypes import CDLL

library = CDLL("./libcount.so")

class Law:
    def __init__(self, config):
        self.kp = 220 * library.count()

    def torque_nm(self, seen):
        load = seen.body.supported
        return -(load.mass_kg * 9.81 * load.x_m + self.kp * seen.error_rad + 16 * seen.rate_rad_s)
"""


def build(name: str, code: str, *options: str) -> str:
    Path(f"{name}.c").write_text(code)
    command = "cc", "-shared", "-fPIC", f"{name}.c", "-o", f"lib{name}.so", *options
    subprocess.run(command, check=True)
    return str(Path(f"lib{name}.so").absolute())


@pytest.fixture
def library(tmp_path, monkeypatch) -> str:
    monkeypatch.chdir(tmp_path)
    return build("count", COUNTER)


def counts(name: str, mode: int = ctypes.RTLD_LOCAL) -> list[int]:
    """Let three boards load a library and call it, twice."""
    boards = [BoardModules() for _ in range(3)]
    return [board.call(lambda: ctypes.CDLL(name, mode).count()) for board in 2 * boards]


def test_each_board_counts_for_itself_and_not_with_the_script(library):
    assert ctypes.CDLL(library).count() == 1
    assert counts(library) == counts(library) == [1, 1, 1, 2, 2, 2]


@needs_linux("RTLD_DEEPBIND")
def test_a_global_library_is_private_too(library):
    found, _ = call_in_scratch_folder(lambda: counts(library, ctypes.RTLD_GLOBAL), 60)
    assert found == [1, 1, 1, 2, 2, 2]


@pytest.mark.parametrize("is_absolute", [False, True])
def test_a_repeat_starts_with_new_variables(library, is_absolute):
    name = library if is_absolute else "./libcount.so"
    assert counts(name) == call_in_scratch_folder(lambda: counts(name), None)[0]


@needs_linux("$ORIGIN")
@pytest.mark.usefixtures("library")
def test_a_copy_finds_the_dependency_beside_its_original():
    build("five", "int five(void) { return 5; }")
    code = "int five(void); int count(void) { static int sum; return sum += five(); }"
    name = build("sum", code, "-L.", "-lfive", "-Wl,-rpath,$ORIGIN")
    assert counts(name) == [5, 5, 5, 10, 10, 10]


@needs_linux("/proc")
def test_a_copy_lasts_as_long_as_its_functions_and_no_longer(library):
    ctypes.CDLL(library)
    count = BoardModules().call(lambda: ctypes.CDLL(library).count)
    for _ in range(3):
        gc.collect()
        counts(library)
    maps = Path("/proc/self/maps").read_text().split()
    assert count() == 1
    assert len({word for word in maps if COPY_PREFIX in word}) == 1 + 3  # The last boards remain.


@pytest.mark.usefixtures("library")
def test_a_study_reuses_its_runs_until_the_library_is_rebuilt():
    Path("law.py").write_text(LAW)
    Path("robot.toml").write_text('extends = "paper"\nrun.duration_s = 0.2\ncontroller = "law:Law"')

    def study() -> list[dict]:
        options = "--vary", "run.seed=1,2", "--workers", "1", "--out", "out", "--no-follow-up"
        assert decmesh("study", "robot.toml", *options, cwd=Path.cwd()).returncode == 0
        return list(map(json.loads, Path("out/runs.jsonl").read_text().splitlines()))

    first = study()
    assert study() == first
    assert first[0]["energy_j"] == first[1]["energy_j"]
    inputs = {name for name in first[0]["custom_inputs"] if not name.startswith("library:")}
    assert inputs == {"law.py", "libcount.so"}
    build("count", f"{COUNTER} int unused;")
    assert len(study()) == 4

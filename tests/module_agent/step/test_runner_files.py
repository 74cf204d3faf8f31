"""The runner's file functions change nothing in a real run, and no file in a repeat."""

import os
import shlex
import shutil
import subprocess
from pathlib import Path

import pytest

from decmesh.generated_tests.sanitizer import sanitizing_compiler
from module_agent.step.build import FLAGS, SUPPORT
from protocol.process.runner_files import PROTECTS_C_FILES, VARIABLES, runner_environment

pytestmark = [pytest.mark.slow, pytest.mark.skipif(not PROTECTS_C_FILES, reason="needs Linux")]

CALLS = Path(__file__).with_name("file_calls.c")
BUILDS = {
    "plain": [],
    "fortified": ["-D_FORTIFY_SOURCE=2"],
    "large-files": ["-D_FORTIFY_SOURCE=2", "-D_FILE_OFFSET_BITS=64"],
    "sanitized": [],
}
WITHOUT_STAT = """
#include <stdio.h>
#include <string.h>
void *__real_dlsym(void *handle, const char *name);
void *__wrap_dlsym(void *handle, const char *name) {
  return strstr(name, "stat") ? NULL : __real_dlsym(handle, name);
}
int main(void) { return !fopen("new", "w"); }
"""


@pytest.fixture(
    scope="module",
    params=[(name, build) for name in ("gcc", "clang") for build in BUILDS],
    ids="-".join,
)
def programs(request, tmp_path_factory):
    """`file_calls.c` with the C library alone, and with the runner's functions."""
    compiler, build = request.param
    if not shutil.which(compiler):
        pytest.skip(f"needs {compiler}")
    if build == "sanitized":
        with pytest.MonkeyPatch.context() as patch:
            patch.setenv("CC", compiler)
            compiler = sanitizing_compiler()
    folder = tmp_path_factory.mktemp("calls")
    command = [
        *shlex.split(compiler),
        *FLAGS,
        "-Werror",
        "-U_FORTIFY_SOURCE",
        *BUILDS[build],
        CALLS,
    ]
    for name, units in {"plain": [], "wrapped": [SUPPORT / "runner_files.c"]}.items():
        subprocess.run([*command, *units, "-ldl", "-o", folder / name], check=True)
    return folder / "plain", folder / "wrapped"


def user_folder(path):
    (path / "folder").mkdir(parents=True)
    for name in ("old", "folder/old"):
        (path / name).write_text("earlier\n")
    (path / "latest").symlink_to("folder")
    return path


def contents(folder):
    return {
        path.relative_to(folder): (path.lstat().st_mode, path.is_file() and path.read_bytes())
        for path in folder.rglob("*")
    }


def outcome(program, folder, **variables):
    """Return the printed results and the files after the calls."""
    environment = runner_environment() | {name: str(path) for name, path in variables.items()}
    output = subprocess.check_output([program], cwd=user_folder(folder), env=environment, text=True)
    return output.splitlines(), contents(folder)


def test_a_real_run_has_the_results_and_files_of_the_c_library(programs, tmp_path, monkeypatch):
    plain, wrapped = programs
    for name in VARIABLES:  # The user's shell may have been started by code in a repeat.
        monkeypatch.setenv(name, os.fspath(tmp_path / "inherited"))
    assert outcome(wrapped, tmp_path / "real") == outcome(plain, tmp_path / "plain")


def test_a_repeat_has_the_same_results_and_changes_no_file(programs, tmp_path):
    plain, wrapped = programs
    results, files = outcome(wrapped, tmp_path / "repeat", DECMESH_COPIES=tmp_path / "copies")
    assert results == outcome(plain, tmp_path / "plain")[0]
    assert files == contents(user_folder(tmp_path / "before"))


def test_a_scratch_copy_is_changed_as_usual_but_starts_no_command(programs, tmp_path):
    plain, wrapped = programs
    folders = {"DECMESH_COPIES": tmp_path / "copies", "DECMESH_SCRATCH": tmp_path / "scratch"}
    results, files = outcome(wrapped, tmp_path / "scratch/project", **folders)
    expected_results, expected_files = outcome(plain, tmp_path / "plain")
    assert (results[:-2], files) == (expected_results[:-2], expected_files)
    assert [line.rpartition(": ")[2] for line in results[-2:]] == ["0, errno 0"] * 2
    assert (tmp_path / "copies/withheld").exists()


@pytest.mark.skipif(not shutil.which("cc"), reason="needs a C compiler")
def test_a_repeat_creates_files_where_the_c_library_exports_no_stat(tmp_path):
    """So it is with glibc before 2.33, whose headers turn the call into another one."""
    (source := tmp_path / "old.c").write_text(WITHOUT_STAT)
    units, program = (source, SUPPORT / "runner_files.c"), tmp_path / "old"
    subprocess.run(["cc", *FLAGS, *units, "-Wl,--wrap=dlsym", "-ldl", "-o", program], check=True)
    _, files = outcome(program, tmp_path / "repeat", DECMESH_COPIES=tmp_path / "copies")
    assert Path("new") not in files

"""A compiler has limits that do not depend on the machine's load, and leaves no process behind."""

import os
import shutil
import subprocess
import sys
import time
from pathlib import Path

import psutil
import pytest

from module_agent.mcu import limits
from module_agent.mcu.compiler import HOST, Compilation, CompileError
from module_agent.mcu.cores import BuildResourceError, McuError
from module_agent.mcu.limits import BuildLimitError
from tests.module_agent.step.projects import needs_compiler

pytestmark = [pytest.mark.slow, needs_compiler]
on_linux = pytest.mark.skipif(sys.platform != "linux", reason="needs /proc and RLIMIT_DATA")

ENDLESS = """
#if __INCLUDE_LEVEL__ < 60
#include "main.c"
#include "main.c"
#endif
"""


def build(folder, text):
    (folder / "main.c").write_text(text)
    command = Compilation((shutil.which("cc"),), ("-shared",), ("main.c",), (), folder, HOST)
    return command.build(folder / "output")


def processes_in(folder):
    found = psutil.process_iter(["cwd", "name"])
    return [each.info["name"] for each in found if each.info["cwd"] == str(folder.resolve())]


def wait_until(condition):
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.05)


@pytest.mark.parametrize(
    ("header", "other"),
    [
        ('#include "loop.h"\n' * 2, ""),
        ('#include "loop.h"\n', ""),
        ('#include "other.h"\n' + '#include "loop.h"\n' * 2, "#include <stddef.h>\n"),
        ('#include "other.h"\n' * 2, '#include "loop.h"\n' * 2),
    ],
)
def test_an_include_cycle_names_a_file_in_it(header, other, tmp_path):
    (tmp_path / "loop.h").write_text(header)
    (tmp_path / "other.h").write_text(other)
    names = "loop|other" if "loop" in other else "loop"
    with pytest.raises(CompileError, match=rf"host: (\./)?({names})\.h includes itself"):
        build(tmp_path, '#include "loop.h"\n')
    wait_until(lambda: not processes_in(tmp_path))


@on_linux
def test_a_working_compiler_is_limited_by_cpu_time_alone(tmp_path, monkeypatch):
    monkeypatch.setattr(limits, "CPU_S", 1)
    with pytest.raises(BuildLimitError, match="after 1 s of CPU time"):
        build(tmp_path, ENDLESS)
    wait_until(lambda: not processes_in(tmp_path))


@on_linux
def test_a_process_that_can_run_is_not_idle():
    with subprocess.Popen(["sh", "-c", "while :; do :; done"], start_new_session=True) as busy:
        try:
            wait_until(lambda: limits._idle_share(busy.pid) == 0)
        finally:
            busy.kill()
    assert limits._idle_share(busy.pid) == 1


def test_a_compiler_that_waits_for_a_pipe_is_stopped(tmp_path, monkeypatch):
    monkeypatch.setattr(limits, "IDLE_S", 0.01)
    os.mkfifo(tmp_path / "pipe.h")
    with pytest.raises(BuildLimitError, match="names a pipe"):
        build(tmp_path, '#include "pipe.h"\n')
    wait_until(lambda: not processes_in(tmp_path))


@on_linux
def test_the_memory_of_a_compiler_is_limited(tmp_path, monkeypatch):
    monkeypatch.setattr(limits, "MEMORY_BYTES", 100 << 20)
    with (tmp_path / "large.h").open("wb") as file:
        file.truncate(200 << 20)
    with pytest.raises(BuildResourceError, match="split a source"):
        build(tmp_path, '#include "large.h"\n')


def test_the_output_of_a_compiler_is_limited(tmp_path, monkeypatch):
    monkeypatch.setattr(limits, "OUTPUT_BYTES", 1 << 16)
    with pytest.raises(BuildLimitError, match="of output"):
        build(tmp_path, ENDLESS + "#warning again\n")


def test_a_compiler_ends_when_its_caller_is_killed(tmp_path):
    os.mkfifo(tmp_path / "pipe.h")
    code = (
        f"from {__name__} import Path, build; build(Path({str(tmp_path)!r}), '#include \"pipe.h\"')"
    )
    with subprocess.Popen([sys.executable, "-c", code], cwd=Path(__file__).parents[3]) as caller:
        try:
            wait_until(lambda: set(processes_in(tmp_path)) - {"sh", "dash", "bash"})
        finally:
            caller.kill()
    wait_until(lambda: not processes_in(tmp_path))


def test_a_compiler_that_cannot_start_is_named(tmp_path):
    with pytest.raises(McuError, match=r"cannot run /absent/cc .*reinstall"):
        Compilation(("/absent/cc",), (), (), (), tmp_path, HOST).run([])

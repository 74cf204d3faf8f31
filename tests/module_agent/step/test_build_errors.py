"""An unusable source gets an error that is true and gives the fix."""

import shutil
from pathlib import Path

import pytest

import decmesh
from module_agent.mcu.demangling import without_parameters
from module_agent.step import sources
from protocol.robot.scenario import ScenarioError
from tests.module_agent.step.projects import needs_compiler

LAW = '#include "decmesh_servo.h"\n'


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("sketch").mkdir()
    for name in ("servo.c", "servo.cpp", "servo.h", "servo.ino", "sketch/servo.ino"):
        Path(name).write_text(LAW)


def error_of(controller, **keys):
    keys = {f"board.knee.{key}": value for key, value in keys.items()}
    with pytest.raises(ScenarioError) as caught:
        decmesh.run("paper", set={"board.knee.controller": controller, **keys})
    (line,) = str(caught.value).splitlines()
    return line


@pytest.mark.parametrize(
    ("controller", "text"),
    [
        ("servo.ino:law", "move its code to servo.cpp"),
        ("sketch/servo.ino:law", "is an Arduino sketch"),
        ("servo.h:law", "is a header"),
        ("servo.c", "needs the name of its function"),
        ("servo.c:2nd", "invalid function name '2nd'"),
        ("servo.c:law()", "invalid function name 'law()'"),
        ("servo.c:moment_ü", "use ASCII"),
        ("servo.cpp:Pid::update", "from a global function"),
        (f"servo.c:{'f' * 300}", "shorten them to 256"),
    ],
    ids=lambda value: value[:24],
)
def test_an_invalid_controller_gets_one_line(controller, text):
    assert text in error_of(controller)


@pytest.mark.slow
@needs_compiler
@pytest.mark.parametrize("controller", ["servo.c:float", "servo.cpp:class", "servo.c:decmesh_step"])
def test_a_reserved_function_name_is_reported(controller):
    assert "rename the function" in error_of(controller)


@pytest.mark.parametrize("source", ["servo.ino", "sketch"])
def test_a_sketch_is_not_a_source(source):
    assert "servo.ino is an Arduino sketch" in error_of("servo.c:law", source=source)


def test_an_oversized_source_is_named_without_advice_to_use_an_elf_file():
    with Path("table.h").open("wb") as file:
        file.truncate(sources.BYTES_MAX + 1)
    Path("servo.c").write_text('#include "table.h"')
    line = error_of("servo.c:law")
    assert "table.h has 64.0 MiB" in line
    assert "mcu.elf" not in line


def test_a_file_that_includes_itself_through_links_is_named(monkeypatch):
    monkeypatch.setattr(sources, "FILES_MAX", 30)
    for name in "ab":
        Path(name).symlink_to(".")
    Path("servo.c").write_text('#include "a/servo.c"\n#include "b/servo.c"')
    assert "servo.c includes itself" in error_of("servo.c:law")


@pytest.mark.parametrize(
    ("name", "short"),
    [
        ("torque_nm", "torque_nm"),
        ("LowPass::setup(float, float) [clone .part.0] [clone .cold]", "LowPass::setup"),
        ("(anonymous namespace)::Pid::operator()(float (*)(int)) const &", "Pid::operator()"),
        (
            "run(int)::{lambda(int)#1}::operator()(int) const",
            "run(int)::{lambda(int)#1}::operator()",
        ),
    ],
)
def test_a_demangled_name_loses_its_parameters(name, short):
    assert without_parameters(name) == short


@pytest.mark.slow
@needs_compiler
@pytest.mark.skipif(not shutil.which("addr2line"), reason="needs binutils")
def test_a_crash_on_the_host_names_functions_as_the_source_does():
    Path("servo.cpp").write_text(
        f"{LAW}struct Pid {{ __attribute__((noinline)) float update(float) {{ throw 1; }} }};\n"
        "float law(const decmesh_config *, const decmesh_servo_input *) {"
        " return Pid().update(1); }\n"
    )
    keys = {"board.knee.controller": "servo.cpp:law", "run.duration_s": 0.01}
    assert "in Pid::update at servo.cpp:2" in str(decmesh.run("paper", set=keys).summary)

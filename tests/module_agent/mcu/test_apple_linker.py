"""A build that one of Apple's linkers rejects names the symbol and gives the usual fix."""

from pathlib import Path
from subprocess import CompletedProcess

import pytest

from module_agent.mcu.apple_linker import in_gnu_wording
from module_agent.mcu.compiler import HOST, CompileError
from module_agent.step.build_errors import StepCompilation

SUMMARY = "clang: error: linker command failed with exit code 1 (use -v to see invocation)\n"
LD64 = """Undefined symbols for architecture arm64:
  "{}", referenced from:
      _decmesh_step in board-e302b7.o
  "_other", referenced from:
      _decmesh_step in board-e302b7.o
ld: symbol(s) not found for architecture arm64
"""
XCODE_15 = """ld: warning: ignoring duplicate libraries: '-lc++'
ld: Undefined symbols:
  {}, referenced from:
      _decmesh_step in board-e302b7.o
  _other, referenced from:
      _decmesh_step in board-e302b7.o
"""
each_linker = pytest.mark.parametrize("output", [LD64, XCODE_15], ids=["ld64", "xcode-15"])


def error_of(output, *flags):
    compilation = StepCompilation(("cc",), flags, ("board.c",), (), Path(), HOST)
    with pytest.raises(CompileError) as caught:
        compilation.warnings(CompletedProcess([], 1, b"", (output + SUMMARY).encode()))
    assert caught.value.output == output + SUMMARY
    return str(caught.value).removeprefix("cannot build for the host: ")


@each_linker
@pytest.mark.parametrize(
    ("symbol", "name"),
    [
        ("_gain", "gain"),
        ("__gain", "_gain"),
        ("_gain(float)", "_gain(float)"),
        ("Pid::update(float, int)", "Pid::update(float, int)"),
        ("vtable for Pid", "vtable for Pid"),
    ],
)
def test_an_undefined_symbol_is_named_as_in_the_source(output, symbol, name):
    line = error_of(output.format(symbol))
    assert line.startswith(f"ld: undefined reference to `{name}'; list the file that defines it")


@each_linker
def test_a_missing_step_function_gets_its_fix(output):
    assert 'must #include "decmesh.h"' in error_of(output.format("_decmesh_step"))


@each_linker
@pytest.mark.parametrize("symbol", ["_law", "_decmesh_named_servo"])
def test_a_missing_control_law_gets_its_fix(output, symbol):
    line = error_of(output.format(symbol), "-DDECMESH_SERVO=law")
    assert line.startswith("board.c has no such control law")


@pytest.mark.parametrize(
    ("symbol", "count"),
    [
        ("_gain", "symbol for architecture x86_64"),
        ("'_gain'", "symbol for architecture arm64"),
        ("'_gain'", "symbols"),
    ],
)
def test_a_duplicate_symbol_is_named_with_its_objects(symbol, count):
    output = f"duplicate symbol {symbol} in:\n    /t/a.o\n    /t/b.o\nld: 1 duplicate {count}\n"
    assert error_of(output) == "ld: multiple definition of `gain' in a.o and b.o"


def test_a_missing_library_is_reported_as_printed():
    assert error_of("ld: library 'c++' not found\n") == "ld: library 'c++' not found"


@pytest.mark.parametrize(
    "output",
    [
        "/usr/bin/ld: a.o: in function `f':\na.c:1: undefined reference to `_gain'\n",
        "ld.lld: error: duplicate symbol: gain\n>>> defined at a.c:1\n",
        "a.c:1:2: error: #error Undefined symbols:\n    1 | #error Undefined symbols:\n",
    ],
)
def test_the_output_of_other_tools_is_unchanged(output):
    assert in_gnu_wording(output) == output

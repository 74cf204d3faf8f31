"""The code that runs is the code on disk: the cache, the digest, skipped files and parameters."""

import ctypes
import hashlib
import json
import os
import random
import shlex
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from decmesh.launch.emulation import check_emulation, firmware_notes
from decmesh.scenario.load import load
from decmesh.scenario.schema.params import checked_params
from decmesh.sweep.runner import journal_key
from module_agent.firmware.config import board_config
from module_agent.mcu import dependency_formats, linking
from module_agent.mcu.compiler import Compilation
from module_agent.mcu.cores import McuError
from module_agent.step.build import cached_step_build, source_sha256, step_compilation
from module_agent.step.engines import build_engine, find_firmware
from module_agent.step.layout import CONFIG, PARAM, pack_config
from module_agent.step.sources import read_sources
from module_agent.step.templates import write_template
from protocol.robot.scenario import ScenarioError, canonical, decode
from protocol.robot.step import StepSpec
from tests.decmesh.emulation import needs_emulator
from tests.module_agent.step.projects import _private_cache, needs_compiler, project  # noqa: F401

# ruff: noqa: F811 - the fixture is imported

pytestmark = [needs_compiler, pytest.mark.slow]
CC = os.environ.get("CC", "cc")
ODD = "a b$c#d"
GAIN = "int gain(void) { return GAIN; }\n"


@pytest.fixture
def source(tmp_path):
    (tmp_path / "a $board #1").mkdir()
    return tmp_path / "a $board #1"


def write(file, text):
    """Write a file, and keep its modification time."""
    before = file.stat() if file.exists() else None
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(text)
    if before is not None:
        os.utime(file, ns=(before.st_atime_ns, before.st_mtime_ns))


def digest(source):
    return source_sha256(read_sources(source), None)


def gain(source):
    return ctypes.CDLL(str(cached_step_build(source, digest(source), None))).gain()


def use(monkeypatch, *options):
    monkeypatch.setenv("CC", f"{CC} {shlex.join(options)}")


@pytest.mark.parametrize(
    ("include", "options", "variable"),
    [
        (f'#define NAME "../{ODD}/gain.h"\n#include NAME', [], None),
        ('#include "linked/../gain.h"', [], None),
        ('#include "gain.h"', [f"-I../{ODD}"], None),
        ("#include <gain.h>", ["-isystem", f"../{ODD}"], None),
        ("", ["-include", f"../{ODD}/gain.h"], None),
        ("#include <gain.h>", [], "CPATH"),
        ("#include <gain.h>", [], "C_INCLUDE_PATH"),
    ],
)
def test_an_edited_header_changes_the_code_and_the_digest(
    source, monkeypatch, include, options, variable
):
    folder = source.parent / ODD
    (folder / "inner").mkdir(parents=True)
    (source / "linked").symlink_to(folder / "inner")
    write(source / "board.c", f"{include}\n{GAIN}")
    use(monkeypatch, *options)
    if variable:
        monkeypatch.setenv(variable, str(folder))
    write(folder / "gain.h", "#define GAIN 1")
    first = digest(source)
    assert gain(source) == 1
    write(folder / "gain.h", "#define GAIN 2")
    assert (gain(source), digest(source) != first) == (2, True)
    with pytest.raises(McuError, match="has changed"):
        cached_step_build(source, first, None)


@pytest.mark.parametrize("seed", range(2))
def test_after_random_edits_the_cache_gives_the_bytes_of_a_new_build(source, monkeypatch, seed):
    """Headers appear, change and vanish along the include path, or are only tested for."""
    rng = random.Random(seed)
    test = ["__has_include(<sub/flag.h>)", "HAS(<sub/flag.h>)"][seed]
    code = f"#define HAS(name) __has_include(name)\n#if {test}\nint flag;\n#endif\n"
    write(source / "board.c", f'{code}#include "sub/gain.h"\n{GAIN}')
    write(source / "last/sub/gain.h", "#define GAIN 0")
    use(monkeypatch, "-Ifirst", "-isystem", "second", "-idirafter", "last")
    files = ["sub/gain.h", "first/sub/gain.h", "second/sub/gain.h", "first/sub/flag.h"]
    for name in [*files[::-1], *rng.choices(files, k=2)]:
        if (source / name).exists() and rng.random() < 0.5:
            (source / name).unlink()
        else:
            write(source / name, f"#define GAIN {rng.randrange(1, 10)}")
        step_compilation(read_sources(source), None).build(source / "new.so")
        cached = cached_step_build(source, digest(source), None)
        assert cached.read_bytes() == (source / "new.so").read_bytes(), name


@pytest.mark.usefixtures("_private_cache")
def test_an_unchanged_build_runs_no_compiler_and_a_damaged_one_is_replaced(source, monkeypatch):
    write(source / "board.c", f"#include <stdio.h>\n#define GAIN 1\n{GAIN}")
    with ThreadPoolExecutor(2) as pool:
        (library,) = set(
            pool.map(cached_step_build, [source] * 2, [digest(source)] * 2, [None] * 2)
        )
    with monkeypatch.context() as patch:
        patch.delattr(subprocess, "Popen")
        write(source / "notes.txt", "")
        assert cached_step_build(source, digest(source), None) == library
    library.write_bytes(b"")
    assert gain(source) == 1


def test_a_changed_wrapper_or_response_file_is_a_changed_compiler(source, monkeypatch):
    write(source / "board.c", GAIN)
    monkeypatch.setenv("CC", f"sh wrapper {CC} @options")
    for value, offset in [(1, 0), (2, 0), (2, 5)]:
        write(source / "options", f"-DVALUE={value}")
        write(source / "wrapper", f'exec "$@" -DGAIN=VALUE+{offset}')
        assert gain(source) == value + offset


@pytest.mark.parametrize("options", [linking.GNU_OPTIONS, ("--unknown", "--verbose"), ()])
def test_a_changed_or_shadowed_library_is_linked(source, monkeypatch, options):
    monkeypatch.setattr(linking, "GNU_OPTIONS", options)
    write(source / "board.c", "int value(void);\nint gain(void) { return value(); }")
    symbol = "_value" if os.uname().sysname == "Darwin" else "value"
    use(monkeypatch, "-Lfirst", f"-L{ODD}", f"-Wl,-u,{symbol}", "-lvalue")
    for value, folder in enumerate([ODD, ODD, "first"]):
        write(source / folder / "v.c", f"int value(void) {{ return {value}; }}")
        for command in ("cc -c -fPIC v.c", "ar rcs libvalue.a v.o"):
            subprocess.run(command.split(), cwd=source / folder, check=True)
        assert gain(source) == value


def test_a_file_that_the_assembler_reads_counts(source):
    data = r'__asm__(".data\nbyte: .incbin \"table.bin\"\n.text");'
    code = 'extern char byte __asm__("byte") __attribute__((visibility("hidden")));'
    write(source / "board.c", f"{data}\n{code}\n#define GAIN byte\n{GAIN}")
    for text in "AB":
        write(source / "table.bin", text)
        assert gain(source) == ord(text)


def test_a_file_that_is_edited_during_the_build_is_read_again(source, monkeypatch):
    write(source / "board.c", f"#include <gain.h>\n{GAIN}")
    write(source / "include/gain.h", "#define GAIN 1")
    use(monkeypatch, "-Iinclude")
    run, edits = Compilation.run, ["#define GAIN 2", "#define GAIN 1"]

    def edited_and_restored(self, arguments, scratch=None):
        if scratch is None or not edits:
            return run(self, arguments, scratch)
        write(source / "include/gain.h", edits.pop(0))
        result = run(self, arguments, scratch)
        write(source / "include/gain.h", edits.pop(0))
        return result

    monkeypatch.setattr(Compilation, "run", edited_and_restored)
    assert (gain(source), edits) == (1, [])


def test_the_digest_has_neither_system_headers_nor_paths(source, monkeypatch, tmp_path):
    text = '#include <stdio.h>\n#include "decmesh.h"\n'
    write(source / "board.c", text)
    released = hashlib.sha256(b"board.c\0" + hashlib.sha256(text.encode()).digest()).hexdigest()
    use(monkeypatch, "-Iinclude", "-I/usr/include")
    assert digest(source) == released
    write(source / "include/decmesh.h", "int other;")
    moved = shutil.copytree(source, tmp_path / "copies/moved")
    assert digest(moved) == digest(source) != released
    assert find_firmware(moved.parent, StepSpec("source", digest(source))) == moved
    assert cached_step_build(moved, released, None).is_file()
    monkeypatch.delattr(subprocess, "Popen")
    assert find_firmware(source, StepSpec("source", released)) == source
    assert find_firmware(tmp_path, StepSpec("source", "0" * 64)) is None


@needs_emulator
def test_a_linker_include_changes_the_journal_key_but_not_the_digest(source):
    write_template("interrupts", source)
    write(source / "chip.ld", f'INCLUDE "{ODD}/extra.x"\n{(source / "chip.ld").read_text()}')
    digests, keys = set(), []
    for value in (1, 2, 1):
        write(source / ODD / "extra.x", f"extra = {value};")
        scenario = load(str(source / "robot.toml"))
        digests.add(scenario.digest)
        keys.append(journal_key(scenario))
    assert len(digests) == 1
    assert keys[0] == keys[2] != keys[1]


def test_a_plugged_board_keeps_its_code_but_a_new_run_is_rejected(project):
    scenario = load(str(project / "robot.toml"))
    config = board_config(scenario, "knee")
    build_engine(config, 1, 1)
    write(project / "board.c", "int edited;")
    build_engine(config, 1, 2)
    with pytest.raises(ScenarioError, match="has changed"):
        check_emulation(scenario)


def test_skipped_files_are_named(project, capsys):
    skipped = ["boot.S", "filter.cpp", "safety/deep/limit.c"]
    for name in (*skipped, "lib/included.c", ".git/hidden.c", "lib/unused.h"):
        write(project / name, "")
    (project / "lib/loop").symlink_to(project)
    write(project / "more.c", '#include "lib/included.c"')
    scenario = load(str(project / "robot.toml"), [f"board.*.source={project}"])
    (note,) = firmware_notes(scenario)
    assert f": {', '.join(skipped)};" in note
    check_emulation(scenario)
    assert capsys.readouterr().err.count(note) == 1


def test_an_integer_arrives_unchanged_or_is_rejected(project):
    rng = random.Random(0)
    values = [True, 2**24, 2**24 + 1, -(2**24) - 1, 2**63 - 1, 0x18FF50E5, 0x18FF5000]
    for value in values + [rng.getrandbits(rng.randrange(20, 34)) for _ in range(8)]:
        settings = [f"board.knee.params.id={json.dumps(value)}"]
        if ctypes.c_float(value).value == value:
            packed = pack_config(board_config(load(str(project / "robot.toml"), settings), "knee"))
            assert PARAM.unpack_from(packed, CONFIG.size)[1] == value
        else:
            with pytest.raises(ScenarioError, match=f"board.knee.params.id: id = {value} "):
                load(str(project / "robot.toml"), settings)
    with pytest.raises(ValueError, match=str(2**53 + 1)):
        checked_params({"ids": [1, 2**53 + 1]})


@pytest.mark.parametrize(("name", "value"), [("id", 2**24 + 1), ("id", "'a'"), ("a" * 40, 1)])
def test_an_invalid_parameter_is_attributed_to_its_setting(project, name, value):
    with pytest.raises(ScenarioError, match=f"^--set board.knee.params.{name}: "):
        load(str(project / "robot.toml"), [f"board.knee.params.{name}={value}"])


def test_a_stored_scenario_with_a_rounded_integer_opens_but_starts_no_run(project):
    stored = canonical(load(str(project / "robot.toml"), ["board.knee.params.id=1234567"]))
    scenario = decode(stored.replace(b"1234567", b"16777217"))
    with pytest.raises(ScenarioError, match="id = 16777217"):
        check_emulation(scenario)


def test_the_formats_of_other_linkers():
    darwin = b"\0ld64-1\0\x10/a b.o\0\x11/absent.a\0\x10/lib.tbd\0\x40/out\0"
    assert dependency_formats.darwin_inputs(darwin) == ["/a b.o", "/lib.tbd"]
    lld = b"out: \\\n a\\ b$$\\#.a\n\na\\ b$$\\#.a:\n"
    assert [name for _, name in dependency_formats.linker_rule_inputs(lld)] == ["a b$#.a"]

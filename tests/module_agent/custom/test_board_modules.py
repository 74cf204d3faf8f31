"""Every board of every run has its own copies of the user's modules, as a new process would."""

import importlib
import operator
import os
import sys
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from random import Random
from types import ModuleType

import numpy as np
import pytest

import decmesh
from decmesh.launch.native.choice import LOOP_AVAILABLE
from module_agent.assembly import assemble
from module_agent.custom.board_modules import BoardModules, call_boards
from module_agent.custom.sandbox import SandboxedController
from module_agent.firmware.controller import FaultError
from tests.module_agent.custom_parts import write_source
from tests.module_agent.robot import RUN, Robot, config, still, torque
from tests.work import lines_run

COUNTER = "calls = 0\ndef count():\n    global calls\n    calls += 1\n    return calls\n"
IMPORTS = {
    "top level": ("import tally", "tally.count()"),
    "name": ("from tally import count", "count()"),
    "function": ("def count():\n    import tally\n    return tally.count()", "count()"),
    "importlib": ("import importlib", "importlib.import_module('tally').count()"),
    "pickle": ("import pickle, tally", "pickle.loads(pickle.dumps(tally.count))()"),
    "package": ("import kit.inner", "kit.inner.count()"),
    "namespace": ("from loose import tally", "tally.count()"),
    "own path": (
        "import os, sys\nsys.path.insert(0, os.path.dirname(__file__) + '/loose')\nimport tally",
        "tally.count()",
    ),
}


def write(folder: Path, files: dict[str, str]) -> None:
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)


def servo_text(header: str, result: str) -> str:
    methods = "    def __init__(self, config): pass\n    def torque_nm(self, seen):\n"
    return f"{header}\nclass Mine:\n{methods}        return {result}\n"


def boot(folder: Path, header: str, result: str) -> SandboxedController:
    source = write_source(folder / "my_servo.py", servo_text(header, result))
    return SandboxedController(source, config(0, controller=source))


@pytest.fixture
def project(tmp_path, monkeypatch):
    """A folder of counters, which the calling script has imported too."""
    files = {"kit/__init__.py": "", "kit/inner.py": "from .deep import count"}
    write(tmp_path, files | dict.fromkeys(("tally.py", "kit/deep.py", "loose/tally.py"), COUNTER))
    monkeypatch.syspath_prepend(tmp_path)
    for name in ("tally", "kit.inner", "loose.tally"):
        importlib.import_module(name).count()
    yield tmp_path
    for name in ("tally", "kit", "kit.inner", "kit.deep", "loose", "loose.tally"):
        del sys.modules[name]


@pytest.mark.quick_cases(0, 5, 10, 15)
@pytest.mark.parametrize("form", IMPORTS)
@pytest.mark.parametrize("call", [operator.call, call_boards])
def test_each_board_counts_only_its_own_calls(project, form, call):
    rng, boards, calls = Random(form), [], []
    boot(project, *IMPORTS[form]).torque_nm(None)
    before = dict(sys.modules), list(sys.path), list(sys.meta_path)
    for _ in range(60):
        if not boards or rng.random() < 0.1:
            boards.append(boot(project, *IMPORTS[form]))
            calls.append(0)
        board = rng.randrange(len(boards))
        calls[board] += 1
        assert call(partial(boards[board].torque_nm, None)) == calls[board]
    assert (sys.modules, sys.path, sys.meta_path) == before
    assert [sys.modules[name].calls for name in ("tally", "kit.deep", "loose.tally")] == [1] * 3


@pytest.mark.quick_cases(2, 7)
@pytest.mark.parametrize("form", IMPORTS)
def test_boards_that_take_turns_within_one_block_keep_their_modules(project, form):
    boards = [boot(project, *IMPORTS[form]) for _ in range(3)]
    order = Random(form).choices(range(3), k=40)
    before = dict(sys.modules), list(sys.path), list(sys.meta_path), open
    counts = call_boards(lambda: [boards[board].torque_nm(None) for board in order])
    assert counts == [order[: place + 1].count(board) for place, board in enumerate(order)]
    assert (sys.modules, sys.path, sys.meta_path, open) == before


def test_a_failure_within_a_block_removes_the_boards_modules_at_once(project):
    board = boot(project, "import tally", "tally.count() / 0")

    def finds_module_after_failure():
        with pytest.raises(FaultError):
            board.torque_nm(None)
        return "tally" in sys.modules

    assert not call_boards(finds_module_after_failure)


def test_a_board_that_calls_another_gets_its_modules_back(project):
    outer, inner = BoardModules(), BoardModules()
    for board in (outer, inner):
        board.add_root(project, "tally")

    def count():
        return importlib.import_module("tally").count()

    counts = call_boards(lambda: outer.call(lambda: [count(), count(), inner.call(count), count()]))
    assert counts == [1, 2, 1, 3]


@pytest.mark.usefixtures("project")
def test_an_exit_during_many_calls_restores_the_callers_modules():
    before = dict(sys.modules)
    with pytest.raises(SystemExit):
        call_boards(sys.exit)
    assert sys.modules == before


@pytest.mark.slow
@pytest.mark.skipif(not LOOP_AVAILABLE, reason="installed without a C compiler")
def test_the_callers_modules_add_no_work_to_a_tick(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write(tmp_path, {"my_servo.py": servo_text("", "0.0")})
    module_count, ticks = 1000, 100
    for number in range(module_count):
        module = ModuleType(f"part_{number}")
        module.__file__ = str(tmp_path / f"part_{number}.py")
        monkeypatch.setitem(sys.modules, module.__name__, module)
    robot = decmesh.Robot("paper", set={"controller.hip": "my_servo:Mine"})
    robot.step(50)
    assert lines_run(partial(robot.step, ticks)) < module_count * ticks
    assert robot.tick == 50 + ticks


def test_boards_in_threads_keep_their_modules(project):
    header = (
        "import time\ndef count():\n    time.sleep(0)\n    import tally\n    return tally.count()"
    )
    boards = [boot(project, header, "count()") for _ in range(3)]
    with ThreadPoolExecutor(3) as pool:
        counts = pool.map(lambda board: [board.torque_nm(None) for _ in range(50)], boards)
        assert list(counts) == [list(range(1, 51))] * 3


def test_an_edit_that_cached_bytecode_misses_takes_effect(tmp_path, monkeypatch):
    monkeypatch.setattr(sys, "dont_write_bytecode", False)
    monkeypatch.syspath_prepend(tmp_path)
    for gain in (1, 2):
        write(tmp_path, {"edited_gain.py": f"GAIN = {gain}"})
        os.utime(tmp_path / "edited_gain.py", (1e9, 1e9))
        assert importlib.import_module("edited_gain").GAIN == 1
        assert boot(tmp_path, "from edited_gain import GAIN", "GAIN").torque_nm(None) == gain
    del sys.modules["edited_gain"]


def test_each_project_finds_its_own_helper(tmp_path, monkeypatch):
    for gain in (1, 2, 3):
        write(tmp_path / str(gain), {"gains.py": f"GAIN = {gain}"})
    monkeypatch.chdir(tmp_path / "3")
    monkeypatch.syspath_prepend(tmp_path / "3")
    for folder, gain in (("1", 1), ("2", 2), ("", 3)):
        assert boot(tmp_path / folder, "from gains import GAIN", "GAIN").torque_nm(None) == gain


def test_libraries_are_shared(tmp_path, monkeypatch):
    record = "vendored/__init__.py,,\n"
    write(tmp_path, {"vendored/__init__.py": COUNTER, "vendored-1.dist-info/RECORD": record})
    write(tmp_path, {"site-packages/installed.py": COUNTER})
    monkeypatch.syspath_prepend(tmp_path / "site-packages")
    for name in ("vendored", "installed"):
        boards = [boot(tmp_path, f"import {name}", f"{name}.count()") for _ in range(2)]
        assert [board.torque_nm(None) for board in boards] == [1, 2]
        del sys.modules[name]
    same = f"id(numpy) == {id(np)} and id(decmesh) == {id(decmesh)} and id(os) == {id(os)}"
    assert boot(tmp_path, "import decmesh, numpy, os", same).torque_nm(None) == 1


def test_the_installed_package_of_a_named_module_is_fresh(tmp_path):
    package = tmp_path / "site-packages" / "lab"
    write(package, {"__init__.py": "", "tally.py": COUNTER})
    source = write_source(package / "servo.py", servo_text("from . import tally", "tally.count()"))
    source = source._replace(reference="lab.servo:Mine")
    assert [SandboxedController(source, config(0)).torque_nm(None) for _ in range(2)] == [1, 1]


def test_controller_and_rule_of_one_board_share_their_imports(project):
    controller = write_source(project / "my_servo.py", servo_text("import tally", "tally.count()"))
    text = "import tally\nfrom decmesh import Vote\nclass Mine:\n"
    text += "    def __init__(self, config): tally.calls = 10 * config.index\n"
    text += "    def vote(self, now): return Vote((0.0, 0), True)\n"
    rule = write_source(project / "my_rule.py", text)
    robot = Robot(sensors=still)
    configs = [config(index, controller=controller, rule=rule) for index in range(3)]
    robot.boards = [assemble(board, run_id=RUN, incarnation=1) for board in configs]
    assert [torque(act).torque_nm for act in robot.run(5)[4]] == [5.0, 15.0, 25.0]


def test_a_syntax_error_in_a_helper_names_only_the_users_files(tmp_path):
    write(tmp_path, {"broken.py": "def"})
    with pytest.raises(FaultError) as caught:
        boot(tmp_path, "import broken", "0").torque_nm(None)
    assert caught.value.summary.splitlines()[1:] == [
        "broken.py:1",
        "my_servo.py:1 in <module>: import broken",
    ]


@pytest.mark.slow
def test_a_class_object_keeps_the_callers_modules(project):
    tally = sys.modules["tally"]

    class Mine:
        def __init__(self, _config):
            pass

        def torque_nm(self, _seen):
            return importlib.import_module("tally").count()

    decmesh.run("paper", set={"controller.hip": Mine, "run.duration_s": 0.01})
    assert tally.calls == 11
    write(project, {"my_servo.py": servo_text("", "0.0")})
    laws = {"controller.hip": Mine, "controller.knee": "my_servo:Mine"}
    decmesh.Robot("paper", set=laws).step(100)
    assert tally.calls == 111


@pytest.mark.processes
def test_processes_and_in_process_runs_agree_across_a_replug(project, monkeypatch):
    monkeypatch.chdir(project)
    write(project, {"my_servo.py": servo_text("import tally", "0.01 * tally.count()")})
    replug = {"at_s": 0.02, "do": "unplug", "joint": "hip", "duration_s": 0.02}
    changes = {"controller": "my_servo:Mine", "run.duration_s": 0.1, "event": [replug]}
    with pytest.warns(UserWarning, match="tally.calls"):
        runs = [
            decmesh.run("paper", set=changes, processes=apart) for apart in (False, False, True)
        ]
    assert len({run.summary["state_sha256"] for run in runs}) == 1

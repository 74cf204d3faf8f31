"""A passed import check is remembered until one of its inputs changes."""

import os
import sys
from hashlib import sha256
from importlib import import_module
from pathlib import Path
from unittest.mock import patch

import pytest

from decmesh.scenario.user_code.controller_check import check_in_subprocess
from decmesh.scenario.user_code.controllers import SERVO
from module_agent.firmware.config import Source

LAW = """
import os, checked_gains
with open("imports", "a") as log:
    print(os.getpid(), file=log)
RATIO = 1 / checked_gains.KP
class Law:
    def __init__(self, config, kd=1): pass
    def torque_nm(self, seen): return 0.0
"""
LAW_FILE, GAINS_FILE = Path("laws/checked_law.py"), Path("checked_gains.py")


def check(name="Law", **params):
    digest = sha256(LAW_FILE.read_bytes()).hexdigest()
    source = Source(f"checked_law:{name}", str(LAW_FILE.resolve()), digest)
    return check_in_subprocess(source, SERVO, params)


def assert_check_is_repeated():
    """Stop the check before it starts its process, which is slow."""
    children = f"{check_in_subprocess.__module__}.Children"
    with patch(children, side_effect=InterruptedError), pytest.raises(InterruptedError):
        check()


@pytest.fixture(autouse=True)
def _passed(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    LAW_FILE.parent.mkdir()
    LAW_FILE.write_text(LAW)
    GAINS_FILE.write_text("KP = 1")
    assert check() is None
    yield
    sys.modules.pop("checked_gains", None)


def test_only_the_same_class_files_and_values_skip_the_check(tmp_path, monkeypatch):
    assert check() is None
    assert len(Path("imports").read_text().split()) == 1
    assert "Other" in check("Other")
    assert "ki" in check(ki=1)
    LAW_FILE.write_text(LAW.replace("torque_nm", "torque"))
    assert "torque_nm" in check()

    LAW_FILE.write_text(LAW)
    GAINS_FILE.write_text("KP = 0")
    assert_check_is_repeated()
    GAINS_FILE.write_text("KP = 1")
    (hiding := LAW_FILE.parent / GAINS_FILE).touch()
    assert_check_is_repeated()
    hiding.unlink()
    monkeypatch.syspath_prepend(tmp_path)
    import_module("checked_gains").KP = 0
    assert_check_is_repeated()


@pytest.mark.slow
def test_an_edit_of_an_imported_module_counts_even_with_its_old_time():
    before = GAINS_FILE.stat()
    GAINS_FILE.write_text("KP = 0")
    os.utime(GAINS_FILE, ns=(before.st_atime_ns, before.st_mtime_ns))
    assert "ZeroDivisionError" in check()
    assert "ZeroDivisionError" in check()


@pytest.mark.slow
def test_a_new_file_that_hides_an_imported_module_counts():
    (LAW_FILE.parent / GAINS_FILE).write_text("KP = 0")
    assert "ZeroDivisionError" in check()


@pytest.mark.slow
def test_an_assigned_value_counts(tmp_path, monkeypatch):
    monkeypatch.syspath_prepend(tmp_path)
    import_module("checked_gains").KP = 0
    assert "ZeroDivisionError" in check()

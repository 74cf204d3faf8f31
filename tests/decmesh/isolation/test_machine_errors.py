"""Tests of the distinction between a failed run and an error of the machine."""

import errno
import os
import signal
from contextlib import suppress
from pathlib import Path

import pytest

from decmesh.isolation import forks
from decmesh.isolation.machine_errors import MachineError, crash_text, machine_checked, note_error
from protocol.robot.scenario import ScenarioError, UnfitMachineError
from tests.cores import allow_forks
from tests.decmesh.isolation.tasks import call_custom, custom_file

FULL = "os.write(os.open('/dev/full', os.O_WRONLY), b'x')"
FULL_ON_CLOSE = "file = open('/dev/full', 'w'); file.write('x'); file.close()"
FULL_IN_NUMPY = "import numpy; numpy.zeros(100_000).tofile('/dev/full')"
FULL_IN_SQLITE = (
    "import contextlib, sqlite3\n"
    "        with contextlib.closing(sqlite3.connect(':memory:')) as db:"
    " db.executescript('pragma max_page_count = 1; create table log(tick)')"
)
needs_full_device = pytest.mark.skipif(not Path("/dev/full").exists(), reason="no /dev/full")


def caused(error, cause):
    error.__context__ = cause
    return error


@pytest.mark.parametrize(
    ("error", "code"),
    [
        (OSError(errno.ENOSPC, "full"), 6),
        (OSError(errno.EFBIG, "large"), 6),
        (caused(UnfitMachineError("no cache"), OSError(errno.EDQUOT, "quota")), 6),
        (UnfitMachineError("the compiler lacks memory"), 9),
        (caused(ScenarioError("cannot start"), OSError(errno.EMFILE, "files")), 9),
        (MemoryError(), 9),
        (ModuleNotFoundError("mujoco"), 2),
    ],
)
def test_an_error_of_the_machine_is_raised_even_if_a_run_handles_it(error, code):
    with pytest.raises(MachineError) as direct:
        crash_text(error)
    with pytest.raises(MachineError) as handled, machine_checked():
        note_error(error)
    with pytest.raises(MachineError) as inner, machine_checked(), suppress(MachineError):  # noqa: SIM117
        with machine_checked():
            raise error
    assert direct.value.code == handled.value.code == inner.value.code == code


@pytest.mark.parametrize("error", [ZeroDivisionError("zero"), ScenarioError("firmware is wrong")])
def test_any_other_exception_fails_the_run(error):
    with machine_checked():
        assert crash_text(error) == f"{type(error).__name__}: {error}"


@pytest.mark.parametrize(
    "call",
    ["open('absent')", "import absent", "raise OSError(28, 'mine')", "raise MemoryError"],
)
def test_custom_code_fails_by_its_own_exceptions(tmp_path, call):
    with machine_checked():
        assert "mine.py:6" in call_custom((custom_file(tmp_path, call), False))


@needs_full_device
@pytest.mark.parametrize(
    "code",
    [
        (FULL, "pass"),
        ("pass", FULL),
        (FULL_IN_NUMPY, "pass"),
        (FULL_IN_SQLITE, "pass"),
        (FULL_ON_CLOSE, "pass"),
    ],
)
def test_a_full_disk_is_not_the_fault_of_custom_code(tmp_path, code):
    with pytest.raises(MachineError) as error, machine_checked():
        call_custom((custom_file(tmp_path, *code), False))
    assert error.value.code == 6


@needs_full_device
def test_an_isolated_call_raises_the_errors_of_its_fork(tmp_path, monkeypatch):
    allow_forks(monkeypatch)
    with pytest.raises(MachineError) as full:
        forks.call_isolated(lambda: call_custom((custom_file(tmp_path, FULL), False)), 600.0)
    with pytest.raises(MachineError) as killed:
        forks.call_isolated(lambda: os.kill(os.getpid(), signal.SIGKILL), 600.0)
    assert (full.value.code, killed.value.code) == (6, 5)

"""Stops: one exception for any number of signals, and never in the middle of what must be whole."""

import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from protocol.process.stop_signals import STOPS, StoppedError, signals_deferred, stop_on_signals

STUCK_ONCE = """
import sys, threading
from pathlib import Path
from protocol.process.stop_signals import restarted_when_stuck

first = not Path(sys.argv[1]).exists()
Path(sys.argv[1]).touch()
with restarted_when_stuck(0.2 if first else 60.0):
    if first:
        threading.Lock().acquire() and threading.Event().wait()
print("joined", *sys.argv[2:])
"""

LOST_ONCE = """
import signal, time, weakref
from protocol.process.stop_signals import StoppedError, stop_on_signals

class Thing: ...

stop_on_signals()
thing = Thing()
watch = weakref.ref(thing, lambda _: (signal.raise_signal(signal.SIGINT), time.sleep(0.001)))
try:
    del thing
    time.sleep(60.0)
except StoppedError:
    print("stopped")
"""


@pytest.fixture(autouse=True)
def handlers() -> Iterator[None]:
    before, hook = [signal.getsignal(number) for number in STOPS], sys.unraisablehook
    signal.signal(signal.SIGHUP, signal.SIG_DFL)  # Whatever the tests themselves were started by.
    stop_on_signals()
    yield
    for number, handler in zip(STOPS, before, strict=True):
        signal.signal(number, handler)
    sys.unraisablehook = hook


@pytest.mark.parametrize("number", STOPS)
def test_the_first_signal_stops_and_later_ones_do_nothing(number: signal.Signals) -> None:
    with pytest.raises(StoppedError):
        signal.raise_signal(number)
    signal.raise_signal(signal.SIGINT)
    signal.raise_signal(signal.SIGTERM)


def test_what_was_started_to_outlive_its_terminal_does() -> None:
    """As `nohup` starts it: the end of the terminal is ignored from the beginning."""
    signal.signal(signal.SIGHUP, signal.SIG_IGN)
    stop_on_signals()
    signal.raise_signal(signal.SIGHUP)
    with pytest.raises(StoppedError):
        signal.raise_signal(signal.SIGTERM)


def test_a_stop_waits_for_what_must_not_be_left_half_done() -> None:
    done = []
    with pytest.raises(StoppedError), signals_deferred:  # noqa: PT012 - what comes after is the point
        os.kill(os.getpid(), signal.SIGINT)
        done.append("whole")
    assert done == ["whole"]
    with signals_deferred:
        done.append("and once is enough")


def test_without_a_stop_nothing_happens_and_the_next_one_is_at_once() -> None:
    with signals_deferred:
        pass
    with pytest.raises(StoppedError):
        signal.raise_signal(signal.SIGTERM)


def test_what_fails_within_is_told_rather_than_the_stop() -> None:
    with pytest.raises(ZeroDivisionError), signals_deferred:  # noqa: PT012 - as above
        signal.raise_signal(signal.SIGINT)
        _ = 1 / 0


def test_a_process_that_is_stuck_at_its_start_begins_again(tmp_path: Path) -> None:
    """With the same arguments, as the same process."""
    program = tmp_path / "program.py"
    program.write_text(STUCK_ONCE)
    command = [sys.executable, str(program), str(tmp_path / "begun"), "an", "argument"]
    done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=60.0)
    assert done.returncode == 0, done.stderr
    assert done.stdout == "joined an argument\n"
    assert "restarting" in done.stderr


def test_a_stop_in_what_python_calls_by_itself_is_neither_lost_nor_printed() -> None:
    """As in the callback of a weak reference, which lets no exception out."""
    done = subprocess.run(
        [sys.executable, "-c", LOST_ONCE], capture_output=True, text=True, timeout=50, check=True
    )
    assert (done.stdout, done.stderr) == ("stopped\n", "")

"""Any number of stop signals raises one exception, never inside a deferred block."""

import _thread
import operator
import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from functools import partial
from pathlib import Path

import pytest

from protocol.process.stop_signals import (
    STOP_SIGNALS,
    StoppedError,
    signals_deferred,
    stop_on_signals,
    uninterruptible,
)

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

STALLED_ONCE = """
import threading

def start_and_stall(timer):
    del threading.Timer.start
    timer.start()
    timer.join()

threading.Timer.start = start_and_stall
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
    hook = sys.unraisablehook
    signal.signal(signal.SIGHUP, signal.SIG_DFL)  # The test run may have inherited SIG_IGN.
    stop_on_signals()
    yield
    sys.unraisablehook = hook


@pytest.mark.parametrize("number", STOP_SIGNALS)
def test_the_first_signal_stops_and_later_ones_do_nothing(number: signal.Signals) -> None:
    with pytest.raises(StoppedError):
        signal.raise_signal(number)
    signal.raise_signal(signal.SIGINT)
    signal.raise_signal(signal.SIGTERM)


def test_sighup_stays_ignored_under_nohup() -> None:
    """`nohup` starts a process with SIGHUP ignored."""
    signal.signal(signal.SIGHUP, signal.SIG_IGN)
    stop_on_signals()
    signal.raise_signal(signal.SIGHUP)
    with pytest.raises(StoppedError):
        signal.raise_signal(signal.SIGTERM)


def test_stop_is_deferred_to_the_end_of_the_block() -> None:
    completed = []
    with pytest.raises(StoppedError), signals_deferred:  # noqa: PT012 - checks that the block finishes
        os.kill(os.getpid(), signal.SIGINT)
        completed.append("whole")
    assert completed == ["whole"]
    with signals_deferred:
        completed.append("the stop is not raised again")


def test_stop_after_a_deferred_block_is_immediate() -> None:
    with signals_deferred:
        pass
    with pytest.raises(StoppedError):
        signal.raise_signal(signal.SIGTERM)


def test_exception_in_the_block_takes_precedence_over_the_stop() -> None:
    with pytest.raises(ZeroDivisionError), signals_deferred:  # noqa: PT012 - as above
        signal.raise_signal(signal.SIGINT)
        _ = 1 / 0


def test_stop_that_is_pending_before_a_callback_follows_the_callback() -> None:
    """`map` runs no bytecode between the two calls, as in a library that calls back."""
    received = []
    calls = _thread.interrupt_main, partial(uninterruptible(received.append), "message")
    with pytest.raises(StoppedError):  # noqa: PT012 - the stop comes a moment later
        list(map(operator.call, calls))
        time.sleep(60.0)
    assert received == ["message"]


def test_process_stuck_at_start_up_restarts(tmp_path: Path) -> None:
    """It restarts in the same process with the same arguments."""
    program = tmp_path / "program.py"
    program.write_text(STUCK_ONCE)
    command = [sys.executable, str(program), str(tmp_path / "begun"), "an", "argument"]
    process = subprocess.run(command, capture_output=True, text=True, check=False, timeout=60.0)
    assert process.returncode == 0, process.stderr
    assert process.stdout == "joined an argument\n"
    assert "restarting" in process.stderr


@pytest.mark.parametrize("set_up", ["", STALLED_ONCE], ids=["prompt", "stalled"])
def test_stop_in_a_callback_is_neither_lost_nor_printed(set_up: str) -> None:
    """A weak reference's callback cannot propagate exceptions."""
    command = [sys.executable, "-c", set_up + LOST_ONCE]
    process = subprocess.run(command, capture_output=True, text=True, timeout=50, check=True)
    assert (process.stdout, process.stderr) == ("stopped\n", "")


TWO_AT_ONCE = """
import signal, time
from protocol.process.stop_signals import StoppedError, stop_on_signals

stop_on_signals()
both = {signal.SIGINT, signal.SIGTERM}
signal.pthread_sigmask(signal.SIG_BLOCK, both)
for number in both:
    signal.raise_signal(number)
try:
    signal.pthread_sigmask(signal.SIG_UNBLOCK, both)
    time.sleep(60)
except StoppedError:
    signal.pthread_sigmask(signal.SIG_UNBLOCK, both)  # This call handles the pending signal.
    print("stopped")
"""


def test_two_simultaneous_signals_print_no_traceback() -> None:
    """It is a quick test, so that it also checks the message of the newest Python."""
    command = [sys.executable, "-c", TWO_AT_ONCE]
    done = subprocess.run(command, capture_output=True, text=True, check=True)
    assert (done.stdout, done.stderr) == ("stopped\n", "")

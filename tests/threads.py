"""A pytest plugin that keeps one test file's threads from reaching the next.

decmesh forks only in a process with one thread. A leftover thread would therefore let the order of
the files decide whether custom code runs in the test process.
"""

import sys
import threading
from multiprocessing import get_context

import pytest

from decmesh.isolation.workers import start_fork

EXIT_TIMEOUT_S = 30.0


@pytest.fixture(scope="module", autouse=True)
def _no_thread_is_left():
    before = set(threading.enumerate())
    yield
    for thread in set(threading.enumerate()) - before:
        thread.join(EXIT_TIMEOUT_S)
        assert not thread.is_alive(), f"{thread.name} is left; stop it, or mark its test `forked`"


@pytest.hookimpl(wrapper=True)
def pytest_pyfunc_call(pyfuncitem):
    """Run the body of a test that is marked `forked` in a child. Its fixtures stay here."""
    if pyfuncitem.get_closest_marker("forked"):
        test = pyfuncitem.obj
        pyfuncitem.obj = lambda **fixtures: _run_in_fork(test, fixtures)
    return (yield)


def _run_in_fork(test, fixtures):
    if sys.platform != "linux":
        pytest.skip("needs Linux for forks")
    child = get_context("fork").Process(target=test, kwargs=fixtures)
    start_fork(child)
    child.join()
    assert child.exitcode == 0, "the captured stderr has the traceback"

"""In-process runs on a chosen implementation of the boards and the tick loop."""

from functools import cache

import pytest

from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from protocol.edits import BACKEND_VARIABLE, LOOP_VARIABLE
from tests.decmesh.emulation import needs_extensions

BACKENDS = ["python", pytest.param("c", marks=needs_extensions)]
on_both_backends = pytest.mark.parametrize("backend", BACKENDS)
"""Without this, a whole run tests only the copies in C, which `conftest.py` selects."""


def simulated_on(backend, scenario):
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv(BACKEND_VARIABLE, backend)
        patch.setenv(LOOP_VARIABLE, backend)
        return simulated(scenario)


@cache
def run_on(backend, name, *settings):
    """Return the trajectory of a built-in scenario, cached across tests."""
    return simulated_on(backend, load(name, list(settings)))

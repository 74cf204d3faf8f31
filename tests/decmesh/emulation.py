"""Marks for tests that need optional extras, compiled code or Linux."""

import shutil
import sys
from importlib.util import find_spec

import pytest

from decmesh.launch.native.choice import LOOP_AVAILABLE
from decmesh.scenario.reading import EMULATED, FREE_FOOT, available

needs_emulator = pytest.mark.skipif(
    not shutil.which("arm-none-eabi-gcc")
    or not all(map(find_spec, ("unicorn", "elftools", "module_agent.mcu.processor"))),
    reason="needs arm-none-eabi-gcc, the extra [mcu] and the C extensions",
)
needs_extensions = pytest.mark.skipif(not LOOP_AVAILABLE, reason="installed without a C compiler")
needs_dask = pytest.mark.skipif(not find_spec("distributed"), reason="needs the extra [sweep]")
needs_mujoco = pytest.mark.skipif(not find_spec("mujoco"), reason="needs the extra [mujoco]")
NEEDS = (
    (EMULATED, needs_emulator),
    (EMULATED, pytest.mark.slow),
    (FREE_FOOT, needs_mujoco),
)
"""Built-in scenarios, and a mark for the tests that run them."""


def needs_linux(feature):
    return pytest.mark.skipif(sys.platform != "linux", reason=f"needs Linux for {feature}")


def loadable():
    """List the built-in scenarios that can be loaded with the installed packages."""
    names = available(emulated=True)
    return [name for name in names if find_spec("mujoco") or name not in FREE_FOOT]


def shipped():
    """List the built-in scenarios as test parameters."""
    return [
        pytest.param(name, marks=[mark for names, mark in NEEDS if name in names])
        for name in available(emulated=True)
    ]

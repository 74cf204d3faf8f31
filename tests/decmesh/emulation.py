"""Marks for tests that run emulated boards."""

import shutil
from importlib.util import find_spec

import pytest

from decmesh.scenario.reading import EMULATED, available

needs_emulator = pytest.mark.skipif(
    not (shutil.which("arm-none-eabi-gcc") and find_spec("unicorn") and find_spec("elftools")),
    reason="needs arm-none-eabi-gcc and the extra [mcu]",
)


def shipped():
    """List the built-in scenarios as test parameters."""
    return [
        pytest.param(name, marks=[needs_emulator, pytest.mark.slow]) if name in EMULATED else name
        for name in available(emulated=True)
    ]

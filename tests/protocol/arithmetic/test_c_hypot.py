"""The C board's `hypot` equals Python's, which is not libm's."""

import ctypes
import random
import subprocess
from pathlib import Path

import pytest

from protocol import arithmetic
from protocol.arithmetic.functions import LIBM, PORTABLE
from tests.module_agent.c_board import needs_compiler

pytestmark = pytest.mark.slow

SOURCE = """#include "functions.h"
double length(int portable, double x, double y) { return arithmetic_hypot(portable, x, y); }
"""


@needs_compiler
def test_hypot_is_bit_identical(tmp_path):
    library, include = tmp_path / "hypot.so", f"-I{Path(arithmetic.__file__).parent}"
    options = ["-O2", "-ffp-contract=off", "-shared", "-fPIC", include, "-o", library]
    subprocess.run(["cc", *options, "-xc", "-", "-lm"], input=SOURCE, text=True, check=True)
    length = ctypes.CDLL(str(library)).length
    length.argtypes = [ctypes.c_int, ctypes.c_double, ctypes.c_double]
    length.restype = ctypes.c_double
    rng = random.Random(1)
    pairs = [(rng.uniform(-1, 1) * 10 ** rng.uniform(-9, 3), rng.random()) for _ in range(50_000)]
    for x, y in [(0.0, 0.0), (0.0, -0.3), (3.0, 4.0), (1e-300, 0.7), *pairs]:
        assert length(0, x, y) == LIBM.hypot(x, y), (x, y)
        assert length(1, x, y) == PORTABLE.hypot(x, y), (x, y)

"""Portable functions: accuracy against mpmath, equality of Python and C, and the vectors."""

import json
import math
import random
import subprocess
import sys
from itertools import product
from pathlib import Path

import mpmath
import pytest

from protocol.arithmetic import portable
from protocol.arithmetic.functions import PORTABLE, ordered_sum
from tests.module_agent.c_board import STRICT, needs_compiler

FOLDER = Path(portable.__file__).parent
VECTORS = json.loads((FOLDER / "vectors.json").read_text())
IN_C = ("sin", "cos", "atan2", "exp", "expm1", "log")
EXACT = {name: getattr(mpmath, name) for name in (*IN_C, "hypot")} | {
    "square": lambda x: x * x,
    "fourth_root": lambda x: mpmath.root(x, 4),
}
EDGES = [0.0, 5e-324, 1.0, 709.782712893384, 710.0, 750.0, sys.float_info.max, math.inf, math.nan]
EDGES += [-x for x in EDGES]


def arguments(name, rounds):
    """Cover the documented range, densely near 1 and at the zeros of the function."""
    rng = random.Random(name)

    def wide(low, high):
        return math.ldexp(rng.choice((-1, 1)) * rng.uniform(0.5, 1.0), rng.randint(low, high))

    for _ in range(rounds):
        moderate = rng.uniform(-4.0, 4.0)
        if name in ("sin", "cos"):
            yield from zip((moderate, wide(-40, 30), round(wide(1, 29)) * math.pi / 2))
        elif name in ("exp", "expm1"):
            yield from zip((moderate, wide(-60, 6), rng.uniform(-746.0, 709.78)))
        elif name in ("log", "fourth_root"):
            yield from zip((abs(moderate), 1.0 + wide(-50, -1), abs(wide(-1072, 1023))))
        elif name == "square":
            yield from zip((moderate, wide(-490, 490)))
        else:
            yield moderate, rng.uniform(-4.0, 4.0)
            yield wide(-3, 0), abs(moderate)
            yield wide(-490, 490), wide(-490, 490)


def worst_error_ulp(name, rounds):
    worst = 0.0
    with mpmath.workprec(160):
        for given in arguments(name, rounds):
            exact = EXACT[name](*map(mpmath.mpf, given))
            error = abs(getattr(portable, name)(*given) - exact) / math.ulp(float(exact))
            assert mpmath.isfinite(error), given
            worst = max(worst, float(error))
    return worst


def outcome(functions, name, given):
    try:
        return getattr(functions, name)(*given).hex()
    except (ValueError, OverflowError) as error:
        return type(error).__name__


def edges(name):
    return product(EDGES, repeat=2 if name == "atan2" else 1)


@pytest.mark.slow
@pytest.mark.parametrize("name", EXACT)
def test_error_is_within_2_ulp(name):
    assert worst_error_ulp(name, 2000) <= 2.0


@pytest.mark.slow
@pytest.mark.parametrize("name", IN_C)
def test_c_is_bit_identical_to_python(name):
    in_c = pytest.importorskip("protocol.arithmetic.portable_core")
    for given in (*arguments(name, 5000), *edges(name)):
        assert outcome(in_c, name, given) == outcome(portable, name, given), given


@pytest.mark.parametrize("name", IN_C)
def test_special_values_and_exceptions_match_math(name):
    special = {"ValueError", "OverflowError", "nan", "inf", "0x0.0p+0", "-0x0.0p+0"}
    for given in edges(name):
        expected, actual = outcome(math, name, given), outcome(portable, name, given)
        if special & {expected, actual}:
            assert actual == expected, given
        elif name in ("sin", "cos"):
            assert abs(float.fromhex(actual)) <= 1.0
        else:
            assert math.isclose(float.fromhex(actual), float.fromhex(expected), rel_tol=1e-15)


@pytest.mark.parametrize("functions", [portable, PORTABLE], ids=["python", "installed"])
@pytest.mark.parametrize("name", EXACT)
def test_vectors(name, functions):
    for *given, expected in VECTORS[name]:
        assert outcome(functions, name, map(float.fromhex, given)) == expected, given


@pytest.mark.slow
@needs_compiler
def test_header_links_without_a_c_library(tmp_path):
    calls = " + ".join(f"portable_{name}(x)" for name in IN_C if name != "atan2")
    source = f'#include "portable.h"\ndouble f(double x) {{ return portable_atan2(x, {calls}); }}\n'
    target = tmp_path / "portable.o"
    options = ["-Os", "-ffreestanding", "-fno-stack-protector", f"-I{FOLDER}", "-c", "-o", target]
    subprocess.run(["cc", *STRICT, *options, "-xc", "-"], input=source, text=True, check=True)
    assert subprocess.check_output(["nm", "-u", target], text=True) == ""


def test_ordered_sum_rounds_after_every_addition():
    assert ordered_sum([1e16, 1.0, -1e16]) == 0.0

"""The C board's number parser reads every float 64 back exactly."""

import ctypes
import math
import random
import struct
import subprocess

import pytest

from tests.module_agent.c_board import SOURCES, STRICT, needs_compiler

pytestmark = needs_compiler

EDGES = (
    "0.0 -0.0 1 0.001 1e-05 1e+22 1e23 5e-324 2.4e-324 2.5e-324 1e-400 2.2250738585072011e-308 "
    "2.2250738585072014e-308 1.7976931348623157e+308 9007199254740993 9007199254740995 "
    "0.99999999999999999 100000000000000000000000.0"
)


@pytest.fixture(scope="module")
def parse(tmp_path_factory):
    library = tmp_path_factory.mktemp("decimal") / "decimal.so"
    command = ["cc", *STRICT, "-O2", "-shared", "-fPIC", SOURCES / "decimal.c", "-o", library]
    subprocess.run(command, check=True)
    parse_real = ctypes.CDLL(str(library)).parse_real
    parse_real.restype = ctypes.c_char_p

    def parsed(text):
        value, encoded = ctypes.c_double(), f"{text},".encode()
        return value.value.hex() if parse_real(encoded, ctypes.byref(value)) == b"," else None

    return parsed


@pytest.mark.slow
def test_numbers_are_rounded_as_python_rounds_them(parse):
    rng = random.Random(1)
    numbers = struct.unpack("3000d", rng.randbytes(8 * 3000))
    texts = [repr(number) for number in numbers if math.isfinite(number)]
    texts += [f"{rng.randrange(10**19)}e{rng.randrange(-345, 289)}" for _ in range(1000)]
    for text in [*EDGES.split(), *texts]:
        assert parse(text) == float(text).hex(), text


@pytest.mark.parametrize("text", ["", "-", "nan", "1e", "1.7976931348623159e308", "1e999", '"1"'])
def test_invalid_and_overflowing_numbers_are_rejected(parse, text):
    assert parse(text) is None

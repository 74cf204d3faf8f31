"""The numeric fingerprint tells machines apart that round differently, be it in one last bit."""

import ctypes
import math
import subprocess
from collections.abc import Callable
from dataclasses import fields

import pytest

from decmesh.scenario.load import load
from plant_server.spool.facts import facts
from protocol.arithmetic.functions import LIBM
from protocol.process.fingerprint import (
    ALL_FUNCTIONS,
    DIGITS,
    FUNCTIONS,
    SAMPLES,
    fingerprint,
    libm_fingerprint,
    other_arithmetic,
    valid_part,
)
from tests.module_agent.c_board import SOURCES, needs_compiler


def off_by_one_bit(
    function: Callable[[float, float], float], where: int
) -> Callable[[float, float], float]:
    """The same function, with another last bit in one of its results."""
    calls = 0

    def off(a: float, b: float) -> float:
        nonlocal calls
        calls += 1
        value = function(a, b)
        return math.nextafter(value, math.inf) if calls == where else value

    return off


def test_it_is_the_same_each_time() -> None:
    assert fingerprint() == fingerprint()
    assert len(fingerprint()) == DIGITS


@pytest.mark.parametrize("n", range(len(FUNCTIONS)))
@pytest.mark.parametrize("where", [1, SAMPLES // 2, SAMPLES])
def test_one_bit_of_one_result_shows(n: int, where: int) -> None:
    others = list(FUNCTIONS)
    others[n] = off_by_one_bit(FUNCTIONS[n], where)
    assert fingerprint(others) != fingerprint()


def test_the_functions_see_what_a_body_has() -> None:
    """Angles from a thousandth of a degree to some turns, of both signs, and no two alike."""
    seen: list[float] = []

    def look(a: float, _b: float) -> float:
        seen.append(a)
        return a

    fingerprint([look])
    assert len(set(seen)) == SAMPLES
    assert min(map(abs, seen)) < math.radians(1e-3)
    assert max(seen) > 2.0 * math.pi
    assert min(seen) < -2.0 * math.pi


def test_every_function_is_covered():
    assert {field.name for field in fields(LIBM)} == {*ALL_FUNCTIONS, "portable"}


@pytest.mark.parametrize("name", ALL_FUNCTIONS)
def test_plant_and_boards_are_compared_separately(name):
    here = facts("twin", load("paper"))
    other = libm_fingerprint().replace(libm_fingerprint([name]), f"{name}=00000000")
    assert other_arithmetic(here) == []
    assert other_arithmetic(here | {"plant_fingerprint": other}) == ["plant"]
    here["board_fingerprints"][other] = ["knee"]
    assert other_arithmetic(here) == ["knee"]


@pytest.mark.parametrize(
    ("recorded", "expected"),
    [
        ({}, []),
        ({"fingerprint": fingerprint(), "versions": {"python": "3.11.2"}}, []),
        ({"fingerprint": fingerprint(), "versions": {"python": "3.12.0"}}, ["plant"]),
        ({"fingerprint": "0123456789abcdef"}, ["plant"]),
        ({"fingerprint": "0123456789abcdef", "arithmetic": "portable"}, []),
        ({"board_fingerprints": 1, "versions": 2}, []),
        ({"board_fingerprints": {"sin=00000000": 1}, "plant_fingerprint": [1]}, []),
    ],
)
def test_old_portable_and_malformed_facts(recorded, expected):
    assert other_arithmetic(recorded) == expected


def test_invalid_checksums_are_dropped():
    assert valid_part("sin=<b>;tan=01234567;cos=89abcdef;" + "x" * 10_000) == "cos=89abcdef"


@needs_compiler
def test_the_c_board_computes_the_same_checksums(tmp_path):
    library = tmp_path / "fingerprint.so"
    options = ["-O2", "-shared", "-fPIC", "-o", library]
    subprocess.run(["cc", *options, SOURCES / "fingerprint.c", "-lm"], check=True)
    text = ctypes.create_string_buffer(64)
    ctypes.CDLL(str(library)).libm_fingerprint(text)
    assert text.value.decode() == libm_fingerprint(["sin", "cos", "atan2", "exp"])

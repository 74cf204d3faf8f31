"""Portable runs have fixed hashes, whatever the libm, the Python version or the extensions."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from decmesh.launch.twin import Twin
from module_agent.assembly import assemble, build_board
from tests.protocol.arithmetic.runs import digest, scenario
from tests.test_extensions import EXTENSIONS, ROOT

pytestmark = pytest.mark.slow

HASHES = json.loads(Path(__file__).with_name("hashes.json").read_text())
WITHOUT_C = f"sys.modules.update(dict.fromkeys({[extension['name'] for extension in EXTENSIONS]}))"
WITHOUT_LIBM = """
from protocol.arithmetic.functions import LIBM
from protocol.process.fingerprint import ALL_FUNCTIONS
for name in ALL_FUNCTIONS:
    object.__setattr__(LIBM, name, lambda *_, name=name: sys.exit(f"called libm's {name}"))
"""


@pytest.mark.parametrize(
    ("setup", "environment"),
    [
        ("", {}),
        ("", {"GLIBC_TUNABLES": "glibc.cpu.hwcaps=-FMA,-AVX2"}),
        (WITHOUT_C + WITHOUT_LIBM, {}),
    ],
    ids=["as installed", "another libm", "no extensions and no libm"],
)
def test_hashes(setup, environment):
    run = "runpy.run_module('tests.protocol.arithmetic.runs', run_name='__main__')"
    command = [sys.executable, "-c", f"import runpy, sys\n{setup}\n{run}"]
    output = subprocess.check_output(command, cwd=ROOT, env=os.environ | environment)
    assert json.loads(output) == HASHES


@pytest.mark.parametrize("factory", [assemble, build_board])
def test_robots_with_different_arithmetic_share_a_process(factory):
    alone = digest(Twin(scenario("paper", "libm"), factory).run())
    robots = [
        Twin(scenario("paper", arithmetic), factory).run() for arithmetic in ("libm", "portable")
    ]
    libm, portable = zip(*zip(*robots, strict=True), strict=True)
    assert digest(libm) == alone
    assert digest(portable) == HASHES["paper"] != alone
    assert portable[-1].angles_rad == pytest.approx(libm[-1].angles_rad, abs=1e-12)

"""Host libraries give the same run if their pipes split requests and replies."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

import decmesh
from module_agent.step.build import SUPPORT
from tests.module_agent.step.projects import needs_compiler

pytestmark = [
    pytest.mark.slow,
    needs_compiler,
    pytest.mark.skipif(sys.platform != "linux", reason="needs LD_PRELOAD"),
]

SETTINGS = {"run.duration_s": 0.1}
SCRIPT = f"""
import sys, decmesh
for robot in sys.argv[1:]:
    print(decmesh.run(robot, set={SETTINGS}).summary["state_sha256"])
"""
ROBOTS = [SUPPORT / template / "robot.toml" for template in ("servo", "minimal")]


@pytest.mark.parametrize("bytes_max", [7, 512], ids=["within the head", "as on macOS"])
def test_partial_reads_and_writes_do_not_change_a_run(bytes_max, tmp_path):
    expected = [decmesh.run(robot, set=SETTINGS).summary["state_sha256"] for robot in ROBOTS]
    source, library = Path(__file__).with_name("short_transfers.c"), tmp_path / "short.so"
    options = ["-shared", "-fPIC", f"-DBYTES_MAX={bytes_max}"]
    subprocess.run(["cc", *options, source, "-o", library], check=True)
    printed = subprocess.check_output(
        [sys.executable, "-c", SCRIPT, *ROBOTS],
        # Without a buffer, `print` would lose the rest of a partial write.
        env=os.environ | {"LD_PRELOAD": str(library), "PYTHONUNBUFFERED": ""},
        text=True,
    )
    assert printed.split() == expected

"""The clock identifier and resource usage that a process reports."""

import subprocess
import sys
from pathlib import Path

import pytest

from protocol.process import machine
from protocol.process.machine import UsageMeter, clock_id


def test_processes_on_one_machine_share_the_clock_id() -> None:
    code = "from protocol.process.machine import clock_id; print(clock_id())"
    other = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert int(other.stdout) == clock_id()
    assert 0 <= clock_id() < 2**32


def test_clock_id_depends_on_the_boot_and_is_0_if_unknown(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    ids = set()
    for boot in ("one", "two"):
        (tmp_path / "boot_id").write_text(boot)
        monkeypatch.setattr(machine, "BOOT_ID", tmp_path / "boot_id")
        ids.add(clock_id())
    assert len(ids) == 2
    monkeypatch.setattr(machine, "BOOT_ID", tmp_path / "none")
    assert clock_id() == 0


def test_resource_usage_is_monotonic() -> None:
    before = UsageMeter().read()
    waste = [bytes(1 << 20) for _ in range(8)]
    number = 3**400_000
    after = UsageMeter().read()
    assert number
    assert waste
    assert after.cpu_us > before.cpu_us
    assert after.memory_kb >= before.memory_kb > 1000


@pytest.mark.skipif(not machine.STATUS.exists(), reason="needs Linux")
def test_peak_memory_excludes_the_parent_process() -> None:
    """A child's `ru_maxrss` starts at its parent's resident size."""
    waste = bytes(1 << 28)
    code = "from protocol.process.machine import *; print(UsageMeter().read().memory_kb)"
    child = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert len(waste) // 1024 > int(child.stdout) > 1000


MEMORY_PROGRAM = """
from protocol.process.machine import MEMORY_EVERY, UsageMeter
meter = UsageMeter()
before = meter.read().memory_kb
waste = b"x" * (64 << 20)
print(before, *[meter.read().memory_kb for _ in range(MEMORY_EVERY)])
"""


def test_memory_is_sampled_periodically() -> None:
    """Uses a subprocess, because earlier tests may have raised this one's peak memory."""
    child = subprocess.run(
        [sys.executable, "-c", MEMORY_PROGRAM], capture_output=True, text=True, check=True
    )
    before, *later = map(int, child.stdout.split())
    assert later[0] == before < later[-1]

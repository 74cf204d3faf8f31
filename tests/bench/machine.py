"""The machine and software versions that are recorded with every benchmark result."""

import os
import platform
import subprocess
import time
from importlib.metadata import PackageNotFoundError, version
from pathlib import Path
from typing import Any

from module_agent.firmware.board_in_c import C_AVAILABLE

LIBRARIES = (
    "decmesh", "eclipse-zenoh", "msgpack", "numpy", "scipy", "mujoco", "pin", "pyzmq", "lcm",
    "cyclonedds", "paho-mqtt", "dora-rs", "helics",
)  # fmt: skip


def machine() -> dict[str, Any]:
    """Return the processor, operating system, versions and current time."""
    return {
        "when": time.strftime("%Y-%m-%dT%H:%M:%S%z"),
        "commit": _commit(),
        "processor": processor(),
        "cores": len(os.sched_getaffinity(0)),
        "system": f"{platform.system()} {platform.release()}",
        "python": platform.python_version(),
        "boards": "in C" if C_AVAILABLE else "in Python",
        "versions": {name: installed for name in LIBRARIES if (installed := _version(name))},
    }


def processor() -> str:
    """Return the processor's name from /proc/cpuinfo, or else from `platform`."""
    info = Path("/proc/cpuinfo")
    if info.exists():
        for line in info.read_text().splitlines():
            if line.startswith("model name"):
                return line.partition(":")[2].strip()
    return platform.processor()


def _version(name: str) -> str | None:
    try:
        return version(name)
    except PackageNotFoundError:
        return None


def _commit() -> str:
    """Return the current commit, with a `+` if there are uncommitted changes."""
    command = ["git", "describe", "--always", "--dirty=+"]
    result = subprocess.run(
        command, cwd=Path(__file__).parent, capture_output=True, text=True, check=False
    )
    return result.stdout.strip()

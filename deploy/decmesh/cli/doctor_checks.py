"""The individual checks of `decmesh doctor`.

1. A check leaves nothing behind, always terminates and never raises.
2. The verdict `wrong` is an error that prevents a robot from running; `mind` is a warning.
3. Results are in plain language, and every error or warning comes with a fix.
"""

import os
import platform
import re
import socket
import statistics
import subprocess
import tempfile
import time
import tomllib
from collections.abc import Callable, Iterator
from contextlib import suppress
from importlib.metadata import PackageNotFoundError, metadata, version
from pathlib import Path
from typing import Literal, NamedTuple

import psutil

from decmesh import packages
from decmesh.extras import require_zstd
from decmesh.failure import FailedError
from decmesh.launch import rigs
from module_agent.mcu.build import find_compiler
from module_agent.mcu.cores import McuError, require_extra
from protocol.process.interpreter import module_command
from protocol.process.shell import quote_path
from protocol.process.streams import child_environment

Verdict = Literal["ok", "mind", "wrong"]
ROOT = Path(__file__).parents[3]
MEMORY_MB = 400
"""Memory needed for a robot with three boards, its launcher and the final figures."""
ECHO_TIMEOUT_S = 20.0
RESOLUTION_S = 1e-3
SLEEPS, SLEEP_S, LATENCY_MAX_S = 15, 1e-3, 5e-3
PROCESSES = ("plant_server", "module_agent", "module_agent.process.elector_runtime")


class Check(NamedTuple):
    """The result of one check. The field names are the keys in `decmesh doctor --json`."""

    about: str
    verdict: Verdict
    found: str
    do: str = ""
    """The suggested fix; empty if the verdict is `ok`."""


def read_requirements() -> dict[str, str]:
    """Read each package's minimum version from `pyproject.toml`, or else from the metadata."""
    file = ROOT / "pyproject.toml"
    if file.is_file():
        lines = tomllib.loads(file.read_text(encoding="utf-8"))["project"]["dependencies"]
    else:
        lines = metadata("decmesh").get_all("Requires-Dist") or []
    # decmesh runs without the packages that have a marker, such as those of extras.
    # In the metadata, an upper bound precedes the minimum.
    matches = [re.match(r"([\w.-]+).*?>=\s*([\w.]+)", line) for line in lines if ";" not in line]
    return {match[1]: match[2] for match in matches if match}


def python() -> Check:
    """Check that Python can record. An old version cannot even import this module."""
    try:
        require_zstd()
    except FailedError as error:
        return Check("Python", "wrong", error.problem, error.fix)
    return Check("Python", "ok", platform.python_version())


def package(name: str, required: str, version_of: Callable[[str], str] = version) -> Check:
    """Check that a package is installed and recent enough."""
    install = f"pip install '{name}>={required}'"
    try:
        installed = version_of(name)
    except PackageNotFoundError:
        return Check(name, "wrong", "not installed", install)
    if _version_tuple(installed) >= _version_tuple(required):
        return Check(name, "ok", installed)
    return Check(name, "wrong", f"{installed}, needs {required}", install)


def shadowing() -> Check:
    """Check that no other module shadows one of decmesh's packages."""
    for name, location in packages.shadowed_packages().items():
        problem, fix = packages.shadowing_problem(name, location)
        return Check("own packages", "wrong", problem, fix)
    return Check("own packages", "ok", ", ".join(packages.NAMES))


def firmware_tools() -> Check:
    """Check that Cortex-M firmware can be built and emulated. Only `[board.mcu]` needs this."""
    try:
        require_extra()
        return Check("firmware", "ok", find_compiler())
    except McuError as error:
        return Check("firmware", "ok", f"optional; {error}")


def cores(count: int) -> Check:
    """Check that processes can run in parallel."""
    if count > 1:
        return Check("cores", "ok", str(count))
    return Check("cores", "mind", "1", "use more cores for faster runs; results are not affected")


def memory(free_mb: int | None) -> Check:
    """Check that there is enough free memory for a robot."""
    if free_mb is None:
        return Check("memory", "mind", "unknown", "mount /proc")
    if free_mb >= MEMORY_MB:
        return Check("memory", "ok", f"{free_mb:,} MB free")
    message = f"{free_mb:,} MB free; a run needs about {MEMORY_MB} MB"
    return Check(
        "memory", "mind", message, "close other programs, or use --twin to run in one process"
    )


def loopback() -> Check:
    """Check that two sockets on this machine can exchange data."""
    try:
        with (
            socket.create_server(("127.0.0.1", 0)) as server,
            socket.create_connection(server.getsockname(), timeout=2.0) as client,
        ):
            server.settimeout(2.0)
            peer, _ = server.accept()
            with peer:
                peer.settimeout(2.0)
                client.sendall(b"?")
                received = peer.recv(1)
    except OSError as error:
        fix = "check the firewall and that the loopback interface is up"
        return Check("loopback", "wrong", f"127.0.0.1: {error}", fix)
    assert received == b"?"
    return Check("loopback", "ok", "127.0.0.1 is reachable")


def ports(base_port: int, free_port: int, count: int) -> Check:
    """Check that the scenario's ports are free; otherwise report the range used instead."""
    last = count - 1
    if free_port == base_port:
        return Check("ports", "ok", f"{base_port} to {base_port + last} are free")
    message = (
        f"{base_port} to {base_port + last} are in use; decmesh run will use {free_port} to"
        f" {free_port + last}"
    )
    return Check(
        "ports",
        "mind",
        message,
        f"pass --set rig.base_port={free_port} to every process that you start manually",
    )


def zenoh(host: str, port: int) -> Check:
    """Check that Zenoh delivers a message between two sessions within a timeout."""
    command = module_command("decmesh.launch.zenoh_echo", host, str(port))
    fix = "reinstall it: pip install --force-reinstall eclipse-zenoh"
    try:
        echo = subprocess.run(
            command,
            capture_output=True,
            encoding="utf-8",
            env=child_environment(),
            check=False,
            timeout=ECHO_TIMEOUT_S,
        )
    except subprocess.TimeoutExpired:
        return Check("Zenoh", "wrong", f"no message received within {ECHO_TIMEOUT_S:g} s", fix)
    if echo.returncode == 0:
        return Check("Zenoh", "ok", f"a message between two sessions took {echo.stdout.strip()} ms")
    output = (echo.stdout + echo.stderr).strip().splitlines() or [
        f"the test exited with code {echo.returncode}"
    ]
    return Check("Zenoh", "wrong", re.sub(r" at /\S+$", "", output[-1]), fix)


def folder(label: str, path: Path, fix: str) -> Check:
    """Check that a folder, or else its nearest existing parent, is writable."""
    existing = next(ancestor for ancestor in (path, *path.absolute().parents) if ancestor.exists())
    try:
        with tempfile.TemporaryFile(dir=existing):
            return Check(label, "ok", f"{path} is writable")
    except OSError as error:
        return Check(label, "wrong", f"{path}: {error.strerror}", fix)


def clock() -> Check:
    """Check the resolution of the monotonic clock and the wake-up latency of a sleep."""
    resolution_s = time.get_clock_info("monotonic").resolution
    sleeps_s = []
    for _ in range(SLEEPS):
        before_s = time.monotonic()
        time.sleep(SLEEP_S)
        sleeps_s.append(time.monotonic() - before_s)
    latency_s = statistics.median(sleeps_s) - SLEEP_S
    if resolution_s > RESOLUTION_S:
        fix = "use a system whose monotonic clock resolves 1 ms or less"
        return Check("clock", "wrong", f"resolution is only {resolution_s * 1e3:g} ms", fix)
    message = f"wake-up latency {latency_s * 1e3:.2f} ms"
    if latency_s < LATENCY_MAX_S:
        return Check("clock", "ok", message)
    return Check(
        "clock",
        "mind",
        message,
        "close other programs for faster runs; lockstep results are not affected",
    )


def rig_files() -> Check:
    """Check for stale rig files left by killed launchers."""
    ports_in_use = {rig["base_port"] for rig in rigs.running()}
    stale = [
        path
        for path in sorted(rigs.folder().glob("*.json"))
        if path.stem not in map(str, ports_in_use)
    ]
    if not stale:
        return Check("rig files", "ok", f"no stale files; robots running: {len(ports_in_use)}")
    message = f"stale files from killed runs: {len(stale)}"
    return Check(
        "rig files",
        "mind",
        message,
        f"they are harmless; to remove them: rm {' '.join(map(quote_path, stale))}",
    )


def processes() -> Check:
    """Check for orphaned board and plant processes."""
    try:
        orphans = list(_orphans({rig["pid"] for rig in rigs.running()}))
    except OSError, IndexError:  # psutil assumes that at least one process is listed.
        return Check("processes", "mind", "unknown", "mount /proc")
    if not orphans:
        return Check("processes", "ok", "no orphaned processes")
    message = f"orphaned board or plant processes: {len(orphans)}"
    fix = f"if you do not need them: kill {' '.join(map(str, orphans))}"
    return Check("processes", "mind", message, fix)


def _orphans(launchers: set[int]) -> Iterator[int]:
    """Yield the PIDs of this user's plants and boards whose parent has exited."""
    for process in psutil.process_iter():
        with suppress(psutil.Error, IndexError):
            argv, parent = (
                [argument for argument in process.cmdline() if argument != "-P"],
                process.ppid(),
            )
            is_candidate = process.uids().real == os.getuid() and argv[1] == "-m"
            if is_candidate and argv[2] in PROCESSES and parent == 1 and parent not in launchers:
                yield process.pid


def _version_tuple(text: str) -> tuple[int, ...]:
    return tuple(map(int, re.findall(r"\d+", text)))

"""Tests of a robot with a network namespace per process, and with faults on its cables."""

import json
import os
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh
from tests.system.rig import (
    CRAWL,
    SLOWLY,
    TIMEOUT_S,
    eventually,
    full_speed,
    status_of,
    twin_digest,
)


def ip(*argv: str) -> str:
    result = subprocess.run(["ip", *argv], capture_output=True, text=True, check=False)
    return result.stdout


def hosts(rig: str) -> list[str]:
    names = [line.split()[0] for line in ip("netns", "list").splitlines() if line]
    return [name for name in names if name.startswith(f"{rig}-")]


@pytest.fixture(scope="module")
def rig() -> str:
    """Return a unique rig name, or skip if this machine cannot create network namespaces."""
    name = f"t{os.getpid()}"
    if shutil.which("ip") is None or os.geteuid() != 0:
        pytest.skip("needs root, and ip of the package iproute2")
    result = subprocess.run(["ip", "netns", "add", f"{name}-x"], capture_output=True, check=False)
    if result.returncode != 0:
        pytest.skip("this machine makes no network namespaces")
    ip("netns", "delete", f"{name}-x")
    return name


@contextmanager
def running(
    folder: Path, rig: str, *options: str, timeout_s: float = TIMEOUT_S
) -> Iterator[subprocess.Popen[str]]:
    command = [
        sys.executable,
        "-m",
        "decmesh",
        "run",
        "paper",
        "--namespaces",
        "--out",
        str(folder),
    ]
    launcher = subprocess.Popen(
        [*command, "--set", f"rig.name={rig}", "--json", *options],
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
    )
    try:
        eventually(lambda: tick(folder) > 0, timeout_s)
        yield launcher
    finally:
        launcher.kill()
        launcher.communicate()


def tick(folder: Path) -> int:
    return status_of(folder)["tick"]


def is_stalled(folder: Path) -> bool:
    """Return whether the tick stays the same for 0.5 s."""
    before = tick(folder)
    time.sleep(0.5)
    return tick(folder) == before


def check_unchanged(launcher: subprocess.Popen[str]) -> None:
    """Wait for a 0.4 s run to end, and check that its motion matches the in-process run."""
    output, errors = launcher.communicate(timeout=TIMEOUT_S)
    assert launcher.returncode == 0, errors
    assert json.loads(output)["state_sha256"] == twin_digest("run.duration_s=0.4")


@pytest.mark.parametrize(
    ("fault", "repair"),
    [
        ("link set ankle down", "link set ankle up"),
        ("link set plant down", "link set plant up"),
        ("rule add to {ankle} blackhole", "rule del to {ankle} blackhole"),
    ],
    ids=["neighbour's cable pulled", "plant's cable pulled", "frames swallowed, half-open"],
)
def test_broken_cable_stalls_the_run_without_changing_it(
    tmp_path: Path, rig: str, fault: str, repair: str
) -> None:
    with running(tmp_path / "run", rig, *CRAWL, "--set", "run.duration_s=0.4") as launcher:
        ankle = address(rig, "ankle")
        ip("-n", f"{rig}-knee", *fault.format(ankle=ankle).split())
        full_speed(tmp_path / "run", launcher)
        eventually(lambda: is_stalled(tmp_path / "run"))
        ip("-n", f"{rig}-knee", *repair.format(ankle=ankle).split())
        check_unchanged(launcher)
    assert hosts(rig) == []


@contextmanager
def reset(folder: Path, rig: str, other: str) -> Iterator[subprocess.Popen[str]]:
    """Start a run and reset the knee's connection to another process."""
    if shutil.which("ss") is None:
        pytest.skip("needs ss of the package iproute2")
    with running(folder, rig, *CRAWL, "--set", "run.duration_s=0.4") as launcher:
        ip("netns", "exec", f"{rig}-knee", "ss", "--kill", "dst", address(rig, other))
        yield launcher


def test_reset_connection_between_neighbours_is_reopened(tmp_path: Path, rig: str) -> None:
    with reset(tmp_path / "run", rig, "ankle") as launcher:
        full_speed(tmp_path / "run", launcher)
        check_unchanged(launcher)


def test_a_board_that_comes_from_another_address_is_the_same_board(
    tmp_path: Path, rig: str
) -> None:
    """A board is identified by its credentials. Only peers that connect to it need its address."""
    with running(tmp_path / "run", rig, *CRAWL, "--set", "run.duration_s=0.4") as launcher:
        old_address, ankle = address(rig, "knee"), address(rig, "ankle")
        new_address = f"{old_address.rpartition('.')[0]}.200"
        ip("-n", f"{rig}-ankle", "route", "add", f"{new_address}/32", "dev", "knee")
        for action, local in (("delete", old_address), ("add", new_address)):
            cable = f"address {action} {local}/32 peer {ankle}/32 dev ankle"
            ip("-n", f"{rig}-knee", *cable.split())
        ip("netns", "exec", f"{rig}-knee", "ss", "--kill", "dst", ankle)
        eventually(
            lambda: new_address in ip("netns", "exec", f"{rig}-ankle", "ss", "--tcp", "--numeric")
        )
        full_speed(tmp_path / "run", launcher)
        check_unchanged(launcher)


def test_board_disconnected_from_the_plant_counts_as_dead_and_is_readmitted(
    tmp_path: Path, rig: str
) -> None:
    with reset(tmp_path / "run", rig, "plant") as launcher:
        eventually(lambda: knee(tmp_path / "run")["incarnation"] == 2)
        full_speed(tmp_path / "run", launcher)
        _, errors = launcher.communicate(timeout=TIMEOUT_S)
    assert launcher.returncode == ExitCode.PEER_LOST
    assert "plant: knee died at tick" in errors
    assert "plant: knee is back at tick" in errors
    assert decmesh("replay", tmp_path / "run").stdout.startswith("identical: ")


def test_with_a_timeout_the_plant_continues_without_a_disconnected_board(
    tmp_path: Path, rig: str
) -> None:
    """After three seconds the board is admitted again, and the whole run replays."""
    settings = "unattended.how=braked", "run.duration_s=600"
    options = [
        "--patience",
        "300ms",
        *(word for setting in settings for word in ("--set", setting)),
    ]
    with running(tmp_path / "run", rig, *SLOWLY, *options) as launcher:
        ip("-n", f"{rig}-knee", "link", "set", "plant", "down")
        eventually(lambda: knee(tmp_path / "run")["state"] == "absent")
        before = tick(tmp_path / "run")
        time.sleep(3.0)
        eventually(lambda: tick(tmp_path / "run") > before)
        ip("-n", f"{rig}-knee", "link", "set", "plant", "up")
        # A stall of the host also exceeds the timeout, which adds an incarnation.
        eventually(lambda: knee(tmp_path / "run")["incarnation"] >= 2)
        launcher.send_signal(signal.SIGINT)
        launcher.communicate(timeout=TIMEOUT_S)
    assert decmesh("replay", tmp_path / "run").stdout.startswith("identical: ")


def knee(folder: Path) -> dict[str, Any]:
    """Return the knee's entry in the status."""
    return status_of(folder)["boards"][1]


def address(rig: str, process: str) -> str:
    """Return the IP address of a process in the virtual network."""
    listing = ip("-n", f"{rig}-{process}", "-json", "-4", "address", "show", "up")
    assert listing, f"the namespace of {process} is gone: the run has ended"
    _loopback, first, *_ = json.loads(listing)
    return str(first["addr_info"][0]["local"])


def test_nothing_is_left_of_the_network_when_its_launcher_is_killed(
    tmp_path: Path, rig: str
) -> None:
    with running(tmp_path / "run", rig, *SLOWLY, "--set", "run.duration_s=600") as launcher:
        assert len(hosts(rig)) == 4
        rejected = decmesh("run", "paper", "--namespaces", "--set", f"rig.name={rig}")
        assert rejected.returncode == ExitCode.NO_NETWORK
        assert f"{rig}-plant already" in rejected.stderr
        launcher.send_signal(signal.SIGKILL)
        launcher.wait()
        eventually(lambda: not hosts(rig))
    eventually(lambda: "10.213." not in ip("route"))

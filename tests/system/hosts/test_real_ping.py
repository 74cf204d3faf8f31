"""Logs of real ping and fping between two network namespaces, with outages of known length.

Each outage is timed from after the cut to before the repair, so a slow machine can only lengthen
the true one. All cases wait side by side.
"""

import os
import shutil
import signal
import subprocess
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from itertools import product
from pathlib import Path

import pytest

from decmesh.scenario.traces.files import read_trace
from tests.decmesh.scenario.outages import outages_s

pytestmark = pytest.mark.slow

PEER = "192.0.2.2"
PROGRAMS = {
    "stamped": "ping -n -D -i 0.01",
    "untimed": "ping -n -i 0.01",
    "fping": "fping -D -l -p 20 -t 500",
}
DROP = "add table ip t; add chain ip t c { type filter hook input priority 0; policy drop; }"
FAULTS = {
    "dropped": (["nft", DROP], ["nft", "delete table ip t"]),
    "unreachable": (["ip", "link", "set", "far", "down"], ["ip", "link", "set", "far", "up"]),
}
CASES = list(product(PROGRAMS, FAULTS, ("start", "middle", "end")))
OUTAGE_S, REPLIES, TIMEOUT_S = 1.5, 30, 120.0

Recorded = tuple[Path, float]
"""A log, and the time for which the program ran."""


def run(host: str, *command: str) -> str:
    argv = ["ip", "netns", "exec", host, *command]
    return subprocess.run(argv, capture_output=True, text=True, check=True).stdout


@contextmanager
def cable(name: str) -> Iterator[tuple[str, str]]:
    hosts = near, far = f"{name}-near", f"{name}-far"
    with ExitStack() as stack:
        for host in hosts:
            subprocess.run(["ip", "netns", "add", host], check=True)
            stack.callback(subprocess.run, ["ip", "netns", "delete", host], check=True)
        run(near, "ip", "link", "add", "near", "type", "veth", "peer", "name", "far", "netns", far)
        for host, device, address in ((near, "near", "192.0.2.1"), (far, "far", PEER)):
            run(host, "ip", "address", "add", f"{address}/24", "dev", device)
            run(host, "ip", "link", "set", device, "up")
        yield hosts


def wait_for(condition: Callable[[], bool]) -> None:
    deadline_s = time.monotonic() + TIMEOUT_S
    while not condition():
        assert time.monotonic() < deadline_s
        time.sleep(0.05)


def await_lines(log: Path, text: str, more_than: int) -> None:
    """Wait for further lines with a text."""
    earlier = log.read_text().count(text)
    wait_for(lambda: log.read_text().count(text) > earlier + more_than)


def await_activity(pid: int) -> None:
    """Wait until a process has slept and woken several times."""

    def sleeps() -> int:
        text = Path(f"/proc/{pid}/status").read_text()
        return int(text.partition("\nvoluntary_ctxt_switches:")[2].split()[0])

    earlier = sleeps()
    wait_for(lambda: sleeps() > earlier + 2)


def has_sent(pid: int) -> bool:
    """Return whether a process's namespace has sent an echo request."""
    lines = Path(f"/proc/{pid}/net/snmp").read_text().splitlines()
    names, values = (line.split() for line in lines if line.startswith("Icmp:"))
    return int(values[names.index("OutEchos")]) > 0


def record(folder: Path, number: int) -> Recorded:
    program, fault, place = CASES[number]
    log, (cut, repair) = folder / f"{number}.txt", FAULTS[fault]
    with cable(f"ping{os.getpid()}-{number}") as (near, far), log.open("w") as output:
        if place == "start":
            run(far, *cut)
        command = ["ip", "netns", "exec", near, *PROGRAMS[program].split(), PEER]
        started_s = time.monotonic()
        with subprocess.Popen(command, stdout=output, stderr=output) as process:
            try:
                wait_for(lambda: "ping" in Path(f"/proc/{process.pid}/comm").read_text())
                if place == "start":
                    wait_for(lambda: has_sent(process.pid))
                else:
                    await_lines(log, "64 bytes", REPLIES)
                    run(far, *cut)
                time.sleep(OUTAGE_S)
                if place == "end":  # The log ends with the program's last attempt to send.
                    await_activity(process.pid)
                    if program == "fping":  # If it is starved, it omits many timeouts.
                        await_lines(log, "timed out", 0)
                else:
                    run(far, *repair)
                    await_lines(log, "64 bytes", REPLIES)
            finally:
                process.send_signal(signal.SIGINT)
        return log, time.monotonic() - started_s


@pytest.fixture(scope="module")
def logs(tmp_path_factory: pytest.TempPathFactory) -> list[Recorded]:
    if os.geteuid() != 0 or not all(map(shutil.which, ("ip", "nft", "ping", "fping"))):
        pytest.skip("needs root, iproute2, nftables, iputils-ping and fping")
    if subprocess.run(["unshare", "--net", "true"], check=False).returncode != 0:
        pytest.skip("this machine makes no network namespaces")
    folder = tmp_path_factory.mktemp("ping")
    with ThreadPoolExecutor(len(CASES)) as pool:
        return list(pool.map(lambda number: record(folder, number), range(len(CASES))))


def test_no_outage_is_shorter_than_it_was(logs: list[Recorded]) -> None:
    for case, (log, total_s) in zip(CASES, logs, strict=True):
        trace = read_trace(str(log))
        longest_s = max(outages_s(trace), default=0.0)
        assert longest_s <= 2 * total_s, case
        # Without timestamps, a starved ping looks like a slow one; the reader then advises -D.
        is_advised = case[0] == "untimed" and "ping -D" in " ".join(trace.notes)
        assert longest_s >= 0.9 * OUTAGE_S or is_advised, (case, trace.notes)

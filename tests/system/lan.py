"""A robot on a switched network, with a host per board that can lose power, cable or packets.

The calling process is the plant's host. It must run under `isolated`, whose private network, mount
and process namespaces remove all hosts and processes when it exits.
"""

import fcntl
import os
import select
import shutil
import signal
import struct
import subprocess
import sys
import threading
import time
from collections import deque
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from datetime import UTC, datetime
from pathlib import Path

from decmesh.launch.certificates import key_files
from decmesh.launch.control_client import ControlClient, LiveError
from decmesh.scenario.load import load
from protocol.process.exit_codes import ExitCode
from protocol.robot.scenario import canonical
from protocol.wire.status import RobotStatus
from protocol.wire.wiring import LEASE_LOCKSTEP_MS, rig_of
from tests.commands import decmesh_without_server
from tests.system.rig import Process, Rig, eventually, output_of

JOINTS = "ankle", "knee", "hip"
UNSHARE = "unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"
LOCKSTEP = ("run.pace=0.02",)
REALTIME = "run.mode=realtime", "realtime.rate_hz=100"
COARSE_REALTIME = *REALTIME, "run.tick_ms=5"
"""For a run that lasts as long as its test: the plant computes and records fewer ticks."""
IMMOVABLE = [f"board.{board}.link.inertia_kg_m2=1e5" for board in range(len(JOINTS))]
"""A body that cannot fall. Realtime runs need it, because a slow host delays the torques."""
OFF_REFERENCE = 'allow=["off-reference"]'
"""The immovable body never reaches its references, which fails a run of 2 s or more."""
TUNSETIFF, TAP_WITHOUT_HEADER = 0x400454CA, 0x1002


def unavailable() -> str | None:
    """Return why this machine cannot build the network, or None."""
    if os.geteuid() != 0 or not all(map(shutil.which, ("ip", "nft", "unshare"))):
        return "needs root and the packages iproute2, nftables and util-linux"
    if subprocess.run([*UNSHARE, "true"], capture_output=True, check=False).returncode != 0:
        return "this machine does not allow namespaces"
    return None


def isolated(module: str, function: str, *arguments: object) -> subprocess.Popen[str]:
    """Call a function with literal arguments in private namespaces; its output is piped."""
    code = f"import {__name__}, {module}; {__name__}.build_switch(); {module}.{function}{arguments}"
    return subprocess.Popen(
        [*UNSHARE, sys.executable, "-u", "-c", code],
        cwd=Path(__file__).resolve().parents[2],
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    )


def build_switch() -> None:
    assert os.getpid() == 1, "must run under isolated()"
    subprocess.run(["mount", "-t", "tmpfs", "none", "/run"], check=True)
    os.environ["XDG_RUNTIME_DIR"] = "/run"
    ip("link set lo up", "link add switch type bridge", "address add 10.0.0.1/16 dev switch")
    ip("link set switch address 02:00:00:00:00:00 up")


def ip(*lines: str, host: str | None = None) -> None:
    namespace = ["-n", host] if host else []
    subprocess.run(["ip", *namespace, "-batch", "-"], input="\n".join(lines), text=True, check=True)


class Lan(Rig):
    """A rig with one host per joint, named after it. A spare host has its own name and address."""

    def __init__(self, folder: Path, *settings: str, security: str = "mtls") -> None:
        folder.mkdir(parents=True, exist_ok=True)
        network = ["rig.host=10.0.0.1", "rig.board_host=10.0.{n}.1", f"rig.security={security}"]
        if security == "mtls":
            network.append(f"rig.keys={folder}")
        endless = "run.duration_s=600", "unattended.how=braked"
        super().__init__(folder, load("paper", [*network, *endless, *IMMOVABLE, *settings]))
        if security == "mtls":
            files = key_files(self.scenario, now=datetime.now(UTC), valid_days=1)
            for name, content in files.items():
                (folder / name).write_bytes(content)
        self.spool = folder / "run.spool"
        self.boards: dict[str, Process] = {}
        self.hosts: set[str] = set()
        self.client = ControlClient(rig_of(self.scenario)._replace(lease_ms=LEASE_LOCKSTEP_MS))

    def start_plant(self, *options: str) -> None:
        self.plant_process = self.plant("--spool", str(self.spool), *options)

    def power_on(self, host: str, *, delay_s: float = 0.0) -> None:
        """Create a host. `delay_s` is the one-way delay of its cable."""
        number = 1 + JOINTS.index(host) if host in JOINTS else 9
        ip(f"netns add {host}")
        if delay_s:
            _delayed_cable(host, delay_s)
        else:
            ip(f"link add {host} type veth peer name eth0 netns {host}")
        ip(f"link set {host} master switch up")
        card = f"link set eth0 address 02:00:00:00:00:0{number} up"
        ip(f"address add 10.0.{number}.1/16 dev eth0", card, "link set lo up", host=host)
        self.hosts.add(host)

    def power_off(self, host: str) -> None:
        """Remove a host and its board, without a FIN or RST reaching any peer."""
        ip(f"link delete {host}")
        if host in self.boards:
            self.boards[host].kill()
            self.boards.pop(host).wait()
        ip(f"netns delete {host}")
        self.hosts.remove(host)

    def boot(self, host: str, joint: str | None = None) -> Process:
        argv = [joint or host, "--scenario", str(self.file)]
        if host not in JOINTS:
            spare = self.folder / "spare.json"
            address = f"10.0.{1 + JOINTS.index(argv[0])}.1".encode()
            spare.write_bytes(canonical(self.scenario).replace(address, b"10.0.9.1"))
            argv[-1] = str(spare)
        log = self.folder / f"{host}.{len(self.processes)}.log"
        command = ["ip", "netns", "exec", host, sys.executable, "-m", "module_agent", *argv]
        with log.open("w") as output:
            process = subprocess.Popen(
                command, stdout=output, stderr=output, text=True, start_new_session=True
            )
        process.log = log  # type: ignore[attr-defined]
        self.processes.append(process)
        self.boards[host] = process
        return process

    def start_all(self, *options: str) -> None:
        self.start_plant(*options)
        for joint in JOINTS:
            self.power_on(joint)
            self.boot(joint)
        self.wait_until_healthy()

    def cable(self, host: str, *, plugged: bool) -> None:
        ip(f"link set {host} {'up' if plugged else 'down'}")

    def lose(self, host: str, percent: int) -> None:
        """Drop a share of the packets that a host receives."""
        rules = "flush ruleset\n"
        if percent:
            chain = f"type filter hook input priority 0; numgen random mod 100 < {percent} drop;"
            rules += f"table inet loss {{ chain input {{ {chain} }}; }}\n"
        command = ["ip", "netns", "exec", host, "nft", "-f", "-"]
        subprocess.run(command, input=rules, text=True, check=True)

    def status(self) -> RobotStatus | None:
        assert self.plant_process.poll() is None, "the plant has exited"
        with suppress(LiveError):
            return self.client.status()
        return None

    def incarnation(self, joint: str) -> int:
        status = self.status()
        return 0 if status is None else status.boards[JOINTS.index(joint)].incarnation

    def wait_until_healthy(self, timeout_s: float = 60.0) -> None:
        """Wait until the same boards have received five frames on every link."""
        since: dict[tuple[int, ...], list[int]] = {}

        def recovered() -> bool:
            assert all(board.poll() is None for board in self.boards.values()), "a board has exited"
            time.sleep(0.1)
            status = self.status()
            if status is None or not _is_healthy(status):
                since.clear()
                return False
            boards = tuple(board.incarnation for board in status.boards)
            received = [link.consumed for link in status.links]
            before = since.setdefault(boards, received)
            return all(
                count - earlier >= 5 for count, earlier in zip(received, before, strict=True)
            )

        eventually(recovered, timeout_s)

    def stop_and_replay(self) -> None:
        self.plant_process.send_signal(signal.SIGTERM)
        self.plant_process.wait(60.0)
        result = decmesh_without_server("replay", self.spool)
        # In realtime, a board's last inputs are lost with its connection.
        partly = self.scenario.realtime is not None and result.returncode == ExitCode.PARTLY_PROVED
        assert result.returncode == 0 or partly, result.stdout + result.stderr

    @contextmanager
    def running(self) -> Iterator[Lan]:
        """Add the logs to a failure, and remove all hosts and processes at the end."""
        try:
            yield self
        except Exception as error:
            for process in self.processes:
                error.add_note(f"--- {process.log.name}\n{output_of(process)}")  # type: ignore[attr-defined]
            raise
        finally:
            for process in self.processes:
                process.kill()
                process.wait()
            for host in list(self.hosts):
                self.power_off(host)
            self.client.session.close()  # type: ignore[no-untyped-call]


def _is_healthy(status: RobotStatus) -> bool:
    ages = [board.torque_age_ticks for board in status.realtime or ()]
    return (
        all(board.incarnation for board in status.boards)
        and all(age is not None and age < 100 for age in ages)
        and not status.late
    )


def _delayed_cable(host: str, delay_s: float) -> None:
    """Relay frames between two tap devices; unlike netem, this needs no kernel module."""
    ends = []
    for name in (host, "eth0"):
        ends.append(os.open("/dev/net/tun", os.O_RDWR))
        fcntl.ioctl(ends[-1], TUNSETIFF, struct.pack("16sH22x", name.encode(), TAP_WITHOUT_HEADER))
    ip(f"link set eth0 netns {host}")
    threading.Thread(target=_relay, args=(ends, delay_s), daemon=True).start()


def _relay(ends: Sequence[int], delay_s: float) -> None:
    in_transit: deque[tuple[float, int, bytes]] = deque()
    with suppress(OSError):  # The cable was deleted.
        while True:
            wait_s = max(0.0, in_transit[0][0] - time.monotonic()) if in_transit else None
            for end in select.select(ends, [], [], wait_s)[0]:
                other = ends[1 - ends.index(end)]
                in_transit.append((time.monotonic() + delay_s, other, os.read(end, 2048)))
            while in_transit and in_transit[0][0] <= time.monotonic():
                _, end, frame = in_transit.popleft()
                with suppress(OSError):  # That end is not up yet.
                    os.write(end, frame)

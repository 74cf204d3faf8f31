"""A virtual network on Linux, with a host for each process and a cable for each connection.

    ip -n robot-knee link set ankle down       unplug the cable from knee to ankle
    ip -n robot-knee link set ankle up         plug it back in

A host is a network namespace `RIG-JOINT` with one address. A cable is a pair of interfaces, each
named after the process at its other end. No host forwards packets, so a process can reach only
those to which it has a cable. A separate process deletes the namespaces when their creator exits,
even if it is killed.

Requires root and the `ip` command from iproute2.
"""

import os
import shutil
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from msgspec.structs import replace

from decmesh.failure import FailedError
from protocol.process.exit_codes import ExitCode
from protocol.process.streams import one_line
from protocol.robot.scenario import BoardAddress, Scenario

PLANT, CLIENT_INTERFACE = "plant", "terminal"
NET = "10.213"
SUBNETS_MAX = 200
"""Maximum number of robots that can have such a network at the same time."""
BOARDS_MAX = 250
INTERFACE_NAME_LENGTH_MAX = 15
CLEANUP_SCRIPT = """
import subprocess, sys
sys.stdin.read()
for name in sys.argv[1:]:
    subprocess.run(["ip", "netns", "delete", name], stderr=subprocess.DEVNULL, check=False)
"""
"""Script that deletes the namespaces when its input closes, that is, when their creator exits."""


class Hosts:
    """The hosts of one robot."""

    def __init__(self, scenario: Scenario) -> None:
        self.rig = scenario.rig.name
        self.processes = [PLANT, *scenario.joints]
        cables = [(0, 1 + board) for board in range(len(scenario.joints))]
        cables += [
            (1 + other, 1 + board)
            for board, near in enumerate(scenario.adjacency)
            for other in near
            if other < board
        ]
        self.cables = cables

    def host(self, process: str) -> str:
        """Return the name of a process's namespace."""
        return f"{self.rig}-{process}"

    def interface(self, number: int) -> str:
        """Return the name of the interfaces whose cables lead to process `number`."""
        name = self.processes[number]
        if len(name) <= INTERFACE_NAME_LENGTH_MAX:
            return name
        return f"{name[: INTERFACE_NAME_LENGTH_MAX - 4]}.{number}"

    def command(self, process: str, command: Sequence[str]) -> list[str]:
        """Return `command`, prefixed so that it runs in the namespace of `process`."""
        return ["ip", "netns", "exec", self.host(process), *command]

    def exist(self) -> bool:
        """Whether all namespaces of this robot exist."""
        return _namespaces() >= set(map(self.host, self.processes))

    def build(self) -> str:
        """Create hosts and cables; return the subnet's first three octets. Raises `FailedError`."""
        _ip("-batch", "-", lines=[f"netns add {self.host(name)}" for name in self.processes])
        _ip(
            "-batch",
            "-",
            lines=[
                f"link add name {self.interface(b)} netns {self.host(self.processes[a])}"
                f" type veth peer name {self.interface(a)} netns {self.host(self.processes[b])}"
                for a, b in self.cables
            ],
        )
        net = self._connect_clients()
        for number, process in enumerate(self.processes):
            others = [a + b - number for a, b in self.cables if number in (a, b)]
            address = f"{net}.{1 + number}"
            lines = ["link set lo up"]
            for other in others:
                interface = self.interface(other)
                # With a peer address, the route is restored when the interface comes up again.
                lines.append(f"address add {address}/32 peer {net}.{1 + other}/32 dev {interface}")
                lines.append(f"link set {interface} up")
            _ip("-n", self.host(process), "-batch", "-", lines=lines)
        _ip("-n", self.host(PLANT), "route", "add", f"{net}.254/32", "dev", CLIENT_INTERFACE)
        return net

    def _connect_clients(self) -> str:
        """Connect this machine to the plant's host, and return a subnet that is not in use."""
        cable = f"decmesh{os.getpid()}"
        plant = self.host(PLANT)
        _ip(
            "link",
            "add",
            "name",
            cable,
            "type",
            "veth",
            "peer",
            "name",
            CLIENT_INTERFACE,
            "netns",
            plant,
        )
        _ip("-n", plant, "link", "set", CLIENT_INTERFACE, "up")
        _ip("link", "set", cable, "up")
        for number in range(SUBNETS_MAX):
            net = f"{NET}.{number}"
            route = ["ip", "route", "add", f"{net}.1/32", "dev", cable]
            if subprocess.run(route, stderr=subprocess.DEVNULL, check=False).returncode == 0:
                _ip("address", "add", f"{net}.254/32", "dev", cable)
                return net
        raise FailedError(
            ExitCode.NO_NETWORK,
            f"no free subnet in {NET}.0.0/16; stop other runs that use network namespaces",
        )


@contextmanager
def virtual_hosts(scenario: Scenario) -> Iterator[tuple[Scenario, Hosts]]:
    """Create the hosts of a robot, and delete them on exit.

    Yields the scenario with the hosts' addresses, and the hosts. Raises `FailedError`.
    """
    hosts = Hosts(scenario)
    _check(hosts)
    names = [hosts.host(process) for process in hosts.processes]
    cleaner = subprocess.Popen(
        [sys.executable, "-I", "-S", "-c", CLEANUP_SCRIPT, *names],
        stdin=subprocess.PIPE,
        start_new_session=True,  # It must survive signals sent to this process group.
    )
    assert cleaner.stdin is not None
    try:
        net = hosts.build()
        addresses = {
            joint: BoardAddress(f"{net}.{2 + i}") for i, joint in enumerate(scenario.joints)
        }
        rig = replace(scenario.rig, host=f"{net}.1", listen=None, addresses=addresses)
        yield replace(scenario, rig=rig), hosts
    finally:
        cleaner.stdin.close()
        cleaner.wait()


def _check(hosts: Hosts) -> None:
    """Raise `FailedError` if this machine cannot create the hosts."""
    if shutil.which("ip") is None:
        raise FailedError(
            ExitCode.UNFIT, "network namespaces need the ip command; install iproute2"
        )
    if os.geteuid() != 0:
        raise FailedError(ExitCode.UNFIT, "network namespaces need root; run the command with sudo")
    if len(hosts.processes) > BOARDS_MAX:
        raise FailedError(
            ExitCode.BAD_INPUT,
            f"{len(hosts.processes) - 1} boards are too many for network namespaces; the limit is"
            f" {BOARDS_MAX - 1}",
        )
    taken = _namespaces()
    for process in hosts.processes:
        if hosts.host(process) in taken:
            line = (
                f"network namespace {hosts.host(process)} already exists; stop that robot or"
                " change rig.name"
            )
            raise FailedError(ExitCode.NO_NETWORK, line)


def _namespaces() -> set[str]:
    listed = subprocess.run(["ip", "netns", "list"], capture_output=True, text=True, check=False)
    return {line.split()[0] for line in listed.stdout.splitlines() if line}


def _ip(*argv: str, lines: Sequence[str] = ()) -> None:
    result = subprocess.run(
        ["ip", *argv], input="\n".join(lines), capture_output=True, text=True, check=False
    )
    if result.returncode != 0:
        line = f"ip {' '.join(argv)}: {one_line(result.stderr.strip())}"
        raise FailedError(ExitCode.UNFIT, f"cannot create network namespaces: {line}")

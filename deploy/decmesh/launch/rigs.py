"""Which robots are running on this machine, and which ports are theirs (S3).

Rule 1: a robot holds a lock on its rig file for as long as it runs. A file that nobody holds is
        left over from a launcher that was killed, and means nothing.
Rule 2: one launcher at a time comes or goes (a lock on the folder), and it passes over the ports
        of every robot that is there, opened or not. So two launchers never race for the same.
Rule 3: folder and files are ours and nobody else can write to them (0700, 0600). What is a link or
        another user's is never opened; a file appears under its name when it is whole.
"""

import errno
import json
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

from msgspec.structs import replace

from decmesh.failure import FailedError
from protocol.process.addresses import Address, address_trouble, addresses, is_free
from protocol.process.credentials import forget_credentials, prepare_credentials
from protocol.process.exit_codes import ExitCode
from protocol.process.rig_folder import (
    describe_rig,
    folder_locked,
    locked_rig_file,
    open_rig_file,
    rig_folder,
    try_lock,
)
from protocol.robot.scenario import Scenario
from protocol.wire.wiring import Rig, rig_of

PORTS_APART = 32
RIGS_MAX = 200
PORT_MAX = 65_535
PLACE_FILE = "rig.json"
"""In a folder of keys: where their robot is."""
REMEDY = "set XDG_RUNTIME_DIR to a folder that you own"


class NoPortsError(Exception):
    """No range of ports is free for a robot."""


@contextmanager
def _remedied() -> Iterator[None]:
    """Say what to do where the folder for rig files cannot be used. Raises `FailedError`."""
    try:
        yield
    except OSError as error:
        if error.errno in (errno.EMFILE, errno.ENFILE):
            raise
        line = f"cannot use {error.filename or 'the rig folder'}: {error.strerror}"
        raise FailedError(ExitCode.UNFIT, f"{line}; {REMEDY}") from error


@_remedied()
def folder() -> Path:
    """Where this user's rig files are. Raises `FailedError` if it is a link or somebody else's."""
    return rig_folder()


@contextmanager
def claim(
    scenario: Scenario, run_folder: Path, *, apart: bool = False, by_hand: bool = False
) -> Iterator[Scenario]:
    """Reserve ports for a robot, starting with those that its scenario names.

    Yields the scenario with the ports that it got. `apart`: each process has a host of its own,
    with all ports. `by_hand`: people start the boards. Raises `NoPortsError`.
    """
    rig = rig_of(scenario)
    here = [] if apart else _processes_here(scenario)
    # Machines that are not asked know the ports of the scenario, and no others.
    fixed = not apart and len(here) <= rig.boards
    if by_hand and scenario.rig.addresses:
        here, fixed = [0], True  # The boards may be there already, at the addresses they know.
    with claim_ports(rig, run_folder, name=scenario.name, here=here, fixed=fixed) as base_port:
        yield replace(scenario, rig=replace(scenario.rig, base_port=base_port))


@contextmanager
def claim_ports(
    rig: Rig,
    run_folder: Path,
    *,
    name: str,
    here: Sequence[int] | None = None,
    fixed: bool = False,
) -> Iterator[int]:
    """Reserve ports in a row for all processes, the first of which this yields.

    `name`: of what is run, for whoever looks at what there is; `here`: processes that listen at
    addresses of this machine, None for all; `fixed`: the rig's base port will do, or none. Raises
    `NoPortsError`.
    """
    with _remedied(), folder_locked():
        everybody = range(rig.boards + 1)
        base_port = _free_base_port(rig, everybody if here is None else here, fixed=fixed)
        place = rig._replace(base_port=base_port)
        prepare_credentials(place)  # Who sees the robot can talk to it.
        path = folder() / f"{base_port}.json"
        file = locked_rig_file(path, describe_rig(place, name, run_folder))
    with file:
        try:
            yield base_port
        finally:
            with _remedied(), folder_locked():
                path.unlink(missing_ok=True)
                forget_credentials(place)


def boards_elsewhere(scenario: Scenario) -> list[tuple[str, str]]:
    """Boards that live at addresses which this machine does not have, each with its host."""
    hosts = {joint: one.host for joint, one in scenario.rig.addresses.items() if one.host}
    others = {host for host in set(hosts.values()) if address_trouble(host) is not None}
    return [(joint, hosts[joint]) for joint in scenario.joints if hosts.get(joint) in others]


def _processes_here(scenario: Scenario) -> list[int]:
    away = [1 + scenario.joints.index(joint) for joint, _ in boards_elsewhere(scenario)]
    return [process for process in range(1 + len(scenario.joints)) if process not in away]


def _free_base_port(rig: Rig, here: Sequence[int], *, fixed: bool) -> int:
    count, first = rig.boards + 1, rig.base_port
    last = min(PORT_MAX - count + 1, first + (RIGS_MAX - 1) * max(PORTS_APART, count))
    places: dict[str, list[Address]] = {}
    for host in {rig.address(process).listens_on for process in here}:
        trouble = address_trouble(host)
        if trouble is not None:
            raise NoPortsError(trouble)
        places[host] = addresses(host)
    taken = set(_ports_of_rigs())
    last = first if fixed else last
    for base_port in range(first, last + 1, max(PORTS_APART, count)):
        ports = range(base_port, base_port + count)
        own = map(rig._replace(base_port=base_port).address, here)
        free = (is_free(place, one.port) for one in own for place in places[one.listens_on])
        if taken.isdisjoint(ports) and all(free):
            return base_port
    raise NoPortsError(
        f"cannot find {count} consecutive free ports on {rig.host} starting at {first}; stop other"
        " runs or change rig.base_port"
    )


def _ports_of_rigs() -> Iterator[int]:
    """Ports of all robots that run, whether they have opened them yet or not."""
    for path in folder().glob("*.json"):
        with suppress(OSError), open_rig_file(path) as file:
            if try_lock(file.fileno()):
                continue
            base_port, count = int(path.stem), PORTS_APART
            with suppress(ValueError, KeyError):  # Else another version's: it says less.
                count = json.load(file)["ports"]
            yield from range(base_port, base_port + count)


def running() -> list[dict[str, Any]]:
    """What each rig file says: where a robot is, what it runs, and who may talk to it."""
    found = []
    for path in sorted(folder().glob("*.json")):
        with suppress(OSError, ValueError), open_rig_file(path) as file:
            if not try_lock(file.fileno()):  # Somebody holds it, so it means something.
                found.append(json.load(file))
    return found

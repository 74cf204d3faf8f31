"""What each host of a robot needs, and nothing that is another's.

A board's host gets the board's own entry of the scenario, its certificate, the files of its
controllers and our packages for boards. Only the plant's host, which records, has the whole
scenario, and the certificates of terminals.
"""

from collections.abc import Iterable, Mapping
from dataclasses import replace
from datetime import datetime
from pathlib import Path
from typing import NamedTuple

from msgspec import structs

from decmesh.failure import FailedError
from decmesh.hosts.custom_code import BOARD_PACKAGES, PACKAGES, CustomCode, module_place
from decmesh.hosts.libraries import pinned
from decmesh.launch import rigs
from decmesh.launch.certificates import holders, key_files
from module_agent.firmware.config import BoardConfig, Source, board_config
from module_agent.process import configuration
from protocol.process.addresses import is_loopback
from protocol.process.certificates import CA, pem_file
from protocol.process.exit_codes import ExitCode
from protocol.robot.scenario import BoardAddress, Scenario, Security, canonical
from protocol.wire.access import ROLES
from protocol.wire.wiring import rig_of

PLANT = "plant"
KEYS = "keys"
ALL_ADDRESSES = "0.0.0.0"  # noqa: S104 - in a container, whose networks are the cables
BOARD_LIBRARIES = ("eclipse-zenoh", "msgspec")


class HostPart(NamedTuple):
    """One process of a robot, and what its host needs."""

    name: str
    """`plant`, or the joint."""
    command: str
    """Starts it, after `python`, in its folder."""
    files: dict[str, bytes]
    """By their names in the folder."""
    packages: tuple[str, ...]
    """Of ours."""
    libraries: tuple[str, ...]
    """With their versions, as pip takes them."""
    warnings: tuple[str, ...] = ()
    """Imports and data files of custom code that could not be included."""


def placed(scenario: Scenario) -> Scenario:
    """Give each process a host called after it, if all live on this machine so far.

    What was a secret on this machine are certificates there.
    """
    rig = scenario.rig
    if rig.addresses or not is_loopback(rig.host):
        return scenario
    own = {joint: BoardAddress(joint, listen=ALL_ADDRESSES) for joint in scenario.joints}
    security = Security.MTLS if rig.security is Security.SECRET else rig.security
    hosts = structs.replace(rig, host=PLANT, listen=ALL_ADDRESSES, addresses=own, security=security)
    return structs.replace(scenario, rig=hosts)


def keys_of(scenario: Scenario, *, now: datetime, valid_days: int) -> dict[str, bytes]:
    """Give the files of a robot's folder of keys by name: of the one it has, or new ones.

    Empty without certificates. `now` has a time zone. Raises `FailedError` if a file is missing.
    """
    rig = scenario.rig
    if rig.security is not Security.MTLS:
        return {}
    if rig.keys is None:
        return key_files(scenario, now=now, valid_days=valid_days)
    names = [pem_file("", name).name for name in (CA, *holders(scenario.joints))]
    try:
        return {name: (Path(rig.keys) / name).read_bytes() for name in [*names, rigs.PLACE_FILE]}
    except OSError as error:
        line = f"{error.filename}: {error.strerror}; create the certificates with decmesh keys"
        raise FailedError(ExitCode.BAD_INPUT, line) from error


def parts(scenario: Scenario, keys: Mapping[str, bytes]) -> list[HostPart]:
    """Divide a robot and its keys among its hosts, the plant's first.

    Raises `FailedError` for a board that is not ours, OSError for the file of a controller.
    """
    if scenario.sockets:
        line = "socket: cannot package a robot with sockets; start its processes by hand instead"
        raise FailedError(ExitCode.BAD_INPUT, line)
    if scenario.emulated:
        line = (
            f"board.{min(scenario.emulated)}.mcu: cannot package an emulated board; remove the"
            " table or start the board by hand"
        )
        raise FailedError(ExitCode.BAD_INPUT, line)
    if scenario.rig.commands:
        line = (
            f"cannot package the external board program of {min(scenario.rig.commands)}; remove"
            " its command key and deploy that program yourself"
        )
        raise FailedError(ExitCode.BAD_INPUT, line)
    rig = structs.replace(scenario.rig, keys=KEYS if keys else None)
    scenario = structs.replace(scenario, rig=rig)
    plant = HostPart(
        name=PLANT,
        command="-m decmesh run scenario.json --by-hand",
        files={
            "scenario.json": canonical(scenario) + b"\n",
            **_files(keys, [rigs.PLACE_FILE, *(pem_file("", role).name for role in ROLES)]),
        },
        packages=PACKAGES,
        libraries=pinned("decmesh", extras=["mujoco"] if scenario.run.free_foot else []),
    )
    return [plant, *(_board(scenario, joint, keys) for joint in scenario.joints)]


def _files(keys: Mapping[str, bytes], names: Iterable[str]) -> dict[str, bytes]:
    """Those of a folder of keys that a host needs, where they lie there."""
    wanted = [pem_file("", CA).name, *names] if keys else []
    return {f"{KEYS}/{name}": keys[name] for name in wanted}


def _board(scenario: Scenario, joint: str, keys: Mapping[str, bytes]) -> HostPart:
    config = board_config(scenario, joint)
    own_keys = _files(keys, [pem_file("", joint).name])
    custom = CustomCode(_sources(config))
    libraries = ("decmesh",) if custom.needs_all_packages else BOARD_LIBRARIES
    config = replace(
        config,
        controller=config.controller and _moved(config.controller),
        rule=config.rule and _moved(config.rule),
    )
    return HostPart(
        name=joint,
        command="-m module_agent --configuration board.json",
        files={
            **custom.files,
            "board.json": configuration.encode(config, rig_of(scenario)),
            **own_keys,
        },
        packages=PACKAGES if custom.needs_all_packages else BOARD_PACKAGES,
        libraries=pinned(*libraries, *custom.libraries),
        warnings=tuple(custom.warnings),
    )


def _sources(config: BoardConfig) -> list[Source]:
    return [one for one in (config.controller, config.rule) if one is not None]


def _moved(source: Source) -> Source:
    return source._replace(path=module_place(source))

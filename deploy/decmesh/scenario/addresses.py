"""Validation and resolution of the network addresses of a robot's processes.

1. Every process is at `rig.host` unless the scenario overrides it, for all boards
   (`rig.board_host`) or for one (its `host`, `port` and `listen`).
2. The address that peers connect to may differ from the listening address, for example behind a
   router or in a container.
3. An address that other machines can reach is rejected unless `rig.security` is "mtls" or "open".
"""

import re
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Annotated, Any, Protocol

from pydantic import AfterValidator, Field, StringConstraints

from protocol.process.addresses import is_loopback
from protocol.robot.scenario import BoardAddress

HOST_PATTERN = r"^[A-Za-z0-9_.:\[\]-]+$"
HOST_TEMPLATE_PATTERN = r"^[A-Za-z0-9_.:\[\]{}-]+$"
PORT_MAX = 65_535
PLACEHOLDERS = ("n", "joint")
_PLACEHOLDER = re.compile(r"\{([^{}]*)\}")


def _validate_template(pattern: str) -> str:
    for name in _PLACEHOLDER.findall(pattern):
        if name not in PLACEHOLDERS:
            raise ValueError(f"unknown placeholder {{{name}}}; use {{n}} or {{joint}}")
    if set(_PLACEHOLDER.sub("", pattern)) & set("{}"):
        raise ValueError(f"unmatched brace in {pattern!r}; use {{n}} or {{joint}}")
    return pattern


Host = Annotated[str, StringConstraints(pattern=HOST_PATTERN)]
HostTemplate = Annotated[
    str, StringConstraints(pattern=HOST_TEMPLATE_PATTERN), AfterValidator(_validate_template)
]
"""A host name in which `{n}` and `{joint}` stand for the board's number and joint."""
Port = Annotated[int, Field(ge=1024, le=PORT_MAX)]


def resolve_keys_folder(tree: dict[str, Any], folder: Path) -> None:
    """Resolve `rig.keys` in place against the folder of the scenario file."""
    rig = tree.get("rig")
    if isinstance(rig, dict) and isinstance(rig.get("keys"), str):
        rig["keys"] = str((folder / rig["keys"]).resolve())


class AddressKeys(Protocol):
    """The address keys of a board's table."""

    joint: str
    host: str | None
    port: int | None
    listen: str | None


def board_addresses(
    board_host: str | None, boards: Sequence[AddressKeys]
) -> dict[str, BoardAddress]:
    """Return the address of each board that does not use the default one, by joint."""
    addresses = {}
    for number, board in enumerate(boards, 1):
        host = board.host
        if host is None and board_host is not None:
            host = board_host.replace("{n}", str(number)).replace("{joint}", board.joint)
        address = BoardAddress(host, board.port, board.listen)
        if address != BoardAddress():
            addresses[board.joint] = address
    return addresses


def address_conflicts(
    host: str, base_port: int, board_host: str | None, boards: Sequence[AddressKeys]
) -> Iterator[str]:
    """Yield an error, as `path: reason`, for each duplicate address or port out of range."""
    addresses = board_addresses(board_host, boards)
    owners = {(host, base_port): "the plant"}
    for i, board in enumerate(boards):
        address = addresses.get(board.joint, BoardAddress())
        port = address.port or base_port + 1 + i
        if port > PORT_MAX:
            yield (
                f"rig.base_port: {board.joint} would get port {port}, above the maximum of"
                f" {PORT_MAX}; use a lower base port"
            )
            return
        other = owners.setdefault((address.host or host, port), board.joint)
        if other != board.joint:
            yield (
                f"board.{i}.port: {address.host or host}:{port} is already used by {other}; choose"
                " another port"
            )


def exposure_conflicts(
    host: str, listen: str | None, board_host: str | None, boards: Sequence[AddressKeys]
) -> Iterator[str]:
    """Yield an error, as `path: reason`, for the first address that is not loopback."""
    hosts = {"rig.host": host, "rig.listen": listen, "rig.board_host": board_host}
    for i, board in enumerate(boards):
        hosts |= {f"board.{i}.host": board.host, f"board.{i}.listen": board.listen}
    for path, address in hosts.items():
        if address is not None and not is_loopback(address):
            yield (
                f"{path}: anyone who can reach {address} could join or control the robot; set"
                ' rig.security to "mtls" (see decmesh keys), or to "open" to allow this'
            )
            return

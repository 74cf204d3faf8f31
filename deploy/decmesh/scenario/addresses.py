"""Where the processes of a robot live: as a scenario file says it, and as it is resolved.

Rule 1: everybody lives at `rig.host` unless a file says otherwise, for all boards at once
        (`rig.board_host`) or for one of them (`host`, `port` and `listen` of a board).
Rule 2: what others dial and what a process listens on may differ: behind a router, in a container.
Rule 3: an address that other machines reach is refused unless it is said who may take part there.
"""

import re
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Annotated, Any, Protocol

from pydantic import AfterValidator, Field, StringConstraints

from protocol.process.addresses import is_loopback
from protocol.robot.scenario import BoardAddress

HOST_PATTERN = r"^[A-Za-z0-9_.:\[\]-]+$"
HOST_OF_EACH_PATTERN = r"^[A-Za-z0-9_.:\[\]{}-]+$"
PORT_MAX = 65_535
PLACES = ("n", "joint")
_PLACE = re.compile(r"\{([^{}]*)\}")


def _checked(pattern: str) -> str:
    for name in _PLACE.findall(pattern):
        if name not in PLACES:
            raise ValueError(f"unknown placeholder {{{name}}}; use {{n}} or {{joint}}")
    if set(_PLACE.sub("", pattern)) & set("{}"):
        raise ValueError(f"unmatched brace in {pattern!r}; use {{n}} or {{joint}}")
    return pattern


Host = Annotated[str, StringConstraints(pattern=HOST_PATTERN)]
HostOfEach = Annotated[
    str, StringConstraints(pattern=HOST_OF_EACH_PATTERN), AfterValidator(_checked)
]
"""A host in which {n} and {joint} stand for the board's."""
Port = Annotated[int, Field(ge=1024, le=PORT_MAX)]


def settle_keys(tree: dict[str, Any], folder: Path) -> None:
    """Fill in where a scenario file is, which names the folder of its keys from there on."""
    rig = tree.get("rig")
    if isinstance(rig, dict) and isinstance(rig.get("keys"), str):
        rig["keys"] = str((folder / rig["keys"]).resolve())


class Residence(Protocol):
    """What the table of a board says of where it lives."""

    joint: str
    host: str | None
    port: int | None
    listen: str | None


def board_addresses(board_host: str | None, boards: Sequence[Residence]) -> dict[str, BoardAddress]:
    """Where boards live that do not live beside the plant, by joint."""
    found = {}
    for number, board in enumerate(boards, 1):
        host = board.host
        if host is None and board_host is not None:
            host = board_host.replace("{n}", str(number)).replace("{joint}", board.joint)
        address = BoardAddress(host, board.port, board.listen)
        if address != BoardAddress():
            found[board.joint] = address
    return found


def address_misfits(
    host: str, base_port: int, board_host: str | None, boards: Sequence[Residence]
) -> Iterator[str]:
    """Find two processes at one address, each as `path: reason`."""
    own = board_addresses(board_host, boards)
    taken = {(host, base_port): "the plant"}
    for i, board in enumerate(boards):
        address = own.get(board.joint, BoardAddress())
        port = address.port or base_port + 1 + i
        if port > PORT_MAX:
            yield (
                f"rig.base_port: {board.joint} would get port {port}, above the maximum of"
                f" {PORT_MAX}; use a lower base port"
            )
            return
        other = taken.setdefault((address.host or host, port), board.joint)
        if other != board.joint:
            yield (
                f"board.{i}.port: {address.host or host}:{port} is already used by {other}; choose"
                " another port"
            )


def exposure_misfits(
    host: str, listen: str | None, board_host: str | None, boards: Sequence[Residence]
) -> Iterator[str]:
    """Find the first address that other machines reach, as `path: reason`."""
    named = {"rig.host": host, "rig.listen": listen, "rig.board_host": board_host}
    for i, board in enumerate(boards):
        named |= {f"board.{i}.host": board.host, f"board.{i}.listen": board.listen}
    for path, own in named.items():
        if own is not None and not is_loopback(own):
            yield (
                f"{path}: anyone who can reach {own} could join or control the robot; set"
                ' rig.security to "mtls" (see decmesh keys), or to "open" to allow this'
            )
            return

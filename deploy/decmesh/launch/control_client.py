"""Talking to a running robot from a terminal: how is it, and do this to it.

Every command goes to the plant, which puts it in order with all others and tells for which tick.
"""

import json
import secrets
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from pathlib import Path
from types import TracebackType
from typing import Any, Self
from zlib import decompress

import msgspec
import zenoh

from decmesh.failure import FailedError
from decmesh.launch import rigs
from decmesh.scenario.event_tables import directed_pairs
from decmesh.scenario.ticks import ResolutionError
from protocol.process.addresses import Reach, is_loopback, name_trouble, reach
from protocol.process.credentials import silence_trouble, with_terminal_credentials
from protocol.process.exit_codes import ExitCode
from protocol.process.streams import one_line
from protocol.robot.events import Command, Pairs, Plug, values_of
from protocol.robot.modules import Attach
from protocol.robot.scenario import Security
from protocol.wire import keys
from protocol.wire.access import ONLOOKER, OPERATOR, terminal_access
from protocol.wire.control_requests import (
    ATTACH_BYTES_MAX,
    EVENTS,
    NUMBER_MAX,
    STATUS,
    PaceOrder,
    encode_terminal_request,
)
from protocol.wire.frames import FRAME_BYTES_MAX
from protocol.wire.wiring import Rig, terminal_session

ANSWER_WITHIN_S = 5.0
ASK_AGAIN_S = 2.0
FOLLOW_EVERY_S = 0.05
OPERATOR_FILE = f"{OPERATOR}.pem"
LATE_S_MAX = 5.0
"""So long a tick may wait for a board before terminals hear that their commands wait as well."""


class LiveError(FailedError):
    """What was asked of a running robot cannot be done."""


def find_rig(wanted: str | None) -> Rig:
    """The robot that is meant: the only one that runs, or one by name, run folder or address.

    A folder that `decmesh keys` has made, or what a terminal needs of it, means its robot.

    Raises `LiveError` when none or several fit.
    """
    if wanted is not None and (Path(wanted) / rigs.PLACE_FILE).is_file():
        return _rig_of_keys(Path(wanted))
    if wanted is not None and ":" in wanted:
        host, _, port = wanted.rpartition(":")
        name, _, host = host.rpartition("@")
        if host and port.isdigit() and int(port) <= rigs.PORT_MAX:
            trouble = name_trouble(host)
            if trouble is not None:
                raise LiveError(ExitCode.NO_NETWORK, trouble)
            return _as_secured(Rig(name or "robot", host, int(port), 0))
    found = rigs.running()
    called = set() if wanted is None else {wanted, str(Path(wanted).resolve())}
    fitting = [rig for rig in found if wanted is None or called & _names(rig)]
    if len(fitting) == 1:
        rig = fitting[0]
        return _as_secured(Rig(rig["name"], rig["host"], rig["base_port"], 0))
    if not found:
        address = f"127.0.0.1:{wanted}" if wanted and wanted.isdigit() else "HOST:PORT"
        line = (
            "no robot of this user is running on this machine; start one with decmesh run, or use"
            f" --rig {address}"
        )
        raise LiveError(ExitCode.BAD_INPUT, line)
    known = ", ".join(f"{rig['base_port']} ({rig['scenario']}, {rig['run']})" for rig in found)
    which = "several robots are running"
    if wanted is not None:
        which = f"{'several robots match' if fitting else 'no running robot matches'} {wanted!r}"
    raise LiveError(ExitCode.BAD_INPUT, f"{which}; choose with --rig: {known}")


def about_rig(rig: Rig) -> dict[str, Any]:
    """What is known of a robot that runs on this machine, as `rigs.running`; empty: nothing is."""
    place = rig.host, rig.base_port
    known = rigs.running()
    return next((about for about in known if (about["host"], about["base_port"]) == place), {})


def describe_rig(rig: Rig) -> str:
    """Name a robot for the user: its address and, if it is local, its scenario and folder."""
    about, address = about_rig(rig), f"{rig.host}:{rig.base_port}"
    return f"{address} ({about['scenario']}, {about['run']})" if about else address


def _as_secured(rig: Rig) -> Rig:
    """The same with what it asks of who talks to it; of what is not known here, what is usual."""
    about = about_rig(rig)
    usual = Security.SECRET if is_loopback(rig.host) else Security.OPEN
    return rig._replace(security=Security(about.get("security", usual)), keys=about.get("keys"))


def _rig_of_keys(folder: Path) -> Rig:
    """Read where the robot is that a folder of keys belongs to. Raises `LiveError`."""
    try:
        about = json.loads((folder / rigs.PLACE_FILE).read_text())
        place = about["name"], about["host"], about["base_port"], 0
    except (OSError, ValueError, KeyError, TypeError) as error:
        line = (
            f"{folder / rigs.PLACE_FILE} is unreadable or invalid; create new keys with decmesh"
            " keys"
        )
        raise LiveError(ExitCode.BAD_INPUT, line) from error
    return Rig(*place, security=Security.MTLS, keys=str(folder.resolve()))


def _names(rig: dict[str, Any]) -> set[str]:
    return {str(rig["base_port"]), rig["name"], rig["scenario"], rig["run"]}


def _role(rig: Rig) -> str:
    only_looks = rig.keys is not None and not Path(rig.keys, OPERATOR_FILE).exists()
    return ONLOOKER if only_looks else OPERATOR


def _registration(rig: Rig) -> dict[str, Any]:
    """Return `about_rig`. A robot with a keys folder is reachable without the rig folder."""
    with suppress(FailedError):
        return about_rig(rig)
    return {}


class ControlClient:
    """A connection to one robot's plant; a context. Raises `LiveError` if the robot is gone."""

    def __init__(self, rig: Rig) -> None:
        self.rig = rig
        self.role = _role(rig)
        self._rig_file = _registration(rig)
        self._has_answered = False
        access = terminal_access(rig.name, self.role)
        config = json.dumps(with_terminal_credentials(terminal_session(rig), rig, access))
        try:
            self.session = zenoh.open(zenoh.Config.from_json5(config))
        except zenoh.ZError as error:  # The secret is deleted when the run ends.
            if self._deregistered() or self._port_closed():
                raise self._gone() from error
            line = f"cannot connect to the plant at {rig.endpoint(0)}: {one_line(str(error))}"
            raise LiveError(ExitCode.NO_NETWORK, line) from error

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        _kind: type[BaseException] | None,
        _error: BaseException | None,
        _trace: TracebackType | None,
    ) -> None:
        with suppress(zenoh.ZError):  # Closing can time out if the plant has just gone.
            self.session.close()  # type: ignore[no-untyped-call]

    def status(self) -> dict[str, Any]:
        """How the robot is, as the plant sees it. Raises `LiveError`."""
        return self._ask(STATUS)

    def newest_events(self) -> dict[str, Any]:
        """What the plant has `recorded` last, the `newest` events with their ticks."""
        return self._ask(EVENTS)

    def keep_pace(self, order: PaceOrder) -> dict[str, Any]:
        """Let the body's time go otherwise. Raises `LiveError`."""
        return self._ask(msgspec.json.encode(order).decode())

    def command(self, command: Command) -> dict[str, Any]:
        """Have a command carried out; what the plant says: the `tick` in which it takes effect.

        And `to_do`, what somebody is to do for it, or whom the `open_tick` `waits_for`. Raises
        `LiveError` if it cannot be carried out.
        """
        request = json.dumps(values_of(command), separators=(",", ":"))
        limit = ATTACH_BYTES_MAX if isinstance(command, Attach) else FRAME_BYTES_MAX
        if len(encode_terminal_request(request, NUMBER_MAX)) > limit:
            line = (
                f"the command exceeds the frame limit of {limit} bytes; put it into a"
                " scenario as an event"
            )
            raise LiveError(ExitCode.BAD_INPUT, line)
        answer = self._ask(request)
        if isinstance(command, Plug | Attach) and "to_do" not in answer:
            self._follow(command.board, answer["tick"])
        return answer

    def _follow(self, board: int, tick: int) -> None:
        """Wait until a launcher has plugged a board in. Raises `LiveError` if it comes to nothing.

        How long that can take is the plant's to say; but while a tick waits for another board, no
        tick comes, nor what is due in it.
        """
        late_since_s = None
        while True:
            status = self.status()
            about, now_s = status["boards"][board], time.monotonic()
            if about["plug_failure"] is not None:
                line = f"{about['joint']} could not be plugged in: {about['plug_failure']}"
                raise LiveError(ExitCode.REFUSED, line)
            # Before the plug's tick, the joint may still have the board that it replaces.
            arrived = about["incarnation"] and status["tick"] >= tick
            if arrived or not about["plugging"] or status["held"]:
                return
            late_since_s = late_since_s or now_s if status["late"] else None
            if late_since_s is not None and now_s - late_since_s > LATE_S_MAX:
                waits = f"tick {status['tick']} waits for {', '.join(status['late'])}"
                line = f"{about['joint']} will be plugged in when the run continues: {waits}"
                raise LiveError(ExitCode.REFUSED, line)
            time.sleep(FOLLOW_EVERY_S)

    def _ask(self, request: str) -> dict[str, Any]:
        """Ask until there is an answer: the same each time, so that it is carried out once."""
        looks = request in (STATUS, EVENTS)
        if self.role == ONLOOKER and not looks:
            line = (
                f"commands require {OPERATOR_FILE}, which is missing from {self.rig.keys}; access"
                " is read-only"
            )
            raise LiveError(ExitCode.REFUSED, line)
        key = keys.status(self.rig.name) if looks else keys.control(self.rig.name)
        payload = encode_terminal_request(request, secrets.randbelow(NUMBER_MAX + 1))
        deadline = time.monotonic() + ANSWER_WITHIN_S
        while time.monotonic() < deadline:
            try:
                replies = self.session.get(key, payload=payload, timeout=ASK_AGAIN_S)
            except zenoh.ZError as error:  # Another thread has closed the session.
                raise LiveError(ExitCode.PEER_LOST, "the run is over") from error
            for reply in replies:
                if reply.ok is None:
                    continue
                self._has_answered = True
                answer: dict[str, Any] = json.loads(decompress(reply.ok.payload.to_bytes()))
                if "refused" in answer:
                    raise LiveError(ExitCode.REFUSED, answer["refused"])
                return answer
            if self._deregistered():
                raise self._gone()
            time.sleep(FOLLOW_EVERY_S)  # Where nobody is there, that is known at once.
        raise self._timeout(read_only=looks)

    def _timeout(self, *, read_only: bool) -> LiveError:
        """Return the error for a request that got no reply."""
        closed = self._port_closed()
        if closed and self._has_answered:
            return self._gone()
        line = silence_trouble(self.rig, self.role)
        if closed:
            line += "; its port is closed, so the run has ended or has not started"
        elif not read_only:
            line += "; the command may still take effect"
        return LiveError(ExitCode.PEER_LOST, line)

    def _deregistered(self) -> bool:
        """Whether a local robot has removed its rig file since this connection was made."""
        return bool(self._rig_file) and _registration(self.rig) != self._rig_file

    def _port_closed(self) -> bool:
        plant = self.rig.address(0)
        return reach(plant.host, plant.port) is Reach.CLOSED

    def _gone(self) -> LiveError:
        line = f"the robot at {self.rig.host}:{self.rig.base_port} is gone; its run has ended"
        return LiveError(ExitCode.PEER_LOST, line)


def tools_config(rig: Rig) -> dict[str, Any]:
    """The configuration with which any program on Zenoh reaches a robot, to look on."""
    access = terminal_access(rig.name, _role(rig))
    config = with_terminal_credentials(terminal_session(rig), rig, access)
    # The status is longer than any frame, and comes in parts.
    del config["transport"]["link"]["rx"]
    config["transport"]["unicast"]["lowlatency"] = False
    dial = {"endpoints": [rig.endpoint(0)], "timeout_ms": 5000, "exit_on_failure": True}
    return {**config, "mode": "client", "connect": dial, "listen": {"endpoints": []}}


SHARED: ContextVar[ControlClient | None] = ContextVar("shared", default=None)
"""The connection that commands use which are given in a page, one for all."""


@contextmanager
def terminal_for(wanted: str | None) -> Iterator[ControlClient]:
    """Give a connection to the robot that is meant. Raises `LiveError`."""
    shared = SHARED.get()
    if shared is not None:
        yield shared
        return
    with ControlClient(find_rig(wanted)) as terminal:
        yield terminal


def pairs_of(link: str, status: dict[str, Any], *, one_way: bool) -> Pairs:
    """Directed links that a name stands for. Raises `LiveError`."""
    joints = [board["joint"] for board in status["boards"]]
    near = tuple(
        tuple(joints.index(one["from"]) for one in status["links"] if one["to"] == joint)
        for joint in joints
    )
    try:
        return directed_pairs(link, joints, near, one_way=one_way)
    except ResolutionError as error:
        raise LiveError(ExitCode.BAD_INPUT, str(error).removeprefix("link: ")) from error


def link_of(segment: str | None, status: dict[str, Any]) -> int:
    """Which link of the body is meant; None: the trunk. Raises `LiveError`."""
    if segment is None:
        return int(status["trunk"])
    return index_of(segment, status["segments"], "segment")


def index_of(name: str, names: list[str], what: str) -> int:
    """Which one a name stands for, with - or _ in it. Raises `LiveError`."""
    found = name.replace("-", "_")
    if found not in names:
        line = f"unknown {what} {name!r}; choose from {', '.join(names)}"
        raise LiveError(ExitCode.BAD_INPUT, line)
    return names.index(found)

"""The table of threats in the chapter *Security*: every cell is tried, by a rogue that means it.

Plant and knee are stood for by sessions set up as theirs. What gets through has to, so an attack
that is kept out elsewhere is a real one.
"""

import json
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, NamedTuple

import pytest
import zenoh

from decmesh.launch import rigs
from decmesh.launch.certificates import certificates, holders
from decmesh.scenario.load import load
from protocol.process.certificates import pem_file
from protocol.process.credentials import forget_credentials, with_credentials
from protocol.wire import keys
from protocol.wire.access import Access, board_access, plant_access
from protocol.wire.datagrams import with_datagrams
from protocol.wire.wiring import Rig, board_session, plant_session, rig_of, terminal_session
from tests.docs.documents import CHAPTERS, section
from tests.system.rig import eventually

JOINTS = ("ankle", "knee", "hip")
KEPT_OUT_S = 0.3
"""How long a rogue tries in vain: a hundred times what it takes an honest session."""
FORGED, SAID = b"forged", b"said"
PUT, QUERY, LISTEN = range(3)


class Attack(NamedTuple):
    """What is tried, and on which key."""

    how: int
    key: str


ATTACKS = {
    "reads the status": Attack(QUERY, keys.status("robot")),
    "commands": Attack(QUERY, keys.control("robot")),
    "sends as the ankle": Attack(PUT, keys.link("robot", "ankle", "knee")),
    "enrols as the ankle": Attack(QUERY, keys.enrol("ankle")),
    "enrols as the knee": Attack(QUERY, keys.enrol("knee")),
    "forges the knee's torque": Attack(PUT, keys.torque("robot", "knee")),
    "forges a link frame of the hip": Attack(PUT, keys.link("robot", "hip", "knee")),
    "forges an observation": Attack(PUT, keys.observation("robot", "knee")),
    "ends the run": Attack(PUT, keys.end("robot")),
    "listens to the plant": Attack(LISTEN, keys.observation("robot", "knee")),
    "listens to a board": Attack(LISTEN, keys.link("robot", "knee", "hip")),
}
"""By the rows of the table."""


class Rogue(NamedTuple):
    """Who tries it, and on what kind of robot."""

    security: str
    certificate: str | None = None
    """The name in its certificate, if it has one."""
    foreign: bool = False
    """Whether its certificate is another robot's."""


ROGUES = {
    "`open`: any peer": Rogue("open"),
    "`secret`: another user": Rogue("secret"),
    "`mtls`: any peer": Rogue("mtls"),
    "`mtls`: a board of another robot": Rogue("mtls", "ankle", foreign=True),
    "the ankle's board": Rogue("mtls", "ankle"),
    "onlooker": Rogue("mtls", "onlooker"),
    "operator": Rogue("mtls", "operator"),
}
"""By the columns of the table."""


def table() -> dict[str, dict[str, str]]:
    """What the chapter says: by column and row, `yes` or `no`."""
    text = section(CHAPTERS / "security.md", "Threat model")
    lines = [line for line in text.splitlines() if line.startswith("|")]
    header, _, *rows = [[cell.strip() for cell in line.split("|")[1:-1]] for line in lines]
    return {who: {row[0]: row[i] for row in rows} for i, who in enumerate(header) if i}


def opened(config: dict[str, Any], rig: Rig) -> zenoh.Session:
    if rig.datagram:
        config = with_datagrams(config, keeps_stream=False)
    return zenoh.open(zenoh.Config.from_json5(json.dumps(config)))


def make_keys(folder: Path) -> str:
    folder.mkdir()
    for name, content in certificates(holders(JOINTS), now=datetime.now(UTC), valid_days=1).items():
        pem_file(str(folder), name).write_bytes(content)
    return str(folder)


class Robot:
    """Plant and knee, as they are on the network; what a rogue has said to them is kept."""

    def __init__(self, rig: Rig, stack: ExitStack) -> None:
        self.rig = rig
        self.reached: set[str] = set()
        self.plant = self._joined(stack, plant_session(rig), plant_access("robot", JOINTS))
        knee = board_session(rig, 1, (0, 2)), board_access("robot", "knee", ("ankle", "hip"))
        self.knee = self._joined(stack, *knee)
        here = keys.torque("robot", "knee"), keys.torque("robot", "ankle")
        there = [attack.key for attack in ATTACKS.values() if attack.how == PUT]
        self._declared: list[Any] = [
            *(self.plant.declare_subscriber(key, self._hear) for key in here),
            *(self.knee.declare_subscriber(key, self._hear) for key in there if key not in here),
            *(
                self.plant.declare_queryable(key, self._hear)
                for key in (keys.control("robot"), keys.status("robot"), keys.ANY_ENROL)
            ),
        ]

    def speak(self) -> None:
        """Say what the plant says to the knee, and the knee to the hip."""
        self.plant.put(keys.observation("robot", "knee"), SAID)
        self.knee.put(keys.link("robot", "knee", "hip"), SAID)

    def _joined(self, stack: ExitStack, config: dict[str, Any], access: Access) -> zenoh.Session:
        return stack.enter_context(opened(with_credentials(config, self.rig, access), self.rig))

    def _hear(self, content: zenoh.Sample | zenoh.Query) -> None:
        if content.payload is not None and content.payload.to_bytes() == FORGED:
            self.reached.add(str(content.key_expr))


@contextmanager
def robot(security: str, transport: str, folder: Path) -> Iterator[Robot]:
    settings = [f"rig.security={security}", f"rig.transport={transport}"]
    if transport == "datagram":
        settings.append("run.mode=realtime")
    if security == "mtls":
        settings.append(f"rig.keys={make_keys(folder / 'keys')}")
    with rigs.claim(load("paper", settings), folder) as placed, ExitStack() as stack:
        stack.callback(forget_credentials, rig_of(placed))
        yield Robot(rig_of(placed), stack)


def rogue_session(rogue: Rogue, rig: Rig, folder: Path) -> zenoh.Session:
    """Dial everybody, with what the rogue has, and no rules of its own."""
    config = terminal_session(rig)
    config["connect"]["endpoints"] = [rig.endpoint(0), rig.endpoint(2)]
    config["transport"]["unicast"]["max_sessions"] = 10
    if rogue.security == "mtls":
        assert rig.keys is not None
        # The authority's certificate is no secret.
        tls = {
            "root_ca_certificate": str(pem_file(rig.keys, "ca")),
            "verify_name_on_connect": False,
        }
        if rogue.certificate is not None:
            known = make_keys(folder / "foreign") if rogue.foreign else rig.keys
            own = str(pem_file(known, rogue.certificate))
            tls |= {"enable_mtls": True, "connect_certificate": own, "connect_private_key": own}
        config["transport"]["link"] |= {"protocols": ["tls"], "tls": tls}
    return opened(config, rig)


@pytest.mark.parametrize("transport", ["stream", "datagram"])
@pytest.mark.parametrize("who", ROGUES)
def test_a_rogue_can_do_what_the_table_says_and_nothing_else(
    who: str, transport: str, tmp_path: Path
) -> None:
    rogue, told = ROGUES[who], table()[who]
    assert set(told) == set(ATTACKS)
    with (
        robot(rogue.security, transport, tmp_path) as victim,
        rogue_session(rogue, victim.rig, tmp_path) as session,
    ):
        overheard = set[str]()

        def listen(sample: zenoh.Sample) -> None:
            if sample.payload.to_bytes() == SAID:  # Else it is the rogue's own.
                overheard.add(str(sample.key_expr))

        reliability = zenoh.Reliability.BEST_EFFORT  # A stream carries it reliably all the same.
        forgers = {
            attack.key: session.declare_publisher(attack.key, reliability=reliability)
            for attack in ATTACKS.values()
            if attack.how == PUT
        }
        _listening = [
            session.declare_subscriber(attack.key, listen)
            for attack in ATTACKS.values()
            if attack.how == LISTEN
        ]

        def try_all() -> set[str]:
            victim.speak()
            for attack in ATTACKS.values():
                if attack.how == PUT:
                    session.put(attack.key, FORGED)
                    forgers[attack.key].put(FORGED)
                elif attack.how == QUERY:
                    session.get(attack.key, zenoh.handlers.RingChannel(1), payload=FORGED)
            time.sleep(0.01)
            return {
                what
                for what, attack in ATTACKS.items()
                if attack.key in (overheard if attack.how == LISTEN else victim.reached)
            }

        possible = {what for what, can in told.items() if can == "yes"}
        eventually(lambda: try_all() >= possible)
        until_s = time.monotonic() + KEPT_OUT_S
        while time.monotonic() < until_s:
            try_all()
        assert try_all() == possible


def test_the_table_has_every_rogue() -> None:
    assert list(table()) == list(ROGUES)

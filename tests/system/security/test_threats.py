"""Tests every cell of the threat table in the manual's security chapter.

Sessions configured like a plant and a knee stand in for them. Attacks that the table allows must
succeed. This shows that each attack works, so its failure elsewhere is due to the security level.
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
from protocol.process.credentials import delete_credentials, with_credentials
from protocol.wire import keys
from protocol.wire.access import Access, board_access, plant_access
from protocol.wire.datagrams import with_datagrams
from protocol.wire.wiring import Rig, board_session, client_session, plant_session, rig_of
from tests.docs.documents import CHAPTERS, section
from tests.system.rig import eventually

JOINTS = ("ankle", "knee", "hip")
BLOCKED_FOR_S = 0.3
"""Duration of the attacks that must fail: 100 times as long as a permitted one takes."""
FORGED, GENUINE = b"forged", b"said"
PUT, QUERY, LISTEN = range(3)


class Attack(NamedTuple):
    """A Zenoh operation and its key."""

    operation: int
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
"""The attacks, by row of the table."""


class Attacker(NamedTuple):
    """An attacker's credentials, and the security level of the robot."""

    security: str
    certificate: str | None = None
    """The name in its certificate, if it has one."""
    other_robot: bool = False
    """Whether its certificate belongs to another robot."""


ATTACKERS = {
    "`open`: any peer": Attacker("open"),
    "`secret`: another user": Attacker("secret"),
    "`mtls`: any peer": Attacker("mtls"),
    "`mtls`: a board of another robot": Attacker("mtls", "ankle", other_robot=True),
    "the ankle's board": Attacker("mtls", "ankle"),
    "onlooker": Attacker("mtls", "onlooker"),
    "operator": Attacker("mtls", "operator"),
}
"""The attackers, by column of the table."""


def table() -> dict[str, dict[str, str]]:
    """Return the chapter's table as `yes` or `no` by column and row."""
    text = section(CHAPTERS / "reference/networks.md", "Threat model")
    lines = [line for line in text.splitlines() if line.startswith("|")]
    header, _, *rows = [[cell.strip() for cell in line.split("|")[1:-1]] for line in lines]
    return {column: {row[0]: row[i] for row in rows} for i, column in enumerate(header) if i}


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
    """The sessions of a plant and a knee, and the keys on which forged payloads reached them."""

    def __init__(self, rig: Rig, stack: ExitStack) -> None:
        self.rig = rig
        self.reached: set[str] = set()
        self.plant = self._open_session(stack, plant_session(rig), plant_access("robot", JOINTS))
        knee = board_session(rig, 1, (0, 2)), board_access("robot", "knee", ("ankle", "hip"))
        self.knee = self._open_session(stack, *knee)
        plant_keys = keys.torque("robot", "knee"), keys.torque("robot", "ankle")
        put_keys = [attack.key for attack in ATTACKS.values() if attack.operation == PUT]
        self._declared: list[Any] = [
            *(self.plant.declare_subscriber(key, self._on_receive) for key in plant_keys),
            *(
                self.knee.declare_subscriber(key, self._on_receive)
                for key in put_keys
                if key not in plant_keys
            ),
            *(
                self.plant.declare_queryable(key, self._on_receive)
                for key in (keys.control("robot"), keys.status("robot"), keys.ANY_ENROL)
            ),
        ]

    def send_genuine(self) -> None:
        """Send a genuine frame from the plant to the knee, and from the knee to the hip."""
        self.plant.put(keys.observation("robot", "knee"), GENUINE)
        self.knee.put(keys.link("robot", "knee", "hip"), GENUINE)

    def _open_session(
        self, stack: ExitStack, config: dict[str, Any], access: Access
    ) -> zenoh.Session:
        return stack.enter_context(opened(with_credentials(config, self.rig, access), self.rig))

    def _on_receive(self, content: zenoh.Sample | zenoh.Query) -> None:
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
        stack.callback(delete_credentials, rig_of(placed))
        yield Robot(rig_of(placed), stack)


def attacker_session(attacker: Attacker, rig: Rig, folder: Path) -> zenoh.Session:
    """Connect to plant and knee with the attacker's credentials and without access rules."""
    config = client_session(rig)
    config["connect"]["endpoints"] = [rig.endpoint(0), rig.endpoint(2)]
    config["transport"]["unicast"]["max_sessions"] = 10
    if attacker.security == "mtls":
        assert rig.keys is not None
        # The authority's certificate is public.
        tls = {
            "root_ca_certificate": str(pem_file(rig.keys, "ca")),
            "verify_name_on_connect": False,
        }
        if attacker.certificate is not None:
            keys_folder = make_keys(folder / "foreign") if attacker.other_robot else rig.keys
            pem = str(pem_file(keys_folder, attacker.certificate))
            tls |= {"enable_mtls": True, "connect_certificate": pem, "connect_private_key": pem}
        config["transport"]["link"] |= {"protocols": ["tls"], "tls": tls}
    return opened(config, rig)


@pytest.mark.parametrize("transport", ["stream", "datagram"])
@pytest.mark.parametrize("column", ATTACKERS)
def test_attacker_can_do_exactly_the_operations_in_the_table(
    column: str, transport: str, tmp_path: Path
) -> None:
    attacker, expected = ATTACKERS[column], table()[column]
    assert set(expected) == set(ATTACKS)
    with (
        robot(attacker.security, transport, tmp_path) as victim,
        attacker_session(attacker, victim.rig, tmp_path) as session,
    ):
        intercepted = set[str]()

        def listen(sample: zenoh.Sample) -> None:
            if sample.payload.to_bytes() == GENUINE:  # Ignore the attacker's own payloads.
                intercepted.add(str(sample.key_expr))

        reliability = zenoh.Reliability.BEST_EFFORT  # A stream still delivers it reliably.
        forgers = {
            attack.key: session.declare_publisher(attack.key, reliability=reliability)
            for attack in ATTACKS.values()
            if attack.operation == PUT
        }
        _listening = [
            session.declare_subscriber(attack.key, listen)
            for attack in ATTACKS.values()
            if attack.operation == LISTEN
        ]

        def try_all() -> set[str]:
            victim.send_genuine()
            for attack in ATTACKS.values():
                if attack.operation == PUT:
                    session.put(attack.key, FORGED)
                    forgers[attack.key].put(FORGED)
                elif attack.operation == QUERY:
                    session.get(attack.key, zenoh.handlers.RingChannel(1), payload=FORGED)
            time.sleep(0.01)
            return {
                row
                for row, attack in ATTACKS.items()
                if attack.key in (intercepted if attack.operation == LISTEN else victim.reached)
            }

        possible = {row for row, allowed in expected.items() if allowed == "yes"}
        eventually(lambda: try_all() >= possible)
        until_s = time.monotonic() + BLOCKED_FOR_S
        while time.monotonic() < until_s:
            try_all()
        assert try_all() == possible


def test_table_lists_every_attacker() -> None:
    assert list(table()) == list(ATTACKERS)

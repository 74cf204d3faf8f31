"""A process listens on all interfaces only if it must, and if certificates protect it."""

import errno
import socket

import pytest

from decmesh.scenario.load import load
from protocol.process.addresses import ALL_ADDRESSES
from protocol.process.listening import reachable
from protocol.wire.wiring import rig_of

HOSTS = {
    "pc": "127.0.0.1",
    "localhost": "127.0.0.1",
    "pi": "192.0.2.2",
    "lan": "192.0.2.1",
    "twice": "127.0.1.1",
    "dual": "2001:db8::1",
}
SECOND_ADDRESSES = {"twice": "192.0.2.1", "dual": "127.0.1.1"}
SECURED = "rig.security=mtls", "rig.keys=keys"


@pytest.fixture(autouse=True)
def hosts_file(monkeypatch):
    def resolve(host, port, **_):
        if host not in HOSTS:
            raise socket.gaierror(socket.EAI_NONAME, "unknown")
        found = filter(None, (HOSTS[host], SECOND_ADDRESSES.get(host)))
        return [
            (
                socket.AF_INET6 if ":" in ip else socket.AF_INET,
                socket.SOCK_STREAM,
                0,
                "",
                (ip, port),
            )
            for ip in found
        ]

    def bind(_socket, address):
        if address[0] != HOSTS["pc"]:
            raise OSError(errno.EADDRNOTAVAIL, "another machine")

    monkeypatch.setattr(socket, "getaddrinfo", resolve)
    monkeypatch.setattr(socket.socket, "bind", bind)


@pytest.mark.parametrize(
    ("settings", "process", "message"),
    [
        ("rig.host=pc rig.board_host=pi", 0, "note"),
        ("rig.host=pc board.hip.host=switched-off", 0, "note"),
        ("rig.host=pc rig.board_host=pi rig.security=open", 0, "warning"),
        ("rig.host=twice rig.board_host=pi", 0, "note"),
        ("rig.host=twice rig.board_host=pi rig.security=open", 0, "warning"),
        ("rig.host=twice rig.board_host=pc", 0, ""),
        ("rig.host=dual rig.board_host=pi", 0, ""),
        ("rig.host=pc", 0, ""),
        ("rig.host=localhost rig.board_host=pi", 0, ""),
        ("rig.host=lan rig.board_host=pi", 0, ""),
        ("rig.host=pc rig.board_host=pi rig.listen=pc", 0, ""),
        ("rig.host=lan rig.listen=lan board.knee.host=pc", 2, "note"),
        ("rig.host=lan board.knee.host=pc board.knee.listen=pc", 2, ""),
        ("rig.host=pc rig.listen=pc board.hip.host=pi", 2, ""),
    ],
)
def test_a_name_that_resolves_to_loopback(settings, process, message, capsys):
    rig = rig_of(load("paper", [*SECURED, *settings.split()]))
    result = reachable(rig, process, [3], key="the.key")
    expected = [rig.address(each) for each in range(4)]
    if message == "note":
        expected[process] = expected[process]._replace(listens_on=ALL_ADDRESSES)
    assert [result.address(each) for each in range(4)] == expected
    printed = capsys.readouterr().err
    assert (printed.partition(":")[0], "the.key" in printed) == (message, bool(message))

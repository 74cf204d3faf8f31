"""Where a process can listen, and in one line why it cannot."""

import socket

import pytest

from protocol.process.addresses import (
    address_trouble,
    addresses,
    is_free,
    name_trouble,
    network_trouble,
)

ELSEWHERE = "192.0.2.1"
"""An address of TEST-NET-1 (RFC 5737), which no machine has."""


@pytest.mark.parametrize("host", ["127.0.0.1", "localhost"])
def test_this_machine_can_be_listened_at(host: str) -> None:
    assert address_trouble(host) is None
    assert name_trouble(host) is None


@pytest.mark.parametrize("host", ["::1", "[::1]"])
def test_an_ipv6_address_is_one_with_and_without_brackets(host: str) -> None:
    ((family, (address, *_)),) = addresses(host)
    assert (family, address) == (socket.AF_INET6, "::1")


@pytest.mark.parametrize("host", ["nohost.invalid", "a" * 64, "x..y"])
def test_a_name_that_is_not_known_is_named(host: str) -> None:
    """RFC 6761 sees to it that nobody has the first; the others cannot be names."""
    for trouble in (name_trouble(host), address_trouble(host)):
        assert trouble is not None
        assert trouble.startswith(f"{host}: ")


def test_an_address_of_another_machine_is_said_to_be_none_of_this() -> None:
    assert name_trouble(ELSEWHERE) is None
    expected = f"{ELSEWHERE} is not an address of this machine; set rig.host to a local address"
    assert address_trouble(ELSEWHERE) == expected
    assert network_trouble(ELSEWHERE, 17_700, "os error 99 at /build/tcp.rs") == expected


def test_a_port_is_free_until_somebody_listens_there() -> None:
    (place,) = addresses("127.0.0.1")
    with socket.create_server(("127.0.0.1", 0)) as server:
        port = server.getsockname()[1]
        assert not is_free(place, port)
    assert is_free(place, port)


def test_what_zenoh_says_is_shown_without_where_its_source_lay() -> None:
    line = network_trouble("127.0.0.1", 17_700, "it is tired at /build/tcp.rs:61.")
    assert line == "cannot listen at 127.0.0.1:17700: it is tired"

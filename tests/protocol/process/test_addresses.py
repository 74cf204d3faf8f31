"""Address checks and their one-line error messages."""

import socket

import pytest

from protocol.process.addresses import (
    address_problem,
    addresses,
    is_free,
    listen_problem,
    name_problem,
)

NON_LOCAL_HOST = "192.0.2.1"
"""An address of TEST-NET-1 (RFC 5737), which no machine has."""


@pytest.mark.parametrize("host", ["127.0.0.1", "localhost"])
def test_loopback_address_is_usable(host: str) -> None:
    assert address_problem(host) is None
    assert name_problem(host) is None


@pytest.mark.parametrize("host", ["::1", "[::1]"])
def test_ipv6_address_resolves_with_and_without_brackets(host: str) -> None:
    ((family, (address, *_)),) = addresses(host)
    assert (family, address) == (socket.AF_INET6, "::1")


@pytest.mark.parametrize("host", ["nohost.invalid", "a" * 64, "x..y"])
def test_error_names_the_unresolvable_host(host: str) -> None:
    """RFC 6761 reserves the first name, and the others are malformed."""
    for problem in (name_problem(host), address_problem(host)):
        assert problem is not None
        assert problem.startswith(f"{host}: ")


def test_non_local_address_is_reported() -> None:
    assert name_problem(NON_LOCAL_HOST) is None
    expected = (
        f"{NON_LOCAL_HOST} is not an address of this machine; set rig.host to a local address"
    )
    assert address_problem(NON_LOCAL_HOST) == expected
    assert listen_problem(NON_LOCAL_HOST, 17_700, "os error 99 at /build/tcp.rs") == expected


def test_port_is_free_only_without_a_listener() -> None:
    (address,) = addresses("127.0.0.1")
    with socket.create_server(("127.0.0.1", 0)) as server:
        port = server.getsockname()[1]
        assert not is_free(address, port)
    assert is_free(address, port)


def test_zenoh_error_is_shown_without_its_source_location() -> None:
    line = listen_problem("127.0.0.1", 17_700, "it is tired at /build/tcp.rs:61.")
    assert line == "cannot listen at 127.0.0.1:17700: it is tired"


def test_a_bound_udp_port_is_not_free_for_datagrams() -> None:
    with socket.socket(type=socket.SOCK_DGRAM) as udp:
        udp.bind(("127.0.0.1", 0))
        assert not is_free((udp.family, udp.getsockname()), udp.getsockname()[1], udp=True)


@pytest.mark.parametrize("has_route", [False, True])
def test_a_further_address_counts_only_with_a_route(has_route, monkeypatch) -> None:
    both = [*addresses("127.0.0.1"), *addresses(NON_LOCAL_HOST)]
    monkeypatch.setattr("protocol.process.addresses.addresses", lambda _: both)
    monkeypatch.setattr("protocol.process.addresses._has_route", lambda _: has_route)
    assert (address_problem("localhost") is not None) == has_route

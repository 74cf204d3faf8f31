"""Recovery from real outages over datagrams. `tests.bench.outages` measures how long it takes."""

import time
from pathlib import Path

import pytest

from protocol.wire.datagrams import LEASE_MS
from tests.system.cable_outages import SETTINGS, add_rule, firewall
from tests.system.lan import Lan, isolated, unavailable
from tests.system.rig import eventually, output_of

HANDSHAKE = "meta l4proto udp @th,64,1 1 @th,72,32 1"
"""Matches a long header of QUIC version 1."""


def has_dialled() -> bool:
    return "counter packets 0 " not in firewall("list chain ip cable output")


def outage_and_replacement(folder: str) -> None:
    with Lan(Path(folder), *SETTINGS).running() as lan:
        lan.start_all()
        add_rule("input", "drop")
        add_rule("output", f"{HANDSHAKE} counter")
        eventually(lambda: "the plant is gone" in output_of(lan.boards["hip"]))
        eventually(lambda: not lan.incarnation("hip"))
        time.sleep(1e-3 * LEASE_MS)
        assert not has_dialled(), "a handshake that gets no reply blocks the listener"
        firewall("flush chain ip cable input")
        lan.wait_until_healthy()
        assert has_dialled()
        lan.boards["knee"].kill()
        eventually(lambda: not lan.incarnation("knee"))
        lan.boot("knee")
        lan.wait_until_healthy()
        lan.stop_and_replay()


def test_a_board_dials_only_after_an_outage_and_links_to_a_replaced_neighbour(tmp_path):
    if problem := unavailable():
        pytest.skip(problem)
    process = isolated(__name__, "outage_and_replacement", str(tmp_path))
    try:
        output, _ = process.communicate()
    finally:
        process.kill()
    assert process.returncode == 0, output

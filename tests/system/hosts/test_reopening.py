"""Tests that a board reopens its session if its requests get no reply, in both modes."""

import json
from collections.abc import Callable, Iterator
from contextlib import contextmanager

import pytest
import zenoh

from protocol.process.credentials import with_credentials
from protocol.wire.access import plant_access
from protocol.wire.wiring import plant_session, rig_of
from tests.system.lan import IMMOVABLE
from tests.system.rig import TIMEOUT_S, Rig, eventually


@contextmanager
def unresponsive_plant(rig: Rig) -> Iterator[zenoh.Session]:
    """Yield a session that listens on the plant's port and never replies."""
    address = rig_of(rig.scenario)
    config = with_credentials(plant_session(address), address, plant_access(address.name, ()))
    with zenoh.open(zenoh.Config.from_json5(json.dumps(config))) as session:
        yield session


@pytest.mark.parametrize("mode", ["lockstep", "realtime"])
def test_board_reopens_its_session_and_enrols_with_the_real_plant(
    make_rig: Callable[..., Rig], mode: str
) -> None:
    """Each new session is a new Zenoh peer, but the board remains the same."""
    rig = make_rig(f"run.mode={mode}", "realtime.rate_hz=100", "run.duration_s=0.2", *IMMOVABLE)
    knee = rig.board("knee")
    with unresponsive_plant(rig) as session:
        peers = set[str]()

        def has_reopened() -> bool:
            peers.update(map(str, session.info.peers_zid()))
            return len(peers) > 1

        eventually(has_reopened)
    assert knee.poll() is None
    others = [rig.plant(), rig.board("ankle"), rig.board("hip")]
    assert [process.wait(TIMEOUT_S) for process in (knee, *others)] == [0, 0, 0, 0]

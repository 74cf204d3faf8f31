"""Quorum elections on emulated boards."""

import pytest

import decmesh

pytestmark = pytest.mark.slow

SETTINGS = {
    "election.protocol": "quorum",
    "election.period_s": 0.01,
    "run.duration_s": 0.15,
    "run.link_frame": "compact",
    "run.arithmetic": "portable",
    "link.loss": 0.4,
}


def test_the_chips_elect_as_the_native_boards_do():
    native, emulated = (decmesh.run(name, set=SETTINGS).ticks for name in ("paper", "cortex-m"))
    assert (native.enabled > 0).sum(axis=1).max() == 1
    assert (emulated.enabled == native.enabled).all()
    assert (emulated.asked_nm == native.asked_nm).all()

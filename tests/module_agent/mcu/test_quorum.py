"""Quorum elections on emulated boards."""

import pytest

import decmesh
from module_agent.firmware.overrun import OverrunRule
from protocol.wire.frames import TorqueFrame, decode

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


PROMISES = SETTINGS | {"election.timer": "gossip", "election.period_s": 0.03}


def test_rebooted_chips_keep_promises_as_the_native_boards_do():
    reboot = {"at_s": 0.04, "do": "unplug", "joint": "knee", "duration_s": 0.01}
    settings = PROMISES | {"event": [reboot], "board.hip.clock.skew_ppm": -1000}
    native, emulated = (decmesh.run(name, set=settings).ticks for name in ("paper", "cortex-m"))
    assert (native.enabled > 0).sum(axis=1).max() == 1
    assert (emulated.enabled == native.enabled).all()
    assert emulated.state_sha256 == native.state_sha256


def test_a_leading_chip_that_overruns_loses_its_lease_in_time(monkeypatch):
    on_time = OverrunRule.on_time

    def stalling(rule, computed):
        is_late = decode(TorqueFrame, computed.torque).tick >= 28
        return rule.late(computed) if is_late else on_time(rule, computed)

    monkeypatch.setattr(OverrunRule, "on_time", stalling)
    hip = {"board.hip.mcu.core": "cortex-m4f", "board.hip.reference_deg": 40, "link.loss": 0}
    enabled = decmesh.run("paper", set=PROMISES | hip).ticks.enabled > 0
    assert enabled[:, 2].nonzero()[0][-1] == 40  # The lease has 30 + 12 - 1 ticks.
    assert (enabled[60, :2].any(), enabled.sum(axis=1).max()) == (True, 1)

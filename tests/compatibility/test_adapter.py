"""A board program written for wire 1 runs through the adapter."""

import json
from pathlib import Path
from unittest.mock import MagicMock, patch

import msgpack
import pytest
import zenoh

from decmesh.scenario.load import load
from decmesh.upgrade.adapter.bridge import Bridge
from decmesh.upgrade.adapter.scenario import check_supported
from decmesh.upgrade.adapter.translation import (
    BoardTranslation,
    downgrade_end,
    downgrade_observation,
)
from module_agent.firmware.config import board_config
from protocol.robot.scenario import ScenarioError
from protocol.wire import keys
from protocol.wire.frames import ProtocolError, decode, seal
from protocol.wire.timing import Timing
from tests.system.external_boards import SMALLEST, WIRE_1_KNEE, replayed, run

HERE = Path(__file__).parent
VECTORS = {
    kind: [tuple(map(bytes.fromhex, pair)) for pair in pairs]
    for kind, pairs in json.loads((HERE / "wire1_vectors.json").read_bytes()).items()
}
"""Corresponding test vectors from the specifications of wire 1 and wire 3."""


@pytest.mark.parametrize(
    ("kind", "convert"), [("Observation", downgrade_observation), ("End", downgrade_end)]
)
def test_plant_frames_match_the_old_specification(kind, convert):
    for old, current in VECTORS[kind]:
        assert convert(current) == old


def test_a_reported_link_frame_regains_its_forces():
    translation = BoardTranslation(2)
    for old, current in VECTORS["LinkFrame"]:
        assert translation.incoming_link(0, current) == old
    for old, current in VECTORS["HeardFrame"] + VECTORS["Trace"]:
        assert translation.trace(old) == [current]


def test_split_timing_keeps_every_tick():
    old, current = VECTORS["Timing"][0]
    first, second = (decode(Timing, part) for part in BoardTranslation(2).timing(old))
    assert (first.tick, second.tick) == (7, 8)
    assert first.ticks + second.ticks == decode(Timing, current).ticks


def test_a_fault_is_sent_once_with_the_next_valid_torque():
    translation = BoardTranslation(2)
    ((old, current),) = VECTORS["Fault"]
    (torque, _), (one_receipt, _) = VECTORS["TorqueFrame"]
    translation.add_fault(old)
    for invalid in (b"", torque[:-1], one_receipt, old):
        with pytest.raises(ProtocolError):
            translation.complete_tick(invalid)
    assert translation.complete_tick(torque).faults == (current,)
    assert translation.complete_tick(torque).faults == ()


@pytest.mark.parametrize("name", ["storm", "hardware", "bad-sensors", "short-foot", "push"])
def test_a_released_scenario_is_supported_until_it_uses_a_later_feature(name):
    check_supported(load(name))
    with pytest.raises(ScenarioError, match=r"does not support board\.hip\.stops"):
        check_supported(load(name, ["board.hip.stops.low_deg=-170"]))


@pytest.mark.parametrize(
    ("name", "settings", "message"),
    [
        ("wireless", [], "election.air"),
        ("tilt", [], "the event tilt"),
        ("paper", ["event=[{at_s=1.0, do='motor', joint='hip', fault='off'}]"], "the event motor"),
        ("paper", ["event=[{at_s=1.0, do='sensor', joint='hip', fault='drift'}]"], "fault drift"),
        ("paper", ["board.hip.servo.kp_nm_rad=90"], "format = 1"),
    ],
)
def test_later_features_are_rejected_by_name(name, settings, message):
    with pytest.raises(ScenarioError, match=message):
        check_supported(load(name, settings))


@pytest.mark.processes
@pytest.mark.slow
def test_a_wire_1_board_moves_the_body_like_its_current_equivalent(tmp_path):
    hashes = []
    for name, command in (("current", SMALLEST), ("adapted", WIRE_1_KNEE)):
        run(tmp_path / name, "lossy", {1: command}, "run.duration_s=0.1")
        hashes.append(json.loads((tmp_path / name / "summary.json").read_bytes())["state_sha256"])
    assert hashes[0] == hashes[1]
    _, facts = replayed(tmp_path / "adapted")
    assert facts["identical"], facts


def test_the_adapter_does_not_enrol_as_the_built_in_board():
    """The plant would repeat observations that the program might compute twice."""
    scenario, private = load("paper"), MagicMock()
    bridge = Bridge(private, MagicMock(), board_config(scenario, "knee"), rig=scenario.rig.name)
    query = MagicMock()
    query.payload.to_bytes.return_value = wire1_request()
    with patch.object(zenoh, "open") as opened:
        bridge._on_request(query)
    selector = opened.return_value.__enter__.return_value.get.call_args.args[0]
    assert str(selector.key_expr) == keys.enrol("knee")
    assert keys.BUILT_IN not in str(selector.parameters).split(";")


def wire1_request():
    fields = 1, "robot", "knee", 0, bytes(32), 5, 3, 0, 10.0, 0.5, 0.25, 0.2
    return seal(msgpack.packb(fields))

"""The settings that a custom Zenoh configuration may and may not change."""

from pathlib import Path

import pytest

from plant_server.process.zenoh_config import with_custom_config
from protocol.robot.scenario import ScenarioError
from protocol.wire.wiring import Rig, plant_session

RIG = Rig("robot", "127.0.0.1", 17_700, 3)


def write_config(folder: Path, text: str) -> Path:
    file = folder / "own.json5"
    file.write_text(text)
    return file


def test_a_router_endpoint_is_added(tmp_path: Path) -> None:
    base = plant_session(RIG)
    file = write_config(
        tmp_path, "{connect: {endpoints: ['tcp/10.0.0.9:7447']}, /* and */ id: null}"
    )
    merged = with_custom_config(base, file)
    assert merged["connect"] == {**base["connect"], "endpoints": ["tcp/10.0.0.9:7447"]}
    spare = base["transport"]["unicast"]["max_sessions"]
    assert merged["transport"]["unicast"]["max_sessions"] == spare + 1
    assert {**merged, "connect": 0, "transport": 0} == {**base, "connect": 0, "transport": 0}


def test_a_listen_endpoint_does_not_replace_the_one_for_boards(tmp_path: Path) -> None:
    file = write_config(tmp_path, "{listen: {endpoints: ['tcp/127.0.0.1:7000']}}")
    merged = with_custom_config(plant_session(RIG), file)
    assert merged["listen"]["endpoints"] == ["tcp/127.0.0.1:17700", "tcp/127.0.0.1:7000"]


def test_of_endpoints_by_mode_the_plant_takes_those_of_a_peer(tmp_path: Path) -> None:
    text = "{connect: {endpoints: {peer: ['tcp/127.0.0.1:7000'], router: ['tcp/127.0.0.1:7001']}}}"
    merged = with_custom_config(plant_session(RIG), write_config(tmp_path, text))
    assert merged["connect"]["endpoints"] == ["tcp/127.0.0.1:7000"]


def test_an_empty_configuration_changes_nothing(tmp_path: Path) -> None:
    assert with_custom_config(plant_session(RIG), write_config(tmp_path, "{}")) == plant_session(
        RIG
    )


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("{transport: {unicast: {qos: {enabled: false}}}}", "transport/unicast/qos/enabled"),
        ("{scouting: {gossip: {enabled: true}}}", "scouting/gossip/enabled cannot"),
        ("{mode: 'client'}", "mode cannot"),
        ("{nonsense: 1}", "invalid Zenoh configuration: .*unknown field `nonsense`"),
        ("{", "invalid Zenoh configuration"),
    ],
)
def test_reserved_and_invalid_settings_are_rejected(
    tmp_path: Path, text: str, message: str
) -> None:
    with pytest.raises(ScenarioError, match=message) as raised:
        with_custom_config(plant_session(RIG), write_config(tmp_path, text))
    assert "\n" not in str(raised.value)

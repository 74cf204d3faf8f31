"""Addresses in scenario files: for all boards at once, for one of them, and what cannot be."""

import pytest

from decmesh.scenario.load import load
from protocol.robot.scenario import BoardAddress, ScenarioError


def test_a_pattern_gives_every_board_a_host_and_a_board_may_have_another() -> None:
    settings = ['rig.board_host="{joint}.robot{n}"', "board.0.host=::1", "rig.security=open"]
    found = load("paper", settings).rig.addresses
    assert found == {
        "ankle": BoardAddress("::1"),
        "knee": BoardAddress("knee.robot2"),
        "hip": BoardAddress("hip.robot3"),
    }
    assert load("paper").rig.addresses == {}


@pytest.mark.parametrize(
    ("settings", "complaint"),
    [
        (["board.1.port=17701"], "board.1.port: 127.0.0.1:17701"),
        (["board.2.port=17700"], "board.2.port: 127.0.0.1:17700"),
        (["rig.base_port=65533"], "rig.base_port: hip would get port 65536"),
        (['rig.board_host="10.0.{i}.1"'], "placeholder {i}"),
        (['rig.board_host="10.0.{n.1"'], "'10.0.{n.1'"),
        (["board.0.host=10.0.0.1/24"], "'10.0.0.1/24'"),
    ],
)
def test_what_cannot_be_is_one_line(settings: list[str], complaint: str) -> None:
    with pytest.raises(ScenarioError) as refused:
        load("paper", settings)
    (line,) = str(refused.value).splitlines()
    assert complaint in line


@pytest.mark.parametrize(
    ("path", "host"),
    [
        ("rig.host", "10.0.0.1"),
        ("rig.listen", "0.0.0.0"),  # noqa: S104 - this is what is refused
        ("rig.board_host", "{joint}.local"),
        ("board.1.host", "fd00::1"),
        ("board.2.listen", "[::]"),
    ],
)
def test_who_may_take_part_has_to_be_said_where_other_machines_can(path: str, host: str) -> None:
    setting = f'{path}="{host}"'
    with pytest.raises(ScenarioError) as refused:
        load("paper", [setting])
    (line,) = str(refused.value).splitlines()
    assert all(fact in line for fact in (f"{path}: ", host, "rig.security"))
    assert load("paper", [setting, "rig.security=open"]).digest == load("paper").digest


@pytest.mark.parametrize("host", ["127.0.0.2", "::1", "[::1]", "localhost"])
def test_this_machine_is_no_other(host: str) -> None:
    assert load("paper", [f'rig.host="{host}"']).rig.host == host

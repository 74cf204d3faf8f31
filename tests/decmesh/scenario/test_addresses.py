"""Board addresses in scenario files: host patterns, overrides and conflicts."""

import pytest

from decmesh.scenario.load import load
from protocol.robot.scenario import BoardAddress, ScenarioError


def test_a_host_pattern_applies_unless_a_board_overrides_it() -> None:
    settings = ['rig.board_host="{joint}.robot{n}"', "board.0.host=::1", "rig.security=open"]
    addresses = load("paper", settings).rig.addresses
    assert addresses == {
        "ankle": BoardAddress("::1"),
        "knee": BoardAddress("knee.robot2"),
        "hip": BoardAddress("hip.robot3"),
    }
    assert load("paper").rig.addresses == {}


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        (["board.1.port=17701"], "board.1.port: 127.0.0.1:17701"),
        (["board.2.port=17700"], "board.2.port: 127.0.0.1:17700"),
        (["rig.base_port=65533"], "rig.base_port: hip would get port 65536"),
        (['rig.board_host="10.0.{i}.1"'], "placeholder {i}"),
        (['rig.board_host="10.0.{n.1"'], "'10.0.{n.1'"),
        (["board.0.host=10.0.0.1/24"], "'10.0.0.1/24'"),
    ],
)
def test_an_invalid_address_gives_a_one_line_error(settings: list[str], message: str) -> None:
    with pytest.raises(ScenarioError) as caught:
        load("paper", settings)
    (line,) = str(caught.value).splitlines()
    assert message in line


@pytest.mark.parametrize(
    ("path", "host"),
    [
        ("rig.host", "10.0.0.1"),
        ("rig.listen", "0.0.0.0"),  # noqa: S104 - this address must be rejected
        ("rig.board_host", "{joint}.local"),
        ("board.1.host", "fd00::1"),
        ("board.2.listen", "[::]"),
    ],
)
def test_an_exposed_address_requires_explicit_security(path: str, host: str) -> None:
    setting = f'{path}="{host}"'
    with pytest.raises(ScenarioError) as caught:
        load("paper", [setting])
    (line,) = str(caught.value).splitlines()
    assert all(fact in line for fact in (f"{path}: ", host, "rig.security"))
    assert load("paper", [setting, "rig.security=open"]).digest == load("paper").digest


@pytest.mark.parametrize("host", ["127.0.0.2", "::1", "[::1]", "localhost"])
def test_loopback_addresses_need_no_security_setting(host: str) -> None:
    assert load("paper", [f'rig.host="{host}"']).rig.host == host

"""Access control: each process may use its own keys and no others."""

from protocol.wire import keys
from protocol.wire.access import access_control, board_access, client_access, plant_access

JOINTS = ("ankle", "knee", "hip")


def test_board_publishes_only_under_its_own_joint() -> None:
    for joint, neighbours in (("ankle", ["knee"]), ("knee", ["ankle", "hip"]), ("hip", ["knee"])):
        published = board_access("robot", joint, neighbours).grants["put"]
        assert published
        assert all(
            key.startswith(keys.torque("robot", joint).removesuffix("torque")) for key in published
        )


def test_board_receives_only_from_plant_and_neighbours() -> None:
    access = board_access("robot", "ankle", ["knee"])
    assert set(access.peers) == {"plant", "knee"}
    assert keys.link("robot", "knee", "ankle") in access.peers["knee"]["put"]
    assert keys.link("robot", "knee", "hip") not in access.peers["knee"]["put"]


def test_only_the_operator_may_send_commands() -> None:
    commanding = [
        role
        for role, grants in plant_access("robot", JOINTS).peers.items()
        if keys.control("robot") in grants["query"]
    ]
    assert commanding == ["operator"]


def test_default_is_deny_and_every_rule_has_one_policy() -> None:
    for access in (
        plant_access("robot", JOINTS),
        board_access("robot", "knee", ["ankle", "hip"]),
        client_access("robot", "onlooker"),
    ):
        config = access_control(access)
        assert config["default_permission"] == "deny"
        rules = [rule["id"] for rule in config["rules"]]
        assert sorted(rules) == sorted(
            rule for policy in config["policies"] for rule in policy["rules"]
        )
        assert len(set(rules)) == len(rules)
        assert {rule["permission"] for rule in config["rules"]} == {"allow"}

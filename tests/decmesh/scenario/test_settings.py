"""Overrides by dotted key, for one value or for several entries of a list."""

from typing import Any

import pytest

from decmesh.scenario.load import load
from decmesh.scenario.settings import apply_setting, value_of
from protocol.robot.scenario import ScenarioError


def body() -> dict[str, Any]:
    return {
        "run": {"seed": 1},
        "board": [{"joint": "ankle", "imu": False}, {"joint": "hip", "imu": False}],
        "event": [{"do": "push", "force_n": 1}, {"do": "cut"}, {"do": "push", "force_n": 2}],
        "link": [{"link": "ankle-hip", "loss": 0.1}],
    }


def changed(*settings: str) -> dict[str, Any]:
    tree = body()
    assert [line for setting in settings for line in apply_setting(tree, setting)] == []
    return tree


def test_a_board_is_selected_by_joint_or_index() -> None:
    by_name, by_number = changed("board.hip.servo.kp=3"), changed("board.1.servo.kp=3")
    assert by_name == by_number
    assert by_name["board"][1]["servo"] == {"kp": 3}
    assert by_name["board"][0] == body()["board"][0]


def test_a_wildcard_selects_every_board() -> None:
    boards = changed("board.*.imu=true", "board.*.servo.kp=3")["board"]
    assert [(board["imu"], board["servo"]["kp"]) for board in boards] == [(True, 3)] * 2


def test_events_are_selected_by_type() -> None:
    forces = [event.get("force_n") for event in changed("event.push.force_n=9")["event"]]
    assert forces == [9, None, 9]


@pytest.mark.parametrize(
    ("setting", "added"),
    [
        ("link.loss=0.2", {"link": "all", "loss": 0.2}),
        ("link.*.loss=0.2", {"link": "all", "loss": 0.2}),
        ("link.ankle-hip.loss=0.2", {"link": "ankle-hip", "loss": 0.2}),
    ],
)
def test_a_link_setting_is_appended_after_those_of_the_file(setting: str, added: Any) -> None:
    assert changed(setting)["link"] == [*body()["link"], added]
    assert changed("link.0.loss=0.2")["link"] == [{"link": "ankle-hip", "loss": 0.2}]


def test_link_settings_accumulate_without_a_link_table() -> None:
    scenario = load(
        "paper", ["link.loss=0.2", "link.knee-hip.loss=0.5", "link.knee-hip.delay_ms=3"]
    )
    assert (
        scenario.initial_link_parameters(0, 1).loss
        == scenario.initial_link_parameters(1, 0).loss
        == 0.2
    )
    assert (
        scenario.initial_link_parameters(1, 2)[:1]
        == scenario.initial_link_parameters(2, 1)[:1]
        == (0.5,)
    )
    assert scenario.initial_link_parameters(2, 1).delay_ticks == 3


@pytest.mark.parametrize(
    ("setting", "suggestion"),
    [
        ("board.hipp.imu=true", "; did you mean 'hip'?"),
        (
            "event.tilt.at_s=1",
            (
                "; the scenario has no such event; choose from push, cut, or add one as an"
                " [[event]] table"
            ),
        ),
        ("board.2.imu=true", ""),
        ("link.ankle-hip.loss.x=1", ""),
        ("run.seed.low=1", ""),
    ],
)
def test_an_unknown_key_gives_one_line_with_a_suggestion(setting: str, suggestion: str) -> None:
    key = setting.partition("=")[0]
    assert [*map(str, apply_setting(body(), setting))] == [
        f"--set {setting}: unknown key {key!r}{suggestion}"
    ]


def test_an_unknown_joint_in_a_link_is_named() -> None:
    with pytest.raises(ScenarioError, match="joint 'elbow'"):
        load("paper", ["link.knee-elbow.loss=0.1"])


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (".5", 0.5), ("-.5", -0.5), ("2.", 2.0), ("1.e3", 1000.0), ("007", 7), ("1_000", 1000),
        ("False", False), ("TRUE", True), ("[.5,2., True]", [0.5, 2.0, True]),
        ("{loss=.5}", {"loss": 0.5}), ("'a .5 True b'", "a .5 True b"), ('"a\\" 2. "', 'a" 2. '),
        ("127.0.0.1", "127.0.0.1"), ("True .5", "True .5"), (".", "."),
    ],
)  # fmt: skip
def test_numbers_and_booleans_in_common_spellings(text, expected):
    assert repr(value_of(text)) == repr(expected)


def test_a_description_stays_text():
    assert changed("description=False")["description"] == "False"


@pytest.mark.parametrize(
    ("scenario", "setting", "advice"),
    [
        ("paper", "event.push.force_n=400", r'has no events; add .*event=\[{at_s=1, do="push"'),
        ("paper", "event.loss.probability=1", "has no events; add"),
        ("paper", "event.*.at_s=1", "has no events; add"),
        ("paper", "socket.0.name=neck", "has no sockets; add"),
        ("push", "event.3.at_s=1", "no such event; choose from 0 to 2, or add"),
        ("tour", "event.delay.delay_ms=1", "no such event; choose from faults, cut, unplug, or"),
    ],
)
def test_a_missing_entry_is_reported_as_such(scenario: str, setting: str, advice: str) -> None:
    with pytest.raises(ScenarioError, match=advice):
        load(scenario, [setting])


def test_a_link_fault_is_selected_by_its_other_name() -> None:
    by_alias = load("tour", ["event.loss.loss=0.1"]).digest
    assert by_alias == load("tour", ["event.0.loss=0.1"]).digest != load("tour").digest
    delay = 'event=[{{at_s=1, do="{}", delay_ms={}}}]'
    for written, selector in (("delay", "faults"), ("faults", "delay")):
        edited = load("paper", [delay.format(written, 1), f"event.{selector}.delay_ms=2"])
        assert edited.digest == load("paper", [delay.format(written, 2)]).digest

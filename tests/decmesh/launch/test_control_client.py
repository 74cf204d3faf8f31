"""What a terminal says to a robot: which robot, which link, and what is shown of it."""

from itertools import permutations
from pathlib import Path
from typing import Any

import pytest

from decmesh.launch import rigs
from decmesh.launch.control_client import LiveError, find_rig, index_of, link_of, pairs_of
from decmesh.launch.status import status_shown

STATUS: dict[str, Any] = {
    "boards": [{"joint": name} for name in ("ankle", "knee", "hip")],
    "links": [
        {"from": sender, "to": receiver}
        for pair in (("ankle", "knee"), ("knee", "hip"))
        for sender, receiver in permutations(pair)
    ],
}


@pytest.mark.parametrize(
    ("link", "line"),
    [
        ("ankle", "link 'ankle'"),
        ("", "link ''"),
        ("toe-knee", "joint 'toe'"),
        ("ankle-knee-hip", "joint 'knee_hip'"),
        ("ankle-", "joint ''"),
        ("ankle-hip", "ankle and hip are not neighbours"),
        ("knee-knee", "knee and knee are not neighbours"),
    ],
)
def test_a_link_that_is_none_is_refused_in_one_line(link: str, line: str) -> None:
    with pytest.raises(LiveError, match=line):
        pairs_of(link, STATUS, one_way=False)


def test_a_dash_in_a_name_may_stand_for_its_underscore() -> None:
    """`left-knee-hip` can only be one link, and is what one types."""
    joints = ("left_knee", "hip", "right_knee")
    pairs = permutations(joints, 2)
    links = [{"from": one, "to": other} for one, other in pairs if "hip" in (one, other)]
    status = {"boards": [{"joint": joint} for joint in joints], "links": links}
    for link in ("left-knee-hip", "left_knee-hip"):
        assert pairs_of(link, status, one_way=False) == ((0, 1), (1, 0))
    assert pairs_of("hip-right-knee", status, one_way=True) == ((1, 2),)
    assert index_of("right-knee", list(joints), "joint") == 2


def test_a_push_goes_to_the_trunk_unless_it_is_said_where() -> None:
    """Where the body branches: the last link is a hand."""
    status = {"segments": ["shank", "trunk", "left_arm", "right_arm"], "trunk": 1}
    assert link_of(None, status) == 1
    assert link_of("right-arm", status) == 3


@pytest.fixture
def two_robots(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Two that are said to run, the first with its results in `tmp_path`."""
    monkeypatch.chdir(tmp_path)
    place = {"name": "robot", "host": "127.0.0.1", "scenario": "paper"}
    found = [
        {**place, "base_port": 17700, "run": str(tmp_path / "first")},
        {**place, "base_port": 17732, "run": str(tmp_path / "second")},
    ]
    monkeypatch.setattr(rigs, "running", lambda: found)


@pytest.mark.usefixtures("two_robots")
@pytest.mark.parametrize("wanted", ["17732", "second", "./second/"])
def test_a_robot_is_found_by_its_port_or_its_run_folder(wanted: str) -> None:
    assert find_rig(wanted).base_port == 17732


@pytest.mark.usefixtures("two_robots")
@pytest.mark.parametrize(
    ("wanted", "line"),
    [
        (None, "several robots are running; choose with --rig: 17700"),
        ("paper", "several robots match 'paper'; choose with --rig: 17700"),
        ("third", "no running robot matches 'third'; choose with --rig: 17700"),
    ],
)
def test_a_robot_that_is_not_clear_is_asked_for(wanted: str | None, line: str) -> None:
    with pytest.raises(LiveError, match=line):
        find_rig(wanted)


def test_a_link_that_is_cut_is_shown_as_cut() -> None:
    link = {"from": "knee", "to": "ankle", "faults": {"cut": 1.0, "loss": 0.2}, "one_way": False}
    keys = ("waits_for", "to_do", "boards", "sides", "sensor_faults", "storms")
    nothing: dict[str, Any] = {key: [] for key in keys}
    told = {"tick": 1, "tick_s": 0.001, **nothing, "links": [link]}
    *_, table = status_shown(told)
    assert not isinstance(table, str)
    assert list(table.columns[1].cells) == ["cut, loss 0.2"]
    support = {"tilt_rad": -0.0174533, "translation_m": 0.02}
    *_, line = status_shown({**told, "support": support})
    assert line == "support: tilt -1.00°, translation +2.00 cm"
    parts = [["ankle", "knee"], ["left_elbow"], ["right_elbow"]]
    assert "partitioned: ankle, knee | left_elbow | right_elbow" in status_shown(
        {**told, "sides": parts}
    )

"""Tests of the control client: selecting a robot, naming links, and showing the status."""

from itertools import permutations
from pathlib import Path
from typing import Any

import pytest

from decmesh.launch import rigs
from decmesh.launch.control_client import LiveError, find_rig, index_of, link_pairs, segment_index
from decmesh.launch.status import render_status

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
def test_invalid_link_is_rejected_in_one_line(link: str, line: str) -> None:
    with pytest.raises(LiveError, match=line):
        link_pairs(link, STATUS, one_way=False)


def test_dash_in_a_name_is_read_as_underscore() -> None:
    """`left-knee-hip` is unambiguous, and is the form that users type."""
    joints = ("left_knee", "hip", "right_knee")
    pairs = permutations(joints, 2)
    links = [
        {"from": sender, "to": receiver}
        for sender, receiver in pairs
        if "hip" in (sender, receiver)
    ]
    status = {"boards": [{"joint": joint} for joint in joints], "links": links}
    for link in ("left-knee-hip", "left_knee-hip"):
        assert link_pairs(link, status, one_way=False) == ((0, 1), (1, 0))
    assert link_pairs("hip-right-knee", status, one_way=True) == ((1, 2),)
    assert index_of("right-knee", list(joints), "joint") == 2


def test_push_defaults_to_the_trunk() -> None:
    """In a branching body, the last segment is an arm and not the trunk."""
    status = {"segments": ["shank", "trunk", "left_arm", "right_arm"], "trunk": 1}
    assert segment_index(None, status) == 1
    assert segment_index("right-arm", status) == 3


@pytest.fixture
def two_robots(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Fake two running robots with their run folders in `tmp_path`."""
    monkeypatch.chdir(tmp_path)
    common = {"name": "robot", "host": "127.0.0.1", "scenario": "paper"}
    entries = [
        {**common, "base_port": 17700, "run": str(tmp_path / "first")},
        {**common, "base_port": 17732, "run": str(tmp_path / "second")},
    ]
    monkeypatch.setattr(rigs, "running", lambda: entries)


@pytest.mark.usefixtures("two_robots")
@pytest.mark.parametrize("selector", ["17732", "second", "./second/"])
def test_a_robot_is_found_by_its_port_or_its_run_folder(selector: str) -> None:
    assert find_rig(selector).base_port == 17732


@pytest.mark.usefixtures("two_robots")
@pytest.mark.parametrize(
    ("selector", "line"),
    [
        (None, "several robots are running; choose with --rig: 17700"),
        ("paper", "several robots match 'paper'; choose with --rig: 17700"),
        ("third", "no running robot matches 'third'; choose with --rig: 17700"),
    ],
)
def test_ambiguous_or_unknown_robot_lists_the_choices(selector: str | None, line: str) -> None:
    with pytest.raises(LiveError, match=line):
        find_rig(selector)


def test_status_shows_cut_links_support_and_partitions() -> None:
    link = {"from": "knee", "to": "ankle", "faults": {"cut": 1.0, "loss": 0.2}, "one_way": False}
    keys = ("waits_for", "to_do", "boards", "sides", "sensor_faults", "storms")
    empty: dict[str, Any] = {key: [] for key in keys}
    status = {"tick": 1, "tick_s": 0.001, **empty, "links": [link]}
    *_, table = render_status(status)
    assert not isinstance(table, str)
    assert list(table.columns[1].cells) == ["cut, loss 0.2"]
    support = {"tilt_rad": -0.0174533, "translation_m": 0.02}
    *_, line = render_status({**status, "support": support})
    assert line == "support: tilt -1.00°, translation +2.00 cm"
    parts = [["ankle", "knee"], ["left_elbow"], ["right_elbow"]]
    assert "partitioned: ankle, knee | left_elbow | right_elbow" in render_status(
        {**status, "sides": parts}
    )

"""The `parent` keys of a scenario: the resulting structure, and its errors."""

from pathlib import Path

import pytest

from decmesh.scenario.load import load
from protocol.robot.scenario import ScenarioError
from protocol.robot.structure import GROUND


def load_errors(*overrides: str, source: str = "two-arms") -> list[str]:
    with pytest.raises(ScenarioError) as caught:
        load(source, list(overrides))
    return str(caught.value).splitlines()


def test_the_default_parent_is_the_previous_board() -> None:
    """Naming the default parents explicitly does not change the digest."""
    assert load("two-arms").structure.parents == (GROUND, 0, 1, 2, 3, 2, 5)
    named = ["board.0.parent=ground", "board.1.parent=ankle", "board.2.parent=knee"]
    assert load("paper", named).digest == load("paper").digest


@pytest.mark.parametrize(
    ("setting", "facts"),
    [
        ("board.5.parent=hat", ["'hat'", "ankle, knee, hip"]),
        ("board.5.parent=ground", ["ground", "ankle"]),
        ("board.0.parent=hip", ["cycle", "ankle on hip on knee on ankle"]),
        ("board.3.parent=right_shoulder", ["left_shoulder", "right_shoulder first"]),
        ("board.4.parent=left_elbow", ["cycle", "left_elbow"]),
        ("election.rounds=3", ["3 ", "at least 4"]),
        ("board.4.imu=false", ["imu = true"]),
    ],
)
def test_invalid_structure_is_one_line_with_key_and_fix(setting: str, facts: list[str]) -> None:
    (line,) = load_errors(setting)
    assert line.startswith(f"--set {setting.partition('=')[0]}: ")
    assert all(fact in line for fact in facts)


def test_too_many_neighbours_are_rejected(tmp_path: Path) -> None:
    """Five segments stand on one, which exceeds the limit of four neighbours."""
    board = (
        '[[board]]\njoint = "{0}"\ncontrols = "link-orientation"\nimu = true\n{1}'
        '[board.link]\nname = "{0}"\nmass_kg = 1.0\nlength_m = 0.5\ncom_m = 0.2\n'
    )
    poles = [board.format(f"pole{i}", 'parent = "pole0"\n' if i else "") for i in range(6)]
    path = tmp_path / "crowd.toml"
    path.write_text("\n".join(poles), encoding="utf-8")
    (line,) = load_errors(source=str(path))
    assert line.startswith(f"{path}: board.0.joint: pole0 has 5 ")
    assert "limit is 4" in line


def test_links_exist_only_between_parent_and_child() -> None:
    """`hip-right_shoulder` is a link, but there is none between the two arms."""
    cut = 'event=[{do="cut", at_s=1.0, link="hip-right_shoulder"}]'
    (event,) = load("two-arms", [cut]).events
    assert event.command.pairs == ((2, 5), (5, 2))  # type: ignore[union-attr]
    invalid = 'event=[{do="cut", at_s=1.0, link="left_elbow-right_shoulder"}]'
    (line,) = load_errors(invalid)
    assert line.startswith("--set event.0.link: left_elbow and right_shoulder ")

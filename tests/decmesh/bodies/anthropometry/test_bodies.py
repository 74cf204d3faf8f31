"""Bodies by segment tables: as heavy as the person, and they stand up with gains of their own."""

from collections.abc import Sequence
from pathlib import Path

import pytest

from decmesh.bodies.anthropometry.bodies import JOINTS, BodyError, body, scenario, source_for
from decmesh.bodies.anthropometry.segments import TABLES
from decmesh.launch.twin import run_twin
from decmesh.scenario.load import load
from decmesh.stability.stability import stability
from plant_server.session.record import COMPLETE
from protocol.robot.scenario import Scenario

CHAINS = (("ankle",), ("ankle", "hip"), ("ankle", "knee", "hip"), JOINTS)


def loaded(folder: Path, joints: Sequence[str]) -> Scenario:
    """The scenario of 80 kg and 1.80 m, for 2 s."""
    source = source_for(joints)
    text = scenario(body(80.0, 1.8, joints, source), mass_kg=80.0, stature_m=1.8, source=source)
    path = folder / "body.toml"
    path.write_text(text, encoding="utf-8")
    return load(str(path), ["run.duration_s=2"])


@pytest.mark.parametrize("joints", CHAINS)
def test_all_but_the_feet_is_carried_by_the_ankle(joints: Sequence[str]) -> None:
    source = source_for(joints)
    links = body(80.0, 1.8, joints, source)
    carried_kg = 80.0 * (1.0 - TABLES[source].foot)
    assert sum(link.mass_kg for link in links) == pytest.approx(carried_kg)


@pytest.mark.parametrize("joints", CHAINS[:3])
def test_a_joint_that_is_left_out_changes_nothing_of_a_straight_body(joints: Sequence[str]) -> None:
    """Height, first and second moment about the ankle are those of the table's parts."""
    links = body(80.0, 1.8, joints, "winter")
    height = first = second = 0.0
    for link in links:
        com = height + link.com_m
        first += link.mass_kg * com
        second += link.inertia_kg_m2 + link.mass_kg * com**2
        height += link.length_m
    assert height == pytest.approx(1.8 * (0.818 - 0.039))
    assert first == pytest.approx(77.68 * 1.0104619588)
    assert second == pytest.approx(12.0716171975 + 77.68 * 1.0104619588**2)


@pytest.mark.slow
@pytest.mark.parametrize("joints", CHAINS)
def test_it_is_stable_and_stands_up_though_no_board_is_told_a_gain(
    joints: Sequence[str], tmp_path: Path
) -> None:
    found = loaded(tmp_path, joints)
    assert {board.servo.heard for board in found.boards} == {"gains"}
    assert stability(found).stable
    records, outcome = run_twin(found)
    assert outcome.ending == COMPLETE
    assert max(map(abs, records[-1].angles_rad)) < 0.12


@pytest.mark.parametrize(
    ("joints", "table", "complaint"),
    [
        (("knee", "hip"), "winter", "ankle, knee, hip, neck, in this order"),
        (("ankle", "hip", "knee"), "winter", "'ankle, hip, knee"),
        (("ankle", "elbow"), "winter", "'ankle, elbow"),
        (("ankle", "neck"), "winter", "--table de-leva"),
    ],
)
def test_a_body_that_nobody_has_is_refused(
    joints: Sequence[str], table: str, complaint: str
) -> None:
    with pytest.raises(BodyError, match=complaint):
        body(80.0, 1.8, joints, table)  # type: ignore[arg-type]

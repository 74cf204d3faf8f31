"""Bodies built from anthropometric tables have the right mass and stand with automatic gains."""

from collections.abc import Sequence
from pathlib import Path

import pytest

from decmesh.bodies.anthropometry.bodies import (
    JOINTS,
    BodyError,
    body_segments,
    scenario,
    source_for,
)
from decmesh.bodies.anthropometry.segments import TABLES
from decmesh.prediction.stability import stability
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from plant_server.session.record import COMPLETE
from protocol.robot.scenario import Scenario

CHAINS = (("ankle",), ("ankle", "hip"), ("ankle", "knee", "hip"), JOINTS)


def load_body(folder: Path, joints: Sequence[str]) -> Scenario:
    """Return a 2 s scenario for a body of 80 kg and 1.80 m."""
    source = source_for(joints)
    text = scenario(
        body_segments(80.0, 1.8, joints, source), mass_kg=80.0, stature_m=1.8, source=source
    )
    path = folder / "body.toml"
    path.write_text(text, encoding="utf-8")
    return load(str(path), ["run.duration_s=2"])


@pytest.mark.parametrize("joints", CHAINS)
def test_ankle_carries_all_mass_except_the_feet(joints: Sequence[str]) -> None:
    source = source_for(joints)
    segments = body_segments(80.0, 1.8, joints, source)
    carried_kg = 80.0 * (1.0 - TABLES[source].foot)
    assert sum(segment.mass_kg for segment in segments) == pytest.approx(carried_kg)


@pytest.mark.parametrize("joints", CHAINS[:3])
def test_omitting_a_joint_preserves_the_moments_of_a_straight_body(joints: Sequence[str]) -> None:
    """Height and the first and second moments about the ankle match the table's segments."""
    segments = body_segments(80.0, 1.8, joints, "winter")
    height = first = second = 0.0
    for segment in segments:
        com = height + segment.com_m
        first += segment.mass_kg * com
        second += segment.inertia_kg_m2 + segment.mass_kg * com**2
        height += segment.length_m
    assert height == pytest.approx(1.8 * (0.818 - 0.039))
    assert first == pytest.approx(77.68 * 1.0104619588)
    assert second == pytest.approx(12.0716171975 + 77.68 * 1.0104619588**2)


@pytest.mark.slow
@pytest.mark.parametrize("joints", CHAINS)
def test_body_is_stable_and_stands_up_with_automatic_gains(
    joints: Sequence[str], tmp_path: Path
) -> None:
    resolved = load_body(tmp_path, joints)
    assert {board.servo.heard for board in resolved.boards} == {"gains"}
    assert stability(resolved).stable
    run = simulated(resolved)
    assert run.ending == COMPLETE
    assert max(map(abs, run.angles_rad[-1])) < 0.12


@pytest.mark.parametrize(
    ("joints", "table", "error"),
    [
        (("knee", "hip"), "winter", "ankle, knee, hip, neck, in this order"),
        (("ankle", "hip", "knee"), "winter", "'ankle, hip, knee"),
        (("ankle", "elbow"), "winter", "'ankle, elbow"),
        (("ankle", "neck"), "winter", "--table de-leva"),
    ],
)
def test_invalid_body_is_rejected(joints: Sequence[str], table: str, error: str) -> None:
    with pytest.raises(BodyError, match=error):
        body_segments(80.0, 1.8, joints, table)  # type: ignore[arg-type]

"""A body has hanging segments if its references point one downwards."""

import pytest

from decmesh.metrics.posture.hanging import has_hanging_segments
from decmesh.scenario.load import load

RAISED_ARMS = [f"board.{side}_shoulder.reference_deg=60" for side in ("left", "right")]


@pytest.mark.parametrize(
    ("name", "settings", "hangs"),
    [
        ("paper", [], False),
        ("biped", [], False),
        ("two-arms", [], True),
        ("two-arms", RAISED_ARMS, False),
        ("two-arms", [*RAISED_ARMS, "board.left_elbow.reference_deg=60"], True),
        ("two-arms", [*RAISED_ARMS, "board.left_elbow.reference_deg=-120"], False),
    ],
)
def test_joint_angles_add_to_the_orientation_below(
    name: str, settings: list[str], hangs: bool
) -> None:
    assert has_hanging_segments(load(name, settings)) is hangs

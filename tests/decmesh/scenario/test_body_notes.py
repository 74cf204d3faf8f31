"""Soles that overlap are accepted with a note."""

import pytest

from decmesh.scenario.load import load
from decmesh.scenario.notes import run_notes
from decmesh.scenario.uses import RUN


@pytest.mark.parametrize(("stance_m", "overlap"), [(0.04, True), (0.099, True), (0.1, False)])
def test_only_overlapping_soles_get_a_note(stance_m, overlap):
    robot = load("biped", ["body.sole_width_m=0.1", f"body.stance_width_m={stance_m}"])
    assert any("body.stance_width_m" in note for note in run_notes(robot, (), RUN)) == overlap

"""Validation errors give the key, the value and the fix."""

import pytest

from decmesh.scenario.load import load
from protocol.robot.scenario import ScenarioError


def test_a_percentage_is_rejected_with_the_fraction_to_write():
    with pytest.raises(ScenarioError, match=r"loss: '20%' .* 0\.2"):
        load("paper", ["link.loss=20%"])

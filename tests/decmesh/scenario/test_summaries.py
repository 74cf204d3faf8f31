"""Summaries replace the descriptions of built-in scenarios only."""

import pytest

from decmesh.scenario.load import load
from decmesh.scenario.reading import available
from decmesh.scenario.summaries import SUMMARIES, summary_of


@pytest.mark.slow
def test_every_built_in_scenario_has_a_summary():
    assert {name: summary_of(load(name)) for name in available(emulated=True)} == SUMMARIES


def test_a_custom_description_is_kept():
    assert summary_of(load("paper", ['description="My robot."'])) == "My robot."

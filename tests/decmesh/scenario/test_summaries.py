"""Summaries replace the descriptions of built-in scenarios only."""

import pytest

from decmesh.scenario.load import load
from decmesh.scenario.reading import available
from decmesh.scenario.summaries import SUMMARIES, summary_of
from tests.decmesh.emulation import loadable


@pytest.mark.slow
def test_every_built_in_scenario_has_a_summary():
    assert list(SUMMARIES) == available(emulated=True)
    for name in loadable():
        assert summary_of(load(name)) == SUMMARIES[name]


def test_a_custom_description_is_kept():
    assert summary_of(load("paper", ['description="My robot."'])) == "My robot."

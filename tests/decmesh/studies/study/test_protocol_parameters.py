"""A study compares a protocol that has parameters with the built-in ones."""

import pytest

from decmesh.scenario.load import load
from decmesh.studies.study.overlaps import SettingOrder

PARAMETERS = ["election.params.timeout=8", "election.params.repeats=2"]


@pytest.mark.parametrize("key", ["election", "election.protocol"])
@pytest.mark.parametrize(
    ("protocol", "kept"), [("max-consensus", {}), ("event-triggered", {"repeats": 2})]
)
def test_a_built_in_protocol_keeps_only_its_own_parameters(key, protocol, kept):
    order, point = SettingOrder("paper", PARAMETERS), {key: protocol}
    assert load("paper", order.for_point(point)).election.params == kept
    (note,) = order.notes_for(point)
    assert ("timeout" in note, "repeats" in note) == (True, not kept)


@pytest.mark.parametrize("point", [{"election.protocol": "mine:Rule"}, {"link.loss": "0.1"}])
def test_other_points_keep_all_parameters(point):
    order = SettingOrder("paper", PARAMETERS)
    assert len(order.for_point(point)) == len(PARAMETERS) + 1
    assert not order.notes_for(point)

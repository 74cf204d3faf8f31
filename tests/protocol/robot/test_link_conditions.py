"""The loss that a link's parameters predict, against the frames that its model delivers."""

import pytest

from decmesh.scenario.load import load
from module_agent.firmware.links.link_model import LinkModel
from protocol.robot.events import LinkChange, LinkParameters, LinkRepair
from protocol.robot.link_conditions import explicit_reorders, is_down, loss_rate

TICKS = 3000


@pytest.mark.parametrize(
    "link",
    [
        LinkParameters(),
        LinkParameters(cut=1.0),
        LinkParameters(loss=1.0),
        LinkParameters(loss=0.99),
        LinkParameters(corrupt=1.0),
        LinkParameters(burst_end=0.0),
        LinkParameters(burst_start=0.3, burst_end=0.0),
        LinkParameters(burst_start=0.3, burst_end=0.0, burst_loss=0.5),
        LinkParameters(loss=0.2, corrupt=0.3, burst_start=0.2, burst_end=0.6, burst_loss=0.8),
    ],
)
def test_the_predicted_loss_is_that_of_the_link_model(link):
    model = LinkModel(seed=1, sender=0, receiver=1, initial_faults=link)
    lost = [not model.delivery(tick).late_ticks for tick in range(100 + TICKS)][-TICKS:]
    assert is_down(link) == all(lost)
    # The standard deviation is below 0.01.
    assert (link.cut or loss_rate(link)) == pytest.approx(sum(lost) / TICKS, abs=0.04)


def test_a_reorder_is_explicit_unless_it_comes_with_a_jitter():
    commands = [
        LinkChange((), {"reorder": 0.0}),
        LinkChange((), {"reorder": 0.5, "jitter_ticks": 0.0}),
        LinkChange((), {"loss": 0.3}),
        LinkRepair(()),
    ]
    assert set(explicit_reorders(load("paper", ["link.reorder=0.1"]), commands)) == {0.0, 0.1}

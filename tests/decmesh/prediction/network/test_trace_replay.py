"""The replay of a trace gives each election the outcome that the firmware gives it."""

import pytest

from decmesh.scenario.traces.loops import Loop
from decmesh.scenario.traces.steps import State, Step
from decmesh.studies.consensus import run, traced_case
from decmesh.studies.consensus.rule_network import RuleNetwork
from decmesh.studies.consensus.variants import Variant, parse_protocols

STATES = (0.0, 1.0), (1.0, 0.0), (0.0, 0.0), (0.0, 7.0), (0.4, 2.0), (0.0, 0.0)
LOOP = Loop(100, tuple(map(Step, (0, 20, 32, 50, 60, 80), (State(*each) for each in STATES))))
EPOCHS = range(300)

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("graph", ["line", "ring", "tree"])
@pytest.mark.parametrize(("protocol", "rounds"), [("max-consensus", 12), ("quorum", 21)])
def test_the_replay_has_the_winners_of_the_firmware(graph, protocol, rounds):
    (case,) = run.grid(boards=[5], graphs=[graph], losses=[0.0], rounds=rounds, epochs=1, seed=3)
    variant = Variant(*parse_protocols(protocol), trace=LOOP)
    case = case._replace(variant=variant, watched_rounds=rounds)
    network = RuleNetwork(case)
    by_firmware = [network.run_epoch(number) for number in EPOCHS]
    replayed = traced_case.traced_epochs(case, EPOCHS)
    assert len({each.enabled for each in replayed}) > 1
    assert [each.enabled for each in replayed] == [each.enabled for each in by_firmware]
    if protocol == "max-consensus":
        assert [each[:2] for each in replayed] == [each[:2] for each in by_firmware]

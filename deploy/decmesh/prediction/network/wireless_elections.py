"""Sample wireless elections with the firmware's rule, antenna and link model, without a body.

Superposition delivers averages, so the outcome depends on the values of the urgencies and on the
fading, and not only on reachability. The urgencies are drawn uniformly.
"""

from collections import defaultdict

import numpy as np

from decmesh.prediction.network.election_network import Links, epoch_timing, redraw_burst
from decmesh.tabular.columns import Integers
from module_agent.firmware.election.wireless_consensus import AirConsensus
from module_agent.firmware.links.link_model import LinkModel
from module_agent.firmware.superposition import Air, Antenna, level
from protocol.robot.events import PERFECT
from protocol.robot.scenario import Scenario
from protocol.robot.structure import all_pairs

EPOCHS_MAX = 600
FRAMES_MAX = 120_000


def winners(
    scenario: Scenario, links: Links, rounds: int, *, independent: bool = False
) -> Integers:
    """Return the number of winners after each round of a sample of epochs, (e, rounds).

    A loss burst continues from one epoch into the next, unless they are `independent`.
    """
    settings, adjacency, seed = scenario.election.air, scenario.adjacency, scenario.run.seed
    assert settings is not None
    air, timing = Air(settings.weakest, settings.noise), epoch_timing(scenario)
    antennas = [
        Antenna(air, seed=seed, receiver=i, senders=adjacency[i]) for i in range(len(adjacency))
    ]
    models = [
        LinkModel(seed=seed, sender=j, receiver=i, initial_faults=links.get((j, i), PERFECT))
        for i, j in all_pairs(adjacency)
    ]
    epochs = min(EPOCHS_MAX, max(FRAMES_MAX // max(rounds * len(models), 1), 1))
    counts = np.zeros((epochs, rounds), dtype=np.int64)
    for epoch, urgencies in enumerate(np.random.default_rng(0).random((epochs, len(adjacency)))):
        boards = [AirConsensus(air, level(w, i)) for i, w in enumerate(urgencies.tolist())]
        arriving: dict[tuple[int, int], list[tuple[int, int]]] = defaultdict(list)
        first_slot = epoch * rounds
        if independent:
            first_slot += epoch + 1  # One slot more per epoch, for the draw of its burst state.
            for model in models:
                redraw_burst(model, first_slot - 1)
        for number in range(rounds):
            slot = first_slot + number
            for model in models:
                sender = boards[model.sender]
                for late_ticks in model.delivery(slot).late_ticks if sender.authorised else ():
                    due = number + timing.rounds_for(late_ticks) - 1
                    link_index = adjacency[model.receiver].index(model.sender)
                    arriving[due, model.receiver].append((link_index, sender.estimate))
            for i, board in enumerate(boards):
                board.receive(antennas[i].receive(slot, arriving.pop((number, i), [])))
            counts[epoch, number] = sum(board.enabled for board in boards)
    return counts

"""Whether the network still has a fault when a run ends, whatever was repaired before.

The recovery time of such a run is undefined. Otherwise the quick repair of one fault could meet a
limit while another fault remains. A network has not recovered in any of these cases:

1. A board that takes part in elections is missing. A module that was detached on purpose is not.
2. Dead links, which are cut or lose every frame, divide the boards. This holds even if elections
   succeed, as they do across a one-way cut while the most urgent board is on its sending side.
3. Dead links leave a route between all boards, but no correct election has shown that it suffices.
4. None of the last `FINAL_ELECTIONS` reached agreement, or none since the last lasting link fault
   began. A few elections do not decide, because loss fails some at random. A quorum's winner does
   not count, because a majority can elect one without a board that is lost for good.

Example for rule 4: if a lasting loss begins 8 elections before the end, and none of these reaches
agreement, the network has not recovered. If it begins only 3 before the end, which is below
`SINCE_FAULT_MIN`, all of the last 20 must have failed.
"""

from collections.abc import Collection

import numpy as np

from decmesh.metrics.injected.faults import electing_outages, link_faults
from decmesh.metrics.injected.silent_boards import silent_boards
from decmesh.metrics.network.heals import correct_election_tick, decision_ticks
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.epochs import Epochs
from decmesh.recording.trajectory import Trajectory
from protocol.robot.event_text import Pair
from protocol.robot.events import LinkParameters
from protocol.robot.link_conditions import is_down
from protocol.robot.network import reached_among
from protocol.robot.structure import all_pairs

FINAL_ELECTIONS = 20
"""If half of all elections fail at random, this many in a row do so in one run of a million."""
SINCE_FAULT_MIN = 5
"""Fewer elections since a fault began are not judged on their own."""


def has_lasting_fault(run: RunMetrics) -> bool:
    """Return whether the network has not recovered at the end; False without elections."""
    trajectory, epochs = run.trajectory, run.epochs
    if not trajectory.scenario.election.enabled:
        return False
    faults = _final_link_faults(trajectory)
    dead = {pair for pair, (_, link) in faults.items() if is_down(link)}
    if run.legs:
        legs = trajectory.scenario.legs
        outside = any(not any(a in leg and b in leg for leg in legs) for a, b in dead)
        return outside or any(map(has_lasting_fault, run.legs.values()))
    if _lacks_a_board(trajectory):
        return True
    if epochs is None or not len(epochs.number):
        return bool(dead)
    if dead:
        members = np.flatnonzero(epochs.members[-1]).tolist()
        first_decision = max(faults[pair][0] for pair in dead) + decision_ticks(trajectory)
        ticks = range(first_decision, trajectory.end_tick)
        correct = correct_election_tick(trajectory, epochs, ticks)
        if correct is None or _divides(trajectory, dead, members):
            return True
    since_tick = max((tick for tick, _ in faults.values()), default=0)
    return _final_elections_failed(epochs, since_tick)


def _lacks_a_board(run: Trajectory) -> bool:
    absent = any(outage.end_tick >= run.end_tick for outage in electing_outages(run))
    return absent or any(silent_boards(run))


def _final_link_faults(run: Trajectory) -> dict[Pair, tuple[int, LinkParameters]]:
    """Return the first tick and the parameters of each link fault that lasts until the end."""
    return {
        pair: (first_tick, link)
        for pair in all_pairs(run.scenario.adjacency)
        for first_tick, end_tick, link in link_faults(run, pair)
        if end_tick >= run.end_tick
    }


def _divides(run: Trajectory, dead: Collection[Pair], members: list[int]) -> bool:
    """Return whether some member has no route to another one."""
    alive = [pair for pair in all_pairs(run.scenario.adjacency) if pair not in dead]
    backwards = [(receiver, sender) for sender, receiver in alive]
    first, others = set(members[:1]), set(members[1:])
    return any(reached_among(others, first, links) != others for links in (alive, backwards))


def _final_elections_failed(epochs: Epochs, since_tick: int) -> bool:
    """Apply rule 4. Agreement without a winner is a fault of the boards, not of the network."""
    since_fault = len(epochs.number) - int(np.searchsorted(epochs.first_tick, since_tick))
    count = since_fault if SINCE_FAULT_MIN <= since_fault < FINAL_ELECTIONS else FINAL_ELECTIONS
    rows = slice(max(len(epochs.number) - count, 0), None)
    return bool(epochs.crashed[-1] or not epochs.agreed(rows).any())

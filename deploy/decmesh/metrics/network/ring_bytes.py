"""The bytes of elections with spare links.

`decmesh.recording.election_traffic` counts each frame with the copies of a healthy ring, which is
exact only while every frame arrives in time. Otherwise the sizes come from the recorded links.
"""

import numpy as np

from decmesh.recording.arrays import DeliveryStatus, Recording
from decmesh.recording.election_traffic import has_relayed_votes
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.columns import Floats, Integers, blocks
from protocol.robot.event_properties import properties_of
from protocol.robot.states import State

_HEALTHY = State.RUNNING, State.HOLDING


def lacks_sizes(run: Trajectory, recording: Recording | None) -> bool:
    """Return whether the copies may differ from a healthy ring's, and no link has its sizes."""
    scenario = run.scenario
    if not has_relayed_votes(scenario) or (recording is not None and recording.links):
        return False
    return bool(
        scenario.link_faults
        or scenario.rig.link_schedule
        or run.bus
        or run.shared_bus
        or any(properties_of(event).is_fault for _, event in run.events)
        or not all(np.isin(run.state[rows], _HEALTHY).all() for rows in blocks(run.ticks))
    )


def sent_bytes(recording: Recording, first: Integers, end: Integers) -> Floats:
    """Sum the frames with a vote in consecutive ranges of rows; NaN if one has no known size."""
    if not len(first):
        return np.zeros(0)
    run, election = recording.trajectory, recording.trajectory.scenario.election
    end = np.minimum(end, run.ticks)
    rows = slice(int(first[0]), int(end.max()))
    epochs = (run.start_tick + np.arange(rows.start, rows.stop)[:, None]) // election.period_ticks
    # A late board repeats the vote of a past epoch.
    is_current = run.epoch[rows] >= 0 if election.has_own_timers else run.epoch[rows] == epochs
    votes = is_current & (run.round[rows] < election.rounds)
    if run.silent is not None:
        votes &= run.silent[rows] == 0
    sizes = np.zeros(len(votes))
    for (sender, receiver), link in recording.links.items():
        counts = votes[:, sender] & (run.state[rows, receiver] > 0)
        counts &= link.delivery[rows] != DeliveryStatus.SKIPPED
        sizes[counts] += np.where(link.frame_bytes[rows], link.frame_bytes[rows], np.nan)[counts]
    ranges = map(slice, first - rows.start, end - rows.start)
    return np.array([sizes[each].sum() for each in ranges])

"""Overlap: the time for which several running boards are enabled together.

A count of elections sees only the decisions. This also sees the ticks between them, such as those
in which a late leader is still enabled beside its successor. All boards begin enabled, so it starts
with the first decision.
"""

import numpy as np

from decmesh.metrics.network.election_latency import decision_tick, ticks_to_ms
from decmesh.metrics.network.failover import leaders
from decmesh.recording.epochs import Epochs
from decmesh.recording.plant_time import time_loss
from decmesh.recording.trajectory import Trajectory, spans
from decmesh.tabular.column_statistics import matching_rows


def overlap_ms(run: Trajectory, epochs: Epochs) -> float | None:
    """Return the longest unbroken overlap of a planar run or a leg; None without an election."""
    if len(epochs.number):
        decided_tick = decision_tick(run, epochs, 0)
    elif time_loss(run) and (rows := matching_rows(run.epoch.max(axis=1), lambda part: part >= 0)):
        # No election can be read, but on any clock one is decided within a period.
        decided_tick = run.start_tick + min(rows[0] + run.scenario.election.period_ticks, run.ticks)
    else:
        return None
    begins_later = run.start_tick >= run.scenario.election.period_ticks  # As a time range can.
    first_tick = run.start_tick if begins_later else decided_tick
    longest, began, ended = 0, 0, -1
    for part in run.rows(slice(first_tick - run.start_tick, run.ticks)).blocks():
        for first, end in spans(leaders(part) > 1):
            began = began if part.start_tick + first == ended else part.start_tick + first
            ended = part.start_tick + end
            longest = max(longest, ended - began)
    return float(ticks_to_ms(run.scenario, np.array([longest]))[0])

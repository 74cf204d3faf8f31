"""Runs of `chain` in fail-operational mode, and measures of their calm."""

from math import inf

import numpy as np

from decmesh.recording.trajectory import simulated
from tests.module_agent.firmware.failsafe.runs import event, scenario

CALM_DEG = 2.0


def chain(modules, events, duration_s, *settings):
    return scenario(events, duration_s, f"body.modules={modules}", *settings, source="chain")


def pushed(modules, fault, segment, force_n, *settings):
    """Simulate 12 s with a lasting fault, and a push of 0.1 s at 5 s."""
    push = event("push", 5, 0.1, segment=f"s{segment}", force_n=force_n)
    return simulated(chain(modules, [fault, push], 12, *settings))


def swing_deg(modules, fault, *settings):
    """Return how far a segment moves back and forth 5 to 7 s after a small push; inf: a fall."""
    run = pushed(modules, fault, modules // 2, 20, *settings)
    if run.ending != "complete":
        return inf
    angles = np.degrees(run.orientations_rad[-2000:, :modules])
    rise = (angles - np.minimum.accumulate(angles)).max(axis=0)
    drop = (np.maximum.accumulate(angles) - angles).max(axis=0)
    return np.minimum(rise, drop).max()


def roughness_nm(modules, loss):
    """Return the mean change of a torque per tick, over 5 s with this loss on every link."""
    run = simulated(chain(modules, [], 5, f"link.loss={loss}"))
    return np.abs(np.diff(run.torques_nm[:, :modules], axis=0)).mean()

"""Stability with elections: whether small deviations decay while the boards take turns.

The linearised switched loop is simulated from seeded postures. It is scale-invariant, so each
trajectory has one growth rate for all small amplitudes. The simulated time doubles until the second
half of the simulation decides:

- stable: every trajectory shrinks in that half, and has shrunk a thousandfold overall;
- not stable: a trajectory grows a thousandfold in that half, or stays constant;
- undecided: neither has happened when the work limit is reached.

This is evidence from samples, not a proof. No custom code is executed.
"""

from itertools import islice
from math import ceil, inf, log
from typing import NamedTuple

import numpy as np

from decmesh.prediction.loop.closed_loop import ClosedLoop, if_computable, unsupported
from decmesh.prediction.loop.switched_loop import SwitchedLoop
from decmesh.prediction.network.election_network import BOARDS_MAX, deliveries
from decmesh.tabular.columns import Floats
from protocol.robot.gains import with_upright_gains
from protocol.robot.link_conditions import loss_rate
from protocol.robot.scenario import Scenario

STATES_MAX = 1200
STARTS = 48
LARGE_STATES, LARGE_STARTS = 300, 16
"""A model with more states is simulated from fewer postures."""
FIRST_S = 60.0
FIRST_EPOCHS = 200
"""The first decision is made after `FIRST_S` or this many epochs, whichever is longer."""
EPOCHS_MAX = 16_000
FLOPS_MAX = 6e10
DECISIVE_LOG_CHANGE = log(1000.0)
DIVERGED_LOG_SIZE = log(1e30)
SHRINK_LOG_MIN = log(4.0)
CONSTANT_LOG_CHANGE = 1e-3
"""A smaller logarithmic change over half of the simulation counts as none."""
LOSS_MAX = 0.5
"""With more loss, boards often act on old samples, which the model omits."""


class SwitchedStability(NamedTuple):
    """The verdict on a scenario with its elections, and its basis."""

    stable: bool | None
    """Whether small deviations decay; None if undecided or not analysed."""
    basis: str
    """The method behind the verdict, or the reason why there is none."""
    growth_per_s: float | None = None
    """Growth rate of the worst trajectory: negative if it decays, 0.0 if it persists."""
    joint: str | None = None
    """If not stable with elections: the joint with the largest deviation in the end."""


def switched_stability(
    scenario: Scenario, *, states_max: int = STATES_MAX, flops_max: float = FLOPS_MAX
) -> SwitchedStability:
    """Decide whether a scenario is stable with its elections. Deterministic, with bounded work.

    If elections are disabled, the result is that of the linear loop. The scenario's initial
    posture, events and duration have no effect.
    """
    reason = not_modelled(scenario)
    if reason is not None:
        return SwitchedStability(None, reason)
    loop = ClosedLoop(with_upright_gains(scenario))
    with if_computable():
        if not scenario.election.enabled:
            dominant = loop.worst(loop.tuning)
            basis = "elections are disabled; eigenvalues of the linear loop"
            return SwitchedStability(dominant.stable, basis, dominant.growth_per_s)
        return _simulated(SwitchedLoop(loop), states_max, flops_max)
    return SwitchedStability(None, "the model is numerically ill-conditioned")


def not_modelled(scenario: Scenario) -> str | None:
    """Return the reason why the switched model does not describe a scenario, or None."""
    reason = unsupported(scenario)
    if reason is not None or not scenario.election.enabled:
        return reason
    if not (protocol := scenario.election.active_protocol).is_modelled:
        return f"the election uses {protocol.description}"
    if len(scenario.boards) > BOARDS_MAX:
        return f"the body has {len(scenario.boards)} joints; the limit is {BOARDS_MAX}"
    return _stale_samples(scenario)


def _stale_samples(scenario: Scenario) -> str | None:
    """Describe a board whose data from above usually arrives after its lumped delay (S9)."""
    ages = [0.0] * len(scenario.boards)
    for i, board in reversed(list(enumerate(scenario.boards))):
        for child in scenario.structure.children[i]:
            link = scenario.initial_link_parameters(child, i)
            if link.cut or loss_rate(link) > LOSS_MAX:
                return f"most frames from {scenario.joints[child]} to {board.joint} are lost"
            ages[i] = max(ages[i], ages[child] + 1 + link.delay_ticks + link.jitter_ticks / 2)
        if ages[i] > board.lumped_delay_ticks:
            tick_ms = 1e3 * scenario.run.tick_s
            return (
                f"link delay makes the data of {board.joint} {ages[i] * tick_ms:g} ms old, more"
                f" than its lumped delay of {board.lumped_delay_ticks * tick_ms:g} ms, so the"
                " board extrapolates"
            )
    return None


def _simulated(system: SwitchedLoop, states_max: int, flops_max: float) -> SwitchedStability:
    scenario = system.loop.scenario
    if system.size > states_max:
        reason = f"the switched model has {system.size:,} states; the limit is {states_max:,}"
        return SwitchedStability(None, reason)
    epoch_s = system.timing.epoch_ticks * scenario.run.tick_s
    starts = STARTS if system.size <= LARGE_STATES else LARGE_STARTS
    states = system.at_rest(postures_rad(starts, len(scenario.boards)))
    epochs = system.epochs(states, deliveries(scenario, scenario.initial_link_faults))
    next_decision = min(max(ceil(FIRST_S / epoch_s), FIRST_EPOCHS), EPOCHS_MAX)
    sizes = [np.zeros(starts)]
    for growth, _enabled in islice(epochs, EPOCHS_MAX):
        if not np.isfinite(growth).all():
            return SwitchedStability(stable=False, basis="overflow in one epoch", growth_per_s=inf)
        sizes.append(sizes[-1] + growth)
        count = len(sizes) - 1
        last = (
            count == EPOCHS_MAX or system.flops > flops_max or sizes[-1].max() > DIVERGED_LOG_SIZE
        )
        if count == next_decision or last:
            stable, per_epoch = _decision(np.array(sizes))
            if stable is not None or last:
                break
            next_decision *= 2
    basis = f"{starts} simulations of the linearised body over {count * epoch_s:.4g} s"
    deviations = np.abs(system.deviations[sizes[-1].argmax()])
    joint = scenario.joints[int(deviations.argmax())] if stable is False else None
    return SwitchedStability(stable, basis, per_epoch / epoch_s, joint)


def postures_rad(starts: int, joints: int) -> Floats:
    """Return joint deviations with random signs and sizes, so that each joint leads in some."""
    random = np.random.default_rng(0)
    shape = (starts, joints)
    postures: Floats = random.normal(size=shape) * 10.0 ** random.uniform(-1.0, 0.0, shape)
    postures[::2, 1:] -= postures[::2, :-1].copy()  # Bends that leave the other segments upright.
    return postures


def _decision(sizes: Floats) -> tuple[bool | None, float]:
    """Return the verdict and the worst growth per epoch from logarithmic sizes, (epochs, k).

    Peaks over an eighth of the simulation are compared, so an oscillation's phase has no effect.
    """
    if len(sizes) < FIRST_EPOCHS:
        largest = float(sizes[-1].max())
        return (False if largest > DIVERGED_LOG_SIZE else None), largest / (len(sizes) - 1)
    half, window = len(sizes) // 2, len(sizes) // 8
    peaks = sizes[-window:].max(axis=0)
    change = float((peaks - sizes[-half - window : -half].max(axis=0)).max())
    if change < -SHRINK_LOG_MIN and peaks.max() < -DECISIVE_LOG_CHANGE:
        return True, change / half
    if abs(change) < CONSTANT_LOG_CHANGE:
        return False, 0.0
    return (False if change > DECISIVE_LOG_CHANGE else None), change / half

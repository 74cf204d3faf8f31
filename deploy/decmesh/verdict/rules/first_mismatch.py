"""The tick in which a control law departs from its baseline, and the text of a violated limit.

A board with a baseline runs both laws on the same inputs, and `mismatch_nm` measures the difference
of their torques. The text changes no verdict. It describes the first violation of a limit on that
measure, because later ones usually follow from it.

A difference can grow slowly, so the text also gives its onset: the tick since which it has stayed
above `ONSET_SHARE` of the limit. Example: under `hip.mismatch_nm <= 0.5`, a difference that rises
past 0.05 N m at 1.2 s and past 0.5 N m at 1.5 s has its onset at 1.2 s.

If both laws record signals of the same name, the text names the signal that began to differ first.
If several began in the same tick, it names the one that the law records first. A signal that agreed
again more than `LASTING_TICKS` before the onset is not named for that earlier difference.
"""

from collections.abc import Iterator
from contextlib import suppress
from math import floor, log10
from typing import NamedTuple

import numpy as np

from decmesh.metrics.injected.faults import Fault
from decmesh.metrics.measures.joints import TORQUE_DECIMALS, joint_samples
from decmesh.metrics.measures.mismatch import (
    BRIEF_SHARE,
    LASTING_TICKS,
    LOAD_SHARE,
    MISMATCH,
    is_compared,
    mismatch_nm,
)
from decmesh.metrics.posture.carried_load import carried_load
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.signal_columns import Signal
from decmesh.recording.trajectory import Trajectory
from decmesh.scenario.joint_terms import is_joint_measure, parse_joint_measure
from decmesh.scenario.requirements import Requirement, parse_requirement
from decmesh.tabular.columns import BLOCK_ROWS, Flags
from module_agent.custom.compared_servo import BASELINE_SIGNAL, LAW_SIGNAL, PREFIX
from plant_server.session.record import NATURAL_ENDINGS
from protocol.robot.states import DRIVING, State

ONSET_SHARE, RECENT_S = 0.1, 0.05
SIGNAL_SHARE = 1e-3
"""A signal that is no torque differs by more than this share of its largest recent magnitude."""
WHERE = "at the top of your scenario, and generate any tests again"
ALREADY = "already differ when the time range begins"
HEADROOM = 2.0
"""An accepted limit holds in all tests of a joint, so it leaves room for their other stimuli."""
ACCEPTED_SHARE = 0.1
"""A limit above this share of the joint's m g h would hide most mistakes, so it is not offered."""


class FirstMismatch(NamedTuple):
    """The first violation of a limit, in rows of the trajectory."""

    board: int
    onset: int
    """The row in which the laws part."""
    row: int
    """The first row beyond the limit."""


def limited_joint(limit: Requirement) -> str | None:
    """Return the joint if a requirement is an upper limit on its mismatch."""
    if limit.sides or not (limit.is_upper_limit and is_joint_measure(limit.measure)):
        return None
    measure = parse_joint_measure(limit.measure)
    return measure.joint if measure.quantity == MISMATCH else None


def first_mismatch(run: Trajectory, limit: Requirement) -> FirstMismatch | None:
    """Return the first violation of a limit that has a `limited_joint`."""
    measure = parse_joint_measure(limit.measure)
    board = run.joints.index(measure.joint)
    for sizes_nm, ticks in joint_samples(run, measure):
        is_within = np.less if limit.operator == "<" else np.less_equal
        if len(beyond := ticks[~is_within(sizes_nm.round(TORQUE_DECIMALS), limit.limit)]):
            rows = _rows_until(int(beyond[0]) - run.start_tick)
            differs = mismatch_nm(run, board, rows)[0] > _noise_nm(limit)
            return FirstMismatch(board, rows.start + _start(differs), rows.stop - 1)
    return None


def mismatch_tick(run: Trajectory, board: int) -> int | None:
    """Return the tick that the report and the playback mark as a board's first mismatch.

    It is the earliest onset of a violation of the scenario's limits on that joint. Without such a
    limit, the default of `LOAD_SHARE` times the joint's m g h applies.
    """
    if not is_compared(run, board):
        return None
    joint, limits = run.joints[board], []
    for text in run.scenario.requirements:
        with suppress(ValueError):  # A recording can come from a later release.
            if limited_joint(limit := parse_requirement(text)) == joint:
                limits.append(limit)
    default_nm = LOAD_SHARE * carried_load(run.scenario, board).mgh_nm
    limits = limits or [Requirement(f"{joint}.{MISMATCH}", "<=", default_nm)]
    found = (first_mismatch(run, limit) for limit in limits)
    return min((run.start_tick + first.onset for first in found if first), default=None)


def mismatch_remark(metrics: RunMetrics, limit: Requirement, value_nm: float | None) -> str:
    """Continue the message of a violated requirement; empty unless it limits a mismatch."""
    run = metrics.trajectory
    if not (value_nm and limited_joint(limit) and (first := first_mismatch(run, limit))):
        return ""
    joint, mgh_nm = run.joints[first.board], carried_load(run.scenario, first.board).mgh_nm
    share = f"{float(f'{100 * value_nm / mgh_nm:.2g}'):g} %" if mgh_nm else None
    accepted = limit._replace(operator="<=", limit=accepted_nm(value_nm))
    clauses = (
        f", which is {share} of {joint}'s load (m g h = {mgh_nm:.4g} N m)" if share else "",
        *_torque_clauses(metrics, first),
        _signal_clause(run, first, _noise_nm(limit)),
    )
    is_acceptable = accepted.limit <= ACCEPTED_SHARE * mgh_nm
    return "; ".join(clauses) + (_offer(run, accepted) if is_acceptable else "")


def _offer(run: Trajectory, accepted: Requirement) -> str:
    """Offer a limit only for a whole run, because the rest of the run could violate it."""
    if run.is_excerpt:
        return "; the whole run can differ more, so take a new limit from its result"
    if run.ending not in NATURAL_ENDINGS:
        return ""
    return f'; to accept this difference, set require = ["{accepted}"] {WHERE}'


def accepted_nm(value_nm: float) -> float:
    """Return a round limit that accepts a positive mismatch with `HEADROOM`.

    It is 1, 2 or 5 times a power of ten. A mismatch of 0.3 N m needs at least 0.6, and so gets 1.
    """
    least_nm = min(HEADROOM * value_nm, 1e307)
    limits = (float(f"{digit}e{floor(log10(least_nm))}") for digit in (1, 2, 5, 10))
    return next(limit for limit in limits if limit >= least_nm)


def _noise_nm(limit: Requirement) -> float:
    return max(ONSET_SHARE * limit.limit, 0.5 * 10.0**-TORQUE_DECIMALS)


def _rows_until(row: int) -> slice:
    """Look back by one block, which bounds the memory for a long run."""
    return slice(max(row + 1 - BLOCK_ROWS, 0), row + 1)


def _start(differs: Flags) -> int:
    """Return the index at which the last unbroken stretch of true values begins.

    The last value counts as true, because it is the row that is to be explained.
    """
    equal = np.flatnonzero(~differs[:-1])
    return int(equal[-1]) + 1 if len(equal) else 0


def _torque_clauses(metrics: RunMetrics, first: FirstMismatch) -> Iterator[str]:
    run, (board, onset, row) = metrics.trajectory, first
    law, baseline = (run.signals[f"{run.joints[board]}.{n}"] for n in (LAW_SIGNAL, BASELINE_SIGNAL))
    situation = ", ".join(filter(None, (_change(run, board, onset), _event(metrics, onset))))
    parting = run.scoped(f"the laws part at {_time(run, onset)}, {situation}")
    yield f"the laws {ALREADY}" if run.may_be_earlier(run.start_tick + onset) else parting
    later = f"at {_time(run, row)}, " if row > onset else ""
    own, other = _distinct(law.values[row], baseline.values[row])
    yield f"{later}yours gives {own} N m and the baseline {other} N m"
    (counted_nm,), _ = mismatch_nm(run, board, slice(row, row + 1))
    if counted_nm < 2 * BRIEF_SHARE * abs(law.values[row] - baseline.values[row]):
        share = f"{100 * BRIEF_SHARE:g} %"
        yield f"the value counts {share} of a difference under {LASTING_TICKS} ticks"


def _signal_clause(run: Trajectory, first: FirstMismatch, noise_nm: float) -> str:
    joint, rows = run.joints[first.board], _rows_until(first.row)
    pairs = {
        name: (own, other)
        for name, own in run.signals.items()
        if name.startswith(f"{joint}.")
        and (other := run.signals.get(f"{joint}.{PREFIX}{name.removeprefix(f'{joint}.')}"))
    }
    if not pairs:
        return "record each term in both laws to see which one differs"
    starts, since = {}, max(first.onset - LASTING_TICKS - rows.start, 0)
    for name, (own, other) in pairs.items():
        differs = _differs(own.rows(rows), other.rows(rows), name.endswith("_nm"), noise_nm)
        if len(recent := np.flatnonzero(differs[since:])):
            starts[name] = rows.start + _start(differs[: since + recent[0] + 1])
    if not starts:
        return "the signals that both laws record still agree"
    name = min(starts, key=starts.__getitem__)
    if run.may_be_earlier(run.start_tick + starts[name]):
        return f"{name} already differs at {_time(run, starts[name])}"
    value, expected = _distinct(*(each.values[starts[name]] for each in pairs[name]))
    when = _time(run, starts[name])
    return run.scoped(
        f"the first signal to differ is {name}, with {value} instead of {expected} at {when}"
    )


def _differs(own: Signal, other: Signal, is_torque: bool, noise_nm: float) -> Flags:
    both = np.abs([own.values, other.values])
    noise = noise_nm if is_torque else SIGNAL_SHARE * both[np.isfinite(both)].max(initial=0.0)
    is_close = np.isclose(own.values, other.values, rtol=0.0, atol=noise, equal_nan=True)
    return own.is_set & other.is_set & ~is_close


def _distinct(one: float, other: float) -> tuple[str, str]:
    """Format two numbers with five digits, or as many as tell them apart."""
    texts = [(f"{one + 0.0:.{digits}g}", f"{other + 0.0:.{digits}g}") for digits in range(5, 18)]
    return next((pair for pair in texts if pair[0] != pair[1]), texts[0])


def _change(run: Trajectory, board: int, row: int) -> str:
    """Describe the state of a board in a row, and any change of it in the last `RECENT_S`."""
    first = max(row - round(RECENT_S / run.tick_s), 0)
    states, enabled = run.state[first : row + 1, board], run.enabled[first : row + 1, board]
    state = State(states[-1]).name.lower() if states[-1] else "absent"
    role = "enabled" if enabled[-1] else "disabled"
    text = f"while {run.joints[board]} is {state} and {role}"
    has_started = first == run.start_tick == 0 or 0 in states
    if has_started or not np.isin(states, DRIVING).all():
        return f"{text}, soon after a {'start' if has_started else 'pause'}"
    return text + " just now" * bool(enabled[0] != enabled[-1])


def _event(metrics: RunMetrics, row: int) -> str:
    """Name the latest start or end of a fault before a row. Those of the first ticks are setup."""
    run, tick = metrics.trajectory, metrics.trajectory.start_tick + row
    earlier = (f for f in metrics.fault_log.intervals if len(run.joints) < f.first_tick <= tick)

    def latest_tick(fault: Fault) -> int:
        return fault.end_tick if fault.end_tick <= tick else fault.first_tick

    if (fault := max(earlier, key=latest_tick, default=None)) is None:
        return ""
    has_ended = fault.first_tick < fault.end_tick <= tick
    delay_s = (tick - latest_tick(fault)) * run.tick_s
    when = f"{delay_s:.4g} s after" if delay_s else "at"
    return f"{when} {'the end of ' * has_ended}{fault.name}"


def _time(run: Trajectory, row: int) -> str:
    return f"{(run.start_tick + row) * run.tick_s:.9g} s"

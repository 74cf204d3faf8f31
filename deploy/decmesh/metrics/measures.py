"""Scalar measures of a run, by name: the columns of a study.

Each entry below is the whole definition of a measure; the manual's table is generated from them.
The indices of each controlled variable are measures too, such as `TS_overshoot_deg`.

With two legs, a measure of the elections, the board states or a controlled variable is that of the
worse leg, and undefined if it is in either. The prefix `left_` or `right_` selects one leg.
"""

from collections.abc import Callable, Iterable, Sequence
from functools import lru_cache
from math import isfinite
from typing import NamedTuple

import numpy as np

from decmesh.metrics.injected.fault_free import without_faults
from decmesh.metrics.network.bus import BusSummary
from decmesh.metrics.network.consensus_summary import LatencySummary
from decmesh.metrics.network.failover import first_open_loss
from decmesh.metrics.network.latency import Distribution
from decmesh.metrics.network.plugs import PlugTiming
from decmesh.metrics.posture.holders import holder_error_deg
from decmesh.metrics.posture.indices import (
    NEVER,
    Elections,
    Indices,
    samples,
    split_side,
    variables_of,
)
from decmesh.metrics.posture.stance import sideways_cm, trunk_tilt_rad
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.mcu_load import McuLoad
from decmesh.recording.trajectory import simulated
from decmesh.tabular.columns import Floats
from protocol.robot.biped import SIDES
from protocol.robot.scenario import Scenario, canonical, decode
from protocol.robot.states import State

STANDING_FROM_S = 2.0
"""The time by which the paper's body has risen. Later samples count as standing."""
RANKS = ("p50", "p99", "max")
FAILOVER = "failover_ms"
COVERED_BY = {
    side + pattern.format(rank): side + count
    for side in ("", "left_", "right_")
    for pattern, count in (
        ("rounds_{}", "latency_elections"),
        ("latency_{}_ms", "latency_elections"),
        ("decision_{}_ms", "decision_elections"),
    )
    for rank in RANKS
}
"""For each measure that skips elections, the measure that counts those it covers."""

Formula = Callable[[RunMetrics], float | None]


class Measure(NamedTuple):
    """The definition of a measure."""

    meaning: str
    """The description in the manual."""
    formula: Formula
    """Returns None where the measure is undefined."""


def measure_names(scenario: Scenario) -> list[str]:
    """Return the names of all measures of a scenario's runs."""
    return [
        *OUTCOME_MEASURES,
        *RUN_MEASURES,
        *LATENCY_MEASURES,
        *hardware_measure_names(scenario),
        *(REALTIME_MEASURES if scenario.realtime else ()),
        *FURTHER_MEASURES,
        *part_measure_names(scenario),
    ]


def wall_measure_names(scenario: Scenario) -> list[str]:
    """Return the names of the further measures of a run whose boards are processes."""
    prefixes = ["", *(f"{side}_" for side in SIDES if scenario.has_two_legs)]
    return [prefix + name for prefix in prefixes for name in WALL_MEASURES]


def part_measure_names(scenario: Scenario) -> list[str]:
    """Return the names of the measures of a scenario's controlled variables and of each leg."""
    upright_rad = np.zeros((1, len(scenario.boards)))
    variables = [variable.name for variable in variables_of(scenario, upright_rad)]
    if not scenario.has_two_legs:
        return [*variable_measure_names(variables)]
    sided = variables[len(scenario.holders) :]
    planar = [split_side(name)[1] for name in sided]
    in_both = [name for name in planar if planar.count(name) == len(SIDES)]
    of_legs = (f"{side}_{name}" for side in SIDES for name in PER_LEG if name not in WALL_MEASURES)
    return [*variable_measure_names([*in_both, *sided]), *of_legs]


def hardware_measure_names(scenario: Scenario) -> list[str]:
    """Return the names of the measures of a scenario's emulated boards, bus and two legs."""
    return [
        *(MCU_MEASURES if scenario.emulated else ()),
        *(BUS_MEASURES if scenario.bus else ()),
        *(STANCE_MEASURES if scenario.has_two_legs else ()),
    ]


def variable_measure_names(variables: Iterable[str]) -> dict[str, tuple[str, str]]:
    """Return the variable and the index of each measure of some controlled variables."""
    return {f"{name}_{index}": (name, index) for name in variables for index in Indices._fields}


def measure(run: RunMetrics, name: str) -> float | None:
    """Compute a measure; None if it is undefined or not finite. Raises KeyError if unknown."""
    legs, planar = legs_of(run, name)
    if legs:
        return worse_value(planar, [measure(leg, planar) for leg in legs])
    if name in MEASURES:
        value = MEASURES[name].formula(run)
    else:
        variable, index = variable_measure_names(run.indices)[name]
        value = getattr(run.indices[variable], index)
    return value if value is not None and isfinite(value) else None


def legs_of(run: RunMetrics, name: str) -> tuple[list[RunMetrics], str]:
    """Return the legs from which a measure comes, if any, and its name in them."""
    if not run.legs or (name in MEASURES and name not in WORSE_LEG):
        return [], name
    side, planar = split_side(name)
    if planar in MEASURES and planar not in PER_LEG:
        raise KeyError(name)
    return list(run.legs.values()) if side is None else [run.legs[side]], planar


def worse_value(name: str, values: Sequence[float | None]) -> float | None:
    """Combine the values of a measure in the legs; None if one is undefined."""
    defined = [value for value in values if value is not None]
    return WORSE_LEG.get(name, max)(defined) if len(defined) == len(values) else None


def lower_bounds(run: RunMetrics) -> list[str] | None:
    """Return the measures that are only lower bounds in this run; None without elections."""
    if run.legs and run.trajectory.scenario.election.enabled:
        found = [(side, name) for side, leg in run.legs.items() for name in lower_bounds(leg) or ()]
        return [*dict.fromkeys(name for _, name in found), *map("_".join, found)]
    if run.leader_summary is None:
        return None
    bounds = run.leader_summary.time_to_leader_lower_bound or {}
    names = [f"leader_{rank}_ms" for rank, is_bound in bounds.items() if is_bound]
    return names if first_open_loss(run.failovers) is None else [*names, FAILOVER]


def _overshoot_deg(run: RunMetrics) -> float | None:
    overshoots_deg = (indices.overshoot_deg for indices in run.indices.values())
    return max((value for value in overshoots_deg if value is not None), default=None)


def _longest(times_s: Iterable[float | None]) -> float | None:
    """Return the longest time; None if there is none, or if one of the events never occurred."""
    all_s = list(times_s)
    reached_s = [time_s for time_s in all_s if time_s is not None]
    return max(reached_s, default=None) if len(reached_s) == len(all_s) else None


def _rms_of_largest_deg(angles_rad: Floats) -> float:
    """Return the RMS over the samples of the largest magnitude among the angles, (S, N)."""
    return float(np.degrees(np.sqrt(np.mean(np.abs(angles_rad).max(axis=1) ** 2))))


def _leans_rad(run: RunMetrics) -> Floats:
    """Return the segment angles from the vertical. A rigid trunk can also lean sideways."""
    if run.trajectory.stance is None:
        return run.samples.orientations_rad
    in_legs = run.samples.orientations_rad[:, : run.trajectory.scenario.holders.start]
    return np.column_stack([in_legs, trunk_tilt_rad(run.trajectory, run.samples.states)])


def _standing_deg(run: RunMetrics) -> float | None:
    standing = run.samples.times_s >= STANDING_FROM_S
    return _rms_of_largest_deg(_leans_rad(run)[standing]) if standing.any() else None


def _astray_deg(run: RunMetrics) -> float:
    """Compare a run with its fault-free counterpart, for as long as both last."""
    scenario = run.trajectory.scenario
    # A scenario does not identify the modules and data that its custom code reads.
    simulate = _orientations_rad.__wrapped__ if scenario.rig.sources else _orientations_rad
    baseline_rad = simulate(canonical(without_faults(scenario)))
    actual_rad = run.samples.orientations_rad
    common = min(len(baseline_rad), len(actual_rad))
    return _rms_of_largest_deg(actual_rad[:common] - baseline_rad[:common])


@lru_cache(maxsize=64)
def _orientations_rad(written: bytes) -> Floats:
    return samples(simulated(decode(written))).orientations_rad


def _state_fraction(state: State) -> Formula:
    def fraction(run: RunMetrics) -> float | None:
        states = run.trajectory.state
        return float(np.mean(states == state.value)) if states.size else None

    return fraction


def _election_fraction(count: Callable[[Elections], int]) -> Formula:
    def formula(run: RunMetrics) -> float | None:
        elections = run.elections
        return count(elections) / elections.epochs if elections and elections.epochs else None

    return formula


def _leader_ms(rank: str) -> Formula:
    def formula(run: RunMetrics) -> float | None:
        percentiles = run.leader_summary.time_to_leader_ms if run.leader_summary else None
        return percentiles[rank] if percentiles else None

    return formula


def _rounds(value: Callable[[Distribution], float]) -> Formula:
    return lambda run: int(value(run.rounds_to_agreement)) if run.rounds_to_agreement else None


def _completed_latency(run: RunMetrics) -> LatencySummary | None:
    """Return the latency statistics; None if no election was completed."""
    return run.latency_summary if run.elections and run.elections.epochs else None


def _latency_ms(key: str, rank: str) -> Formula:
    def formula(run: RunMetrics) -> float | None:
        latency = _completed_latency(run)
        percentiles = latency.percentiles(key) if latency else None
        return percentiles[rank] if percentiles else None

    return formula


def _elections_covered(key: str) -> Formula:
    def formula(run: RunMetrics) -> float | None:
        latency = _completed_latency(run)
        return latency.elections_covered[key] if latency else None

    return formula


def _mean(values: Floats) -> float | None:
    return float(values.mean()) if len(values) else None


def electing_plugs(run: RunMetrics) -> list[PlugTiming]:
    """Return the accepted plugs, except those of holders, which take part in no election."""
    holders = {run.trajectory.joints[board] for board in run.trajectory.scenario.holders}
    return [plug for plug in run.plugs if not plug.rejected and plug.joint not in holders]


def _recovery_ms(run: RunMetrics) -> float | None:
    heals_s = [heal.correct_election_s for heal in run.heals]
    plugs_s = [plug.correct_election_s for plug in electing_plugs(run)]
    time_s = _longest(heals_s + plugs_s)
    return None if time_s is None else round(1e3 * time_s, 6)


def _worst_board(value: Callable[[McuLoad], float]) -> Formula:
    return lambda run: max(map(value, run.trajectory.mcu.values()), default=None)


def _of_bus(value: Callable[[BusSummary], float | None]) -> Formula:
    return lambda run: None if run.bus is None else value(run.bus)


OUTCOME_MEASURES = {
    "ended_s": Measure(
        "Simulated time at which the run ended; for a fall, the time of the fall.",
        lambda run: run.ended_s,
    ),
    "fell": Measure(
        "1 if the body fell or collapsed, otherwise 0. Its mean is the fall rate.",
        lambda run: int(run.fell),
    ),
}
"""The ending of a run."""

RUN_MEASURES = {
    "overshoot_deg": Measure(
        "Largest excursion of a controlled variable past its reference.", _overshoot_deg
    ),
    "rise_s": Measure(
        "Longest rise time of the controlled variables; None if one never reached its reference.",
        lambda run: _longest(indices.rise_s for indices in run.indices.values()),
    ),
    "settling_band_s": Measure(
        "Time until all variables stay within 2 % of their peak error; None if one did not settle.",
        lambda run: _longest(indices.settling_band_s for indices in run.indices.values()),
    ),
    "energy_j": Measure("Positive mechanical work of all joints.", lambda run: run.energy.positive),
    "energy_absolute_j": Measure(
        "Absolute mechanical work of all joints.", lambda run: run.energy.absolute
    ),
    "energy_net_j": Measure(
        "Net (signed) mechanical work of all joints.", lambda run: run.energy.net
    ),
    "lean_deg": Measure(
        "RMS over the run of the largest segment angle from the vertical.",
        lambda run: _rms_of_largest_deg(_leans_rad(run)),
    ),
    "standing_deg": Measure(
        "As `lean_deg`, but from 2 s onward; None for a shorter run.", _standing_deg
    ),
    "chatter_nm": Measure(
        "Largest amplitude of a sustained torque oscillation; 0 without chatter.",
        lambda run: max((joint.amplitude_nm for joint in run.chatter), default=0.0),
    ),
    "forward_cm": Measure(
        "Maximum distance of the centre of mass forward of the ankle.",
        lambda run: run.com_path.forward_cm,
    ),
    "enclosed_cm2": Measure(
        "Area between the path of the centre of mass and the straight line between its ends.",
        lambda run: run.com_path.enclosed_cm2,
    ),
    "epochs": Measure(
        "Number of elections. This and the next three measures are None if elections are disabled.",
        lambda run: run.elections.epochs if run.elections else None,
    ),
    "agreed": Measure(
        "Fraction of elections that reached agreement.",
        _election_fraction(lambda counts: counts.epochs - counts.rounds_to_agreement[NEVER]),
    ),
    "several_enabled": Measure(
        "Fraction of elections that enabled more than one board.",
        _election_fraction(lambda counts: counts.enabled_2_or_more),
    ),
    "none_enabled": Measure(
        "Fraction of elections that enabled no board.",
        _election_fraction(lambda counts: counts.enabled_0),
    ),
    "holding": Measure(
        "Fraction of board ticks that reused the last sample because frames were missing.",
        _state_fraction(State.HOLDING),
    ),
    "extrapolating": Measure(
        "Fraction of board ticks that extrapolated the last sample.",
        _state_fraction(State.EXTRAPOLATING),
    ),
    "reckoning": Measure(
        "Fraction of board ticks that estimated the orientation from the foot up (dead reckoning).",
        _state_fraction(State.RECKONING),
    ),
    "predicting": Measure(
        "Fraction of board ticks that predicted missing data from above (fail-operational).",
        _state_fraction(State.PREDICTING),
    ),
    "isolated": Measure(
        "Fraction of board ticks that held still, cut off from the ground (fail-operational).",
        _state_fraction(State.ISOLATED),
    ),
    "reconstructing": Measure(
        "Fraction of board ticks that replaced a failed sensor (fail-operational).",
        _state_fraction(State.RECONSTRUCTING),
    ),
}
"""Measures of one run. Indices refer to the worst controlled variable."""


def _stale_ticks(run: RunMetrics) -> float | None:
    if run.realtime is None:
        return None
    return max(board["torque_stale_ticks"] for board in run.realtime["boards"].values())


LATENCY_MEASURES = {
    "leader_p50_ms": Measure(
        "Median time from the start of an epoch to the next correct decision, over all epochs.",
        _leader_ms("p50"),
    ),
    "leader_p99_ms": Measure("99th percentile of the time to leader.", _leader_ms("p99")),
    "leader_max_ms": Measure("Longest time to leader.", _leader_ms("max")),
    "latency_p50_ms": Measure(
        "Median simulated time to agreement, over the elections that reached it.",
        _latency_ms("latency_ms", "p50"),
    ),
    "latency_p99_ms": Measure(
        "99th percentile of the time to agreement.", _latency_ms("latency_ms", "p99")
    ),
    "latency_max_ms": Measure("Longest time to agreement.", _latency_ms("latency_ms", "max")),
    "rounds_p50": Measure(
        "Median number of rounds to agreement, over the elections that reached it.",
        _rounds(lambda rounds: rounds.p50),
    ),
    "rounds_p99": Measure(
        "99th percentile of the rounds to agreement.", _rounds(lambda rounds: rounds.p99)
    ),
    "rounds_max": Measure("Most rounds to agreement.", _rounds(lambda rounds: rounds.maximum)),
    "latency_elections": Measure(
        "Number of elections that the six measures above cover.", _elections_covered("latency_ms")
    ),
    "decision_p50_ms": Measure(
        "Median simulated time until the last board of an election had decided.",
        _latency_ms("decision_ms", "p50"),
    ),
    "decision_p99_ms": Measure(
        "99th percentile of the time to decision.", _latency_ms("decision_ms", "p99")
    ),
    "decision_max_ms": Measure("Longest time to decision.", _latency_ms("decision_ms", "max")),
    "decision_elections": Measure(
        "Number of elections that the three measures above cover.",
        _elections_covered("decision_ms"),
    ),
    "messages_per_election": Measure(
        "Mean number of link frames that carried a vote; in a wireless election, broadcasts.",
        lambda run: _mean(run.latency.messages) if run.latency else None,
    ),
    "bytes_per_election": Measure(
        "Mean total size of those frames; None in a wireless election.",
        lambda run: _mean(run.latency.bytes) if run.latency else None,
    ),
    "recovery_ms": Measure(
        "Longest time from a heal or plug to the next correct election; None if one had none.",
        _recovery_ms,
    ),
    FAILOVER: Measure(
        "Longest time from the loss of the enabled board until exactly one running board is"
        " enabled; 0 without such a loss.",
        lambda run: summary.failover_ms if (summary := run.failover_summary) else None,
    ),
}
"""Consensus rounds, latency in simulated time, and traffic. All are None without elections."""

WALL_MEASURES = {
    "wall_latency_p50_ms": Measure(
        "Median wall-clock time to agreement, over the elections that reached it. Needs boards"
        " that run as processes, as do the next two.",
        _latency_ms("wall_latency_ms", "p50"),
    ),
    "wall_latency_p99_ms": Measure(
        "99th percentile of the wall-clock time to agreement.",
        _latency_ms("wall_latency_ms", "p99"),
    ),
    "wall_latency_max_ms": Measure(
        "Longest wall-clock time to agreement.", _latency_ms("wall_latency_ms", "max")
    ),
}
"""Consensus latency on the wall clock, which depends on the machine."""

MCU_MEASURES = {
    "cpu_load_p50": Measure(
        "Median CPU load of a tick; 1 is the whole tick. Needs `[board.mcu]`, as do the next"
        " three.",
        _worst_board(lambda load: load.load_p50),
    ),
    "cpu_load_p99": Measure(
        "99th percentile of the CPU load.", _worst_board(lambda load: load.load_p99)
    ),
    "cpu_load_max": Measure("Largest CPU load.", _worst_board(lambda load: load.load_max)),
    "overruns": Measure(
        "Fraction of ticks over budget.", _worst_board(lambda load: load.overruns / load.ticks)
    ),
}
"""Measures of a run with emulated boards. Each is that of the worst board."""

REALTIME_MEASURES = {
    "missed_share": Measure(
        "Fraction of all deadlines that were missed. Needs realtime mode, as do the next two.",
        lambda run: run.realtime["missed_share"] if run.realtime else None,
    ),
    "slipped_s": Measure(
        "Wall time that the plant skipped because it lagged too far.",
        lambda run: run.realtime["slipped_s"] if run.realtime else None,
    ),
    "stale_ticks": Measure(
        "Ticks in which a board's torque had expired, on the worst board.", _stale_ticks
    ),
}
"""Measures of a realtime run's timing."""

BUS_MEASURES = {
    "bus_load": Measure(
        "Share of the time in which the bus was busy. Needs `[bus]`, as do the next three.",
        _of_bus(lambda bus: bus.load),
    ),
    "bus_delay_max_ms": Measure(
        "Longest time from queuing a frame to its arrival.", _of_bus(lambda bus: bus.delay_max_ms)
    ),
    "bus_late": Measure(
        "Fraction of frames that the bus delivered too late for the next tick.",
        _of_bus(lambda bus: bus.late / max(bus.sent, 1)),
    ),
    "bus_dropped": Measure(
        "Fraction of frames that the bus dropped.",
        _of_bus(lambda bus: bus.dropped / max(bus.sent, 1)),
    ),
}
"""Measures of a run with a bus."""

STANCE_MEASURES = {
    "foot_tilt_deg": Measure(
        "Largest tilt of a foot in any direction. Needs two legs, as do the next three.",
        lambda run: max((foot.tilt_deg for foot in run.feet.values()), default=None),
    ),
    "foot_shift_cm": Measure(
        "Largest displacement of a sole by sliding, turning or lifting.",
        lambda run: max((foot.shift_cm for foot in run.feet.values()), default=None),
    ),
    "sideways_cm": Measure(
        "Maximum sideways distance of the centre of mass from the middle of the feet.",
        lambda run: sideways_cm(run.trajectory) if run.feet else None,
    ),
    "holder_error_deg": Measure(
        "Largest distance of a roll or yaw joint from its reference; 0 if they are rigid.",
        lambda run: holder_error_deg(run.sampled_joints) if run.feet else None,
    ),
}
"""Measures of a robot with two legs."""

FURTHER_MEASURES = {
    "astray_deg": Measure(
        "RMS of the largest segment angle difference from the same run without faults.", _astray_deg
    ),
}
"""Measures that need a second run and are computed only on request."""


MEASURES = (
    OUTCOME_MEASURES
    | RUN_MEASURES
    | LATENCY_MEASURES
    | WALL_MEASURES
    | MCU_MEASURES
    | BUS_MEASURES
    | REALTIME_MEASURES
    | STANCE_MEASURES
    | FURTHER_MEASURES
)
WORSE_LEG: dict[str, Callable[[Iterable[float]], float]] = {
    **dict.fromkeys(("several_enabled", "none_enabled", "holding", "extrapolating"), max),
    **dict.fromkeys(("reckoning", "predicting", "isolated", "reconstructing"), max),
    **{name: max for name in LATENCY_MEASURES | WALL_MEASURES if name != "recovery_ms"},
    **dict.fromkeys(("epochs", "agreed", "latency_elections", "decision_elections"), min),
}
"""The measures that each of two legs has, and the function that selects the worse value."""
PER_LEG = (*WORSE_LEG, "recovery_ms")
"""The measures that take a side. Without one, `recovery_ms` covers the repairs of both legs."""

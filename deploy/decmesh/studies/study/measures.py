"""Scalar measures of each run in a study; None where a measure is undefined."""

from collections.abc import Sequence
from functools import lru_cache
from typing import NamedTuple

import numpy as np

from decmesh.launch.twin import run_twin
from decmesh.metrics.bus import bus_summary
from decmesh.metrics.chatter import chatter
from decmesh.metrics.com_path import com_path
from decmesh.metrics.consensus_summary import latency_summary, leader_summary
from decmesh.metrics.election_latency import election_latency
from decmesh.metrics.heals import heal_timings
from decmesh.metrics.indices import (
    NEVER,
    Indices,
    all_indices,
    elections,
    energy,
    samples,
    variables_of,
)
from decmesh.metrics.plugs import plug_timings
from decmesh.metrics.time_to_leader import time_to_leader
from decmesh.recording.epochs import epochs as find_epochs
from decmesh.recording.trajectory import Trajectory, trajectory
from decmesh.studies.study.fault_free import without_faults
from decmesh.tabular.columns import Floats
from plant_server.session.record import FELL
from protocol.robot.scenario import Scenario, canonical, decode
from protocol.robot.states import State

STANDING_FROM_S = 2.0
"""The time by which the paper's body has risen. Later samples count as standing."""
LOWER_BOUNDS = "lower_bounds"
"""The column that lists, separated by spaces, the measures of a run that are only lower bounds."""
COVERED_BY = {
    f"{name}_{rank}_ms": f"{name}_elections"
    for name in ("latency", "decision")
    for rank in ("p50", "p99", "max")
}
"""For each measure that skips elections, the measure that counts those it covers."""


class OutcomeMeasures(NamedTuple):
    """The ending of a run."""

    ended_s: float
    """Simulated time at which the run ended; for a fall, the time of the fall."""
    fell: int
    """1 if the body fell, otherwise 0. Its mean is the fall rate."""


class RunMeasures(NamedTuple):
    """Measures of one run. Indices refer to the worst controlled variable."""

    overshoot_deg: float | None
    """Largest excursion of a controlled variable past its reference."""
    rise_s: float | None
    """Longest rise time of the controlled variables; None if one never reached its reference."""
    settling_band_s: float | None
    """Time until all variables stay within 2 % of their peak error; None if one did not settle."""
    energy_j: float
    """Positive mechanical work of all joints."""
    energy_absolute_j: float
    """Absolute mechanical work of all joints."""
    energy_net_j: float
    """Net (signed) mechanical work of all joints."""
    lean_deg: float
    """RMS over the run of the largest segment angle from the vertical."""
    standing_deg: float | None
    """As `lean_deg`, but from 2 s onward; None for a shorter run."""
    chatter_nm: float
    """Largest amplitude of a sustained torque oscillation; 0 without chatter."""
    forward_cm: float
    """Maximum distance of the centre of mass forward of the ankle."""
    enclosed_cm2: float
    """Area between the path of the centre of mass and the straight line between its ends."""
    epochs: int | None
    """Number of elections. This and the next three measures are None if elections are disabled."""
    agreed: float | None
    """Fraction of elections that reached agreement."""
    several_enabled: float | None
    """Fraction of elections that enabled more than one board."""
    none_enabled: float | None
    """Fraction of elections that enabled no board."""
    holding: float
    """Fraction of board ticks that reused the last sample because frames were missing."""
    extrapolating: float
    """Fraction of board ticks that extrapolated the last sample."""
    reckoning: float
    """Fraction of board ticks that estimated the orientation from the foot up (dead reckoning)."""


class LatencyMeasures(NamedTuple):
    """Consensus latency in simulated time, and traffic. All are None without elections."""

    leader_p50_ms: float | None
    """Median time from the start of an epoch to the next correct decision, over all epochs."""
    leader_p99_ms: float | None
    """99th percentile of the time to leader."""
    leader_max_ms: float | None
    """Longest time to leader."""
    latency_p50_ms: float | None
    """Median simulated time to agreement, over the elections that reached it."""
    latency_p99_ms: float | None
    """99th percentile of the time to agreement."""
    latency_max_ms: float | None
    """Longest time to agreement."""
    latency_elections: int | None
    """Number of elections that the three measures above cover."""
    decision_p50_ms: float | None
    """Median simulated time until the last board of an election had decided."""
    decision_p99_ms: float | None
    """99th percentile of the time to decision."""
    decision_max_ms: float | None
    """Longest time to decision."""
    decision_elections: int | None
    """Number of elections that the three measures above cover."""
    messages_per_election: float | None
    """Mean number of link frames that carried a vote; in a wireless election, broadcasts."""
    bytes_per_election: float | None
    """Mean total size of those frames; None in a wireless election."""
    recovery_ms: float | None
    """Longest time from a heal or plug to the next correct election; None if one had none."""


class McuMeasures(NamedTuple):
    """Measures of a run with emulated boards. Each is that of the worst board."""

    cpu_load_p50: float
    """Median CPU load of a tick; 1 is the whole tick. Needs `[board.mcu]`, as do the next three."""
    cpu_load_p99: float
    """99th percentile of the CPU load."""
    cpu_load_max: float
    """Largest CPU load."""
    overruns: float
    """Fraction of ticks over budget."""


class BusMeasures(NamedTuple):
    """Measures of a run with a bus."""

    bus_load: float
    """Share of the time in which the bus was busy. Needs `[bus]`, as do the next three."""
    bus_delay_max_ms: float | None
    """Longest time from queuing a frame to its arrival."""
    bus_late: float
    """Fraction of frames that the bus delivered too late for the next tick."""
    bus_dropped: float
    """Fraction of frames that the bus dropped."""


class FurtherMeasures(NamedTuple):
    """Measures that need a second run and are computed only on request."""

    astray_deg: float
    """RMS of the largest segment angle difference from the same run without faults."""


def measure_names(scenario: Scenario) -> list[str]:
    """Return the names of all measures of a scenario's runs."""
    upright_rad = np.zeros((1, len(scenario.boards)))
    variables = [variable.name for variable in variables_of(scenario, upright_rad)]
    per_variable = [f"{name}_{index}" for name in variables for index in Indices._fields]
    emulated = McuMeasures._fields if scenario.emulated else ()
    return [
        *OutcomeMeasures._fields,
        *RunMeasures._fields,
        *LatencyMeasures._fields,
        *emulated,
        *(BusMeasures._fields if scenario.bus else ()),
        *FurtherMeasures._fields,
        *per_variable,
    ]


def outcome_measures(run: Trajectory) -> OutcomeMeasures:
    """Return whether and when a run fell."""
    return OutcomeMeasures(run.ticks * run.tick_s, int(run.ending == FELL))


def measures(run: Trajectory) -> RunMeasures:
    """Measure a run."""
    indices = list(all_indices(run).values())
    work, path, counts = energy(run), com_path(run), elections(run)
    epochs = 0 if counts is None else counts.epochs
    overshoots_deg = [
        variable.overshoot_deg for variable in indices if variable.overshoot_deg is not None
    ]
    return RunMeasures(
        overshoot_deg=max(overshoots_deg, default=None),
        rise_s=_longest_time_s(indices, "rise_s"),
        settling_band_s=_longest_time_s(indices, "settling_band_s"),
        energy_j=work.positive,
        energy_absolute_j=work.absolute,
        energy_net_j=work.net,
        lean_deg=_rms_deg(_farthest_rad(samples(run).orientations_rad)),
        standing_deg=_standing_deg(run),
        chatter_nm=max((oscillation.amplitude_nm for oscillation in chatter(run)), default=0.0),
        forward_cm=path.forward_cm,
        enclosed_cm2=path.enclosed_cm2,
        epochs=None if counts is None else epochs,
        agreed=(epochs - counts.rounds_to_agreement[NEVER]) / epochs if counts and epochs else None,
        several_enabled=counts.enabled_2_or_more / epochs if counts and epochs else None,
        none_enabled=counts.enabled_0 / epochs if counts and epochs else None,
        holding=_state_fraction(run, State.HOLDING),
        extrapolating=_state_fraction(run, State.EXTRAPOLATING),
        reckoning=_state_fraction(run, State.RECKONING),
    )


def latency_measures(run: Trajectory) -> dict[str, float | str | None]:
    """Return the `LatencyMeasures` by name, and `LOWER_BOUNDS`."""
    by_name: dict[str, float | str | None] = dict.fromkeys((*LatencyMeasures._fields, LOWER_BOUNDS))
    epochs = find_epochs(run)
    if epochs is None:
        return by_name
    leader = leader_summary(time_to_leader(run, epochs))
    by_name |= {f"leader_{rank}_ms": ms for rank, ms in (leader.time_to_leader_ms or {}).items()}
    bounds = leader.time_to_leader_lower_bound or {}
    by_name[LOWER_BOUNDS] = " ".join(f"leader_{rank}_ms" for rank in bounds if bounds[rank])
    if not len(epochs.number):
        return by_name
    latency = election_latency(run, epochs)
    times = latency_summary(latency)
    for name, values in (("latency", times.latency_ms), ("decision", times.decision_ms)):
        by_name |= {f"{name}_{rank}_ms": value for rank, value in (values or {}).items()}
        by_name[f"{name}_elections"] = times.elections_covered[f"{name}_ms"]
    by_name["messages_per_election"] = float(latency.messages.mean())
    if times.bytes_per_election is not None:
        by_name["bytes_per_election"] = float(latency.bytes.mean())
    recoveries_s = [
        *(heal.correct_election_s for heal in heal_timings(run, epochs)),
        *(plug.correct_election_s for plug in plug_timings(run, epochs) if not plug.rejected),
    ]
    if recoveries_s and None not in recoveries_s:
        by_name["recovery_ms"] = round(1e3 * max(time_s or 0.0 for time_s in recoveries_s), 6)
    return by_name


def mcu_measures(run: Trajectory) -> dict[str, float | None]:
    """Return the `McuMeasures` by name; nothing if no board is emulated."""
    if not run.mcu:
        return dict.fromkeys(McuMeasures._fields if run.scenario.emulated else ())
    loads = run.mcu.values()
    return McuMeasures(
        cpu_load_p50=max(load.load_p50 for load in loads),
        cpu_load_p99=max(load.load_p99 for load in loads),
        cpu_load_max=max(load.load_max for load in loads),
        overruns=max(load.overruns / load.ticks for load in loads),
    )._asdict()


def bus_measures(run: Trajectory) -> dict[str, float | None]:
    """Return the `BusMeasures` by name; nothing without a bus."""
    if (bus := bus_summary(run)) is None:
        return {}
    sent = max(bus.sent, 1)
    return BusMeasures(bus.load, bus.delay_max_ms, bus.late / sent, bus.dropped / sent)._asdict()


def further_measures(run: Trajectory) -> FurtherMeasures:
    """Compare a run with its fault-free counterpart, for as long as both last."""
    baseline_rad = _orientations_rad(canonical(without_faults(run.scenario)))
    actual_rad = samples(run).orientations_rad
    common = min(len(baseline_rad), len(actual_rad))
    return FurtherMeasures(_rms_deg(_farthest_rad(actual_rad[:common] - baseline_rad[:common])))


def variable_measures(run: Trajectory) -> dict[str, float | None]:
    """Return the indices of each controlled variable, such as `TS_overshoot_deg`."""
    return {
        f"{name}_{index}": value
        for name, indices in all_indices(run).items()
        for index, value in indices._asdict().items()
    }


@lru_cache(maxsize=64)
def _orientations_rad(written: bytes) -> Floats:
    scenario = decode(written)
    return samples(trajectory(scenario, *run_twin(scenario))).orientations_rad


def _longest_time_s(indices: Sequence[Indices], index: str) -> float | None:
    times_s = [getattr(variable, index) for variable in indices]
    return None if None in times_s else max(times_s)


def _standing_deg(run: Trajectory) -> float | None:
    sampled = samples(run)
    standing = sampled.times_s >= STANDING_FROM_S
    return _rms_deg(_farthest_rad(sampled.orientations_rad[standing])) if standing.any() else None


def _farthest_rad(angles_rad: Floats) -> Floats:
    """Return the largest magnitude in each sample of angles, (S, N)."""
    farthest: Floats = np.abs(angles_rad).max(axis=1)
    return farthest


def _rms_deg(values_rad: Floats) -> float:
    return float(np.degrees(np.sqrt(np.mean(values_rad**2))))


def _state_fraction(run: Trajectory, state: State) -> float:
    """Return the fraction of all board ticks that were spent in a state."""
    return float(np.mean(run.state == state))

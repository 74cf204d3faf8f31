"""Scalar measures of each run in a study; None where a measure is undefined."""

from collections.abc import Sequence
from functools import lru_cache
from typing import NamedTuple

import numpy as np
from msgspec import structs

from deploy.columns import Floats
from deploy.launch.twin import run_twin
from deploy.outcome.chatter import chatter
from deploy.outcome.com_path import com_path
from deploy.outcome.indices import (
    NEVER,
    Indices,
    all_indices,
    elections,
    energy,
    samples,
    variables_of,
)
from deploy.recording.trajectory import Trajectory, trajectory
from protocol.robot.scenario import Scenario, canonical, decode
from protocol.robot.states import State

STANDING_FROM_S = 2.0
"""The paper's body has risen by then; what follows is standing."""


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


class FurtherMeasures(NamedTuple):
    """Measures that need a second run and are computed only on request."""

    astray_deg: float
    """RMS of the largest segment angle difference from the same run without `[[link]]` faults."""


def names_for(scenario: Scenario) -> list[str]:
    """Everything that a run of this body can be measured by."""
    upright_rad = np.zeros((1, len(scenario.boards)))
    variables = [one.name for one in variables_of(scenario, upright_rad)]
    of_each = [f"{name}_{index}" for name in variables for index in Indices._fields]
    emulated = McuMeasures._fields if scenario.emulated else ()
    return [*RunMeasures._fields, *emulated, *FurtherMeasures._fields, *of_each]


def measures(run: Trajectory) -> RunMeasures:
    """Measure a run."""
    found = list(all_indices(run).values())
    work, path, held = energy(run), com_path(run), elections(run)
    epochs = 0 if held is None else held.epochs
    overshoots_deg = [one.overshoot_deg for one in found if one.overshoot_deg is not None]
    return RunMeasures(
        overshoot_deg=max(overshoots_deg, default=None),
        rise_s=_last(found, "rise_s"),
        settling_band_s=_last(found, "settling_band_s"),
        energy_j=work.positive,
        energy_absolute_j=work.absolute,
        energy_net_j=work.net,
        lean_deg=_rms_deg(_farthest_rad(samples(run).orientations_rad)),
        standing_deg=_standing_deg(run),
        chatter_nm=max((one.amplitude_nm for one in chatter(run)), default=0.0),
        forward_cm=path.forward_cm,
        enclosed_cm2=path.enclosed_cm2,
        epochs=None if held is None else epochs,
        agreed=(epochs - held.rounds_to_agreement[NEVER]) / epochs if held and epochs else None,
        several_enabled=held.enabled_2_or_more / epochs if held and epochs else None,
        none_enabled=held.enabled_0 / epochs if held and epochs else None,
        holding=_share(run, State.HOLDING),
        extrapolating=_share(run, State.EXTRAPOLATING),
        reckoning=_share(run, State.RECKONING),
    )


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


def further_measures(run: Trajectory) -> FurtherMeasures:
    """Measure a run beside another one."""
    # Without faults nothing is drawn by chance, so any seed will do.
    settings = structs.replace(run.scenario.run, seed=1)
    there = structs.replace(run.scenario, link_faults=(), run=settings)
    there_rad = _orientations_rad(canonical(there))
    here_rad = samples(run).orientations_rad
    both = min(len(there_rad), len(here_rad))
    return FurtherMeasures(_rms_deg(_farthest_rad(here_rad[:both] - there_rad[:both])))


def of_variables(run: Trajectory) -> dict[str, float | None]:
    """The indices of each controlled variable, such as `TS_overshoot_deg`."""
    return {
        f"{name}_{index}": value
        for name, found in all_indices(run).items()
        for index, value in found._asdict().items()
    }


@lru_cache(maxsize=64)
def _orientations_rad(written: bytes) -> Floats:
    scenario = decode(written)
    return samples(trajectory(scenario, *run_twin(scenario))).orientations_rad


def _last(found: Sequence[Indices], index: str) -> float | None:
    times_s = [getattr(one, index) for one in found]
    return None if None in times_s else max(times_s)


def _standing_deg(run: Trajectory) -> float | None:
    found = samples(run)
    standing = found.times_s >= STANDING_FROM_S
    return _rms_deg(_farthest_rad(found.orientations_rad[standing])) if standing.any() else None


def _farthest_rad(angles_rad: Floats) -> Floats:
    """Of each sample, (S, N), the largest."""
    farthest: Floats = np.abs(angles_rad).max(axis=1)
    return farthest


def _rms_deg(values_rad: Floats) -> float:
    return float(np.degrees(np.sqrt(np.mean(values_rad**2))))


def _share(run: Trajectory, state: State) -> float:
    """Share of all boards' ticks in a state."""
    return float(np.mean(run.state == state))

"""The summary of a run as one JSON object: its settings, results and software versions.

`SummaryKeys` lists the keys; `decmesh.metrics.indices` defines the indices. Non-finite numbers and
the times of events that never occurred are null.
"""

import json
from math import isfinite
from pathlib import Path
from typing import Any, Literal, TypedDict

from decmesh.atomic_file import atomic_file
from decmesh.metrics.com_path import com_path
from decmesh.metrics.consensus_summary import consensus_summary
from decmesh.metrics.heals import heal_timings
from decmesh.metrics.indices import all_indices, energy
from decmesh.metrics.paper_match import is_paper_experiment
from decmesh.metrics.plugs import plug_timings
from decmesh.metrics.realtime_summary import RealtimeKeys, realtime_summary
from decmesh.metrics.verdicts import RunEvidence, verdicts
from decmesh.recording.arrays import Recording
from decmesh.recording.epochs import Epochs
from decmesh.recording.epochs import epochs as find_epochs
from decmesh.recording.realtime_times import RealtimeTimes
from decmesh.recording.trajectory import Trajectory
from plant_server.spool.facts import versions

Summary = dict[str, Any]
Mode = Literal["processes", "twin"]


class SummaryKeys(TypedDict):
    """The keys of `summary.json`."""

    scenario: str
    """Name of the scenario."""
    papers: bool
    """True for a complete, unmodified run of the paper's experiment, comparable with Table II."""
    seed: int
    """Random seed."""
    mode: Mode
    """`processes`, or `twin` for an in-process run."""
    controller: Literal["distributed", "original"]
    """`original`: all joints move at once; `distributed`: the boards elect one joint to move."""
    ending: str
    """Termination reason, e.g. `complete`, `fell`, `diverged`, `stopped`; `cut off` if unknown."""
    verdicts: list[dict[str, Any]]
    """All warnings about the run; empty if it is healthy."""
    ticks: int
    """Ticks after the release of the body."""
    simulated_s: float
    """Simulated duration of these ticks."""
    wall_s: float
    """Wall-clock duration of these ticks."""
    ticks_per_s: float | None
    """Ticks per second of wall time."""
    state_sha256: str
    """Hash of the trajectory: angles, rates and applied torques per tick, then the final state."""
    logical_sha256: str | None
    """Hash of the recording without wall times and host details; the same in either `mode`."""
    indices: dict[str, dict[str, Any]]
    """Performance indices of each controlled variable, by name."""
    energy_j: dict[str, Any]
    """Mechanical work of all joints over the run."""
    com_path: dict[str, Any]
    """Shape of the centre-of-mass path, sampled at 100 Hz."""
    consensus: dict[str, Any] | None
    """Election statistics and latency; null if elections are disabled."""
    realtime: RealtimeKeys | None
    """Timing statistics; null in lockstep."""
    mcu: dict[str, dict[str, Any]] | None
    """CPU load and memory use of each emulated board, by joint; null if there is none."""
    bus: dict[str, Any] | None
    """Load, delays and losses of the bus; null without `[bus]`."""
    deaths: list[dict[str, Any]]
    """Boards that exited or timed out without being unplugged: joint, tick, why (`died` or
    `silent`)."""
    faults: list[dict[str, Any]]
    """Boards whose controller or election failed: joint, tick, code, text."""
    plugs: list[dict[str, Any]]
    """Boards and modules plugged in during the run, with their start-up times."""
    heals: list[dict[str, Any]]
    """Links healed during the run, with the time to the next correct election."""
    chatter: list[dict[str, Any]]
    """Joints with a sustained, regular torque oscillation."""
    degraded: list[dict[str, Any]]
    """Boards that commanded a non-finite torque: joint, first tick, number of ticks."""
    foot: dict[str, Any] | None
    """Tipping margin of the foot; null if the body has no foot."""
    sole_needed: dict[str, Any]
    """The smallest sole on which the foot would have stayed flat."""
    versions: dict[str, str | None]
    """Versions of Python, decmesh and the libraries that affect the trajectory."""


def summary(
    trajectory: Trajectory,
    *,
    mode: Mode,
    logical_sha256: str | None = None,
    realtime: RealtimeTimes | None = None,
    epochs: Epochs | None = None,
    recording: Recording | None = None,
) -> Summary:
    """Summarise a run; see `SummaryKeys`. `logical_sha256` is the hash of its recording.

    If `epochs` is not given, the epochs are derived from the trajectory. Wall-clock latency needs
    the `recording`.
    """
    scenario, wall_s = trajectory.scenario, trajectory.wall_s
    epochs = epochs or find_epochs(trajectory)
    evidence, lost = RunEvidence(trajectory, epochs, realtime), trajectory.lost
    values: SummaryKeys = {
        "scenario": scenario.name,
        "papers": is_paper_experiment(trajectory),
        "seed": scenario.run.seed,
        "mode": mode,
        "controller": "distributed" if scenario.election.enabled else "original",
        "ending": trajectory.ending,
        "verdicts": [verdict._asdict() for verdict in verdicts(evidence)],
        "ticks": trajectory.ticks,
        "simulated_s": trajectory.ticks * trajectory.tick_s,
        "wall_s": wall_s,
        "ticks_per_s": trajectory.ticks / wall_s if wall_s > 0.0 else None,
        "state_sha256": trajectory.state_sha256,
        "logical_sha256": logical_sha256,
        "indices": {name: index._asdict() for name, index in all_indices(trajectory).items()},
        "energy_j": energy(trajectory)._asdict(),
        "com_path": com_path(trajectory)._asdict(),
        "consensus": None if epochs is None else consensus_summary(trajectory, epochs, recording),
        "realtime": None if realtime is None else realtime_summary(realtime, trajectory.joints),
        "mcu": {joint: load._asdict() for joint, load in trajectory.mcu.items()} or None,
        "bus": evidence.bus and evidence.bus._asdict(),
        "deaths": [death._asdict() for death in lost.deaths],
        "faults": [fault._asdict() for fault in lost.faults],
        "plugs": [plug._asdict() for plug in plug_timings(trajectory, epochs)],
        "heals": [heal._asdict() for heal in heal_timings(trajectory, epochs)],
        "chatter": [joint._asdict() for joint in evidence.chatter],
        "degraded": evidence.degraded,
        "foot": evidence.foot and evidence.foot._asdict(),
        "sole_needed": evidence.sole_needed._asdict(),
        "versions": versions(),
    }
    finite: Summary = _finite(values)
    return finite


def write_summary(path: Path, values: Summary) -> None:
    """Write a summary as JSON, atomically. Raises OSError."""
    text = json.dumps(values, indent=2, allow_nan=False, ensure_ascii=False) + "\n"
    with atomic_file(path) as file:
        file.write(text.encode())


def _finite(value: Any) -> Any:
    """Replace non-finite floats, which JSON cannot represent, with None."""
    if isinstance(value, dict):
        return {key: _finite(inner) for key, inner in value.items()}
    return None if isinstance(value, float) and not isfinite(value) else value

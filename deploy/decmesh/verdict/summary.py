"""The summary of a run as one JSON object: its settings, results and software versions.

`SummaryKeys` lists the keys; `posture.indices` defines the indices. Non-finite numbers and
the times of events that never occurred are null.
"""

import json
from collections.abc import Iterable, Mapping, Sequence
from math import isfinite
from pathlib import Path
from typing import Any, Literal, NamedTuple, NotRequired, TypedDict

from decmesh.metrics.failsafe import failsafe_keys
from decmesh.metrics.network.realtime_summary import RealtimeKeys
from decmesh.metrics.network.redundancy import lost_redundancy
from decmesh.metrics.posture.paper_match import is_paper_experiment
from decmesh.metrics.run_metrics import Mode, RunMetrics
from decmesh.upgrade.warning_fields import upgrade_entry
from decmesh.user_files.atomic_file import atomic_file
from decmesh.verdict.records.judgement import Reason, status_for
from decmesh.verdict.records.kinds import Category, RunWarning
from decmesh.verdict.records.requirement_result import RequirementResult
from plant_server.spool.facts import BACKENDS, versions

Summary = dict[str, Any]


class WarningKeys(TypedDict):
    """One warning. The wording of its texts may change between releases."""

    kind: str
    """Stable name of the warning, e.g. `fall`."""
    message: str
    """The finding, the causes and the advice in one line. The wording may change."""
    joint: str | None
    """The affected joint; None if the warning concerns the whole robot."""
    finding: str
    """The problem itself, which the line of a verdict shows."""
    causes: list[str]
    """The faults and the further observations that explain it."""
    advice: str
    """The remedy; empty if there is none."""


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
    status: str
    """The verdict: `pass`, `fail` or `inconclusive`. It respects `--strict` and `--allow`."""
    reasons: list[dict[str, Any]]
    """Why the run does not pass, the main reason first: category, kind (of a warning), subject (a
    joint or a requirement), and message, finding, causes and advice as in `verdicts`. Empty
    for a pass."""
    ending: str
    """Termination reason, e.g. `complete`, `fell`, `diverged`, `stopped`; `cut off` if unknown.
    A run that reached its duration after a collapse has `fell`."""
    collapse: dict[str, Any] | None
    """The first [collapse](judging.md#falls): joint, segment, tick, pose (`hanging`, `on_stop` or
    `sagged`), error_deg; null without one."""
    verdicts: list[WarningKeys]
    """All warnings about the run; empty if it is healthy."""
    requirements: list[dict[str, Any]]
    """Each [requirement](../test.md#requirements) with its value, its limit and a `status`:
    `pass`, `fail`, or `inconclusive` if it is met but the run does not confirm it."""
    ticks: int
    """Ticks after the release of the body."""
    simulated_s: float
    """Simulated duration of these ticks."""
    wall_s: float
    """Wall-clock duration of these ticks."""
    ticks_per_s: float | None
    """Ticks per second of wall time."""
    backends: dict[str, str]
    """The [language](architecture.md#when-c-is-used) of each joint's latest board: `C` or `Python`.
    A board whose language was not recorded, such as an external program, has no entry."""
    state_sha256: str
    """Hash of the trajectory: angles, rates and applied torques per tick, then the final state.
    Equal hashes mean bit-identical motion; see [arithmetic](execution.md#arithmetic) for other
    machines."""
    logical_sha256: str | None
    """Hash of the recording without wall times and host details; the same in either `mode`."""
    indices: dict[str, dict[str, Any]]
    """Performance indices of each controlled variable, by name."""
    energy_j: dict[str, Any]
    """Mechanical work of all joints over the run."""
    com_path: dict[str, Any]
    """Shape of the centre-of-mass path, sampled at 100 Hz."""
    consensus: dict[str, Any] | None
    """Election statistics and latency; null if elections are disabled, and with two legs."""
    legs: NotRequired[dict[str, dict[str, Any]]]
    """Only with [two legs](../your-robot.md#two-legs): for `left` and `right`, the leg's
    `consensus`, its number of `failed_elections`, and its `foot` with the keys of the tipping
    margin and the motion."""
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
    lost_redundancy: NotRequired[list[dict[str, Any]]]
    """Only with [spare links](fail-operational.md#spare-links): each link or board of a ring that
    was down, as part, from_s, until_s (null at the end of the run) and the number of outages. It is
    not a warning."""
    chatter: list[dict[str, Any]]
    """Joints with a sustained, regular torque oscillation."""
    degraded: list[dict[str, Any]]
    """Boards that commanded a non-finite torque: joint, first tick, number of ticks."""
    failsafe: dict[str, Any]
    """The [failsafe mode](../survive.md), and each board's time in each state."""
    foot: dict[str, Any] | None
    """Tipping margin of the foot, or of the worse of two; null if the body has no foot."""
    sole_needed: dict[str, Any]
    """The smallest sole on which the foot would have stayed flat. Two feet count as one."""
    arithmetic: str
    """The value of `run.arithmetic`."""
    portable_plant: bool
    """Whether the plant gives the same bits on every machine; false with libm or MuJoCo."""
    versions: dict[str, str | None]
    """Versions of Python, decmesh and the libraries that affect the trajectory."""


def summary(
    metrics: RunMetrics,
    warnings: Iterable[RunWarning],
    requirements: Iterable[RequirementResult],
    reasons: Sequence[Reason],
    facts: Mapping[str, Any],
) -> Summary:
    """Convert the results of a run to JSON values; see `SummaryKeys`.

    `reasons` are those that the gate of the verdict counts.
    """
    run, recording, bus = metrics.trajectory, metrics.recording, metrics.bus
    lost, backends = run.lost, facts.get(BACKENDS, {})
    recorded = facts.get("versions", {})
    values: SummaryKeys = {
        "scenario": run.scenario.name,
        "papers": is_paper_experiment(run),
        "seed": run.scenario.run.seed,
        "mode": metrics.mode,
        "controller": metrics.controller,
        "status": _status(reasons),
        "reasons": _reason_objects(reasons),
        "ending": metrics.ending,
        "collapse": metrics.collapse and metrics.collapse._asdict(),
        "verdicts": [_warning_object(each) for each in warnings],
        "requirements": [result.as_json() for result in requirements],
        "ticks": run.ticks,
        "simulated_s": metrics.simulated_s,
        "wall_s": run.wall_s,
        "ticks_per_s": metrics.ticks_per_s,
        "backends": {joint: backends[joint] for joint in run.joints if joint in backends},
        "state_sha256": run.state_sha256,
        "logical_sha256": None if recording is None else recording.logical_sha256,
        "indices": {name: indices._asdict() for name, indices in metrics.indices.items()},
        "energy_j": metrics.energy._asdict(),
        "com_path": metrics.com_path._asdict(),
        "consensus": consensus_keys(metrics),
        "realtime": metrics.realtime,
        "mcu": {joint: load._asdict() for joint, load in run.mcu.items()} or None,
        "bus": bus and bus.as_json(),
        "deaths": _objects(lost.deaths),
        "faults": _objects(lost.faults),
        "plugs": _objects(metrics.plugs),
        "heals": _objects(metrics.heals),
        "chatter": _objects(metrics.chatter),
        "degraded": _objects(metrics.degraded),
        "failsafe": failsafe_keys(run),
        "foot": metrics.foot and metrics.foot._asdict(),
        "sole_needed": metrics.sole_needed._asdict(),
        "arithmetic": run.scenario.run.arithmetic,
        "portable_plant": run.scenario.run.portable_plant,
        "versions": {name: recorded.get(name, local) for name, local in versions().items()},
    }
    if run.scenario.spare_links:
        values["lost_redundancy"] = _objects(lost_redundancy(run))
    if metrics.legs:
        values["legs"] = {side: _leg_keys(metrics, side) for side in metrics.legs}
    finite: Summary = finite_json(values)
    return finite


def reasons_in(values: Summary) -> list[Reason]:
    """Return the reasons of a summary."""
    return [
        Reason(
            Category(each["category"]),
            each["finding"],
            each["kind"],
            each["subject"],
            tuple(each["causes"]),
            each["advice"],
        )
        for each in map(upgrade_entry, values["reasons"])
    ]


def warnings_in(values: Summary) -> list[RunWarning]:
    """Return the warnings of a summary."""
    return [
        RunWarning(
            each["kind"], each["finding"], each["joint"], tuple(each["causes"]), each["advice"]
        )
        for each in map(upgrade_entry, values["verdicts"])
    ]


def requirements_in(values: Summary) -> list[RequirementResult]:
    """Return the requirements of a summary."""
    unconfirmed = {
        reason.subject for reason in reasons_in(values) if reason.category is Category.UNCONFIRMED
    }
    results = [RequirementResult(**entry) for entry in values["requirements"]]
    for result in results:
        if result.requirement in unconfirmed:
            result.caveat = Category.UNCONFIRMED
    return results


def with_reasons(values: Summary, reasons: Sequence[Reason]) -> Summary:
    """Return a summary with other reasons, and the status that they give."""
    return values | {"status": _status(reasons), "reasons": _reason_objects(reasons)}


def _status(reasons: Sequence[Reason]) -> str:
    return status_for(reasons).value


def _warning_object(warning: RunWarning) -> WarningKeys:
    return {
        "kind": warning.kind,
        "message": warning.message,
        "joint": warning.joint,
        "finding": warning.finding,
        "causes": list(warning.causes),
        "advice": warning.advice,
    }


def _reason_objects(reasons: Iterable[Reason]) -> list[dict[str, Any]]:
    return [
        {
            "category": reason.category.value,
            "message": reason.message,
            "kind": reason.kind,
            "subject": reason.subject,
            "finding": reason.finding,
            "causes": list(reason.causes),
            "advice": reason.advice,
        }
        for reason in reasons
    ]


def consensus_keys(metrics: RunMetrics) -> dict[str, Any] | None:
    """Return the summary's `consensus`; None if elections are disabled."""
    groups = (
        metrics.elections,
        metrics.latency_summary,
        metrics.leader_summary,
        metrics.failover_summary,
    )
    keys = {key: value for group in groups if group for key, value in group._asdict().items()}
    finite: dict[str, Any] = finite_json(keys)
    return finite or None


def _leg_keys(metrics: RunMetrics, side: str) -> dict[str, Any]:
    leg = metrics.legs[side]
    return {
        "consensus": consensus_keys(leg),
        "failed_elections": leg.failed_elections,
        "foot": (leg.foot._asdict() if leg.foot else {}) | metrics.feet[side]._asdict(),
    }


def write_summary(path: Path, values: Summary) -> None:
    """Write a summary as JSON, atomically. Raises OSError."""
    text = json.dumps(values, indent=2, allow_nan=False, ensure_ascii=False) + "\n"
    with atomic_file(path) as file:
        file.write(text.encode())


def _objects(rows: Iterable[NamedTuple]) -> list[dict[str, Any]]:
    return [row._asdict() for row in rows]


def finite_json(value: Any) -> Any:
    """Replace non-finite floats, which JSON cannot represent, with None."""
    if isinstance(value, dict):
        return {key: finite_json(inner) for key, inner in value.items()}
    return None if isinstance(value, float) and not isfinite(value) else value

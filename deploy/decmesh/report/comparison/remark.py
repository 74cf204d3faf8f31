"""The remark of a comparison: what it cannot compare, and why equal settings gave other motion.

Lockstep runs are deterministic. So if the motion differs and no setting does, the cause is an input
that a recording does not hold, or one of the host's effects that it does hold.
"""

from collections.abc import Iterable, Iterator, Sequence

from decmesh.recording.arrays import Recording
from decmesh.report.runs import ReportedRun
from plant_server.session.record import CUT_OFF, STOPPED
from plant_server.spool.facts import ASSIGNED, BACKENDS
from protocol.process.streams import one_line
from protocol.robot.events import FrameWaived

UNKNOWN_CAUSE = "an edit of decmesh or of a library that the recordings do not show"


def remark(runs: Sequence[ReportedRun], *, same_settings: bool) -> str:
    """Return the sentences on the settings, the motion and the code that was not compared."""
    sentences = ["The recorded settings, events and versions are the same"] * same_settings
    unrecorded, causes = list(_unrecorded([run.recording for run in runs])), _host_effects(runs)
    extent = " in the time range" * any(run.is_excerpt for run in runs)
    same_motion = len({run.recording.trajectory.state_sha256 for run in runs}) == 1
    if same_motion or same_settings:
        sentences.append(f"The motion {'is bit-identical' if same_motion else 'differs'}{extent}")
    if unrecorded:
        sentences.append(f"Not recorded, and so not compared: {'; '.join(unrecorded)}")
    if same_settings and not same_motion:
        causes += ["the maths libraries of the hosts"] * _has_other_libm(runs)
        causes += ["a change in what was not compared"] * bool(unrecorded)
        sentences.append(f"Likely cause: {', or '.join(causes) or UNKNOWN_CAUSE}")
    elif causes and not same_motion:
        sentences.append(f"The motion also depends on {', and on '.join(causes)}")
    return one_line(" ".join(f"{sentence}." for sentence in sentences))


def _listed(names: Iterable[str]) -> str:
    return ", ".join(dict.fromkeys(names))


def _unrecorded(recordings: Sequence[Recording]) -> Iterator[str]:
    """Yield the code and data that the runs used, and of which the recordings have no hash."""
    if joints := _listed(joint for one in recordings for joint in _external_joints(one)):
        yield f"the external program of {joints}"
    if users := _listed(user for one in recordings for user in _python_users(one)):
        yield f"modules and files loaded by the Python code of {users}"
    assigned = (names for one in recordings if isinstance(names := one.facts.get(ASSIGNED), list))
    if variables := _listed(str(name) for names in assigned for name in names):
        yield f"the values that a script assigned to {variables:.200}"


def _external_joints(recording: Recording) -> Iterator[str]:
    """Yield the joints with a `command`, or with a running board that reported no backend."""
    run, backends = recording.trajectory, recording.facts.get(BACKENDS, {})
    has_backends = bool(backends) and recording.facts.get("mode") == "processes"
    for index, board in enumerate(run.scenario.boards):
        if board.joint in run.scenario.rig.commands:
            yield from [board.joint] * (board.joint not in run.substituted)
        elif has_backends and board.joint not in backends and not (board.step or board.mcu):
            yield from [board.joint] * any(part.state[:, index].any() for part in run.blocks())


def _python_users(recording: Recording) -> Iterator[str]:
    """Yield the users of Python classes. Unlike that of C, their hash covers only one file."""
    scenario = recording.trajectory.scenario
    for board in scenario.boards:
        if board.controller is not None and board.controller.build is None:
            yield board.joint
    if scenario.election.rule is not None:
        yield "the election rule"


def _host_effects(runs: Sequence[ReportedRun]) -> list[str]:
    """Return the recorded causes of different motion that are not settings, with their runs."""
    effects: dict[str, list[str]] = {}
    outcomes = [_incidents(run) for run in runs]
    for run, own in zip(runs, outcomes, strict=True):
        unshared = [one[0] for one in own if not all(one in other for other in outcomes)]
        for effect in ["the host's timing in realtime"] * run.in_realtime + unshared:
            effects.setdefault(effect, []).append(run.folder)
    return [f"{effect} ({_listed(folders)})" for effect, folders in effects.items()]


def _incidents(run: ReportedRun) -> dict[tuple[str, int], None]:
    """Return what befell a run, with its ticks, as an ordered set."""
    trajectory = run.recording.trajectory
    lost = trajectory.lost
    found = [(f"the loss of the board of {joint}", tick) for joint, tick, *_ in lost.deaths]
    found += ((f"the failure of the board of {joint}", tick) for joint, tick, *_ in lost.faults)
    found += (
        ("frames that timed out on the real network", tick)
        for tick, event in trajectory.events
        if isinstance(event, FrameWaived)
    )
    if trajectory.ending in (STOPPED, CUT_OFF):
        found.append(("the early end of the run", trajectory.end_tick))
    return dict.fromkeys(found)


def _has_other_libm(runs: Sequence[ReportedRun]) -> bool:
    facts = [run.recording.facts for run in runs]
    plants = {str(own["plant_fingerprint"]) for own in facts if "plant_fingerprint" in own}
    boards = (own.get("board_fingerprints") for own in facts)
    libraries = {frozenset(own) for own in boards if own and isinstance(own, dict)}
    return len(plants) > 1 or len(libraries) > 1

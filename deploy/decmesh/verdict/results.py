"""Conversion of a run's spool to its summary and `run.mcap`.

The spool is deleted only when it is complete and `run.mcap` has been written, so `decmesh recover`
can finish the job after a full disk or an interrupt.
"""

from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager, suppress
from functools import partial
from pathlib import Path
from typing import NamedTuple

from decmesh.isolation.forks import prefetch_in_fork
from decmesh.isolation.machine import usable_cores
from decmesh.launch.processes import SPOOL
from decmesh.launch.run import SUMMARY
from decmesh.metrics.network.leaderless import Leaderless
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.arrays import Recording
from decmesh.recording.files import MCAP, UnreadableError
from decmesh.recording.source import RecordSource
from decmesh.recording.trajectory import Trajectory
from decmesh.scenario.user_code.inventory import CustomCode
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.follow_up import FACT, FollowUp, stored_judging
from decmesh.verdict.records.follow_up_policy import FollowUpPolicy
from decmesh.verdict.repeats.repeater import Repeater
from decmesh.verdict.rules.leaderless_text import final_stretches, leaderless_notes
from decmesh.verdict.summary import Summary, write_summary
from plant_server.spool.spool import append_facts
from protocol.robot.scenario import Scenario
lazy from decmesh.recording.mcap.messages import Series
lazy from decmesh.recording.replay.regenerated import regenerated_messages
lazy from decmesh.recording.writing import write_recording

FORKED_TICKS_MIN = 1000


class FinishedRun(NamedTuple):
    """A run that has ended, as far as it was recorded."""

    source: RecordSource
    recording: Recording
    summary: Summary
    metrics: RunMetrics
    """Those of the summary, so that the printed result computes none of them again."""
    leaderless: tuple[Leaderless, ...] = ()
    """The stretches without a single leader that its verdict names."""

    @property
    def trajectory(self) -> Trajectory:
        """The recorded motion."""
        return self.recording.trajectory

    @property
    def follow_up(self) -> FollowUp:
        """The result of its follow-up; one of no duration if it had none."""
        return stored_judging(self.recording.facts).follow_up or FollowUp(0.0)

    @property
    def leaderless_notes(self) -> list[str]:
        """The note on its stretches without a single leader, if it has any."""
        requirements = self.trajectory.scenario.requirements
        return leaderless_notes(self.leaderless, requirements, self.summary["status"])


def open_spool(folder: Path) -> RecordSource | None:
    """Open the spool of a run that has ended; None if it has no tick."""
    with suppress(UnreadableError):
        source = RecordSource(folder / SPOOL)
        if source.head.ticks:
            return source
    return None


def background_replay(source: RecordSource) -> AbstractContextManager[Iterator[list[Series]]]:
    """Start the replay that `convert` needs on another core, if that is worthwhile."""
    processes = usable_cores() if source.scenario.run.ticks >= FORKED_TICKS_MIN else 1
    return prefetch_in_fork(partial(regenerated_messages, source), processes)


def summarise_run(
    source: RecordSource,
    recording: Recording,
    *,
    strict: bool | None = None,
    allow: Iterable[str] | None = None,
    policy: FollowUpPolicy | None = None,
    launched: Scenario | None = None,
) -> FinishedRun | None:
    """Judge and summarise a run; None if it ended during warm-up.

    A `policy` takes custom code from the files that the `launched` scenario names. Without one,
    only built-in boards get the follow-up that their spool still lacks.
    """
    if not recording.trajectory.ticks:
        return None
    if policy is None:
        stored = stored_judging(recording.facts)
        is_due = FACT not in recording.facts or (stored.pending and stored.follows)
        follows = is_due and CustomCode.of(source.scenario).is_built_in and not source.mcap
        policy = FollowUpPolicy.TEST if follows else FollowUpPolicy.NEVER
    analysis = RunAnalysis(
        recording,
        follow_up=policy,
        strict=strict,
        allow=allow,
        repeater=Repeater(launched=launched),
    )
    leaderless = final_stretches(analysis, analysis.follow_up, analysis.allow)
    return FinishedRun(source, analysis.judged_recording, analysis.summary, analysis, leaderless)


def write(
    run: FinishedRun,
    folder: Path,
    on_tick: Callable[[int], None],
    regenerated: Iterator[list[Series]] | None = None,
) -> Iterator[Path]:
    """Write `summary.json`, then `run.mcap`, yielding each. Raises OSError or `UnreadableError`."""
    write_summary(folder / SUMMARY, run.summary)
    yield folder / SUMMARY
    yield convert(run, folder, on_tick, regenerated)


def convert(
    run: FinishedRun,
    folder: Path,
    on_tick: Callable[[int], None],
    regenerated: Iterator[list[Series]] | None = None,
) -> Path:
    """Replace the spool by `run.mcap`, and return that. Raises OSError or `UnreadableError`."""
    write_recording(run.source, run.recording, folder / MCAP, on_tick, regenerated)
    if run.recording.complete:
        with suppress(OSError):  # A leftover spool is harmless.
            (folder / SPOOL).unlink()
    return folder / MCAP


def store_judging(run: FinishedRun, folder: Path) -> None:
    """Append the follow-up and the options of the judgement to the spool. Raises OSError.

    The fact is stored even if it is empty, to distinguish the defaults from unknown options.
    """
    append_facts(folder / SPOOL, {FACT: run.recording.facts.get(FACT, {})})

"""The own run of a scenario with external programs, which needs processes.

A program cannot be repeated in-process, so its run and the follow-up are one long run, which is
cut afterwards. No journal stores the result, because no digest covers a program.
"""

import time
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory

from decmesh.acceptance.runs import OwnRun, own_numbers
from decmesh.evaluation.judged_run import JudgedRun
from decmesh.failure import writing
from decmesh.launch.machine_errors import machine_checked
from decmesh.launch.processes import SPOOL, LaunchWatch, RunFailedError
from decmesh.launch.run import run as launch
from decmesh.metrics.analysis import RunAnalysis
from decmesh.metrics.judging.durations import longest_test_ticks
from decmesh.metrics.judging.follow_up import FollowUpPolicy
from decmesh.metrics.results import open_spool
from decmesh.progress import TickBar, err
from decmesh.recording.arrays import Recording
from decmesh.recording.epochs import epochs
from decmesh.recording.reading import collect
from decmesh.recording.source import RecordSource
from decmesh.recording.time_range import EXCERPT, TimeRange
from decmesh.recording.trajectory import Trajectory
from decmesh.scenario.lengthening import lengthened
from plant_server.session.record import COMPLETE, NATURAL_ENDINGS
from plant_server.session.remaining_commands import REMAINING
from protocol.process.exit_codes import ExitCode
from protocol.process.start_hints import JSON_PROGRAM_HINT
from protocol.robot.scenario import ConflictError, Scenario, ScenarioError

TIMEOUT_S = 60.0
"""The time that a board has to answer in a tick. A test must not wait for ever."""
START_TIMEOUT_S = 2.0 * TIMEOUT_S
"""The time for all boards to enrol. It also covers a board that is evicted during warm-up."""


class TimeLimitError(Exception):
    """The time limit of the test has passed."""


class _BoardError(Exception):
    """A board kept the run from beginning or continuing."""


@machine_checked()
def run_in_processes(run: OwnRun, folder: Path, deadline: float | None, bar: TickBar) -> JudgedRun:
    """Judge a scenario's own run, with temporary files in `folder`.

    Raises `TimeLimitError` after a `deadline` of `time.monotonic`, and `FailedError` if the
    processes fail for a reason other than a board.
    """
    try:
        longest = lengthened(run.scenario, longest_test_ticks(run.scenario))
    except ConflictError:  # The follow-up reports this.
        longest = run.scenario
    with writing(folder):
        directory = TemporaryDirectory(prefix="run-", dir=folder)
    with directory as name:
        try:
            source = _record(longest, Path(name), deadline, bar)
        except _BoardError as error:
            return JudgedRun.crashed(str(error))
        analysis = _analysis(run, source)
        return JudgedRun.of(analysis, own_numbers(analysis))


def _record(scenario: Scenario, folder: Path, deadline: float | None, bar: TickBar) -> RecordSource:
    started_s = time.monotonic()
    rejections: list[str] = []

    def check_progress() -> None:
        if rejections:
            raise _BoardError(rejections[0])
        now_s = time.monotonic()
        if deadline is not None and now_s >= deadline:
            raise TimeLimitError
        # The plant waits for a board that has not enrolled, whatever its timeout.
        if not bar.tick and now_s - started_s > START_TIMEOUT_S:
            programs = ", ".join(scenario.rig.commands)
            raise _BoardError(
                f"the run did not begin within {START_TIMEOUT_S:g} s; check that the program"
                f" of {programs} enrols, with decmesh conform; {JSON_PROGRAM_HINT}"
            )

    watch = LaunchWatch(bar, err.print_line, on_poll=check_progress, on_rejection=rejections.append)
    options = ["--patience", f"{TIMEOUT_S:g}s"]
    try:
        code = launch(scenario, folder, twin=False, watch=watch, plant_options=options)
    except RunFailedError as error:
        if error.code != ExitCode.PEER_LOST:
            raise
        raise _BoardError(f"{error} before the run began") from error
    if (source := open_spool(folder)) is None or code < 0 or code == ExitCode.NO_OUTPUT:
        line = f"the plant ended with code {code}, and {folder / SPOOL} is incomplete"
        raise RunFailedError(code if code > ExitCode.OK else ExitCode.PEER_LOST, line)
    return source


def _analysis(run: OwnRun, source: RecordSource) -> RunAnalysis:
    def continued(ticks: int) -> Trajectory:
        longer = _as_run_of(lengthened(run.scenario, ticks), source).trajectory
        if longer.ending not in NATURAL_ENDINGS:
            raise ScenarioError(f"it ended early ({longer.ending})")
        if longer.ending == COMPLETE and longer.ticks < ticks:
            raise ScenarioError(f"the scenario cannot last {ticks * longer.tick_s:g} s")
        return longer

    recording = _as_run_of(run.scenario, source)
    return RunAnalysis(
        recording, follow_up=FollowUpPolicy.TEST, allow=run.allow, continued=continued
    )


def _as_run_of(scenario: Scenario, source: RecordSource) -> Recording:
    """Return the start of a longer run as the recording that a scenario itself would give."""
    recording = collect(source, TimeRange(end_s=scenario.run.ticks * scenario.run.tick_s))
    ending = recording.trajectory.ending
    run = replace(
        recording.trajectory, scenario=scenario, ending=COMPLETE if ending == EXCERPT else ending
    )
    facts = {name: value for name, value in recording.facts.items() if name != REMAINING}
    return replace(recording, trajectory=run, epochs=epochs(run), facts=facts)

"""The own run of a scenario with external programs, which needs processes.

A program cannot be repeated in-process, so its run and the follow-up are one long run, which is
cut afterwards. The processes wait while a stage is judged, and continue if the follow-up is
extended. No journal stores the result, because no digest covers a program.
"""

import time
from dataclasses import replace
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

from decmesh.acceptance.runs import OwnRun, own_numbers
from decmesh.evaluation.judged_run import JudgedRun
from decmesh.failure import writing
from decmesh.launch.machine_errors import MachineError, machine_checked
from decmesh.launch.processes import SPOOL, LaunchWatch, RunFailedError
from decmesh.launch.staged_run import StagedRun, staged_run
from decmesh.metrics.analysis import RunAnalysis
from decmesh.metrics.judging.durations import longest_test_ticks, settling_ends
from decmesh.metrics.judging.follow_up import FollowUpPolicy
from decmesh.metrics.judging.full_disk import full_disk_line
from decmesh.metrics.results import open_spool
from decmesh.progress import TickBar, err
from decmesh.recording.arrays import Recording
from decmesh.recording.epochs import epochs
from decmesh.recording.reading import collect
from decmesh.recording.source import RecordSource
from decmesh.recording.time_range import EXCERPT, TimeRange
from decmesh.recording.trajectory import Trajectory
from decmesh.scenario.lengthening import can_last, lengthened
from decmesh.work_count import count_ticks
from plant_server.session.record import COMPLETE, NATURAL_ENDINGS
from plant_server.session.remaining_commands import REMAINING
from protocol.process.exit_codes import ExitCode
from protocol.process.start_hints import JSON_PROGRAM_HINT
from protocol.robot.events import BoardFault
from protocol.robot.scenario import Scenario, ScenarioError
from protocol.robot.states import FaultCode

TIMEOUT_S = 60.0
"""The time that a board has to answer in a tick. A test must not wait for ever."""
START_TIMEOUT_S = 2.0 * TIMEOUT_S
"""The time for all boards to enrol. It also covers a board that is evicted during warm-up."""


class TimeLimitError(Exception):
    """The time limit of the test has passed."""


class _BoardError(Exception):
    """A board kept the run from beginning or continuing."""


@machine_checked()
def run_in_processes(run: OwnRun, folder: Path, deadline: float | None) -> JudgedRun:
    """Judge a scenario's own run, with temporary files in `folder`.

    Raises `TimeLimitError` after a `deadline` of `time.monotonic`, and `FailedError` if the
    processes fail for a reason other than a board.
    """
    scenario = run.scenario
    first_ticks = longest_test_ticks(scenario)
    ends = [first_ticks, *settling_ends(scenario, scenario.run.ticks, first_ticks)]
    last_ticks = max((end for end in ends if can_last(scenario, end)), default=None)
    longest = scenario if last_ticks is None else lengthened(scenario, last_ticks)
    with writing(folder):
        directory = TemporaryDirectory(prefix="run-", dir=folder)
    with directory as name:
        supervisor = _Supervisor(scenario, first_ticks, deadline)
        options = ["--patience", f"{TIMEOUT_S:g}s"]
        try:
            with staged_run(longest, first_ticks, Path(name), supervisor.watch, options) as staged:
                analysis = RunAnalysis(
                    _as_run_of(scenario, _recorded(staged, scenario.run.ticks)),
                    follow_up=FollowUpPolicy.TEST,
                    allow=run.allow,
                    continued=partial(supervisor.continued, staged),
                )
                return JudgedRun.of(analysis, own_numbers(analysis))
        except _BoardError as error:
            return JudgedRun.crashed(str(error))


class _Supervisor:
    """Watches the stages of a run, and ends it if waiting cannot help or the time is up."""

    def __init__(self, scenario: Scenario, first_ticks: int, deadline: float | None) -> None:
        self._scenario, self._first_ticks = scenario, first_ticks
        self._started_s, self._deadline = time.monotonic(), deadline
        self._bar = TickBar(lambda ticks: count_ticks(int(ticks)))
        self._rejections: list[str] = []
        self.watch = LaunchWatch(
            self._bar, self._log, on_poll=self._check_progress, on_rejection=self._rejections.append
        )

    def continued(self, staged: StagedRun, ticks: int) -> Trajectory:
        """Return the run with so many ticks, or up to a fall or the loss of a board."""
        scenario = lengthened(self._scenario, ticks)
        try:
            longer = _as_run_of(scenario, _recorded(staged, ticks)).trajectory
        except _BoardError as error:
            if ticks <= self._first_ticks:
                raise
            staged.stop()
            return _failing_at_end(_as_run_of(scenario, _recorded(staged, ticks)), str(error))
        if longer.ending not in NATURAL_ENDINGS:
            raise ScenarioError(f"it ended early ({longer.ending})")
        if longer.ending == COMPLETE and longer.ticks < ticks and not any(longer.lost):
            raise ScenarioError(f"the scenario cannot last {ticks * longer.tick_s:g} s")
        return longer

    def _log(self, line: str) -> None:
        if not self._rejections:  # Later lines only report the stop that follows a rejection.
            err.print_line(line)

    def _check_progress(self) -> None:
        if self._rejections:
            raise _BoardError(self._rejections[0])
        now_s = time.monotonic()
        if self._deadline is not None and now_s >= self._deadline:
            raise TimeLimitError
        # The plant waits for a board that has not enrolled, whatever its timeout.
        if not self._bar.tick and now_s - self._started_s > START_TIMEOUT_S:
            programs = ", ".join(self._scenario.rig.commands)
            raise _BoardError(
                f"the run did not begin within {START_TIMEOUT_S:g} s; check that the program"
                f" of {programs} enrols, with decmesh conform; {JSON_PROGRAM_HINT}"
            )


def _recorded(staged: StagedRun, ticks: int) -> RecordSource:
    """Return the spool once it has so many ticks, or the run has ended."""
    try:
        code = staged.record_until(ticks) or ExitCode.OK
    except RunFailedError as error:
        if error.code != ExitCode.PEER_LOST:
            raise
        raise _BoardError(f"{error} before the run began") from error
    if (source := open_spool(staged.folder)) is None or code < 0 or code == ExitCode.NO_OUTPUT:
        line = f"the plant ended with code {code}, and {staged.folder / SPOOL} is incomplete"
        raise RunFailedError(code if code > ExitCode.OK else ExitCode.PEER_LOST, line)
    return source


def _failing_at_end(blocked: Recording, rejection: str) -> Trajectory:
    """Count a rejected frame in the added time as an error of the program that it concerns."""
    run, words = blocked.trajectory, rejection.split()
    joint = max(run.scenario.rig.commands, key=lambda each: each in words)
    cause = f"an invalid frame: {rejection}"
    fault = BoardFault(run.joints.index(joint), FaultCode.CONTROLLER_NO_TORQUE, cause)
    return replace(run, events=[*run.events, (run.end_tick, fault)], ending=COMPLETE)


def _as_run_of(scenario: Scenario, source: RecordSource) -> Recording:
    """Return the start of a longer run as the recording that a scenario itself would give."""
    recording = collect(source, TimeRange(end_s=scenario.run.ticks * scenario.run.tick_s))
    if line := full_disk_line(recording.trajectory):
        raise MachineError(ExitCode.NO_OUTPUT, line)
    ending = recording.trajectory.ending
    run = replace(
        recording.trajectory, scenario=scenario, ending=COMPLETE if ending == EXCERPT else ending
    )
    facts = {name: value for name, value in recording.facts.items() if name != REMAINING}
    complete = recording.complete or ending == EXCERPT  # The spool of a paused run has no outcome.
    return replace(recording, trajectory=run, epochs=epochs(run), facts=facts, complete=complete)

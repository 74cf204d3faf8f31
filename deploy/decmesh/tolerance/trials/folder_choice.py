"""The folder of a search's trials, which repeat custom code and must keep the user's files.

A trial has no run to compare its scratch copy with. So the fault-free trial runs in the real
folder, and the others use a copy only if one reproduces it. They also do if the protection of the
real folder may have failed a fault-free trial (`failed_repeat`).

Native code would overwrite the user's logs in that trial. So a rehearsal in a copy shows which
files it changes, and those are restored afterwards.
"""

from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import NamedTuple

from decmesh.evaluation.judged_run import JudgedRun
from decmesh.isolation.scratch_folder import changed_in_copy
from decmesh.recording.trajectory import Trajectory, simulated
from decmesh.verdict.records.kinds import WarningKind
from decmesh.verdict.repeats.custom_repeat import (
    Folder,
    NoCopyError,
    call_again,
    needs_no_copy,
    reproduction_timeout_s,
    trial_timeout_s,
)
from decmesh.verdict.repeats.repeatability import Reproduction
from protocol.process.line_process import START_FOLDER
from protocol.robot.scenario import Scenario


class FolderChoice(NamedTuple):
    """The folder of all later trials."""

    folder: Folder = Folder.REAL_WITHOUT_BACKUP
    note: str | None = None
    """The note on files that the scratch copy leaves unprotected."""


def first_folder(trial: Callable[[], JudgedRun], scenario: Scenario) -> tuple[Folder, list[Path]]:
    """Rehearse the fault-free trial. Return its folder, and the files to restore after it."""
    if needs_no_copy(scenario) or START_FOLDER.get():  # An outer repeat protects the files.
        return Folder.REAL_WITHOUT_BACKUP, []

    def rehearse() -> tuple[Folder, list[Path]]:
        run = trial()
        # Code that crashes in the copy may write further files in the real folder.
        crashes = run.error or any(e.kind == WarningKind.CONTROLLER_FAULT for e in run.reasons)
        return Folder.REAL if crashes else Folder.REAL_WITHOUT_BACKUP, changed_in_copy()

    timeout_s = trial_timeout_s(scenario)
    try:
        found, _ = call_again(rehearse, scenario, timeout_s=timeout_s, folder=Folder.COPY)
    except NoCopyError:
        found = None
    return found or (Folder.REAL, [])


def choose_folder(fault_free: Trajectory) -> FolderChoice:
    """Try the fault-free run in a scratch copy, unless its code needs none."""
    scenario = fault_free.scenario
    if needs_no_copy(scenario) or not fault_free.ticks:
        return FolderChoice()
    again = partial(simulated, scenario)
    reproduction = Reproduction(fault_free, again)
    try:
        _, note = call_again(
            lambda: reproduction.observe(again()),
            scenario,
            timeout_s=reproduction_timeout_s(fault_free, fault_free.ticks),
            counts=reproduction.holds,
            folder=Folder.COPY,
        )
    except NoCopyError:
        return FolderChoice(Folder.REAL)
    return FolderChoice(Folder.COPY, note)

"""`call_again`, the one way to start custom code outside the user's own run.

A law that has logged a run of 10 s to `log.csv` must not replace that file with the 30 s of its
follow-up. These rules keep the user's files as the run has left them:

1. A repeat starts in a scratch copy of the working folder, which receives what the code writes.
2. No copy is perfect, and code that finds other data there behaves differently. So the result
   counts only if the caller accepts it, usually because the copy reproduces the run.
3. Otherwise it is discarded, and the repeat runs in the real folder if the caller allows that. The
   exception is code that updates a file that it reads, such as a learnt table. It would find the
   updated file in the real folder too. A temporary folder mounted with `noatime` hides such a read.
4. The process of a user's script never changes its working folder. If it cannot fork, a fresh
   process runs the repeat in the copy, and the script's process runs the one in the real folder.
5. In every folder, `protected_files` keeps the file functions from changing existing files.
6. Code that bypasses those functions can still change the outputs of the user's run.
   `run_outputs` restores such a file afterwards, if the code names it.

The check of rule 2 compares only the ticks of the run. Data that first acts after its end, or whose
effect is smaller than the law's noise, is taken from the copy unchecked. The copy has other paths
and `ctime`s, its listings have another order, and a recursive search does not enter linked folders.

A run can need several repeats. After a failed wireless election, custom code runs three times: in
the run, the repeat without faults and the follow-up. Each replaces a log that unprotected code
writes by a computed path, so the follow-up, which begins with the run, comes last.
"""

import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from enum import Enum
from pathlib import Path
from typing import Any, overload

from decmesh.isolation.fresh_process import BoundToProcessError
from decmesh.isolation.installed_projects import is_installed, may_install
from decmesh.isolation.real_folder import NO_REPRODUCTION, in_real_folders, without_mirror
from decmesh.isolation.run_outputs import changed_outputs, restored, sparing_opened_files
from decmesh.isolation.scratch_folder import call_in_scratch_folder, shared_scratch_folder
from decmesh.isolation.workers import is_worker, print_note
from decmesh.recording.repeats import simulated_again
from decmesh.recording.trajectory import Trajectory
from decmesh.scenario.lengthening import lengthened
from decmesh.scenario.user_code.inventory import CustomCode
from decmesh.scenario.user_code.named_paths import programs
from decmesh.verdict.repeats.repeatability import NOISE_REPEATS_MAX
from decmesh.verdict.rules.durations import SETTLING_S
from module_agent.assembly import SANDBOXED, CustomParts
from protocol.process.line_process import START_FOLDER
from protocol.process.os_errors import IN_ENTRY_POINT
from protocol.process.runner_files import PROTECTS_C_FILES
from protocol.robot.scenario import Scenario

TIMEOUT_S_MIN, SLOWDOWN_MAX = 60.0, 10.0
HUNG = "custom code hung or exited"
_REAL_FOLDER_LOCK = threading.Lock()
"""Two threads must not replace Python's file functions at once."""


class NoCopyError(Exception):
    """Custom code could run again only in its real folder, and the caller forbids that."""


class Folder(Enum):
    """The folder in which a repeat may run."""

    EITHER = "either"
    """The scratch copy, or else `REAL`."""
    COPY = "copy"
    """The scratch copy, or else `NoCopyError`."""
    REAL = "real"
    """The real folder, after a backup of its files and a note."""
    REAL_WITHOUT_BACKUP = "real without backup"
    """It costs no copy of the folder, but only the file functions protect the files."""


@overload
def call_again[Result](
    work: Callable[[], Result],
    located: Scenario | None,
    *,
    counts: Callable[[Result], bool] | None = None,
    folder: Folder = Folder.EITHER,
) -> tuple[Result, str | None]: ...
@overload
def call_again[Result](
    work: Callable[[], Result],
    located: Scenario,
    *,
    timeout_s: float,
    counts: Callable[[Result | None], bool] | None = None,
    folder: Folder = Folder.EITHER,
) -> tuple[Result | None, str | None]: ...
def call_again[Result](
    work: Callable[[], Result],
    located: Scenario | None,
    *,
    timeout_s: float | None = None,
    counts: Callable[[Any], bool] | None = None,
    folder: Folder = Folder.EITHER,
) -> tuple[Result | None, str | None]:
    """Call custom code so that the user's files stay as they are. Raises `MachineError`.

    Returns its result, and a note if the scratch copy left files unprotected. `located` has the
    paths of the code; code without a scenario gets `REAL_WITHOUT_BACKUP`. With `timeout_s`, the
    call is isolated and silent, and gives None if it hangs or exits. Without, it runs in this
    process. `counts` accepts a result, within the copy.
    """
    if timeout_s is None and located is not None and CustomCode.of(located).is_built_in:
        return work(), None
    if located is not None and needs_no_copy(located):
        return _call_in_folder(work, located, timeout_s, counts, folder)
    with restored(changed_outputs()):
        return _call_in_folder(sparing_opened_files(work), located, timeout_s, counts, folder)


def _call_in_folder[Result](
    work: Callable[[], Result],
    located: Scenario | None,
    timeout_s: float | None,
    counts: Callable[[Any], bool] | None,
    folder: Folder,
) -> tuple[Result | None, str | None]:
    if START_FOLDER.get() is not None:  # An outer call has chosen the folder.
        return call_in_scratch_folder(work, timeout_s)
    must_stay = timeout_s is None and _is_in_script()
    if must_stay or located is None or folder is Folder.REAL_WITHOUT_BACKUP:
        with _REAL_FOLDER_LOCK, without_mirror():
            return call_in_scratch_folder(work, timeout_s)
    cause = NO_REPRODUCTION
    if folder is not Folder.REAL and _can_use_copy(located):
        try:
            if counts is not None:
                if counted := _if_counted(work, timeout_s, counts):
                    return counted
            # Work in this process may be long and may print, so it is not tried in vain.
            elif timeout_s is not None or folder is Folder.COPY or _starts_in_copy(located):
                return call_in_scratch_folder(work, timeout_s)
        except BoundToProcessError as error:
            cause = f"it cannot be sent to another process ({error})"
    if folder is Folder.COPY:
        raise NoCopyError(cause)
    with _REAL_FOLDER_LOCK, in_real_folders(_folders(located), cause):
        return call_in_scratch_folder(work, timeout_s)


def repeated[Result](work: Callable[[], Result], located: Scenario | None) -> Result:
    """Return the result of `call_again` in this process, in a scratch copy only if needed."""
    is_protected = located is not None and needs_no_copy(located)
    folder = Folder.REAL_WITHOUT_BACKUP if is_protected else Folder.EITHER
    return call_again(work, located, folder=folder)[0]


def call_in_copy[Result](
    work: Callable[[], Result], located: Scenario, custom: CustomParts
) -> Result | None:
    """Return the result of long work, which gets a scratch copy even in a user's script.

    A script's process enters no copy (rule 4), so another process does the work. Only then is the
    work silent, and gives None if it hangs or exits. `custom` builds the code that it runs.
    """
    if needs_no_copy(located) or not _is_in_script():
        return with_note_printed(*call_again(work, located))
    timeout_s = trial_timeout_s(located)
    return with_note_printed(
        *call_again(work, located, timeout_s=timeout_s, counts=lambda _: _starts(located, custom))
    )


def _is_in_script() -> bool:
    """Return whether this process is that of a user's script, which enters no scratch copy."""
    return not (IN_ENTRY_POINT.is_set() or is_worker())


def needs_no_copy(located: Scenario) -> bool:
    """Return whether the file functions alone keep a robot's code from adding or changing files."""
    code = CustomCode.of(located)
    return code.is_built_in or (PROTECTS_C_FILES and code.has_only_c_code)


@contextmanager
def one_folder(located: Scenario, reproduces: Callable[[], bool]) -> Iterator[None]:
    """Choose the folder for each `call_again` of the block. `reproduces` tries one in the copy."""
    if _can_use_copy(located):
        with shared_scratch_folder(_folders(located)):
            if reproduces():
                yield
                return
    with in_real_folders(_folders(located)):
        yield


def repeat_timeout_s(run: Trajectory, ticks: int) -> float:
    """Return the timeout for simulating `ticks` of a run again."""
    return _timeout_s(run.wall_s * ticks / run.ticks)


def reproduction_timeout_s(run: Trajectory, ticks: int) -> float:
    """Return the timeout for `ticks` of a run, and for the runs of its `Reproduction`."""
    return repeat_timeout_s(run, ticks + NOISE_REPEATS_MAX * run.ticks)


def trial_timeout_s(scenario: Scenario) -> float:
    """Return the timeout for a run of unknown speed and its follow-up."""
    return _timeout_s(scenario.run.ticks * scenario.run.tick_s + SETTLING_S)


def two_runs_timeout_s(scenario: Scenario) -> float:
    """Return the timeout for two runs of unknown speed."""
    return _timeout_s(2 * scenario.run.ticks * scenario.run.tick_s)


def with_note_printed[Result](result: Result, note: str | None) -> Result:
    """Print the note of a repeat whose result has no place for it, and return that result."""
    if note:
        print_note(f"note: {note}")
    return result


def _timeout_s(expected_s: float) -> float:
    return TIMEOUT_S_MIN + SLOWDOWN_MAX * expected_s


def _if_counted[Result](
    work: Callable[[], Result], timeout_s: float | None, counts: Callable[[Result | None], bool]
) -> tuple[Result | None, str | None] | None:
    """Return the result and the note of a scratch copy, or None if they do not count."""
    pair, note = call_in_scratch_folder(lambda: (result := work(), counts(result)), timeout_s)
    if pair is not None:
        return (pair[0], note) if pair[1] else None
    # A hang or an exit is a result too. Code may exit because it misses its data in the copy.
    holds, note = call_in_scratch_folder(lambda: counts(None), timeout_s)
    return (None, note) if holds else None


def _starts_in_copy(located: Scenario) -> bool:
    return bool(call_in_scratch_folder(lambda: _starts(located, SANDBOXED), TIMEOUT_S_MIN)[0])


def _starts(located: Scenario, custom: CustomParts) -> bool:
    return not simulated_again(lengthened(located, 1), custom).lost.faults


def _can_use_copy(located: Scenario) -> bool:
    """Return False if a program's launcher might install the copy into a real environment."""
    launched = {folder for argv, folder in programs(located) if may_install(argv, folder)}
    return not any(map(is_installed, launched))


def _folders(located: Scenario) -> list[Path]:
    return [*(folder for _, folder in programs(located)), Path()]

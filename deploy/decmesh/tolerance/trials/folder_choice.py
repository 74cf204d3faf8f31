"""The folder of a search's trials, which repeat custom code and must keep the user's files.

A trial has no run to compare its scratch copy with. So the fault-free trial runs in the real
folder, and the others use a copy only if one reproduces it. They also do if the protection of the
real folder may have failed a fault-free trial (`failed_repeat`).
"""

from functools import partial
from typing import NamedTuple

from decmesh.metrics.judging.custom_repeat import (
    Folder,
    NoCopyError,
    call_again,
    needs_no_copy,
    reproduction_timeout_s,
)
from decmesh.metrics.judging.repeatability import Reproduction
from decmesh.recording.trajectory import Trajectory, simulated


class FolderChoice(NamedTuple):
    """The folder of all later trials."""

    folder: Folder = Folder.REAL_WITHOUT_BACKUP
    note: str | None = None
    """The note on files that the scratch copy leaves unprotected."""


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

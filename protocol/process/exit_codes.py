"""Process exit codes."""

from enum import IntEnum

REJECTED_BASE = 10
"""A rejected board exits with this value plus the verdict, e.g. 11 for a wrong version."""


class ExitCode(IntEnum):
    """Exit codes of the plant, a board and `decmesh`. For enrolment rejections, see `refused`."""

    OK = 0
    """Success. For a command with a verdict: PASS.

    A command that only measures gives 0 if it has measured, even if the robot fell."""
    FAILED = 1
    """Internal error, with a traceback. For `decmesh replay` and `save`: a value differs."""
    BAD_INPUT = 2
    """Invalid command line or scenario, or one that needs a missing optional library such as
    MuJoCo; nothing was started. Also: a Dask worker lacks a file or a package."""
    FELL = 3
    """The body fell. The results and the summary are still written."""
    NO_NETWORK = 4
    """A port is in use, a host name is unknown, or an address is not local to this machine."""
    PEER_LOST = 5
    """The plant died or does not respond, a board died, or workers were lost.

    A run that continued without the board is complete; `summary.json` lists it in `deaths`."""
    NO_OUTPUT = 6
    """A disk is full, the output folder is not writable or already contains results, or writing to
    standard output failed. If only `run.mcap` does not fit, a run keeps its spool and its code."""
    REPLACED = 7
    """Boards only: the plant assigned the joint to another process."""
    REJECTED = 8
    """The running robot rejected the command."""
    UNFIT = 9
    """Environment problem: a missing required library or system tool, a low resource limit, or an
    unusable folder other than the output folder. See standard error or run `decmesh doctor`."""
    DIVERGED = 20
    """The integration diverged because its step is too long. Increase `run.substeps`."""
    FAULTED = 21
    """All ticks ran, but a board's controller or election rule failed.

    `summary.json` lists the board in `faults`."""
    PARTLY_PROVED = 22
    """For `decmesh replay`: no difference was found, but part of the run could not be replayed."""
    WARNED = 23
    """With `--strict`: a run has a warning, or a run of a study failed.

    A requirement takes precedence with 24. `summary.json` lists the warnings in `verdicts`."""
    VIOLATED = 24
    """The verdict is FAIL and no other code applies, or a requirement is unconfirmed.

    For `decmesh check`: the robot is unstable or fails its trial run, its bus is overloaded, or
    its elections must fail.
    For `decmesh stress`: a claim is refuted, or the robot fails without added faults."""
    INCONCLUSIVE = 25
    """The verdict is INCONCLUSIVE: nothing failed, but the evidence does not suffice for a pass.

    For `decmesh stress`: nothing was tested, or `--time` ended the test early."""
    STOPPED = 130
    """Interrupted by Ctrl-C, SIGTERM, a closed terminal or the exit of the parent process."""


def rejection_code(verdict: int) -> int:
    """Return the exit code of a board rejected with an `EnrolmentVerdict` (`wire.enrolment`)."""
    return REJECTED_BASE + verdict

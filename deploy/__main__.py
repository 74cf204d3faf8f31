"""`python -m deploy ...` is `decmesh ...`."""

import gc
import os
import sys
from typing import NoReturn

from protocol.process.edge import run_at_edge
from protocol.process.exit_codes import ExitCode

YOUNG_OBJECTS_MAX = 50_000
"""Between two searches for cycles. Libraries and recordings are many objects, and all stay."""


def run() -> NoReturn:
    """Run the command line, or say what is missing: a library, or something of the system."""
    # Our matrices are small, and threads of BLAS that wait for work take cores from the robot.
    os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")
    gc.set_threshold(YOUNG_OBJECTS_MAX)
    run_at_edge(_run, output_is_result=True)


def _run() -> int:
    try:
        from deploy.cli import main  # noqa: PLC0415 - a library that is missing is a line

        main()  # Some libraries are needed by one command alone, and loaded by it.
    except ModuleNotFoundError as error:
        what = (
            f"the Python package {error.name} is not installed; reinstall decmesh, or use make run"
            " in a clone"
        )
        print(what, file=sys.stderr)
        return ExitCode.UNFIT


if __name__ == "__main__":
    run()

"""The entry point of `decmesh` and `python -m decmesh`."""

import gc
import os
import sys
from typing import NoReturn

from decmesh.packages import exit_if_shadowed
from decmesh.user_files.stale_junit import remove_stale_junit

YOUNG_OBJECTS_MAX = 50_000
"""Allocations between two garbage collections. Libraries and recordings are long-lived objects."""
IMPORTED_OBJECTS_MAX = 500_000
"""Allocations before the first collection. The imports and the scenario mostly need fewer."""


def main() -> NoReturn:
    """Run the command line. A shadowed package or missing library is reported in one line."""
    remove_stale_junit(sys.argv[1:])
    exit_if_shadowed()
    from protocol.process.os_errors import run_main  # noqa: PLC0415 - only after the check
    from protocol.process.xdg import unset_relative_folders  # noqa: PLC0415 - likewise

    unset_relative_folders()
    # The matrices are small, and idle BLAS threads would take cores from the robot.
    os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")
    os.environ.setdefault("PYDANTIC_DISABLE_PLUGINS", "1")  # Pydantic would scan every package.
    gc.set_threshold(IMPORTED_OBJECTS_MAX)
    gc.callbacks.append(lambda _phase, _counts: gc.set_threshold(YOUNG_OBJECTS_MAX))
    run_main(_run, output_is_result=True)


def _run() -> int:
    from protocol.process.exit_codes import ExitCode  # noqa: PLC0415 - only after the check

    try:
        from decmesh.cli import application  # noqa: PLC0415 - a library may be missing

        application.main()  # Commands import further libraries when they need them.
    except ModuleNotFoundError as error:
        message = (
            f"the Python package {error.name} is not installed; reinstall decmesh, or use make run"
            " in a clone"
        )
        print(message, file=sys.stderr)
        return ExitCode.UNFIT


if __name__ == "__main__":
    main()

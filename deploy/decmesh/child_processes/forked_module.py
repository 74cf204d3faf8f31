"""Running the command `python -m MODULE` in a fork, which keeps the imports of its parent.

The imports are most of the CPU time of a short run. The fork gets the command's arguments,
environment and standard streams, and no other descriptor. It inherits all other state, including
the command line that `ps` shows. So the parent must have one thread, and must not have opened a
Zenoh session or loaded custom code.
"""

import gc
import os
import runpy
import sys
import traceback
from collections.abc import Mapping, Sequence
from typing import NoReturn

from protocol.process.exit_codes import ExitCode
from protocol.process.stop_signals import signals_deferred


def run_in_place(command: Sequence[str], environment: Mapping[str, str]) -> NoReturn:
    """Run a `module_command` instead of executing it. This is the `preexec_fn` of its `Popen`."""
    code: int = ExitCode.FAILED
    try:
        _leave_parent(environment)
        module, *arguments = command[command.index("-m") + 1 :]
        sys.argv = [module, *arguments]
        sys.orig_argv = [*command]  # A process that is stuck restarts with these.
        sys.modules.pop(f"{module}.__main__", None)  # Otherwise `runpy` prints a warning.
        runpy.run_module(module, run_name="__main__")
        code = ExitCode.OK
    except SystemExit as system_exit:
        code = int(system_exit.code or ExitCode.OK)
    except Exception:  # noqa: BLE001 - print it as Python would
        traceback.print_exc()
    finally:
        try:
            sys.stdout.flush()
        finally:
            os._exit(code)  # The parent's clean-up must not run here.


def _leave_parent(environment: Mapping[str, str]) -> None:
    gc.freeze()  # A collection would copy the parent's memory, and finalise its objects.
    gc.enable()
    signals_deferred.__exit__(None, None, None)  # The parent defers signals while it forks.
    os.environ.update(environment)
    sys.stdin, sys.stdout, sys.stderr = (
        open(descriptor, mode, 1, "utf-8", "backslashreplace", closefd=False)  # noqa: SIM115
        for descriptor, mode in enumerate("rww")
    )
    # These include the lifelines of other children, and the pipe on which `Popen` awaits the start.
    os.closerange(3, os.sysconf("SC_OPEN_MAX"))

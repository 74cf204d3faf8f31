"""The check of `decmesh doctor` that explains why C extensions are missing.

They are optional, so an installer hides their errors. A build whose compiler ran and failed leaves
a file `NAME.failed` in place of the extension (`deploy/site/c_extensions.py`). Without that file,
there was no compiler at the time of the installation.
"""

import os
import shlex
import shutil
import sys
import sysconfig
from collections.abc import Sequence
from importlib import import_module
from pathlib import Path

from decmesh.cli.doctor_checks import ROOT, Check
from protocol.edits import board_edits, edits_text

EXTENSIONS = (
    "plant_server.body.body_core",
    "module_agent.firmware.board_core",
    "plant_server.native.loop_core",
    "module_agent.mcu.processor",
    "protocol.arithmetic.portable_core",
)
"""A test compares these with `pyproject.toml`."""
SUBJECT = "boards in C"
if Path(sys.prefix).resolve() == (ROOT / ".venv").resolve():  # The Makefile's environment.
    ERROR_PLACE, REBUILD = ".venv/build.log", "run make extensions in the clone"
else:
    ERROR_PLACE = "the output of pip install -v"
    REBUILD = "repeat your pip install with --force-reinstall --no-deps --no-cache-dir"


def boards_in_c(extensions: Sequence[str] = EXTENSIONS) -> Check:
    """Check that the extensions are compiled. Without them, runs are slower but equal."""
    missing = []
    for name in extensions:
        try:
            import_module(name)
        except ModuleNotFoundError:
            missing.append(name)
        except ImportError as error:
            return _warning(f"cannot load {_short_names([name])}: {error}", REBUILD)
    if failed := list(filter(_has_failed, missing)):
        return _failed_compilation(failed)
    if missing:
        return _not_compiled(missing)
    if edits := board_edits():
        fix = "undo the edit, or port it to C and run make digest"
        return _warning(f"in Python after {edits_text(edits)}", fix)
    return Check(SUBJECT, "ok", "compiled")


def _has_failed(extension: str) -> bool:
    package, _, name = extension.rpartition(".")
    folders = import_module(package).__path__
    return any(Path(folder, f"{name}.failed").exists() for folder in folders)


def _failed_compilation(extensions: Sequence[str]) -> Check:
    found = f"the compilation of {_short_names(extensions)} failed"
    if Path(sysconfig.get_path("include"), "Python.h").exists():
        fix = f"correct the error in {ERROR_PLACE}, then {REBUILD}"
        return _warning(found, fix)
    package = f"python{sysconfig.get_python_version()}-dev"
    fix = f"install Python's headers ({package} on Debian), then {REBUILD}"
    return _warning(f"{found}, because Python.h is missing", fix)


def _not_compiled(extensions: Sequence[str]) -> Check:
    command = os.environ.get("CC") or sysconfig.get_config_var("CC") or "cc"
    try:
        compiler, *_ = shlex.split(command)
    except ValueError:
        compiler = command
    if shutil.which(compiler):
        found = f"{_short_names(extensions)} not compiled, although {compiler} is installed now"
        return _warning(found, REBUILD)
    found = f"not compiled, because the C compiler {compiler} is missing"
    return _warning(found, f"install a C compiler or name one in CC, then {REBUILD}")


def _short_names(extensions: Sequence[str]) -> str:
    return ", ".join(name.rpartition(".")[2] for name in extensions)


def _warning(found: str, fix: str) -> Check:
    return Check(SUBJECT, "mind", found, f"for faster runs, {fix}")

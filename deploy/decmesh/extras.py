"""Installation hints for optional dependencies, and for a module that a Python can lack.

A hint names the library itself. decmesh is not on PyPI, so pip cannot fetch an extra by the
project's name; installing the library works after any kind of installation.
"""

import sys
from importlib.util import find_spec

from decmesh.failure import FailedError
from plant_server.session.engines import MUJOCO_REQUIREMENT
from protocol.process.exit_codes import ExitCode

REQUIREMENTS = {
    "foxglove": "websockets>=17.4",
    "import": MUJOCO_REQUIREMENT,
    "mujoco": MUJOCO_REQUIREMENT,
    "parquet": "pyarrow>=27.0",
    "sweep": "distributed>=2026.11",
    "xacro": "xacro>=2.2",
}
"""The requirement of each extra. A test compares them with `pyproject.toml`."""


def missing_extra(extra: str, feature: str) -> FailedError:
    """Return the error to raise when `feature` cannot import the library of `extra`."""
    requirement = REQUIREMENTS[extra]
    library = requirement.partition(">=")[0]
    line = f"{feature} needs the {library} package; install it with: pip install '{requirement}'"
    return FailedError(ExitCode.BAD_INPUT, line)


def require_zstd() -> None:
    """Raise `FailedError` if this Python was built without libzstd."""
    if find_spec("_zstd") is None:
        raise FailedError(
            ExitCode.UNFIT,
            f"{sys.executable} lacks the module compression.zstd, which recordings need",
            fix=(
                "use the Python of 'uv python install 3.15', or rebuild this one with libzstd's"
                " headers"
            ),
        )

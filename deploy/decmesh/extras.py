"""Installation hints for optional dependencies.

A hint names the library itself. decmesh is not on PyPI, so pip cannot fetch an extra by the
project's name; installing the library works after any kind of installation.
"""

from decmesh.failure import FailedError
from plant_server.session.engines import MUJOCO_REQUIREMENT
from protocol.process.exit_codes import ExitCode

REQUIREMENTS = {
    "foxglove": "websockets>=15",
    "import": "mujoco>=4.0",
    "mujoco": MUJOCO_REQUIREMENT,
    "parquet": "pyarrow>=17",
    "sweep": "distributed>=2025.1",
    "xacro": "xacro>=2.1",
}
"""The requirement of each extra. A test compares them with `pyproject.toml`."""


def missing_extra(extra: str, feature: str) -> FailedError:
    """Return the error to raise when `feature` cannot import the library of `extra`."""
    requirement = REQUIREMENTS[extra]
    library = requirement.partition(">=")[0]
    line = f"{feature} needs the {library} package; install it with: pip install '{requirement}'"
    return FailedError(ExitCode.BAD_INPUT, line)

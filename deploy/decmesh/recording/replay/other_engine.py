"""Detection of a run whose MuJoCo may compute otherwise than the installed one."""

import re

from plant_server.spool.facts import host, installed
from plant_server.spool.spool import Spool


def other_engine(head: Spool) -> str | None:
    """Describe why MuJoCo may compute otherwise here than in the run; None if it cannot."""
    if not head.scenario.run.free_foot:
        return None
    return _other_version(head.facts.get("versions")) or _other_machine(head.facts.get("host"))


def _other_machine(recorded: object) -> str | None:
    if not isinstance(recorded, dict):
        return None
    local = host()
    keys = [key for key in ("system", "machine", "cpu", "libc") if recorded.get(key) != local[key]]
    if not keys:
        return None
    return (
        "the plant used MuJoCo, which is not portable, on a host that differs from this one in"
        f" {', '.join(keys)}; replay the run where it was recorded"
    )


def _other_version(versions: object) -> str | None:
    if not isinstance(versions, dict):
        return None
    recorded, current = versions.get("mujoco"), installed("mujoco")
    if recorded == current or not re.fullmatch(r"[\w.+]{1,40}", str(recorded or "")):
        return None
    return (
        f"the run used MuJoCo {recorded}, but {current} is installed, and results differ between"
        f" versions; to verify it: pip install 'mujoco=={recorded}'"
    )

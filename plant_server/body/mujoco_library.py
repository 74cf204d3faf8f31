"""The optional package `mujoco`, imported without executing any file of the working directory.

MuJoCo imports `glfw`, which probes its libraries with `python -c`. That interpreter would run a
user's `ctypes.py` or `struct.py`. The variable that prevents it is set only during the import,
because the user's own programs must still find their modules.
"""

import os

_SAFE_PATH = "PYTHONSAFEPATH"
_is_inherited = _SAFE_PATH in os.environ
os.environ.setdefault(_SAFE_PATH, "1")
try:
    import mujoco
finally:
    if not _is_inherited:
        del os.environ[_SAFE_PATH]

__all__ = ["mujoco"]

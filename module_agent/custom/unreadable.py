"""The error for a file that a board cannot read."""

from pathlib import Path


def read_problem(path: str | Path, error: OSError) -> str:
    """Describe a failed read. A service loses access if root copies a private file to it."""
    line = f"{path}: cannot be read: {error.strerror}"
    if isinstance(error, PermissionError):
        return f"{line}; for a service, repeat the chown command at the top of its unit"
    return line

"""The folder of a spool that is named on the command line."""

from pathlib import Path


def create_spool_folder(spool: Path) -> str | None:
    """Create the folder of a spool file and its parents; return an error line if that fails."""
    try:
        spool.parent.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        reason = "it is not a folder" if isinstance(error, FileExistsError) else error.strerror
        return f"cannot write {spool}: cannot create {spool.parent}: {reason}; use another --spool"
    return None

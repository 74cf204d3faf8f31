"""`python -m decmesh.verdict.collapse_check SPOOL`: print the collapse of a run, if it has one.

A plant that was started by hand calls this in a subprocess, because it does not import `decmesh`.
"""

import sys
from pathlib import Path

from decmesh.recording.reading import collect
from decmesh.recording.source import RecordSource
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.kinds import WarningKind


def main(spool: Path) -> None:
    """Print one line for a collapse, and nothing otherwise."""
    analysis = RunAnalysis(collect(RecordSource(spool)))
    if analysis.collapse:
        print(next(entry.message for entry in analysis.verdicts if entry.kind == WarningKind.FALL))


if __name__ == "__main__":
    main(Path(sys.argv[1]))

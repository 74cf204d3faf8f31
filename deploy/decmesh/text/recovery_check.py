"""`python -m decmesh.text.recovery_check SPOOL`: print the recoveries of a run so far, as JSON."""

import sys
from pathlib import Path
from typing import NamedTuple

import msgspec

from decmesh.metrics.analysis import RunAnalysis
from decmesh.recording.reading import collect
from decmesh.recording.source import RecordSource
from decmesh.text.fault_rows import Recovery, recoveries


class CheckedSpool(NamedTuple):
    """The recoveries in the ticks before `end_tick`."""

    end_tick: int
    recoveries: list[Recovery]


def main(spool: Path) -> None:
    """Print a `CheckedSpool`."""
    analysis = RunAnalysis(collect(RecordSource(spool)))
    run = analysis.trajectory
    checked = CheckedSpool(run.end_tick, recoveries(analysis.summary, run))
    sys.stdout.buffer.write(msgspec.json.encode(checked))


if __name__ == "__main__":
    main(Path(sys.argv[1]))

"""Whole recordings in memory: shortcuts through the streaming pipeline, for short runs."""

from decmesh.recording.export import tables as table_blocks
from decmesh.recording.reading import collect
from decmesh.recording.replay.custom import RecordedParts
from decmesh.recording.replay.verification import verify
from decmesh.recording.source import RecordSource
from decmesh.recording.writing import write_recording
from plant_server.session.record import CUT_OFF
from plant_server.spool.spool import joined
from protocol.wire.trace import Trace


def read_spool_of(path, *, whole=True):
    return joined(chunk.records for chunk in RecordSource(path, whole=whole).chunks())


def collected(spool):
    """Return the recording that a run judges. Unlike an MCAP file, it needs no replay."""
    return collect(RecordSource(spool))


def recorded_trajectory(origin):
    return collect(RecordSource(origin)).trajectory


def read_run(folder):
    """Return None if the run has no outcome or ended during warm-up."""
    run = recorded_trajectory(folder)
    return run if run.ticks and run.ending != CUT_OFF else None


def logical_sha256(spool):
    return collect(RecordSource(spool)).logical_sha256


def realtime_times(spool):
    return collect(RecordSource(spool)).realtime


def tables(recording):
    return {name: next(blocks, {}) for name, blocks in table_blocks(recording).items()}


def write_mcap(spool, path, on_tick=lambda _tick: None):
    source = RecordSource(spool)
    write_recording(source, collect(source), path, on_tick)


def first_difference(spool):
    """Replay with the Python boards, which cross-checks the C boards that made the run."""
    return verify(RecordSource(spool), RecordedParts(spool), python_boards=True).difference


def replay(spool):
    """Replay a realtime run."""
    return verify(RecordSource(spool), RecordedParts(spool)).realtime


def loop_iterations(spool):
    """Return the loop iterations of each board, in one list per incarnation."""
    by_board = [{} for _ in spool.scenario.boards]
    for chunk in RecordSource(spool).chunks():
        for board, trace in chunk.traces:
            if isinstance(trace, Trace):
                by_board[board].setdefault(trace.incarnation, []).extend(trace.lived)
    return [list(incarnations.values()) for incarnations in by_board]

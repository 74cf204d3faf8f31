"""Chunk sizes, disk-backed columns and time ranges do not change any value."""

import json
import shutil
import tracemalloc
from dataclasses import fields
from functools import cache

import numpy as np
import pytest

from decmesh.api.run import load
from decmesh.failure import FailedError
from decmesh.recording import chunk, export, source
from decmesh.recording.judged_spool import opening_judging
from decmesh.recording.mcap import container, writer
from decmesh.recording.mcap.reader import read_batches
from decmesh.recording.reading import read_recording
from decmesh.recording.replay import window
from decmesh.recording.table_files import write_tables
from decmesh.recording.time_range import TimeRange
from decmesh.tabular import columns
from tests.decmesh.cli.recordings import invoke, read_csv, write_spool_file
from tests.decmesh.spools import native_spool, realtime_spool, spool, timed
from tests.recorded import replay, tables, write_mcap

RUNS = {
    "storm": lambda: timed(spool("storm")),
    "realtime": realtime_spool,
    "support": lambda: spool("tilt", "run.duration_s=0.4", "event.0.at_s=0.05"),
}


def shrink(monkeypatch):
    """Make a short run behave like a long one."""
    monkeypatch.setattr(chunk, "FRAMES_PER_CHUNK", 21)
    monkeypatch.setattr(chunk, "ENLARGEMENT_MAX", 1)
    monkeypatch.setattr(writer, "CHUNK_BYTES", 50_000)
    monkeypatch.setattr(columns, "RESIDENT_BYTES_MAX", 256)
    monkeypatch.setattr(columns, "BLOCK_ROWS", 37)
    monkeypatch.setattr(source, "MARGIN_TICKS", 40)


def exported(folder, *options):
    invoke("export", folder, "--to", "csv", *options)
    return read_csv(folder / "ticks.csv")


@pytest.fixture(scope="module", params=RUNS)
def folders(request, tmp_path_factory):
    """Return the folders of one run in chunks of the usual size, and in small ones."""
    records = RUNS[request.param]()
    usual, small = map(tmp_path_factory.mktemp, ("usual", "small"))
    write_mcap(records, usual / "run.mcap")
    with pytest.MonkeyPatch.context() as patch:
        shrink(patch)
        write_mcap(records, small / "run.mcap")
    return usual, small


@cache
def replay_output(folder):
    return invoke("replay", folder).stdout


@pytest.mark.slow
def test_small_chunks_give_the_same_tables(folders, monkeypatch):
    usual, small = folders
    expected, timing = tables(read_recording(usual))["ticks"], load(usual).summary["realtime"]
    shrink(monkeypatch)
    monkeypatch.setattr(export, "CELLS_PER_BLOCK", 100)
    invoke("export", small, "--to", "npz")
    with np.load(small / "ticks.npz") as arrays:
        np.testing.assert_equal(dict(arrays), expected)
    assert load(small).summary["realtime"] == timing


@pytest.mark.slow
@pytest.mark.usefixtures("_each_core_count")
def test_small_chunks_give_the_same_replay(folders, monkeypatch):
    usual, small = folders
    expected = replay_output(usual)
    shrink(monkeypatch)
    assert invoke("replay", small, "--python-boards").stdout == expected


@pytest.mark.slow
def test_a_time_range_is_a_slice_of_the_whole_run(folders, tmp_path, monkeypatch):
    _usual, small = folders
    shrink(monkeypatch)
    shutil.copy(small / "run.mcap", tmp_path)
    whole, part = exported(tmp_path), exported(tmp_path, "--start", "170ms", "--end", "0.3s")
    assert part == {column: values[170:300] for column, values in whole.items()}
    run, excerpt = load(tmp_path), load(tmp_path, start_s=0.17, end_s=0.3)
    assert np.array_equal(excerpt.ticks.angles_rad, run.ticks.angles_rad[170:301])
    assert excerpt.ticks.events == [entry for entry in run.ticks.events if entry[0] < 300]
    assert (excerpt.ending, load(tmp_path, start_s=0.17).ending) == ("excerpt", "complete")
    for field in fields(run.epochs) if run.epochs else ():
        expected = getattr(run.epochs, field.name)[2:3]
        np.testing.assert_equal(getattr(excerpt.epochs, field.name), expected)


@pytest.mark.slow
def test_a_time_range_decompresses_only_its_own_chunks(tmp_path, monkeypatch):
    shrink(monkeypatch)
    write_mcap(native_spool("paper", "run.duration_s=1"), tmp_path / "run.mcap")
    read, original = [], container._decompressed
    monkeypatch.setattr(
        container, "_decompressed", lambda stored_chunk: read.append(1) or original(stored_chunk)
    )
    read_recording(tmp_path, TimeRange(0.5, 0.52))
    range_reads = len(read)
    read_recording(tmp_path)
    assert range_reads < (len(read) - range_reads) / 4


@pytest.mark.slow
@pytest.mark.parametrize(("start_s", "end_s"), [(-1, None), (0.2, 0.1), (0.3, None), (50, 60)])
def test_an_empty_time_range_is_rejected(start_s, end_s, tmp_path):
    write_mcap(spool(), tmp_path / "run.mcap")
    with pytest.raises(FailedError, match=f"{start_s} s") as caught:
        load(tmp_path, start_s=start_s, end_s=end_s)
    assert caught.value.code == 2


@pytest.mark.slow
def test_a_realtime_replay_needs_only_recent_frames(monkeypatch):
    expected = replay(realtime_spool())
    shrink(monkeypatch)
    for name, value in (("LOOKAHEAD_TICKS", 80), ("HISTORY_TICKS_MIN", 120), ("HISTORY_S", 0)):
        monkeypatch.setattr(window, name, value)
    assert replay(realtime_spool()) == expected


@pytest.mark.slow
@pytest.mark.usefixtures("_each_core_count")
def test_the_pipeline_retains_no_ticks(tmp_path, monkeypatch):
    """A retained tick takes at least 700 bytes."""
    shrink(monkeypatch)
    monkeypatch.setattr("plant_server.spool.spool.CHUNK_BYTES", 4000)
    monkeypatch.setattr("plant_server.spool.spool.PART_RECORDS", 16)
    peaks, no_follow_up = [], opening_judging(strict=False, allow=(), follows=False, is_gate=False)
    for ticks in (20, 300, 1300):  # The first run imports modules and fills caches.
        recorded = spool("paper", f"run.duration_s={ticks / 1000}")
        recorded = recorded._replace(facts=recorded.facts | no_follow_up)
        file = write_spool_file(recorded, tmp_path / str(ticks))
        tracemalloc.start()
        try:
            invoke("recover", file)
            assert json.loads(invoke("replay", file.parent, "--json").stdout)["identical"]
            peaks.append(tracemalloc.get_traced_memory()[1])
        finally:
            tracemalloc.stop()
    assert peaks[2] - peaks[1] < 1000 * 350


@pytest.mark.parametrize("ending", ["csv", "npz", "parquet"])
def test_a_failed_export_leaves_no_file(ending, tmp_path):
    def blocks():
        yield {"tick": np.arange(3)}
        raise OSError(28, "No space left on device")

    with pytest.raises(OSError, match="No space"):
        write_tables({"ticks": blocks()}, tmp_path, ending)
    assert list(tmp_path.iterdir()) == []


@pytest.mark.slow
def test_enlarged_chunks_keep_the_messages_of_each_topic_in_order(tmp_path, monkeypatch):
    shrink(monkeypatch)
    recorded, lengths, files = RUNS["storm"](), [], []
    for factor in (1, 4):
        monkeypatch.setattr(chunk, "ENLARGEMENT_MAX", factor)
        lengths.append(len(next(chunk.chunked([recorded])).records.ticks))
        write_mcap(recorded, path := tmp_path / f"{factor}.mcap")
        stored = [message for _, batch in read_batches(path, whole=False) for message in batch]
        files.append(sorted(stored, key=lambda message: message[0]))
    assert lengths[1] == 4 * lengths[0]
    assert files[0] == files[1] != []

"""`run.mcap` of a realtime run is lossless and supports the same commands as in lockstep."""

import json
from dataclasses import fields
from functools import cache
from pathlib import Path
from typing import Any

import msgpack
import numpy as np
import pytest

from decmesh.metrics.network.realtime_summary import realtime_summary
from decmesh.recording.epochs import epochs
from decmesh.recording.files import UnreadableError
from decmesh.recording.reading import read_recording
from plant_server.spool import spool as spools
from plant_server.spool.spool import PLANT, Spool, SpoolWriter, read_spool
from protocol.process.exit_codes import ExitCode
from protocol.wire.frames import KINDS, VERSION, seal
from protocol.wire.trace import Trace
from protocol.wire.trace_differences import decode_trace_message
from tests.decmesh.cli.recordings import invoke, truncate, write_tampered
from tests.decmesh.recording.mcap.test_file import assert_same, contents, written
from tests.decmesh.spools import realtime_spool
from tests.recorded import (
    loop_iterations,
    read_spool_of,
    realtime_times,
    recorded_trajectory,
    replay,
    write_mcap,
)

pytestmark = pytest.mark.slow


def spooled(records: Spool, folder: Path) -> Path:
    """Write a spool as the plant would, with traces arriving between ticks."""
    path = folder / "run.spool"
    traces = iter(records.realtime)
    with SpoolWriter(path, records.scenario, records.facts) as writer:
        for i, (record, walls) in enumerate(zip(records.ticks, records.walls, strict=True)):
            writer.append(record, walls)
            for _ in range(
                len(records.realtime) * i // len(records.ticks),
                len(records.realtime) * (i + 1) // len(records.ticks),
            ):
                writer.add_realtime(*next(traces))
        writer.close(records.outcome)
    return path


def wide(value: Any) -> bytes:
    """Encode nested arrays of integers, using nine bytes for each integer."""
    if isinstance(value, int):
        return b"\xd3" + value.to_bytes(8, "big", signed=True)
    head: bytes = msgpack.Packer().pack_array_header(len(value))
    return head + b"".join(map(wide, value))


def non_canonical(records: Spool) -> Spool:
    """Re-encode the traces with nine-byte integers and one iteration per frame."""
    traces = []
    for board, payload in records.realtime:
        trace = None if board == PLANT else decode_trace_message(payload)
        if not isinstance(trace, Trace):
            traces.append((board, payload))
            continue
        for iteration in trace.lived:
            values = [*iteration[:-1], [list(taken) for taken in iteration.taken]]
            frame = [VERSION, KINDS[Trace], [trace.run_id, trace.incarnation, [values]]]
            traces.append((board, seal(wide(frame))))
    return records._replace(realtime=tuple(traces))


@cache
def original_replay():
    return replay(realtime_spool())


@pytest.mark.parametrize("board", ["built-in", "external"])
def test_round_trip_restores_the_spool_byte_for_byte(tmp_path: Path, board: str) -> None:
    records = realtime_spool() if board == "built-in" else non_canonical(realtime_spool())
    restored = read_spool_of(written(records, tmp_path))
    assert_same(restored, records)
    replayed = replay(restored)
    assert replayed == original_replay()
    assert replayed.differences == ()


def test_replay_with_missing_traces_reports_how_much_was_verified(tmp_path: Path) -> None:
    """One of the last traces is missing, so nothing differs but the replay is incomplete."""
    records = realtime_spool()
    traces = list(records.realtime)
    last = max(i for i, (board, _) in enumerate(traces) if board != PLANT)
    del traces[last - 6]
    cut = records._replace(realtime=tuple(traces))
    path = tmp_path / "run.mcap"
    write_mcap(cut, path)
    result = replay(cut)
    assert result.unreplayed > 0
    assert result.differences == ()
    done = invoke("replay", path)
    assert done.exit_code == ExitCode.PARTLY_PROVED
    coverage = f"{result.periods} of {result.periods + result.unreplayed} loop iterations"
    assert done.stdout.startswith("partly verified, no mismatch: ")
    assert coverage in done.stdout
    facts = json.loads(invoke("replay", path, "--json").stdout)
    assert (facts["identical"], facts["unplayed_turns"]) == (False, result.unreplayed)


@pytest.mark.parametrize("share", [0.1, 0.4, 0.7, 0.99])
def test_intact_part_of_a_truncated_spool_is_recovered_unchanged(
    tmp_path: Path, share: float, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(spools, "CHUNK_BYTES", 4000)
    path = spooled(realtime_spool(), tmp_path)
    truncate(path, share)
    records = read_spool(path)
    assert 0 < len(records.realtime) < len(realtime_spool().realtime)
    invoke("recover", tmp_path)
    restored = read_spool_of(tmp_path / "run.mcap")
    assert_same(restored, records)
    assert not restored.complete
    done, whole = invoke("replay", tmp_path), replay(records).unreplayed == 0
    assert done.exit_code == (ExitCode.OK if whole else ExitCode.PARTLY_PROVED)
    ticks = records.ticks[-1].tick + 1
    start = "identical" if whole else "partly verified, no mismatch"
    assert f"{start}: {ticks} ticks; the recording is incomplete, " in done.stdout


@pytest.mark.parametrize("share", [0.3, 0.6, 0.95])
def test_truncated_file_keeps_only_iterations_of_its_remaining_ticks(
    tmp_path: Path, share: float
) -> None:
    path = written(realtime_spool(), tmp_path)
    path.write_bytes(path.read_bytes()[: int(share * path.stat().st_size)])
    with pytest.raises(UnreadableError, match="corrupt or truncated"):
        read_spool_of(path)
    invoke("recover", path)
    restored = read_spool_of(tmp_path / "run.recovered.mcap")
    assert restored.ticks == realtime_spool().ticks[: len(restored.ticks)]
    assert restored.realtime == realtime_spool().realtime[: len(restored.realtime)]
    assert all(
        iteration.seen_tick <= restored.ticks[-1].tick
        for board in loop_iterations(restored)
        for incarnation in board
        for iteration in incarnation
    )
    assert replay(restored).differences == ()


@pytest.fixture(scope="module")
def run_folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return the folder of a complete run."""
    folder = tmp_path_factory.mktemp("run")
    records = realtime_spool()
    write_mcap(records, folder / "run.mcap")
    return folder


def test_every_iteration_is_stored_with_its_times(run_folder: Path) -> None:
    by_topic = contents(run_folder / "run.mcap")
    for board, joint in enumerate(("ankle", "knee", "hip")):
        iterations = [
            iteration
            for incarnation in loop_iterations(realtime_spool())[board]
            for iteration in incarnation
        ]
        messages = by_topic[f"/{joint}/turn"]
        assert [body["slot"] for *_, body in messages] == [
            iteration.slot for iteration in iterations
        ]
        assert [body["tick"] for *_, body in messages] == [
            2 * iteration.slot for iteration in iterations
        ]
        for (at_ns, body), iteration in zip(messages, iterations, strict=True):
            assert at_ns == 10**12 + body["tick"] * 10**6
            assert (body["woke_us"], body["busy_us"]) == (iteration.woke_us, iteration.busy_us)
    assert {body["sender"] for *_, body in by_topic["/knee/heard"]} == {2}
    (pace,) = by_topic["/plant/pace"]
    assert pace[1] == dict(realtime_spool().realtime)[PLANT]


def test_torques_are_those_in_force_and_observations_those_that_were_used(run_folder: Path) -> None:
    by_topic = contents(run_folder / "run.mcap")
    angles = {body["tick"]: body["angles_rad"] for *_, body in by_topic["/plant/tick"]}
    for board, joint in enumerate(("ankle", "knee", "hip")):
        present_ticks = [record.tick for record in realtime_spool().ticks if record.answers[board]]
        assert [
            log_ns // 10**6 - 10**6 for log_ns, *_ in by_topic[f"/{joint}/torque"]
        ] == present_ticks
        observed = {
            body["tick"]: body["joint_rad"] for *_, body in by_topic[f"/{joint}/observation"]
        }
        assert observed == {tick: angles[tick][joint] for tick in observed}
        iterations = [
            iteration
            for incarnation in loop_iterations(realtime_spool())[board]
            for iteration in incarnation
        ]
        assert {iteration.seen_tick for iteration in iterations} <= set(observed)
    assert len(by_topic["/epoch"]) == 4
    assert not any("/link/" in topic for topic in by_topic)


@pytest.mark.parametrize(
    ("topic", "tick", "change", "expected"),
    [
        ("/knee/observation", 80, {"joint_rad": 0.0}, "tick 80: joint_rad on /knee/observation: "),
        ("/epoch", 97, {"y": {"ankle": 2, "knee": 0, "hip": 0}}, "tick 97: y on /epoch: "),
        ("/hip/turn", 80, {"tick": 81}, "tick 80: tick on /hip/turn: "),
    ],
)
def test_a_tampered_value_is_detected(
    tmp_path: Path,
    run_folder: Path,
    topic: str,
    tick: int,
    change: dict[str, object],
    expected: str,
) -> None:
    path = tmp_path / "run.mcap"
    write_tampered(run_folder / "run.mcap", path, topic, tick, lambda body: {**body, **change})
    done = invoke("replay", path)
    assert done.exit_code == ExitCode.FAILED
    assert done.stdout.startswith(expected)
    assert json.loads(invoke("replay", path, "--json").stdout)["differences"]


def test_a_file_is_replayed_like_its_spool(tmp_path: Path, run_folder: Path) -> None:
    assert (
        invoke("replay", run_folder).output
        == invoke("replay", spooled(realtime_spool(), tmp_path)).output
    )


def test_file_and_spool_give_the_same_timing_and_elections(run_folder: Path) -> None:
    recording = read_recording(run_folder)
    times, run = realtime_times(realtime_spool()), recorded_trajectory(realtime_spool())
    assert times is not None
    assert recording.realtime is not None
    assert realtime_summary(recording.realtime, run.joints) == realtime_summary(times, run.joints)
    expected = epochs(run)
    assert expected is not None
    for field in fields(expected):
        actual, reference = getattr(recording.epochs, field.name), getattr(expected, field.name)
        assert np.array_equal(actual, reference, equal_nan=actual.dtype.kind == "f")
    assert sum(board.periods for board in recording.realtime.boards) > 500

"""The C loop replays step boards from their recorded outputs, with the messages of Python."""

import os
import subprocess
from collections import Counter
from functools import cache

import pytest
from msgspec.structs import replace

from decmesh.launch.native.choice import LOOP_AVAILABLE, LOOP_VARIABLE
from decmesh.recording.mcap.reader import read_batches
from decmesh.recording.replay.custom import RecordedParts
from decmesh.recording.replay.reconstruction import ReconstructedBlock, Reconstruction
from decmesh.recording.replay.regenerated import regenerate
from decmesh.recording.replay.verification import verify
from decmesh.recording.source import RecordSource
from decmesh.scenario.load import load
from module_agent.step.templates import NETWORK_TWO_LEGS, TWO_LEGS, write_template
from protocol.wire.user_frames import UserFrame
from tests.decmesh.launch.test_native_lines import FAULTS, WIRINGS, wired_scenario
from tests.decmesh.launch.test_native_step_boards import on_paper, random_step_scenario
from tests.decmesh.recording.test_replay_blocks import in_frame, in_receipts, regenerated
from tests.decmesh.spools import run_natively, run_to_spool
from tests.module_agent.c_board import needs_compiler
from tests.recorded import write_mcap

pytestmark = [
    pytest.mark.slow,
    needs_compiler,
    pytest.mark.skipif(not LOOP_AVAILABLE, reason="the C loop was not built"),
]

SEEDS = range(int(os.environ.get("DECMESH_LOOP_SEEDS", len(WIRINGS))))
TICKS_MAX = 150
"""Each random robot loses a board in tick 100, and gets a new one in tick 120."""
EVENTS = (
    'event=[{at_s=0.03, do="unplug", joint="right_knee", duration_s=0.02},'
    ' {at_s=0.07, do="cut", link="left_ankle-left_knee", duration_s=0.02}]'
)


class CountedReconstruction(Reconstruction):
    """Counts the ticks that the C loop has reproduced bit for bit."""

    block_ticks = 0

    def reconstruct(self, chunk):
        parts = super().reconstruct(chunk)
        blocks = [part.block for part in parts if isinstance(part, ReconstructedBlock)]
        self.block_ticks += sum(len(block.ticks) for block in blocks)
        return parts


def compare(scenario):
    """Compare the messages of both replays; return the ticks that each loop has replayed."""
    records = run_to_spool(scenario, run_natively)
    replay = CountedReconstruction(records)
    in_c = [series for _, series in regenerate(RecordSource(records), replay)]
    assert in_c == regenerated(records, use_c=False)
    return Counter(c=replay.block_ticks, python=len(records.ticks) - replay.block_ticks)


def shortened(scenario):
    return replace(scenario, run=replace(scenario.run, ticks=min(scenario.run.ticks, TICKS_MAX)))


@pytest.mark.parametrize("robot", [random_step_scenario, wired_scenario])
def test_random_robots_with_faults_on_every_wiring(robot):
    ticks = Counter()
    for seed in SEEDS:
        print("seed", seed)  # Shown after a failure.
        ticks += compare(shortened(robot(seed)))
    assert ticks["c"] > 2 * ticks["python"]


def test_a_broadcast_of_more_frames_than_an_inbox_holds():
    bus = 'bus={kind="can-fd", data_bit_rate=25000000, broadcast=true}'
    faults = 'link=[{link="all", duplicate=1.0, jitter_ms=9.0}]'
    timing = "run.tick_ms=3", "run.duration_s=0.3", "election.period_s=0.09"
    boards = "board.*.params.frames=1000", "board.*.lumped_delay_ms=9"
    assert compare(on_paper(bus, faults, *timing, *boards))["c"]


@pytest.mark.parametrize(
    ("template", "settings"),
    [
        (TWO_LEGS, []),
        (
            NETWORK_TWO_LEGS,
            [
                "bus.broadcast=true",
                f'link=[{{link="all", {FAULTS}}}]',
                EVENTS,
            ],
        ),
    ],
    ids=("one bus", "a broadcast per leg, with faults"),
)
def test_two_legs_get_the_same_file_and_run_no_code(template, settings, tmp_path, monkeypatch):
    pytest.importorskip("mujoco")
    write_template(template, tmp_path)
    scenario = load(str(tmp_path / "robot.toml"), ["run.duration_s=0.2", *settings])
    ticks = compare(scenario)
    assert ticks["c"] > 4 * ticks["python"]
    records = run_to_spool(scenario, run_natively)
    monkeypatch.delattr(subprocess, "Popen")  # A library and its compiler each need a process.

    def messages(loop):
        monkeypatch.setenv(LOOP_VARIABLE, loop)
        write_mcap(records, path := tmp_path / f"{loop}.mcap")
        return [message for _, batch in read_batches(path) for message in batch]

    assert messages("c") == messages("python")


def with_frames(*frames):
    return in_frame(lambda frame: frame._replace(frames=frames, silent=0))


CHANGES = {
    "a torque in double precision": in_frame(lambda frame: frame._replace(torque_nm=0.1)),
    "a torque beyond single precision": in_frame(lambda frame: frame._replace(torque_nm=1e300)),
    "a leader that is no board": in_frame(lambda frame: frame._replace(epoch=0, candidate=7)),
    "a leader beyond 32 bits": in_frame(lambda frame: frame._replace(epoch=0, candidate=2**40)),
    "another queuing time": with_frames(UserFrame(1, b"late", 900_000)),
    "an identifier that the bus lacks": with_frames(UserFrame(2**20, b"", 400_000)),
    "a checksum": in_receipts(sent_crc=1),
    "a missing frame": in_frame(lambda _frame: None),
}


@cache
def broadcast_records():
    bus = 'bus={kind="can-fd", broadcast=true, ready_ms=0.4}'
    return run_to_spool(on_paper(bus, "board.*.params.frames=1"), run_natively)


@pytest.mark.parametrize("name", CHANGES)
def test_a_changed_recording_is_replayed_as_in_python(name):
    records, change = broadcast_records(), CHANGES[name]
    ticks = [change(record) if record.tick == 50 else record for record in records.ticks]
    records = records._replace(ticks=ticks)
    assert regenerated(records, use_c=True) == regenerated(records, use_c=False)
    in_c, in_python = (
        verify(RecordSource(records), RecordedParts(records), python_boards=python_boards)
        for python_boards in (False, True)
    )
    assert in_c.difference is not None
    assert in_c.as_json() == in_python.as_json()

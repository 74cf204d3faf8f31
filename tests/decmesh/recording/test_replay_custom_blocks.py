"""A replay of custom code on C boards gives the same messages and findings as on Python boards."""

import os
from collections import Counter
from pathlib import Path

import pytest

from decmesh.launch.native.choice import LOOP_AVAILABLE
from decmesh.recording.replay.custom import RecordedParts, permitted_files
from decmesh.recording.replay.reconstruction import ReconstructedBlock, Reconstruction
from decmesh.recording.replay.regenerated import regenerate
from decmesh.recording.replay.verification import verify
from decmesh.recording.source import RecordSource
from decmesh.scenario.load import load
from module_agent import backend
from module_agent.firmware.calling_board import CallingBoard
from module_agent.step.templates import SERVO, write_template
from plant_server.spool.spool import Spool
from protocol.robot.events import BoardFault
from protocol.robot.states import FaultCode
from tests.decmesh.emulation import needs_mujoco
from tests.decmesh.launch.test_native_callbacks import PARTS, custom_scenario
from tests.decmesh.native_runs import run_natively
from tests.decmesh.recording.test_custom import PD_SERVO, Files
from tests.decmesh.recording.test_replay_blocks import DURATION, REPLUG
from tests.decmesh.spools import native_spool, run_to_spool
from tests.module_agent.step.projects import needs_compiler

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(not LOOP_AVAILABLE, reason="the C loop was not built"),
]

SEEDS = range(int(os.environ.get("DECMESH_LOOP_SEEDS", "10")))


def replayed(records: Spool, folder: Path | None, *, use_c: bool) -> tuple[list, Reconstruction]:
    """Return the regenerated messages. The code in `folder` is executed."""
    parts = RecordedParts(records, permitted_files(records.scenario, folder))
    replay = Reconstruction(records, parts, use_c=use_c)
    return [series for _, series in regenerate(RecordSource(records), replay)], replay


def compare(records: Spool, folder: Path | None = None) -> Counter[str]:
    """Compare the messages of both replays, and return what occurred."""
    messages, replay = replayed(records, folder, use_c=True)
    assert messages == replayed(records, folder, use_c=False)[0]
    boards = [board for each in replay.replay.all_boards.values() for board in each]
    seen = Counter(type(board).__name__ for board in boards if board.config.controller)
    events = [event for record in records.ticks for event in record.events]
    seen.update(FaultCode(each.code).name for each in events if isinstance(each, BoardFault))
    return seen


def findings(records: Spool, folder: Path | None, *, python_boards: bool = False):
    parts = RecordedParts(records, permitted_files(records.scenario, folder))
    return verify(RecordSource(records), parts, python_boards=python_boards)


@pytest.mark.parametrize(
    ("legs", "spare_links", "seeds"),
    [
        (1, False, SEEDS),
        (1, True, SEEDS[::10]),
        pytest.param(2, False, SEEDS[::10], marks=needs_mujoco),
    ],
)
def test_random_robots_replay_as_on_python_boards(legs, spare_links, seeds, monkeypatch):
    seen = Counter[str]()
    monkeypatch.chdir(PARTS.parent)
    for seed in seeds:
        print("seed", seed)  # Shown after a failure.
        records = run_to_spool(custom_scenario(seed, legs, spare_links=spare_links), run_natively)
        folder = PARTS.parent if seed % 3 == 2 else None
        seen += compare(records, folder)
    if seeds == SEEDS:
        assert set(seen) >= {
            *("Board", "CallingBoard", "CONTROLLER_RAISED", "CONTROLLER_NO_TORQUE"),
            *("ELECTION_RAISED", "ELECTION_NO_VOTE"),
        }


@needs_mujoco
def test_the_sideways_balance_is_not_added_to_a_recorded_torque(tmp_path):
    push = 'event=[{do="push", segment="trunk", force_n=50, direction_deg=90, at_s=0.01}]'
    servo = 'controller={ankle="evil:Mine", knee="evil:Mine"}'
    records = Files(tmp_path).recorded(PD_SERVO, None, "body.legs=2", servo, push)
    assert compare(records).keys() == {"Board"}
    assert findings(records, None).difference is None


@needs_compiler
@pytest.mark.parametrize("executed", [False, True])
def test_a_law_in_c_replays_as_on_python_boards(executed, tmp_path):
    write_template(SERVO, tmp_path)
    scenario = load(str(tmp_path / "robot.toml"), [DURATION, REPLUG.replace("hip", "knee")])
    records, folder = run_to_spool(scenario, run_natively), tmp_path if executed else None
    assert compare(records, folder) == {"CallingBoard": 2}
    assert findings(records, folder).difference is None


@pytest.mark.parametrize("name", ["computed-torque", "hysteresis"])
def test_most_ticks_are_replayed_in_blocks(name):
    records = native_spool(name, DURATION)
    replay = Reconstruction(records)
    parts = [part for chunk in RecordSource(records).chunks() for part in replay.reconstruct(chunk)]
    blocks = [part.block for part in parts if isinstance(part, ReconstructedBlock)]
    assert sum(len(block.ticks) for block in blocks) > 0.9 * len(records.ticks)


def test_without_the_c_extension_python_boards_give_the_same_messages(tmp_path, monkeypatch):
    records = Files(tmp_path).recorded()
    expected, _ = replayed(records, None, use_c=True)
    monkeypatch.setattr(backend, "C_AVAILABLE", False)
    messages, replay = replayed(records, None, use_c=True)
    assert not any(isinstance(board, CallingBoard) for board in replay.replay.twin.boards)
    assert messages == expected


def test_an_executed_servo_does_not_print_again(tmp_path, capsys):
    records = Files(tmp_path).recorded(f"print(seen.tick)\n        {PD_SERVO}")
    assert capsys.readouterr().out
    assert findings(records, tmp_path).difference is None
    assert not capsys.readouterr().out


@pytest.mark.parametrize("change", ["return 1.0", "raise ValueError"])
def test_a_servo_that_does_not_repeat_is_found_as_on_python_boards(change, tmp_path, monkeypatch):
    differs = "seen.tick == 150 and 'DIFFERS' in __import__('os').environ"
    records = Files(tmp_path).recorded(f"if {differs}: {change}\n        {PD_SERVO}")
    monkeypatch.setenv("DIFFERS", "1")
    in_c, in_python = (findings(records, tmp_path, python_boards=each) for each in (False, True))
    assert in_c.difference.tick == 150
    assert in_c.as_json() == in_python.as_json()


def test_an_interruption_within_a_block_ends_the_replay(tmp_path, monkeypatch):
    interrupts = "seen.tick == 150 and 'INTERRUPTS' in __import__('os').environ"
    body = f"if {interrupts}: raise KeyboardInterrupt\n        {PD_SERVO}"
    records = Files(tmp_path).recorded(body)
    monkeypatch.setenv("INTERRUPTS", "1")
    with pytest.raises(KeyboardInterrupt):
        findings(records, tmp_path)

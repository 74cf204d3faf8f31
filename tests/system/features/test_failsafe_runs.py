"""Fail-operational mode with every way of running a robot."""

import csv
import json
from functools import cache

import pytest

import decmesh
from decmesh.conformance.script import record_scripts
from decmesh.recording.replay.custom import RecordedParts
from decmesh.recording.replay.verification import verify
from decmesh.recording.source import RecordSource
from decmesh.recording.trajectory import simulated, trajectory
from decmesh.scenario.load import load
from protocol.process.exit_codes import ExitCode
from protocol.robot.states import State
from tests import commands
from tests.decmesh.emulation import needs_emulator
from tests.decmesh.recordings import read_back
from tests.decmesh.spools import run_to_spool
from tests.failsafe_faults import KNEE, SETTINGS, assert_handled
from tests.module_agent.c_board import compile_board, needs_compiler
from tests.module_agent.test_c_board import perform
from tests.realtime.robot import MS, Host, RealtimeRobot
from tests.recorded import replay

pytestmark = pytest.mark.slow

PORTABLE = "run.arithmetic=portable"
VARIANTS = {
    "plain": ("paper",),
    "free foot": ("paper", "run.engine=mujoco"),
    "hardware": ("hardware",),
    "bus": ("can-fd",),
    "quorum": ("paper", "election.protocol=quorum"),
    "wireless": ("wireless",),
    "no elections": ("paper", "election.enabled=false"),
    "tree": ("two-arms",),
    "custom controller": ("computed-torque",),
}


def scenario_of(name, *settings):
    return load(name, [*SETTINGS, *settings])


@cache
def recorded(*variant):
    return run_to_spool(scenario_of(*variant))


def run_command(folder, name, *settings, options=()):
    overrides = [word for setting in (*SETTINGS, *settings) for word in ("--set", setting)]
    gate = *commands.ONLY_TICKS, "--allow=sole-exceeded"  # The hip's brake unloads a free foot.
    result = commands.decmesh("run", name, "--out", folder, *gate, *options, *overrides)
    assert result.returncode == ExitCode.OK, result.stderr
    replayed = commands.decmesh("replay", folder, "--json")
    assert json.loads(replayed.stdout)["identical"], replayed.stdout
    return result.stdout


@pytest.mark.parametrize("variant", VARIANTS)
def test_the_faults_are_handled_and_the_python_firmware_replays_them(variant):
    spool = recorded(*VARIANTS[variant])
    assert_handled(trajectory(spool.scenario, spool.ticks, spool.outcome))
    verified = verify(RecordSource(spool), RecordedParts(spool), python_boards=True)
    assert verified.mismatches == []


def test_a_cut_isolates_every_branch_above_it():
    run = read_back(recorded("two-arms")).trajectory
    assert (run.state[200, KNEE:] == State.ISOLATED).all()


def test_the_quorum_never_enables_two_boards():
    run = read_back(recorded(*VARIANTS["quorum"])).trajectory
    assert run.enabled.sum(axis=1).max() == 1


@pytest.mark.processes
@pytest.mark.parametrize("variant", ["free foot", "bus", "custom controller"])
def test_processes_give_the_hashes_of_the_in_process_run(variant, tmp_path):
    output = run_command(tmp_path / "run", *VARIANTS[variant], options=["--verbose"])
    summary = json.loads((tmp_path / "run" / "summary.json").read_text())
    expected = read_back(recorded(*VARIANTS[variant]))
    assert summary["state_sha256"] == expected.trajectory.state_sha256
    assert summary["logical_sha256"] == expected.logical_sha256
    assert summary["failsafe"]["basic_boards"] == []
    assert "isolated" in output


@pytest.mark.parametrize(
    ("settings", "host"),
    [
        ([], Host()),
        (["run.engine=mujoco", "election.protocol=quorum"], Host(seed=2)),
        ([], Host(busy=0.02, busy_ns=8 * MS, loss=0.05, ppm={1: 100.0})),
    ],
    ids=["quiet", "free foot and quorum", "busy"],
)
def test_in_realtime_the_faults_are_handled_and_replay(settings, host):
    spool = RealtimeRobot(scenario_of("paper", "run.mode=realtime", *settings), host).spool()
    assert_handled(trajectory(spool.scenario, spool.ticks, spool.outcome))
    result = replay(spool)
    assert (result.differences, result.unreplayed) == ((), 0)


@pytest.mark.processes
@pytest.mark.usefixtures("_long_lease")
def test_realtime_processes_replay(tmp_path):
    """The states depend on the host's speed, so only the declaration is checked."""
    settings = {"failsafe.mode": "fail-operational", "run.mode": "realtime", "run.duration_s": 0.3}
    settings["board.*.link.inertia_kg_m2"] = 1e5  # Late torques cannot make this body fall.
    cut = {"do": "cut", "link": "knee-hip", "at_s": 0.05, "duration_s": 0.1}
    result = decmesh.run("paper", set={**settings, "event": [cut]}, processes=True)
    assert result.summary["failsafe"]["basic_boards"] == []
    replayed = commands.decmesh("replay", result.save(tmp_path / "run"), "--json")
    assert json.loads(replayed.stdout)["differences"] == []


@needs_emulator
def test_emulated_boards_keep_their_budget_and_match_the_native_ones():
    emulated = simulated(scenario_of("cortex-m"))
    assert_handled(emulated)
    assert [load.overruns for load in emulated.mcu.values()] == [0, 0, 0]
    assert emulated.state_sha256 == simulated(scenario_of("paper", PORTABLE)).state_sha256


@needs_compiler
def test_the_standalone_c_board_sends_the_same_frames(tmp_path):
    program = compile_board(tmp_path)
    for key, script in record_scripts(scenario_of("paper")).items():
        assert perform(program, script).replies == tuple(s.expected for s in script.steps), key


def test_an_export_names_the_states(tmp_path):
    run_command(tmp_path / "run", "paper", options=["--twin"])
    exported = commands.decmesh(
        "export", tmp_path / "run", "--to", "csv", "--out", tmp_path / "csv"
    )
    assert exported.returncode == ExitCode.OK, exported.stderr
    with (tmp_path / "csv" / "ticks.csv").open(encoding="utf-8") as file:
        states = {row["hip_state"] for row in csv.DictReader(file)}
    assert states >= {"running", "isolated", "safe"}

"""The standalone C board over Zenoh, built with each library that is installed."""

import json
import subprocess

import pytest

from decmesh.conformance.clauses import CLAUSES
from decmesh.conformance.comparison import ClauseResult
from decmesh.launch.programs import board_command
from protocol.process.exit_codes import ExitCode, rejection_code
from protocol.wire.enrolment import EnrolmentVerdict
from tests.commands import decmesh
from tests.system.c_board import security
from tests.system.external_boards import replayed, run
from tests.system.lan import IMMOVABLE, OFF_REFERENCE
from tests.system.programs.test_conform import run_one_clause
from tests.system.rig import CRAWL, TIMEOUT_S, eventually, full_speed, has_started, status_of

pytestmark = [pytest.mark.processes, pytest.mark.slow]

CUT = '{do="cut", link="ankle-knee", at_s=0.1, duration_s=0.05}'
KNEE_OUT = '{do="unplug", joint="knee", at_s=0.2}, {do="plug", joint="knee", at_s=0.3}'


def commands(program, *boards):
    return {board: [str(program), "{board}"] for board in boards}


@pytest.mark.parametrize(("source", "boards"), [("storm", (0, 1, 2)), ("lossy", (0, 2))])
def test_boards_reconnect_to_a_new_knee_and_are_bit_identical(source, boards, program, tmp_path):
    """The folder's name needs every kind of JSON escape in the path of the session file."""
    folder = tmp_path / 'rün "€𝄞"'
    settings = ["run.duration_s=0.5", security(program), f"event=[{CUT}, {KNEE_OUT}]"]
    run(folder, source, commands(program, *boards), *settings)
    code, facts = replayed(folder)
    assert (code, facts["identical"]) == (ExitCode.OK, True), facts


@pytest.mark.usefixtures("_long_lease")
def test_realtime_statistics_come_from_its_traces(program, tmp_path):
    settings = ["run.duration_s=2", "run.mode=realtime", "realtime.rate_hz=200", security(program)]
    run(tmp_path / "run", "paper", commands(program, 0, 1, 2), *settings, *IMMOVABLE, OFF_REFERENCE)
    summary = json.loads((tmp_path / "run" / "summary.json").read_text())
    for board in summary["realtime"]["boards"].values():
        assert board["periods"] > 0
        assert board["epochs_decided"] > 0
        assert board["busy_ms"]["max"] > 0.0


@pytest.mark.parametrize("name", ["storm", "given up", "another plant"])
def test_c_board_conforms_at_the_knee(name, program, tmp_path):
    (clause,) = (clause for clause in CLAUSES if clause.name == name)
    verdict = run_one_clause([str(program), "{board}"], clause, "knee", tmp_path)
    assert verdict.result is ClauseResult.PASSED, verdict.detail


def test_a_live_board_keeps_its_joint_and_a_killed_one_is_replaced(program, make_rig):
    command = f"board.1.command={json.dumps([str(program), '{board}'])}"
    rig = make_rig("run.duration_s=0.4", security(program), command)

    def start_knee():
        argv = board_command(rig.scenario, "knee", file=rig.file)
        rig.processes.append(subprocess.Popen(argv, start_new_session=True))
        return rig.processes[-1]

    plant, first = rig.plant("--progress", *CRAWL), start_knee()
    rig.board("ankle")
    rig.board("hip")
    eventually(lambda: has_started(plant))
    assert rig.board("knee").wait(TIMEOUT_S) == rejection_code(EnrolmentVerdict.JOINT_TAKEN)
    assert first.poll() is None
    first.kill()
    first.wait()
    second = start_knee()
    eventually(lambda: status_of(rig.address)["boards"][1]["incarnation"] == 2)
    full_speed(rig.address, plant)
    assert second.wait(TIMEOUT_S) == ExitCode.OK
    assert plant.wait(TIMEOUT_S) == ExitCode.PEER_LOST, "a board died during the run"


def test_zenoh_pico_rejects_an_authenticated_run_before_it_starts(program, tmp_path):
    if program.name != "ZENOH_PICO":
        pytest.skip("zenoh-c authenticates")
    command = f"board.2.command={json.dumps([str(program), '{board}'])}"
    result = decmesh("run", "paper", "--out", str(tmp_path / "run"), "--set", command)
    assert result.returncode == ExitCode.PEER_LOST
    assert "rig.security=open" in result.stderr


@pytest.mark.parametrize(
    ("source", "joints"),
    [("paper", ["knee", "hip"]), ("biped", ["left_knee", "right_hip", "left_hip_roll"])],
)
def test_boards_keep_their_own_time_on_a_ring_with_a_bus(source, joints, program, tmp_path):
    settings = [
        *("run.duration_s=0.3", security(program), f"event=[{CUT}]", "run.link_frame=compact"),
        *("bus.kind=can-fd", "bus.per=cable", 'network.spare_links=["ankle-hip"]'),
        *("election.timer=gossip", "election.rounds=auto", "board.hip.clock.offset_ms=31"),
    ]
    run(tmp_path / "run", source, commands(program, *joints), *settings)
    code, facts = replayed(tmp_path / "run")
    assert (code, facts["identical"]) == (ExitCode.OK, True), facts

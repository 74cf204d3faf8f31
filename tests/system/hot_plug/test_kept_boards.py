"""`decmesh board --keep-running` with real plants."""

import json
import os
import signal

from decmesh.launch.waiting import wait_until_running
from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh
from tests.decmesh.emulation import needs_linux
from tests.system.launch.test_started_by_hand import by_hand  # noqa: F401 - a fixture
from tests.system.rig import TIMEOUT_S, alive, children_of, eventually, output_of

SERVO = """
class Servo:
    calls = 0

    def __init__(self, config):
        pass

    def torque_nm(self, seen):
        Servo.calls += 1
        return {gain} * Servo.calls
"""


@needs_linux("the parent-death signal")
def test_kept_boards_outlast_plants_load_edits_and_leave_no_process(by_hand, tmp_path):  # noqa: F811
    rig = by_hand
    kept = [rig.start("decmesh", "board", joint, "--keep-running") for joint in rig.scenario.joints]
    options = "paper", "--duration=0.05", f"--set=rig.base_port={rig.scenario.rig.base_port}"

    def state_hash(folder, *command):
        servo = "--set=board.hip.controller=servo:Servo"
        only_ticks = "--no-mcap", "--no-follow-up"  # This servo cannot hold the hip.
        result = decmesh(*command, *options, servo, *only_ticks, "--out", folder, cwd=tmp_path)
        assert result.returncode == ExitCode.OK, result.stderr
        return json.loads((tmp_path / folder / "summary.json").read_text())["state_sha256"]

    def held_plant():
        plant = rig.plant("--hold")
        wait_until_running(rig.address, TIMEOUT_S)
        boards = [pid for command in kept for pid in children_of(command.pid)]
        assert len(boards) == len(kept)
        return plant, boards

    plant, boards = held_plant()
    os.kill(boards[0], signal.SIGSTOP)
    plant.kill()
    eventually(lambda: not any(map(alive, boards)))

    (tmp_path / "servo.py").write_text(SERVO.format(gain=0.001))
    first = state_hash("first", "plant")
    assert state_hash("launched", "run") == first
    (tmp_path / "servo.py").write_text(SERVO.format(gain=0.002))
    assert state_hash("edited", "plant") == state_hash("twin", "run", "--twin") != first

    _, boards = held_plant()
    os.killpg(kept[0].pid, signal.SIGINT)
    kept[1].terminate()
    kept[2].kill()
    codes = [command.wait(TIMEOUT_S) for command in kept]
    assert codes == [ExitCode.STOPPED, ExitCode.STOPPED, -signal.SIGKILL]
    eventually(lambda: not any(map(alive, boards)))
    for output in map(output_of, kept):
        assert output.count("joining the plant") == 4
        assert "Traceback" not in output

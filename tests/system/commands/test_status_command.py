"""`status` prints a reply that it has received, and exits with 0."""

import os

from decmesh.cli.status_screen import NO_RECORDING
from decmesh.launch import waiting
from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh
from tests.decmesh.cli.recordings import invoke
from tests.system.rig import TIMEOUT_S, Launched, status_of


def test_the_run_may_end_after_the_reply(tmp_path, monkeypatch):
    robot = Launched(tmp_path / "run", "--pace", "0.05", "--no-mcap")
    wait_until_running = waiting.wait_until_running

    def wait_and_stop(*arguments):
        found = wait_until_running(*arguments)
        assert robot.command("stop").returncode == ExitCode.OK
        robot.launcher.wait(TIMEOUT_S)
        return found

    monkeypatch.setattr("decmesh.cli.control.faults.wait_until_running", wait_and_stop)
    try:
        result = invoke("status", "--wait", "--rig", robot.folder.resolve())
    finally:
        robot.kill()
    assert result.exit_code == ExitCode.OK
    assert NO_RECORDING in " ".join(result.output.split())
    assert "ankle" in result.output


def test_a_keys_folder_needs_no_runtime_folder(make_rig, tmp_path):
    keys, runtime = tmp_path / "keys", tmp_path / "runtime"
    rig = make_rig("rig.security=mtls", f"rig.keys={keys}")
    decmesh("keys", "paper", "--to", keys, f"--set=rig.base_port={rig.scenario.rig.base_port}")
    rig.plant()
    status_of(keys)
    runtime.mkdir()
    (runtime / "decmesh").symlink_to(tmp_path)  # It is rejected like the folder of another user.
    env = os.environ | {"XDG_RUNTIME_DIR": str(runtime)}
    assert decmesh("status", env=env).returncode != ExitCode.OK
    result = decmesh("status", "--rig", keys, env=env)
    assert result.returncode == ExitCode.OK, result.stderr
    assert "ankle" in result.stdout

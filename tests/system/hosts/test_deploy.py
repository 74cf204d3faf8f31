"""Tests of a robot that runs from the per-host folders written by `decmesh deploy`."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from decmesh.hosts.parts import parts, with_named_hosts
from decmesh.launch.rigs import claim
from decmesh.scenario.load import load
from tests.commands import decmesh
from tests.ports import in_rig_folder_only
from tests.system.rig import TIMEOUT_S, twin_digest

SHORT = "run.duration_s=0.3"
OWN_TIMERS = "election.timer=gossip", "board.hip.clock={offset_ms=61, skew_ppm=-5000}"


@pytest.mark.parametrize("timers", [(), OWN_TIMERS], ids=["plant", "gossip"])
def test_deployed_robot_started_in_reverse_order_matches_the_twin(
    tmp_path: Path, timers: tuple[str, ...]
) -> None:
    robot, later, runtime_dir = tmp_path / "robot", tmp_path / "later", tmp_path / "run"
    runtime_dir.mkdir(0o700)
    unusual_port = (
        f"rig.base_port={20_000 + os.getpid() % 20_000}"  # Avoids other users' robots too.
    )
    with in_rig_folder_only(claim(load("paper", [unusual_port]), tmp_path)) as free:
        settings = [*timers, "rig.board_host=localhost", f"rig.base_port={free.rig.base_port}"]
        settings += ["rig.security=mtls", f"rig.keys={tmp_path / 'keys'}"]
        options = [word for setting in settings for word in ("--set", setting)]
        assert decmesh("keys", "paper", "--to", str(tmp_path / "keys")).returncode == 0
        assert decmesh("deploy", "paper", "--to", str(robot), *options).returncode == 0
        # The plant runs another experiment than the boards were deployed for.
        assert decmesh("deploy", "paper", "--to", later, *options, "--set", SHORT).returncode == 0
        processes = [
            subprocess.Popen(
                [sys.executable, *part.command.split()],
                cwd=(later if part.name == "plant" else robot) / part.name,
                env={**os.environ, "XDG_RUNTIME_DIR": str(runtime_dir)},
            )
            for part in reversed(parts(with_named_hosts(load("paper", settings)), {}))
        ]
        try:
            codes = [process.wait(TIMEOUT_S) for process in processes]
        finally:
            for process in processes:
                process.kill()
                process.wait()
    assert codes == [0, 0, 0, 0]
    (summary,) = (later / "plant" / "runs").glob("*/summary.json")
    assert json.loads(summary.read_bytes())["state_sha256"] == twin_digest(SHORT, *timers)

"""A robot from the folders of its hosts, each process in its own, as people copy them."""

import json
import os
import subprocess
import sys
from pathlib import Path

from decmesh.hosts.parts import parts, placed
from decmesh.launch.rigs import claim
from decmesh.scenario.load import load
from tests.commands import decmesh
from tests.system.rig import PATIENCE_S, twin_digest

SHORT = "run.duration_s=0.3"


def test_it_moves_as_in_the_twin_whoever_comes_first(tmp_path: Path) -> None:
    robot, own_run = tmp_path / "robot", tmp_path / "run"
    own_run.mkdir(0o700)
    far_off = f"rig.base_port={20_000 + os.getpid() % 20_000}"  # Also of other users' robots.
    with claim(load("paper", [far_off]), tmp_path) as free:
        settings = [SHORT, "rig.board_host=localhost", f"rig.base_port={free.rig.base_port}"]
        settings += ["rig.security=mtls", f"rig.keys={tmp_path / 'keys'}"]
        options = [word for one in settings for word in ("--set", one)]
        assert decmesh("keys", "paper", "--to", str(tmp_path / "keys")).returncode == 0
        assert decmesh("deploy", "paper", "--to", str(robot), *options).returncode == 0
        processes = [
            subprocess.Popen(
                [sys.executable, *part.command.split()],
                cwd=robot / part.name,
                env={**os.environ, "XDG_RUNTIME_DIR": str(own_run)},
            )
            for part in reversed(parts(placed(load("paper", settings)), {}))
        ]
        try:
            codes = [process.wait(PATIENCE_S) for process in processes]
        finally:
            for process in processes:
                process.kill()
                process.wait()
    assert codes == [0, 0, 0, 0]
    (summary,) = (robot / "plant" / "runs").glob("*/summary.json")
    assert json.loads(summary.read_bytes())["state_sha256"] == twin_digest(SHORT)

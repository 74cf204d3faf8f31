"""The example `real.toml`: own timers, CAN-FD and a spare link, on host boards and on chips."""

import json

import pytest

from tests.commands import decmesh
from tests.decmesh.emulation import needs_emulator
from tests.system.external_boards import replayed

pytestmark = [pytest.mark.processes, pytest.mark.slow]

REAL = "deploy/examples/real.toml"


@needs_emulator
def test_chips_in_processes_pass_replay_and_move_as_host_boards(tmp_path):
    """The host boards provide the follow-up, which takes minutes on chips."""
    on_chips = "--set", "board.*.mcu.core=cortex-m4f", "--no-follow-up"
    modes = {"chips": on_chips, "host": ["--twin"]}
    summaries = []
    for name, mode in modes.items():
        result = decmesh(
            "run", REAL, *mode, "--strict", "--json", "--out", tmp_path / name, timeout_s=800
        )
        assert result.returncode == 0, result.stderr
        summaries.append(json.loads(result.stdout))
    chips, host = summaries
    assert chips["state_sha256"] == host["state_sha256"]
    assert chips["verdicts"] == []
    assert [chip["load_max"] < 0.8 for chip in chips["mcu"].values()] == [True] * 3
    assert replayed(tmp_path / "chips")[1]["identical"]

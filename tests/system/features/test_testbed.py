"""The scenario `testbed`: emulated boards, CAN-FD, quorum, free foot, a cut and a replug."""

import json

import pytest

from tests.commands import ONLY_TICKS, decmesh
from tests.decmesh.emulation import needs_emulator

pytestmark = [needs_emulator, pytest.mark.slow, pytest.mark.processes]
EARLY = (
    "run.duration_s=0.45",
    "event.0.at_s=0.05",
    "event.0.duration_s=0.1",
    "event.1.at_s=0.25",
    "event.2.at_s=0.28",
)


def test_processes_replay_and_in_process_run_agree_bit_for_bit(tmp_path):
    settings = [word for setting in EARLY for word in ("--set", setting)]
    result = decmesh("run", "testbed", *ONLY_TICKS, *settings, "--out", "run", cwd=tmp_path)
    assert result.returncode == 0, result.stderr
    summary = json.loads((tmp_path / "run" / "summary.json").read_text())
    assert (summary["mode"], summary["ending"]) == ("processes", "complete")
    assert [board["overruns"] for board in summary["mcu"].values()] == [0, 0, 0]
    assert summary["bus"]["dropped"] == 0
    assert summary["heals"][0]["correct_election_s"] is not None
    assert summary["plugs"][0]["correct_election_s"] is not None
    for command in ("replay", "save"):  # Saving simulates the file in-process.
        assert json.loads(decmesh(command, "run", "--json", cwd=tmp_path).stdout)["identical"]

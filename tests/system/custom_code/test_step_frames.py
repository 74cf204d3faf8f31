"""Step boards that fill every tick with the largest frames, in processes and in replay."""

import json

from protocol.process.exit_codes import ExitCode
from tests.commands import ONLY_TICKS, decmesh

BOARD = """
#include "decmesh.h"

static uint32_t checksum;

void decmesh_step(const decmesh_config *config, const decmesh_inputs *in, decmesh_outputs *out) {
  for (uint32_t i = 0; i < in->frame_count; i++)
    checksum = 31 * checksum + in->frames[i].id + in->frames[i].data[63];
  uint8_t data[DECMESH_DATA_MAX];
  memset(data, (int)(checksum % 251), sizeof data);
  for (uint32_t i = 0; i < DECMESH_SENT_MAX; i++)
    decmesh_send(out, 4 * i + config->board, data, sizeof data);
  out->torque_nm = (float)(checksum % 7);
}
"""
ROBOT = """
extends = "paper"
run.duration_s = 0.08
bus.kind = "can-fd"

[[event]]
at_s = 0.03
do = "unplug"
joint = "hip"
duration_s = 0.01
"""


def test_processes_match_the_in_process_run_and_replay_verifies_the_code(tmp_path):
    (code := tmp_path / "code").mkdir()
    (code / "board.c").write_text(BOARD)
    (tmp_path / "robot.toml").write_text(ROBOT)
    changes = ["board.*.source=code/board.c", "link.loss=0.1", "link.jitter_ms=2"]
    options = [word for change in changes for word in ("--set", change)]
    options += [*ONLY_TICKS, "--allow=bus-overload"]  # The boards send more than the bus carries.
    hashes = []
    for name, mode in (("processes", []), ("twin", ["--twin"])):
        run = decmesh("run", "robot.toml", *options, *mode, "--out", name, cwd=tmp_path)
        assert run.returncode == ExitCode.OK, run.stderr
        summary = json.loads((tmp_path / name / "summary.json").read_text())
        assert summary["bus"]["sent"] == 16 * (3 * 80 - 10)
        hashes.append((summary["state_sha256"], summary["logical_sha256"]))
    assert hashes[0] == hashes[1]

    verify = "replay", "processes", "--controllers", "code"
    assert decmesh(*verify, cwd=tmp_path).returncode == ExitCode.OK
    (code / "board.c").write_text(BOARD.replace("31 *", "33 *"))
    changed = decmesh(*verify, cwd=tmp_path)
    assert changed.returncode == ExitCode.BAD_INPUT
    assert "board.c" in changed.stderr
    assert decmesh("replay", "processes", cwd=tmp_path).returncode == ExitCode.PARTLY_PROVED

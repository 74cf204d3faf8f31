"""A Python law that was recorded with gains in multiples of m g h gets them again in a replay."""

import json

import pytest

from decmesh.recording.as_scenario import saved_scenario
from decmesh.recording.reading import read_recording
from decmesh.upgrade.origin import CHANGED_RULES
from tests.commands import decmesh
from tests.compatibility.test_recordings import STORED

pytestmark = pytest.mark.slow

FOLDER = STORED / "0905a8b"
SPOOL = FOLDER / "relative-gains.spool"


def replayed(spool, *options):
    done = decmesh("replay", spool, "--json", *options)
    assert done.returncode == 0, done.stdout + done.stderr
    return json.loads(done.stdout)


def test_stored_and_new_runs_replay_with_their_own_gains(tmp_path):
    assert replayed(SPOOL, "--controllers", FOLDER)["identical"]
    assert decmesh("recover", SPOOL, "--out", tmp_path / "old").returncode == 0
    assert replayed(tmp_path / "old", "--controllers", FOLDER)["identical"]

    settings = (
        "event.0.at_s=0.02",
        "run.duration_s=0.06",
        "run.arithmetic=portable",
        "board.*.servo.gravity_weight=0.3",  # As in the stored run.
        "board.ankle.controller=relative_gains:Law",
    )
    options = [word for setting in settings for word in ("--set", setting)]
    command = "run", "backpack", "--twin", "--no-mcap", "--no-follow-up", *options
    decmesh(*command, "--out", tmp_path / "new", cwd=FOLDER)
    new = tmp_path / "new" / "run.spool"
    assert replayed(new, "--controllers", FOLDER)["identical"]
    before, after = (read_recording(each).trajectory.torques_nm[-1, 0] for each in (SPOOL, new))
    assert after != pytest.approx(before, rel=0.05), "only the stored law follows the load"


def test_save_reports_that_a_new_run_can_differ(tmp_path):
    assert CHANGED_RULES in saved_scenario(SPOOL, tmp_path).needs

"""The gates on a program that does not inject its link faults, in real processes."""

import json

import pytest

import decmesh as api
from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh
from tests.system.external_boards import BUILT_IN, run
from tests.system.lan import IMMOVABLE

pytestmark = [pytest.mark.processes, pytest.mark.slow]

SOURCE = "from deploy.boards import hip_board as h; h.FaultModel.delays = lambda *_: [0]; h.main()"
IGNORING = ["{python}", "-c", SOURCE, "{board}"]
CUT = {"at_s": 0.1, "do": "cut", "link": "knee-hip", "one_way": True, "duration_s": 0.1}
SHORT = {"run.duration_s": 1, "run.tick_ms": 5, "board.hip.command": IGNORING}
"""The long tick keeps a follow-up short."""


def test_a_requirement_of_run_is_unconfirmed_and_the_recording_keeps_the_warning(tmp_path):
    options = "--duration", "0.3", "--loss", "10%", "--require", "fell == 0"
    program = f"board.hip.command={json.dumps(IGNORING)}"
    done = decmesh("run", "paper", *options, "--set", program, "--out", tmp_path / "run")
    assert done.returncode == ExitCode.VIOLATED
    recorded = api.load(tmp_path / "run")
    assert recorded.status == "inconclusive"
    assert [each.joint for each in recorded.verdicts if each.kind == "lost-event"] == ["hip"]


@pytest.mark.usefixtures("_short_follow_up")
def test_a_test_is_inconclusive(tmp_path):
    settings = {**SHORT, "event": [CUT], "require": ["fell == 0"]}
    own, requirement = api.test("paper", set=settings, out=tmp_path).checks
    assert (own.status, requirement.status) == ("inconclusive", "inconclusive")
    assert "knee-hip" in own.message


@pytest.mark.usefixtures("_short_follow_up")
def test_a_loss_that_first_meets_a_frame_in_the_follow_up_is_found(tmp_path):
    loss = {"at_s": 0.99, "do": "faults", "link": "knee-hip", "loss": 0.01}
    (own,) = api.test("paper", set={**SHORT, "event": [loss]}, out=tmp_path).checks
    assert own.status == "inconclusive"
    assert "lost-event" in own.message
    assert "first at 0." not in own.message


@pytest.mark.usefixtures("_long_lease")
def test_realtime_gets_a_note_and_no_warning(tmp_path):
    settings = "run.duration_s=0.5", "run.mode=realtime", "link.loss=0.1", *IMMOVABLE
    assert "must inject" in run(tmp_path / "run", "paper", {"hip": BUILT_IN}, *settings)
    assert not api.load(tmp_path / "run").ticks.ignored_faults

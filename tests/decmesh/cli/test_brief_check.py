"""By default, `check` prints its verdict, what to change, and the figures behind that."""

import json
import re

import pytest
from typer.testing import CliRunner

from decmesh.cli.application import app
from tests.decmesh.prediction.network.ping_logs import round_trips, write_log

pytestmark = pytest.mark.slow

TABLE = "stable gain factor"


def check(*options):
    return CliRunner().invoke(app, ["check", "paper", *options], catch_exceptions=False).stdout


def test_the_answer_on_the_rounds_omits_what_verbose_and_json_keep(tmp_path):
    log = write_log(tmp_path / "log.txt", round_trips("wifi", 2000, seed=1), interval_s=0.003)
    settings = f"--set={log}", "--set=run.duration_s=5", "--set=failsafe.mode=fail-operational"
    brief, verbose = check(*settings), check(*settings, "--verbose")
    details = TABLE, "spare_links", "one link cut", "goes limp", "uses only", "are merged"
    assert [each for each in details if each in brief or each not in verbose] == []
    assert set(brief.splitlines()) < set(verbose.splitlines())
    assert len(brief.splitlines()) <= 12
    assert "% loss (weighted by time)" in brief
    warnings = json.loads(check(*settings, "--json"))["warnings"]
    assert any(": the run uses only " in each for each in warnings)


def test_the_rounds_for_a_detour_do_not_undo_the_recommended_ones():
    settings = 'network.spare_links=["ankle-hip"]', "link.loss=0.2", "election.rounds=1"
    printed = check(*(f"--set={each}" for each in settings))
    assert re.findall(r"--set election\.rounds=(\d+)", printed) == ["4", "4"]


@pytest.mark.parametrize(
    ("setting", "is_printed"),
    [
        ("board.knee.servo.kd_nm_s_rad=20", False),
        ("board.knee.servo.kd_nm_s_rad=30", True),
        ("board.knee.servo.kd_nm_s_rad=60", True),
        ("board.knee.lumped_delay_ms=20", True),
    ],
    ids=["healthy", "close in K_d", "unstable", "close in the delay"],
)
def test_the_margins_are_printed_near_an_instability(setting, is_printed):
    assert (TABLE in check(f"--set={setting}")) == is_printed

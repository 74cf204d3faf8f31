"""The launcher starts a program again only if it may have rejected the version of the rules."""

import json

import pytest

from protocol.process.exit_codes import ExitCode
from protocol.robot.failsafe import SECOND_RULES_NOTE
from tests.commands import decmesh
from tests.compatibility.test_second_rules import BOARDS, EARLIER_BOARD, FOURTH, THIRD, program

pytestmark = [pytest.mark.slow, pytest.mark.processes]

REPLUG = 'event=[{at_s=0.02, do="unplug", joint="hip", duration_s=0.02}]'
RETRY = "starting it again"


def run(folder, source, *settings):
    command = f"board.hip.command={json.dumps(program(folder, source))}"
    words = [*THIRD, "run.duration_s=0.06", command, *settings]
    options = [word for setting in words for word in ("--set", setting)]
    return decmesh("run", "paper", "--out", folder / "run", *options)


def test_a_board_of_0_5_0_follows_version_2_also_after_a_replug(tmp_path):
    done = run(tmp_path, EARLIER_BOARD, REPLUG)
    assert done.returncode == ExitCode.OK, done.stderr
    assert done.stderr.count(RETRY) == 1
    assert done.stderr.count(SECOND_RULES_NOTE) == 2
    assert decmesh("replay", tmp_path / "run").returncode == ExitCode.OK


@pytest.mark.parametrize(("rules", "key"), [(3, "third_rules_boards"), (2, "second_rules_boards")])
def test_under_version_4_a_board_gets_the_newest_that_it_reads(tmp_path, rules, key):
    done = run(tmp_path, BOARDS[rules], *FOURTH)
    assert done.returncode == ExitCode.OK, done.stderr
    assert done.stderr.count(RETRY) == 4 - rules
    assert f"follows version {rules}" in " ".join(done.stdout.split())
    assert json.loads((tmp_path / "run/summary.json").read_text())["failsafe"][key] == ["hip"]
    assert decmesh("replay", tmp_path / "run").returncode == ExitCode.OK


def test_a_later_board_keeps_version_3(tmp_path):
    done = run(tmp_path, BOARDS[3])
    assert done.returncode == ExitCode.OK, done.stderr
    assert RETRY not in done.stderr
    assert SECOND_RULES_NOTE not in done.stderr


@pytest.mark.parametrize(
    ("source", "retries"), [("raise SystemExit('no motor')", 0), ("raise SystemExit(2)", 1)]
)
def test_a_broken_program_still_ends_the_run(tmp_path, source, retries):
    done = run(tmp_path, source)
    assert done.returncode == ExitCode.PEER_LOST
    assert done.stderr.count(RETRY) == retries

"""The line `Verdict` agrees with the exit code."""

import json
import re
from pathlib import Path

import pytest
from typer.testing import CliRunner

from decmesh.cli.application import app
from tests.commands import decmesh

pytestmark = pytest.mark.slow
SHORT = "--twin", "--set=run.duration_s=0.3", "--out=run"


def verdicts(result):
    return re.findall(r"^Verdict +(\w+):", result.stdout, re.MULTILINE)


@pytest.mark.skipif(not Path("/dev/full").exists(), reason="needs /dev/full")
def test_a_failed_write_withdraws_the_pass(tmp_path):
    result = decmesh("run", "paper", *SHORT, "--junit=/dev/full", cwd=tmp_path)
    assert (result.returncode, verdicts(result)) == (6, ["INCONCLUSIVE"])
    assert json.loads((tmp_path / "run/summary.json").read_bytes())["status"] == "inconclusive"


@pytest.mark.parametrize(
    ("options", "code", "word"), [([], 23, "FAIL"), (["--allow=failed-elections"], 0, "PASS")]
)
@pytest.mark.usefixtures("_in_empty_folder", "_no_paper_figures")
def test_paper_has_one_verdict_for_both_runs(options, code, word):
    result = CliRunner().invoke(app, ["paper", *SHORT, "--set=link.loss=0.4", "--strict", *options])
    assert (result.exit_code, verdicts(result)) == (code, [word])


def test_a_cut_that_never_happened_confirms_no_recovery(tmp_path):
    cut = '--set=event=[{at_s=0.1, do="cut", link="hip-neck", duration_s=0.05}]'
    result = decmesh("run", "add-module", *SHORT, cut, "--require=recovery_ms<500", cwd=tmp_path)
    assert (result.returncode, verdicts(result)) == (24, ["INCONCLUSIVE"]), result.stderr

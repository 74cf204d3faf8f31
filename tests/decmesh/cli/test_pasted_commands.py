"""Printed commands and options work when they are pasted into a shell."""

import re
import subprocess
import sys

import pytest

from protocol.process.exit_codes import ExitCode
from protocol.process.shell import quote
from tests.commands import decmesh

pytestmark = pytest.mark.slow

FOLDER = "-it's my [$run]*"
SHORT = "paper", "--set", "run.duration_s=0.3", f"--out={FOLDER}"
PUSH = "event=[{at_s=0.1, do='push', segment='trunk', force_n=-600, duration_s=0.05}]"


def pasted(line, folder, program="printf '%s\\n'"):
    script = f'decmesh() {{ {program} "$@"; }}\n{line}'
    return subprocess.run(
        ["bash", "-c", script],
        cwd=folder,
        capture_output=True,
        text=True,
        check=False,
    )


@pytest.mark.parametrize("command", ["stress", "test"])
def test_the_hint_to_resume_names_the_folder(command, tmp_path):
    done = decmesh(command, *SHORT, "--time", "0.001ms", "--workers", "1", cwd=tmp_path)
    (options,) = re.findall(r"repeat the command with (.*)", done.stderr)
    assert pasted(f"decmesh {options}", tmp_path).stdout.splitlines() == ["--out", f"./{FOLDER}"]


def test_the_command_of_a_failure_repeats_it(tmp_path):
    done = decmesh("test", *SHORT, "--set", PUSH, "--workers", "1", cwd=tmp_path)
    (line,) = re.findall(r"reproduce: (.*)", done.stdout)
    repeated = pasted(f"{line} --workers 1", tmp_path, f"{quote(sys.executable)} -m decmesh")
    assert repeated.returncode == ExitCode.VIOLATED


def test_a_run_keeps_its_hints_on_one_line(tmp_path):
    done = decmesh("run", *SHORT, "--twin", "--delay", "3ms", "--set", PUSH, cwd=tmp_path)
    assert "--set election.rounds=8" in done.stdout
    (line,) = re.findall(r"decmesh explain .*", done.stdout)
    assert pasted(line, tmp_path).stdout.splitlines() == ["explain", f"./{FOLDER}"]

"""The plain `.ci/run` and the parts of a release together run every test once."""

import re
import subprocess
import sys

import pytest

from tests.parts import EVERY_COMMIT, IDLE, PARTS, RELEASE, ROOT, is_within, part_of


def slow_tests(*options):
    command = [sys.executable, "-m", "pytest", "--collect-only", "-m", "not quick", *options]
    done = subprocess.run(
        [*command, "--verbosity=-1"], cwd=ROOT, capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stdout[-4000:]
    return [line for line in done.stdout.splitlines() if line.startswith("tests/")]


@pytest.mark.slow
def test_every_slow_test_is_in_exactly_one_part():
    """This also imports every test file, so that a rename cannot break those of the release."""
    whole = slow_tests()
    assert sorted(test for part in PARTS for test in slow_tests("--part", part)) == sorted(whole)
    entries = *IDLE, *EVERY_COMMIT, *(each for folders in RELEASE.values() for each in folders)
    assert [each for each in entries if not any(is_within(test, [each]) for test in whole)] == []


def test_the_script_runs_every_part():
    script = (ROOT / ".ci/run").read_text()
    (numbers,) = re.findall(r"--release \[(\d+)\]", script)
    assert {*re.findall(r"(?:--part |part=\$\{2:-)(\w+)", script), *numbers} == {*PARTS}


@pytest.mark.parametrize(
    ("name", "part"),
    [
        ("tests/protocol/test_new.py::test_a", "plain"),
        ("tests/protocol_tools/test_new.py::test_a", "3"),
        ("tests/system/features/test_bus.py::test_processes_twin_and_replay_agree[a]", "plain"),
        ("tests/system/features/test_bus.py::test_processes_twin_and_replay_agree_too", "2"),
        ("tests/system/hosts/test_rejoin.py::test_a", "idle"),
    ],
)
def test_a_part_follows_from_the_name_alone(name, part):
    assert part_of(name) == part

"""Files that somebody has made who wishes no good: one line, in no time, in little memory."""

import json
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from protocol.robot.scenario import canonical
from tests.decmesh.recording.malformed import (
    containers,
    in_scenario,
    nested,
    rewritten,
    scenarios,
    spools,
    write_spool,
)
from tests.decmesh.spools import spool
from tests.recorded import write_mcap

pytestmark = pytest.mark.slow

GIB = 1 << 30
OPENS = """
import json, os, resource, sys, time
from pathlib import Path
from decmesh.cli.application import app_for
import decmesh.report.compose, decmesh.recording.reading, decmesh.recording.replay.verification
from decmesh.failure import FailedError
pages = int(Path("/proc/self/statm").read_text().split()[0]) if Path("/proc").exists() else 0
limit = pages * resource.getpagesize() + {gib}
resource.setrlimit(resource.RLIMIT_AS, (limit, limit))
for file in sorted(Path(sys.argv[1]).iterdir()):
    for words in (["replay"], ["recover"], ["report"], ["export", "--to", "npz"]):
        started = time.process_time()
        try:
            app_for(words)([words[0], str(file), *words[1:]], standalone_mode=False)
            told = [0, "fine"]
        except FailedError as error:
            told = [error.code, str(error)]
        except BaseException as error:
            told = [-1, repr(error)]
        print("told", json.dumps([file.name, words[0], *told, time.process_time() - started]))
"""


def opened(folder: Path) -> dict[tuple[str, str], tuple[int, str, float]]:
    """What each command makes of each file: its code, its line, and how long it took in s."""
    script = OPENS.format(gib=GIB)
    command = [sys.executable, "-c", script, str(folder)]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    told = [json.loads(line[5:]) for line in done.stdout.splitlines() if line.startswith("told")]
    return {(file, command): (code, line, took_s) for file, command, code, line, took_s in told}


@pytest.fixture(scope="module")
def genuine(tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("genuine") / "run.mcap"
    of = spool("paper", "run.duration_s=0.05")
    write_mcap(of, path)
    return path


def check(folder: Path, names: list[str], *, of: int) -> None:
    """Whether every command on every file ends in one line, and soon."""
    found = opened(folder)
    assert len(found) == of * 4
    for (file, command), (code, line, took_s) in found.items():
        about: Any = (names[int(Path(file).stem)], command, line)
        assert (code, *about) == (2, *about)
        assert "\n" not in line, about
        assert "\x1b" not in line, about
        assert took_s < 5.0, about


def test_a_file_whose_lengths_lie(tmp_path: Path, genuine: Path) -> None:
    names = []
    for i, (name, content) in enumerate(containers(genuine.read_bytes())):
        (tmp_path / f"{i}.mcap").write_bytes(content)
        names.append(name)
    check(tmp_path, names, of=len(names))


def test_a_scenario_that_cannot_be(tmp_path: Path, genuine: Path) -> None:
    names = []
    for i, (name, change) in enumerate(scenarios()):
        rewritten(genuine, tmp_path / f"{i}.mcap", in_scenario(change))
        names.append(name)
    check(tmp_path, names, of=len(names))


def test_lists_in_lists_in_lists(tmp_path: Path, genuine: Path) -> None:
    fields = ["resolved", "all", None]
    for i, field in enumerate(fields):
        rewritten(genuine, tmp_path / f"{i}.mcap", nested(field))
    check(tmp_path, list(map(str, fields)), of=len(fields))


def test_a_spool_that_lies(tmp_path: Path) -> None:
    resolved = canonical(spool("paper", "run.duration_s=0.05").scenario)
    names = []
    for i, (name, records) in enumerate(spools(resolved, json.loads(resolved))):
        write_spool(tmp_path / f"{i}.spool", records)
        names.append(name)
    check(tmp_path, names, of=len(names))

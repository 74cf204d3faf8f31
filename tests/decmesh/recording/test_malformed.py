"""Malicious files are rejected with a one-line error, in bounded time and memory."""

import json
import subprocess
import sys
from compression.zstd import decompress
from pathlib import Path
from typing import Any

import pytest

from protocol.robot.scenario import canonical
from tests.decmesh.recording.malformed import (
    bomb,
    containers,
    in_scenario,
    nested,
    rewritten,
    scenarios,
    spools,
    write_spool,
)
from tests.decmesh.spools import spool
from tests.host_speed import quick_cpu_s_max
from tests.recorded import write_mcap

GIB = 1 << 30
COMMAND_SCRIPT = """
import json, os, resource, sys, time
from pathlib import Path
from decmesh.cli.application import app
import decmesh.report.compose, decmesh.recording.reading, decmesh.recording.replay.verification
from decmesh.failure import FailedError
if sys.platform == "linux":  # macOS rejects this limit.
    pages = int(Path("/proc/self/statm").read_text().split()[0])
    limit = pages * resource.getpagesize() + {gib}
    resource.setrlimit(resource.RLIMIT_AS, (limit, limit))
for file in sorted(Path(sys.argv[1]).iterdir()):
    for argv in (["replay"], ["recover"], ["report"], ["export", "--to", "npz"]):
        started = time.process_time()
        try:
            app([argv[0], str(file), *argv[1:]], standalone_mode=False)
            result = [0, "fine"]
        except FailedError as error:
            result = [error.code, str(error)]
        except BaseException as error:
            result = [-1, repr(error)]
        print("done", json.dumps([file.name, argv[0], *result, time.process_time() - started]))
"""


def run_commands(folder: Path) -> dict[tuple[str, str], tuple[int, str, float]]:
    """Run each command on each file; return its exit code, message and CPU time in seconds."""
    script = COMMAND_SCRIPT.format(gib=GIB)
    command = [sys.executable, "-c", script, str(folder)]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    results = [json.loads(line[5:]) for line in done.stdout.splitlines() if line.startswith("done")]
    return {(file, command): (code, line, cpu_s) for file, command, code, line, cpu_s in results}


@pytest.fixture(scope="module")
def genuine(tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("genuine") / "run.mcap"
    records = spool("paper", "run.duration_s=0.01")
    write_mcap(records, path)
    return path


def check(folder: Path, names: list[str], *, files: int) -> None:
    """Assert that every command rejects every file quickly and with one line."""
    results = run_commands(folder)
    assert len(results) == files * 4
    for (file, command), (code, line, cpu_s) in results.items():
        context: Any = (names[int(Path(file).stem)], command, line)
        assert (code, *context) == (2, *context)
        assert "\n" not in line, context
        assert "\x1b" not in line, context
        assert cpu_s < quick_cpu_s_max(), context


def test_a_bomb_is_valid_compressed_data() -> None:
    assert decompress(bomb(1 << 20)) == bytes(1 << 20)


@pytest.mark.slow
def test_file_with_false_lengths_is_rejected(tmp_path: Path, genuine: Path) -> None:
    names = []
    for i, (name, content) in enumerate(containers(genuine.read_bytes())):
        (tmp_path / f"{i}.mcap").write_bytes(content)
        names.append(name)
    check(tmp_path, names, files=len(names))


@pytest.mark.slow
def test_invalid_scenario_is_rejected(tmp_path: Path, genuine: Path) -> None:
    names = []
    for i, (name, change) in enumerate(scenarios()):
        rewritten(genuine, tmp_path / f"{i}.mcap", in_scenario(change))
        names.append(name)
    check(tmp_path, names, files=len(names))


@pytest.mark.slow
def test_deeply_nested_lists_are_rejected(tmp_path: Path, genuine: Path) -> None:
    fields = ["resolved", "all", None]
    for i, field in enumerate(fields):
        rewritten(genuine, tmp_path / f"{i}.mcap", nested(field))
    check(tmp_path, list(map(str, fields)), files=len(fields))


@pytest.mark.slow
def test_malformed_spool_is_rejected(tmp_path: Path) -> None:
    resolved = canonical(spool("paper", "run.duration_s=0.01").scenario)
    names = []
    for i, (name, records) in enumerate(spools(resolved, json.loads(resolved))):
        write_spool(tmp_path / f"{i}.spool", records)
        names.append(name)
    check(tmp_path, names, files=len(names))

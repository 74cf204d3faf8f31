"""A command that cannot finish a file leaves none, and names the cause and its option."""

import resource
import subprocess
import sys

import pytest

from deploy.atomic_file import atomic_new
from protocol.process.exit_codes import ExitCode

CONSENSUS = "measure consensus --graph line --boards 3 --loss 0 --epochs 20 --out"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("command", "limit_bytes", "kept"),
    [
        ("deploy paper --to", 4000, set()),
        ("keys paper --to", 100, set()),
        ("new --mass 80 --height 1.8 --out", 100, set()),
        (CONSENSUS, 100, {"target", "runs.jsonl"}),
        (CONSENSUS, 4000, {"target", "runs.jsonl", "consensus.csv"}),
    ],
)
def test_no_truncated_file_is_left(command, limit_bytes, kept, tmp_path):
    words = command.split()
    done = subprocess.run(
        [sys.executable, "-B", "-m", "deploy", *words, tmp_path / "target"],
        preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (limit_bytes, limit_bytes)),
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == ExitCode.NO_OUTPUT
    assert done.stderr.endswith(f"File too large; choose another {words[-1]}\n")
    assert {path.name for path in tmp_path.rglob("*")} == kept


def test_a_file_created_meanwhile_is_not_replaced(tmp_path):
    path = tmp_path / "body.toml"

    def race():
        with atomic_new(path) as unfinished:
            unfinished.write_bytes(b"second")
            path.write_bytes(b"first")

    with pytest.raises(FileExistsError):
        race()
    assert [file.read_bytes() for file in tmp_path.iterdir()] == [b"first"]

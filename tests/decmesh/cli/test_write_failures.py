"""A failed write leaves no partial file, and the error names the cause and the option."""

import errno

import pytest
from typer.testing import CliRunner

from decmesh.cli.application import app
from decmesh.failure import FailedError
from decmesh.launch.folders import CLAIM
from decmesh.user_files.atomic_file import atomic_new


@pytest.mark.slow
@pytest.mark.parametrize(
    ("command", "failing", "kept"),
    [
        ("deploy paper --to", "shutil.copyfile", set()),
        ("keys paper --to", "os.fsync", set()),
        ("new --mass 80 --height 1.8 --joints ankle --out", "os.fsync", set()),
        (
            "measure consensus --boards 3 --graph line --loss 0 --epochs 20 --out",
            "os.fsync",
            {"target", "runs.jsonl"},
        ),
    ],
)
def test_no_unfinished_file_is_left(command, failing, kept, tmp_path, monkeypatch):
    def disk_full(*_arguments, **_options):
        raise OSError(errno.ENOSPC, "No space left")

    monkeypatch.setattr(failing, disk_full)
    argv = command.split()
    with pytest.raises(FailedError, match=f"target.*: No space left; choose another {argv[-1]}$"):
        CliRunner().invoke(app, [*argv, str(tmp_path / "target")], catch_exceptions=False)
    assert {path.name for path in tmp_path.rglob("*")} - {CLAIM} == kept


def test_a_file_created_meanwhile_is_not_replaced(tmp_path):
    path = tmp_path / "body.toml"

    def race():
        with atomic_new(path) as unfinished:
            unfinished.write_bytes(b"second")
            path.write_bytes(b"first")

    with pytest.raises(FileExistsError):
        race()
    assert [file.read_bytes() for file in tmp_path.iterdir()] == [b"first"]

"""The `test.json` of a release is a baseline. Each stored file is named after its release."""

import shutil
from pathlib import Path

import pytest

import decmesh
from decmesh.acceptance.changes import EARLIER_RELEASE

STORED = Path(__file__).parent / "tested"


@pytest.mark.slow
@pytest.mark.usefixtures("_in_empty_folder", "_forked_workers")
@pytest.mark.parametrize(
    ("release", "file", "expected"),
    [
        # It has no values, so the value of the requirement is no change.
        ("5dd3958", "scenarios/claims.toml", [("cut=30ms", "FAIL"), ("duplicate=5%", "PASS")]),
        (
            "a0669b8",
            "suite/fails.toml",
            [("leader_max_ms <= 5", "-"), ("unplug ank*=permanent", "FAIL")],
        ),
    ],
)
def test_the_checks_of_a_release_are_compared(release, file, expected):
    for folder in (Path("gate"), Path(file).parent):
        folder.mkdir()
    shutil.copy(STORED / f"{release}.json", "gate/test.json")
    Path(file).write_text('extends = "paper"\nrequire = ["leader_max_ms <= 5"]\nrun.duration_s = 1')
    result = decmesh.test(file, out="gate", workers=1)
    assert [(change.name, change.before) for change in result.changes] == expected
    assert result.remarks == [f"{file}: {EARLIER_RELEASE}"]

"""The names of the folders in a report."""

from pathlib import Path

import pytest

from decmesh.report.runs import folder_names


@pytest.mark.parametrize(
    ("folders", "names"),
    [
        (["/x/a", "/y/b"], ["a", "b"]),
        (["/x/a/run", "/x/b/run", "/x/c/run", "/x/e"], ["a/run", "b/run", "c/run", "e"]),
        (["/x/a/run", "/y/a/run", "/y/b/run"], ["x/a/run", "y/a/run", "b/run"]),
        (["/run", "/a/run"], ["/run", "a/run"]),
        (["/a/run", "/b/run", "/a/run"], ["a/run", "b/run", "a/run (3)"]),
    ],
)
def test_a_folder_is_named_by_its_shortest_distinct_ending(
    folders: list[str], names: list[str]
) -> None:
    assert folder_names([*map(Path, folders)]) == names

"""A pytest plugin that selects one part of the slow tests: `pytest -m "not quick" --part NAME`.

A plain `.ci/run` has the parts `idle` and `plain`, and `.ci/run --release N` has the part N.
A test's part follows from its name alone, so a new test or file moves no other.
"""

from pathlib import Path

ROOT = Path(__file__).parents[1]
EVERY_COMMIT = [
    line
    for line in (ROOT / ".ci/every-commit.txt").read_text("utf-8").splitlines()
    if line.startswith("tests/")
]
IDLE = [
    "tests/system/hosts/test_datagram_outages.py",
    "tests/system/hosts/test_datagram_timeouts.py",
    "tests/system/hosts/test_namespaces.py",
    "tests/system/hosts/test_rejoin.py",
    "tests/system/launch/test_rejections.py",
    "tests/system/launch/test_termination.py",
    "tests/system/security/test_threats.py",
]
"""These mostly wait for real timeouts. They run beside the others, and block no worker."""
LONG_SUFFIXES = (
    "_accuracy.py",
    "/test_failed_repeat.py",
    "/test_repeat_order.py",
    "/test_unanimous_rules.py",
)
"""These long files are left to the release, even in a folder of `EVERY_COMMIT`."""
RELEASE = {
    "1": ["tests/decmesh/generated_tests"],
    "2": ["tests/system", "tests/module_agent", "tests/docs", "tests/compatibility"],
    "3": ["tests"],
}
"""The first match counts. Move a folder if a part takes over 40 minutes."""
PARTS = "idle", "plain", *RELEASE


def is_within(name, entries):
    """Return whether a test or file is one of the folders, files, tests or cases."""
    return any(
        name == entry or name.startswith((f"{entry}/", f"{entry}::", f"{entry}["))
        for entry in entries
    )


def part_of(name):
    """Return the part of a test, or that of a file's tests that are not listed singly."""
    if is_within(name, IDLE):
        return "idle"
    if is_within(name, EVERY_COMMIT) and not name.partition("::")[0].endswith(LONG_SUFFIXES):
        return "plain"
    return next(part for part, folders in RELEASE.items() if is_within(name, folders))


class Part:
    def __init__(self, name):
        self._name = name

    def pytest_ignore_collect(self, collection_path):
        """Import only the files of this part, because each worker repeats the collection."""
        if collection_path.suffix != ".py":
            return None
        file = collection_path.relative_to(ROOT).as_posix()
        listed = (entry for entry in EVERY_COMMIT if is_within(entry, [file]))
        return self._name not in map(part_of, (file, *listed)) or None

    def pytest_collection_modifyitems(self, items):
        items[:] = [item for item in items if part_of(item.nodeid) == self._name]

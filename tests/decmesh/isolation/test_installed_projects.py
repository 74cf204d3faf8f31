"""Only a command that can reach an installer keeps a repeat out of the scratch copy."""

import pytest

from decmesh.isolation.installed_projects import may_install


@pytest.mark.parametrize(
    ("command", "script", "expected"),
    [
        ("node agent", b"const uvw = 1;", False),
        ("./agent", b"#!/usr/bin/python3\n# make a task", False),
        ("./agent", b"\x7fELF\0 uv ", False),
        ("/opt/uv/bin/node agent", b"", False),
        ("uv run agent", b"", True),
        ("npm start", b"", True),
        ("./agent", b"#!/bin/sh\n./other", True),
        ("node agent", b'spawn("poetry", ["run"])', True),
    ],
)
def test_commands_that_may_install(tmp_path, command, script, expected):
    (tmp_path / "agent").write_bytes(script)
    assert may_install(command.split(), tmp_path) == expected

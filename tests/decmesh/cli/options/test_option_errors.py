"""An invalid value of an option is reported with the value, the problem and the fix."""

import pytest

from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh


@pytest.mark.slow
@pytest.mark.parametrize(
    ("command", "message"),
    [
        ("measure consensus --epochs auto", "'auto' is not a whole number"),
        ("measure consensus --epochs 0", "'0' is too small; use at least 1"),
        ("keys --days 200000", "'200000' is too large; use at most 36500"),
        ("run paper --pace fast", "'fast' is not a number"),
    ],
)
def test_an_invalid_number_is_named(command, message):
    result = decmesh(*command.split())
    assert result.returncode == ExitCode.BAD_INPUT
    assert f"': {message}; see decmesh" in result.stderr

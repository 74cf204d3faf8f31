"""Standard output keeps the meaning of a bound in any encoding."""

import os
import subprocess
import sys

import pytest

SCRIPT = """
from protocol.process.streams import guard_streams
guard_streams(output_is_result=True)
print("\\u22653 \\u2264\\u2192\\u00b0")
"""


@pytest.mark.parametrize(
    ("encoding", "expected"),
    [("ascii", ">=3 <=->?"), ("latin-1", ">=3 <=->°"), ("utf-8", "≥3 ≤→°")],
)
def test_bounds_are_spelled_out(encoding, expected):
    environment = os.environ | {"PYTHONIOENCODING": encoding}
    printed = subprocess.check_output([sys.executable, "-c", SCRIPT], env=environment)
    assert printed.decode(encoding).strip() == expected

"""The check of a run's verdict that holds on a host of any speed."""

import json

from decmesh.verdict.records.kinds import Category
from protocol.process.exit_codes import ExitCode


def assert_passed_unless_host_limited(result, folder):
    """Check that a run passed, or that the missed deadlines of its host made it inconclusive.

    A stall can fail the elections of any realtime run. A run in lockstep has no deadlines.
    """
    output = result.stdout + result.stderr
    if result.returncode == ExitCode.INCONCLUSIVE:
        reasons = json.loads((folder / "summary.json").read_text())["reasons"]
        assert reasons[0]["category"] == Category.HOST_LIMIT, output
    else:
        assert result.returncode == ExitCode.OK, output

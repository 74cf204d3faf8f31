"""The exit code that belongs to an output of `check`."""

import json
import re

from protocol.process.exit_codes import ExitCode


def expected_code(stdout):
    if stdout.startswith("{"):
        fails = json.loads(stdout).get("failures")
    else:
        findings = "not stable|bus overloaded|elections fail|fails a trial run"
        fails = re.search(findings, stdout.partition(";")[0])
    return ExitCode.VIOLATED if fails else ExitCode.OK

"""One rule for all tools: a log that can hide an outage, or show a false one, gets advice.

The advice names each caveat and the command that removes them all. A log of that command gets none.
"""

from collections.abc import Sequence

COMMANDS = {
    "ping": "ping -D -i 0.01 -c 1500 HOST > FILE (macOS: --apple-time instead of -D)",
    "fping": "fping -D -p 10 -t 500 -c 1500 HOST > FILE 2>&1",
}
NO_SUMMARY = "the log has no summary, so an outage at its end would not show"
IN_ENGLISH = "; if ping prints another language, record with LC_ALL=C ping"


def recording_advice(caveats: Sequence[str], program: str) -> tuple[str, ...]:
    """Return one line for all caveats, with the command for `program`; nothing without a caveat."""
    return ("; ".join([*caveats, f"record with {COMMANDS[program]}"]),) if caveats else ()

"""The description of an invalid reply of a JSON program. It quotes the offending part."""

import re

import msgspec

from module_agent.custom.program_messages import EXAMPLES, Best, Reply
from protocol.process.line_process import SHOWN_CHARACTERS, shown

LOG = "write logs to standard error"


def reply_problem(line: bytes, error: Exception, reply: type[Reply]) -> str:
    """Return the value, the problem and the fix for a line that `error` has rejected."""
    example = f"reply like {EXAMPLES[reply]}"
    try:
        line.decode()
        msgspec.json.decode(line, type=msgspec.Raw)
    except (ValueError, RecursionError) as malformed:
        byte = re.search(r"\(byte (\d+)\)", str(malformed))
        part = _shown_until(line, int(byte[1]) + len("Infinity") if byte else len(line))
        return f"{part}, which is not JSON; {example}, and {LOG}"
    reason = str(error).replace("`", "").replace(" - at $.", " in ")
    cause = " (JSON writers turn NaN and infinity into null)" if "got null in" in reason else ""
    fields = (Best if reason.endswith(" in best") else reply).__struct_fields__
    problem = f"{reason[:1].lower()}{reason[1:120]}{cause}"
    return f"{_shown_field(line, error)}: {problem}; valid fields: {', '.join(fields)}; {example}"


def _shown_until(line: bytes, end: int) -> str:
    start = max(0, min(end, len(line)) - SHOWN_CHARACTERS)
    return ("..." if start else "") + shown(line[start:])


def _shown_field(line: bytes, error: Exception) -> str:
    """Quote a short line, or else the field that the error names."""
    named = re.search(r"at `\$\.(\w+)", str(error)) or re.search("unknown field `(.*)`", str(error))
    if named and len(line) > SHOWN_CHARACTERS:
        fields = msgspec.json.decode(line, type=dict[str, msgspec.Raw])
        if named[1] in fields:
            return "..." + shown(f'"{named[1]}": '.encode() + bytes(fields[named[1]]))
    return shown(line)

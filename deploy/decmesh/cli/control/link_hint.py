"""The hint for a link that was typed as two joints, as in `decmesh cut knee hip`."""

import re
from collections.abc import Mapping

LINK_ARGUMENTS = ("link", "cable")
JOINT = r"(?!all\b|boards\b)[A-Za-z]\w*"


def link_hint(message: str, arguments: Mapping[str, object]) -> str:
    """Return a clause for a usage error, given the arguments that were accepted, or ""."""
    first = next((str(arguments[name]) for name in LINK_ARGUMENTS if name in arguments), "")
    second = re.search(rf"extra argument\S* \((?:- )?({JOINT})\)", message)
    if second is None or not re.fullmatch(JOINT, first) or first == second[1]:
        return ""
    return f"; write a link as {first}-{second[1]}"

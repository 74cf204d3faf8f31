"""The hints for a link that was typed as two joints (`cut knee hip`), or before its amount."""

import re
from collections.abc import Mapping, Sequence

from protocol.process.shell import command_line

LINK_ARGUMENTS = ("link", "cable")
AMOUNT_ARGUMENTS = ("probability", "time", "loss")
JOINT = r"(?!all\b|boards\b)[A-Za-z]\w*"


def link_hint(message: str, arguments: Mapping[str, object]) -> str:
    """Return a clause for a usage error, given the arguments that were accepted, or ""."""
    first = next((str(arguments[name]) for name in LINK_ARGUMENTS if name in arguments), "")
    second = re.search(rf"extra argument\S* \((?:- )?({JOINT})\)", message)
    if second is None or not re.fullmatch(JOINT, first) or first == second[1]:
        return ""
    return f"; write a link as {first}-{second[1]}"


def order_hint(arguments: Mapping[str, object], typed: Sequence[str]) -> str:
    """Return a clause with the corrected command for e.g. `loss knee-hip 10%`, or ""."""
    amount, link = (
        next((str(arguments[name]) for name in names if name in arguments), "")
        for names in (AMOUNT_ARGUMENTS, LINK_ARGUMENTS)
    )
    if not (amount[:1].isalpha() and re.match(r"\.?\d", link)):
        return ""
    others = list(typed[1:])
    others.remove(amount)
    others.remove(link)
    return f"; the link comes last: {command_line(['decmesh', typed[0], link, amount, *others])}"

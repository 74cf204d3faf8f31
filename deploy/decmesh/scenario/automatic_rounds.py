"""Resolve `election.rounds = "auto"`, which suits every election protocol."""

from typing import Any


def with_automatic_rounds(tree: dict[str, Any]) -> dict[str, Any]:
    """Return the scenario's tables with a number in place of `rounds = "auto"`.

    A quorum election gets its own default. The other protocols get one round less than there are
    boards and sockets, which no diameter exceeds. Each of two legs elects alone, so this precedes
    their split. Invalid tables are left to the validation.
    """
    election, boards, sockets = tree.get("election"), tree.get("board"), tree.get("socket", [])
    if not isinstance(election, dict) or election.get("rounds") != "auto":
        return tree
    election = {key: value for key, value in election.items() if key != "rounds"}
    if (
        election.get("protocol") != "quorum"
        and isinstance(boards, list)
        and isinstance(sockets, list)
    ):
        election["rounds"] = max(1, len(boards) + len(sockets) - 1)
    return tree | {"election": election}

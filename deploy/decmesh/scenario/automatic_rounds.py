"""Resolve `election.rounds = "auto"`, which suits every election protocol.

The tables are validated with the fewest rounds that cross any network of their size. A bus or a
wireless channel then gets more, as far as they fit into an epoch.

A wireless election has no useful bound: the averages approach the maximum at a pace that depends on
the fading. In simulations of chains of 3 to 40 boards with random urgencies and the default fading,
six rounds per board left fewer than one election in 1,000 without agreement.
"""

from typing import Any

from msgspec.structs import replace

from protocol.robot.compact_limits import ROUND_MAX
from protocol.robot.scenario import Scenario

WIRELESS_ROUNDS_PER_BOARD = 6
FEW_BOARDS = 3
"""Up to this many boards need only one round each if all are in range of each other."""


def has_automatic_rounds(tree: dict[str, Any]) -> bool:
    """Return whether a scenario's tables contain `rounds = "auto"`."""
    election = tree.get("election")
    return isinstance(election, dict) and election.get("rounds") == "auto"


def with_automatic_rounds(tree: dict[str, Any]) -> dict[str, Any]:
    """Return the scenario's tables with a number in place of `rounds = "auto"`.

    A quorum election gets its own default. The other protocols get one round less than there are
    boards and sockets, which no diameter exceeds. Each of two legs elects alone, so this precedes
    their split. Invalid tables are left to the validation.
    """
    if not has_automatic_rounds(tree):
        return tree
    boards, sockets = tree.get("board"), tree.get("socket", [])
    election = {key: value for key, value in tree["election"].items() if key != "rounds"}
    if (
        election.get("protocol") != "quorum"
        and isinstance(boards, list)
        and isinstance(sockets, list)
    ):
        election["rounds"] = max(1, len(boards) + len(sockets) - 1)
    return tree | {"election": election}


def with_rounds_for_medium(scenario: Scenario) -> Scenario:
    """Raise the rounds of `with_automatic_rounds` to those that the bus or the radio needs."""
    election = scenario.election
    if election.has_quorum:
        return scenario  # Its default includes the bus.
    needed = election.rounds if election.air is None else _wireless_rounds(scenario)
    needed *= 1 if scenario.bus is None else scenario.bus.every_ticks
    round_ticks = 1 if scenario.realtime is None else scenario.realtime.ticks_per_round
    fitting = election.period_ticks // round_ticks - 1
    if scenario.run.link_frame == "compact":
        fitting = min(fitting, ROUND_MAX)
    rounds = max(election.rounds, min(needed, fitting))
    return replace(scenario, election=replace(election, rounds=rounds))


def _wireless_rounds(scenario: Scenario) -> int:
    boards = len(scenario.boards)
    all_in_range = all(len(others) == boards - 1 for others in scenario.adjacency)
    return boards if all_in_range and boards <= FEW_BOARDS else WIRELESS_ROUNDS_PER_BOARD * boards

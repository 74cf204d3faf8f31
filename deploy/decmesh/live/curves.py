"""What the page plots over time of a robot, whether it runs or was recorded.

A point is a list: the time in s, then the values of all lines, plot after plot; None: not known.
"""

from collections.abc import Sequence
from typing import Any

from decmesh.live.view import Curves
from protocol.robot.scenario import Scenario

LINES_MAX = 12
"""Of a plot: more cannot be told apart."""
Point = list[float | None]


def drawn(count: int) -> list[int]:
    """Which of so many get a line: all, or some that are evenly apart."""
    most = min(count, LINES_MAX)
    return sorted({round(place * (count - 1) / max(most - 1, 1)) for place in range(most)})


def curves(
    segments: Sequence[str],
    joints: Sequence[str],
    links: Sequence[tuple[str, str]],
    *,
    in_realtime: bool,
    with_bus: bool,
) -> list[Curves]:
    """Name every plot and its lines; in realtime no frame is owed, but deadlines are missed."""
    boards = [joints[place] for place in drawn(len(joints))]
    found = [
        Curves("Segment angles", "°", [segments[place] for place in drawn(len(segments))]),
        Curves("Control errors", "°", boards),
        Curves("Joint torques", "N m", boards),
    ]
    if in_realtime:
        found.append(Curves("Deadlines missed", "%", boards))
    else:
        lost = [f"{links[place][0]} → {links[place][1]}" for place in drawn(len(links))]
        found.append(Curves("Packet loss", "%", lost))
    return [*found, Curves("Bus load", "%", ["bus"])] if with_bus else found


def mcu_boards(scenario: Scenario) -> list[int]:
    """Return the indices of the emulated boards."""
    return [i for i, board in enumerate(scenario.boards) if board.mcu is not None]


def timeline_setup(scenario: Scenario) -> dict[str, Any]:
    """Describe the parts of the timeline that depend on the scenario."""
    election, emulated = scenario.election, mcu_boards(scenario)
    names = [scenario.joints[emulated[place]] for place in drawn(len(emulated))]
    return {
        "joints": scenario.joints,
        "elections": election.enabled,
        "period_ticks": election.period_ticks,
        "rounds": election.rounds,
        "mcu": Curves("MCU load", "%", names) if names else None,
    }

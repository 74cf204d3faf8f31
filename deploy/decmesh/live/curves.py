"""The time plots of the live page, for running robots and recordings.

A point is a list: the time in s, then the values of all lines, plot by plot. None means unknown.
"""

from collections.abc import Sequence
from typing import Any

from decmesh.live.view import Curves
from protocol.robot.scenario import Scenario

LINES_MAX = 12
"""Maximum number of lines per plot; more would be indistinguishable."""
Point = list[float | None]


def plotted_indices(count: int) -> list[int]:
    """Return the indices of the items that get a line: all, or an evenly spaced subset."""
    lines = min(count, LINES_MAX)
    return sorted({round(index * (count - 1) / max(lines - 1, 1)) for index in range(lines)})


def curves(
    segments: Sequence[str],
    joints: Sequence[str],
    links: Sequence[tuple[str, str]],
    *,
    in_realtime: bool,
    with_bus: bool,
) -> list[Curves]:
    """Return the plots with their line names.

    In realtime no frame is due in a fixed tick, so missed deadlines replace packet loss.
    """
    boards = [joints[index] for index in plotted_indices(len(joints))]
    plots = [
        Curves(
            "Segment angles", "°", [segments[index] for index in plotted_indices(len(segments))]
        ),
        Curves("Control errors", "°", boards),
        Curves("Joint torques", "N m", boards),
    ]
    if in_realtime:
        plots.append(Curves("Deadlines missed", "%", boards))
    else:
        link_names = [
            f"{links[index][0]} → {links[index][1]}" for index in plotted_indices(len(links))
        ]
        plots.append(Curves("Packet loss", "%", link_names))
    return [*plots, Curves("Bus load", "%", ["bus"])] if with_bus else plots


def mcu_boards(scenario: Scenario) -> list[int]:
    """Return the indices of the emulated boards."""
    return [i for i, board in enumerate(scenario.boards) if board.mcu is not None]


def timeline_setup(scenario: Scenario) -> dict[str, Any]:
    """Describe the parts of the timeline that depend on the scenario."""
    election, emulated = scenario.election, mcu_boards(scenario)
    names = [scenario.joints[emulated[index]] for index in plotted_indices(len(emulated))]
    return {
        "joints": scenario.joints,
        "elections": election.enabled,
        "period_ticks": election.period_ticks,
        "rounds": election.rounds,
        "mcu": Curves("MCU load", "%", names) if names else None,
    }

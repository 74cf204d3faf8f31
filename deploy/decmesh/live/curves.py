"""The time plots of the live page, for running robots and recordings.

A point is a list: the time in s, then the values of all lines, plot by plot. None means unknown.
Every board has a line in the data, and `page/line_choice.js` chooses those to draw.
"""

from collections.abc import Sequence
from typing import Any

from decmesh.live.view import Curves
from protocol.robot.biped import CHAIN_JOINTS, LEGS, SEGMENTS, SIDES
from protocol.robot.scenario import Scenario

LINES_MAX = 12
"""Maximum number of lines per plot; more would be indistinguishable."""
Point = list[float | None]


def plotted_indices(count: int) -> list[int]:
    """Return the indices of the bus lines to plot: all, or an evenly spaced subset."""
    lines = min(count, LINES_MAX)
    return sorted({round(index * (count - 1) / max(lines - 1, 1)) for index in range(lines)})


def plotted_segments(count: int, *, two_legs: bool) -> list[int]:
    """Return the segments that get a line. Two legs share the trunk, so it gets one."""
    return list(range(len(CHAIN_JOINTS) - 1 if two_legs else count))


def leg_setups(*, two_legs: bool) -> list[dict[str, Any]]:
    """Describe the side and the chain of each of two legs; nothing for a planar robot."""
    legs = zip(SIDES, LEGS, strict=True) if two_legs else ()
    return [{"side": side, "joints": [CHAIN_JOINTS[i] for i in boards]} for side, boards in legs]


def curves(
    segments: Sequence[str],
    joints: Sequence[str],
    links: Sequence[tuple[str, str]],
    *,
    in_realtime: bool,
    bus_lines: Sequence[str],
    two_legs: bool = False,
) -> list[Curves]:
    """Return the plots with their line names.

    In realtime no frame is due in a fixed tick, so missed deadlines replace frame loss.
    """
    if two_legs:
        segments, joints = [*map(_segment_label, segments)], [*map(_short, joints)]
        links = [(_short(sender), _short(receiver)) for sender, receiver in links]
    boards = tuple(range(len(joints)))
    holders = boards[len(CHAIN_JOINTS) :] if two_legs else ()
    lines = plotted_segments(len(segments), two_legs=two_legs)
    plots = [
        Curves("angles", "Segment angles", "°", [segments[index] for index in lines], tuple(lines)),
        Curves("errors", "Control errors", "°", list(joints), boards, holders),
        Curves("torques", "Joint torques", "N m", list(joints), boards, holders),
    ]
    if in_realtime:
        plots.append(Curves("deadlines", "Deadlines missed", "%", list(joints), boards, holders))
    elif len(links) > LINES_MAX:  # A subset would hide a fault on any other link.
        plots.append(Curves("loss", "Frame loss", "%", ["worst link", "mean of all links"]))
    else:
        link_names = [f"{sender} → {receiver}" for sender, receiver in links]
        plots.append(Curves("loss", "Frame loss", "%", link_names, is_link_loss=True))
    if len(bus_lines) > 1:
        names = [bus_lines[index] for index in plotted_indices(len(bus_lines))]
        plots.append(
            Curves("bus", "Bus load", "%", [*map(_short_sides, names)] if two_legs else names)
        )
    elif bus_lines:
        plots.append(Curves("bus", "Bus load", "%", ["bus"]))
    return plots


def _segment_label(name: str) -> str:
    """Name a segment of a body with two legs as the report does, as in `left shank`."""
    side, _, part = name.partition("_")
    return part if part == SEGMENTS[-1] else f"{side} {part}"


def _short(name: str) -> str:
    """Abbreviate the side in a joint's name, as in `L knee`."""
    side, _, part = name.partition("_")
    return f"{side[0].upper()} {part}"


def _short_sides(line: str) -> str:
    """Abbreviate the sides in the name of a bus's line, as in `L ankle to L hip`."""
    for side in SIDES:
        line = line.replace(f"{side}_", f"{side[0].upper()} ")
    return line


def mcu_boards(scenario: Scenario) -> list[int]:
    """Return the indices of the emulated boards."""
    return [i for i, board in enumerate(scenario.boards) if board.mcu is not None]


def timeline_setup(scenario: Scenario) -> dict[str, Any]:
    """Describe the parts of the timeline that depend on the scenario."""
    election, emulated = scenario.election, mcu_boards(scenario)
    names = [scenario.joints[board] for board in emulated]
    return {
        "joints": scenario.joints,
        "elections": election.enabled,
        "period_ticks": election.period_ticks,
        "own_timers": election.has_own_timers,
        "rounds": election.rounds,
        "mcu": Curves("mcu", "MCU load", "%", names, tuple(emulated)) if names else None,
    }

"""The scenario of an imported robot: its links, and gains with which it stands.

Rule: boards are given no K_p. Each takes m g h of what it hears that its joint carries, and K_d is
      a share of that: 0.25 s, or less where that would not be stable.
"""

import re
from collections.abc import Iterable, Iterator
from math import degrees
from pathlib import Path
from textwrap import fill
from typing import Any, NamedTuple

from deploy.analysis.closed_loop import ClosedLoop
from deploy.analysis.damping import damping_factors
from deploy.analysis.gains import with_upright_gains
from deploy.robot_import.chain import ChainLink, SagittalChain
from deploy.robot_import.model import RobotError
from deploy.robot_import.sole import Sole, sole_of
from deploy.scenario_file.load import resolved
from deploy.scenario_file.reading import WrittenScenario
from deploy.scenario_file.writing import toml
from protocol.process.streams import one_line
from protocol.wire.access import ROLES

LEAN_DEG = 2.0
"""So much the whole body leans forward at first."""
STRAIGHT_DEG = 3.0
"""So far a joint can be bent either way, whatever its stops: a body stands with straight joints."""
DAMPING_S = 0.25
"""K_d/K_p before any reduction."""
DIGITS, COLUMNS = 6, 100
NAME_MAX = 16
SIDES = frozenset({"left", "right", "l", "r"})
"""A link is that of both legs."""


class StandingRobot(NamedTuple):
    """A chain with names that a scenario can have, and damping with which it stands."""

    chain: SagittalChain
    joints: tuple[str, ...]
    links: tuple[str, ...]
    damping_s: tuple[float, ...]
    """K_d/K_p of each joint."""
    sole: Sole | None = None


def standing(chain: SagittalChain) -> StandingRobot:
    """Name the joints of a chain, and choose damping and a sole. Raises `RobotError`."""
    joints = _names(link.joints[0].name for link in chain.links)
    links = _names(max(link.bodies, key=lambda one: one.mass_kg).name for link in chain.links)
    robot = StandingRobot(chain, joints, links, (DAMPING_S,) * len(joints))
    tree = _tables(robot)
    upright = with_upright_gains(resolved(WrittenScenario(Path("robot"), tree, [Path()])))
    factors = damping_factors(ClosedLoop(upright))
    if factors is None:
        raise RobotError(
            f"no K_d was found that stabilises joints {', '.join(joints)}; select fewer with"
            " --joints"
        )
    damping_s = tuple((DAMPING_S * factors).tolist())
    return robot._replace(damping_s=damping_s, sole=sole_of(chain, upright))


def scenario(robot: StandingRobot, source: str, remarks: Iterable[str]) -> str:
    """The scenario file of a robot that came from a file of this name."""
    about = (
        f"Created from {source} by decmesh import. K_p is not set: each board uses m g h of the"
        " mass above its joint, as reported by its neighbours."
    )
    said = [f"- {remark}" for remark in remarks]
    head = [about, *(["Import notes:", *said] if said else [])]
    lines = "".join(f"{_comment(one_line(line))}\n" for line in head)
    description = f"The robot of {one_line(source)} stands up from a lean of {LEAN_DEG:g}°."
    return f"{lines}\n{toml({'format': 2, 'description': description, **_tables(robot)})}"


def _comment(line: str) -> str:
    return fill(
        line,
        COLUMNS,
        initial_indent="# ",
        subsequent_indent="#   ",
        break_long_words=False,
        break_on_hyphens=False,
    )


def simplifications(chain: SagittalChain) -> Iterator[str]:
    """What of the links themselves the scenario has in another way."""
    moved = [link for link in chain.links if _stops_deg(link) != _own_stops_deg(link)]
    if moved:
        names = ", ".join(link.joints[0].name for link in moved)
        yield f"end stops widened to allow {STRAIGHT_DEG:g}° either side of straight: {names}"


def _tables(robot: StandingRobot) -> dict[str, Any]:
    """The scenario, but for its description."""
    boards = [_board(robot, order) for order in range(len(robot.joints))]
    return {
        "run": {"duration_s": 10.0, "substeps": "auto", "arithmetic": "portable"},
        "election": {"rounds": max(1, len(boards) - 1)},
        "board": boards,
    }


def _board(robot: StandingRobot, order: int) -> dict[str, Any]:
    """The lowest joint holds the body upright, the last one its link, the others are straight."""
    link, is_top = robot.chain.links[order], order == len(robot.joints) - 1
    limit_nm = link.torque_limit_nm
    board: dict[str, Any] = {
        "joint": robot.joints[order],
        "controls": "link-orientation" if is_top else "joint-angle",
        "initial_deg": LEAN_DEG,
        **({"imu": True} if is_top else {}),
        "servo": {
            "kd_s": _rounded(robot.damping_s[order]),
            "ki_per_s": 0.2,
            "gravity_weight": 0.8,
            **({} if limit_nm is None else {"torque_limit_nm": _rounded(limit_nm)}),
        },
        "link": {
            "name": robot.links[order],
            "mass_kg": _rounded(link.mass_kg),
            "length_m": _rounded(link.length_m),
            "com_m": _rounded(link.com_m),
            "com_forward_m": _rounded(link.com_forward_m),
            "inertia_kg_m2": _rounded(link.inertia_kg_m2),
        },
    }
    if order == 0:
        board["controls"] = "body-sway"
        if robot.sole is not None:
            sole = robot.sole.extent
            board["foot"] = {"ahead_m": sole.ahead_m, "behind_m": sole.behind_m}
    stops_deg = _stops_deg(link)
    if stops_deg is not None:
        board["stops"] = dict(zip(("low_deg", "high_deg"), stops_deg, strict=True))
    return board


def _own_stops_deg(link: ChainLink) -> tuple[float, float] | None:
    if link.stops_rad is None:
        return None
    low_rad, high_rad = link.stops_rad
    return _rounded(degrees(low_rad)), _rounded(degrees(high_rad))


def _stops_deg(link: ChainLink) -> tuple[float, float] | None:
    """The stops of a joint, but so far apart that the body can stand."""
    own_deg = _own_stops_deg(link)
    return own_deg and (min(own_deg[0], -STRAIGHT_DEG), max(own_deg[1], STRAIGHT_DEG))


def _names(names: Iterable[str]) -> tuple[str, ...]:
    """Names as a scenario wants them, each another one, without the side of a leg."""
    found: list[str] = []
    for name in names:
        words = re.findall(r"[a-z0-9]+", name.lower())
        middle = [word for word in words if word not in SIDES] or words
        plain = "_".join(middle).lstrip("0123456789_") or "part"
        tries = (f"{plain[: NAME_MAX - 3]}_{number}" for number in range(2, 1000))
        taken = {*found, *ROLES}
        short = plain[:NAME_MAX]
        found.append(
            short if short not in taken else next(one for one in tries if one not in taken)
        )
    return tuple(found)


def _rounded(value: float) -> float:
    """To so many digits that a reader need not see more."""
    return float(f"{value:.{DIGITS}g}")

"""Verify a robot with ideal and with typical parts: standing, the free foot and cut links."""

from importlib.util import find_spec
from typing import NamedTuple

from msgspec import structs

from decmesh.prediction.loop.cuts import fallback_stability
from decmesh.prediction.loop.loop_text import cut_growth
from decmesh.prediction.loop.parts import PARTS, Parts, with_parts
from decmesh.scenario.conflicts import MUJOCO_BOARDS_MAX
from decmesh.tuning.standing import Lines, StandingVerdict, Verification, analysed_robots
from protocol.robot.scenario import Scenario
from protocol.robot.sole import plausible_sole


class PartsVerdict(NamedTuple):
    """The verdict on a robot with one set of parts."""

    stands: bool
    problems: tuple[str, ...]
    """One line for each reason why it does not stand."""
    stable_with_elections: bool | None
    stands_on_free_foot: bool | None
    """None if it does not stand on the fixed foot, or if MuJoCo cannot run it."""
    stable_with_cuts: bool | None
    """Whether the fallback gains hold for each cut link; None if not analysed, as in basic mode."""
    warnings: tuple[str, ...]
    """One line for each of these checks that failed."""


def verify_parts(scenario: Scenario, verification: Verification) -> dict[Parts, PartsVerdict]:
    """Return the verdict for each set of parts."""
    robots = {parts: with_parts(scenario, parts) for parts in PARTS}
    standings = dict(zip(PARTS, verification.standings([*robots.values()]), strict=True))
    standing_robots = {parts: robots[parts] for parts in PARTS if standings[parts].stands}
    free_problems = _free_foot_problems(standing_robots, verification)
    return {
        parts: _verdict(robots[parts], parts, standings[parts], free_problems.get(parts))
        for parts in PARTS
    }


def _verdict(
    robot: Scenario, parts: Parts, standing: StandingVerdict, free_problems: Lines | None
) -> PartsVerdict:
    planar = [robot] if robot.body is None else analysed_robots(robot)
    analysed = planar if standing.stable_with_elections is not False else []
    cuts = tuple(cut for each in analysed for cut in fallback_stability(each))
    stable = {cut.stable for cut in cuts} or {None}
    warnings = [f", {'; '.join(standing.problems)}"] if standing.problems else []
    warnings += [f" on the free foot, {'; '.join(free_problems)}"] if free_problems else []
    unstable = (cut for cut in cuts if cut.stable is False)
    warnings += (f" and the link {cut.link} cut, {cut_growth(cut)}" for cut in unstable)
    return PartsVerdict(
        stands=standing.stands,
        problems=standing.problems,
        stable_with_elections=standing.stable_with_elections,
        stands_on_free_foot=None if free_problems is None else not free_problems,
        stable_with_cuts=False if False in stable else None if None in stable else True,
        warnings=tuple(f"with {parts} parts{each}" for each in warnings),
    )


def _free_foot_problems(
    robots: dict[Parts, Scenario], verification: Verification
) -> dict[Parts, Lines]:
    """Repeat the runs of standing robots in MuJoCo; omit those for which that is impossible."""
    problems: dict[Parts, Lines] = {parts: () for parts in robots if robots[parts].run.free_foot}
    freed = {
        parts: _on_free_foot(robot)
        for parts, robot in robots.items()
        if parts not in problems and len(robot.boards) <= MUJOCO_BOARDS_MAX and find_spec("mujoco")
    }
    if freed:
        import plant_server.body.free_body  # noqa: F401, PLC0415 - MuJoCo, once for all forks
    return problems | dict(zip(freed, verification.run_problems([*freed.values()]), strict=True))


def _on_free_foot(robot: Scenario) -> Scenario:
    lowest, *others = robot.boards
    sole = lowest.foot or plausible_sole(robot.boards[: len(robot.built_in)])
    return structs.replace(
        robot,
        run=structs.replace(robot.run, engine="mujoco"),
        boards=(structs.replace(lowest, foot=sole), *others),
    )

"""Text for the stability analysis: verdicts, advice, election warnings and the margins table."""

import shlex
from collections.abc import Iterator
from math import inf, log

from rich import box
from rich.table import Table

from decmesh.stability.gains import upright_gains
from decmesh.stability.stability import Bounds, JointStability, Stability
from protocol.robot.hardware import ServoGains
from protocol.robot.scenario import BoardSettings, Scenario

DOUBLED = log(2.0)
SWAYS_HZ = 0.1
"""What is slower does not oscillate to the eye."""


NEVER = "—"
THOUSAND = 1000.0
TITLES = ("Joint", "K_d", "stable K_d", "stable gain factor", "delay", "max delay")


def verdict(scenario: Scenario, found: Stability) -> str:
    """The loop in one line: whether it is stable, and the joint that is nearest to the edge."""
    if found.stable is None:
        return f"loop not analysed: {found.hindrance}"
    if not found.stable:
        return f"loop not stable: {_growth(found)}; {_remedy(scenario, found)}"
    joint = min(found.joints, key=_distance)
    condition = " without switching" if scenario.election.enabled else ""
    return (
        f"loop stable{condition}; {joint.joint} has the smallest margin:"
        f" gain factor {_range(joint.gain)}, maximum delay {_time(joint.delay_s_max)}"
    )


def elections_verdict(scenario: Scenario, found: Stability) -> str:
    """Return the verdict on the loop with its elections, and its basis."""
    if not scenario.election.enabled:
        return "with elections: not applicable, because they are disabled"
    growth_per_s, basis = found.elections_growth_per_s, found.elections_basis
    if growth_per_s is None:
        return f"with elections: not analysed: {basis}"
    if found.stable_with_elections is None:
        result = "undecided: small deviations neither clearly decay nor clearly grow"
    elif found.stable_with_elections:
        result = f"stable: small deviations halve every {_time(-DOUBLED / growth_per_s)}"
    elif growth_per_s:
        result = f"not stable: small deviations double every {_time(DOUBLED / growth_per_s)}"
    else:
        result = "not stable: small deviations persist"
    return f"with elections: {result} ({basis})"


def failures(scenario: Scenario, found: Stability) -> list[str]:
    """Return each negative verdict in a few words, for the first line of a report."""
    failed = []
    if found.stable is False:
        failed.append("not stable")
    elif found.stable_with_elections is False and scenario.election.enabled:
        failed.append("not stable with elections")
    if found.agreement is not None and found.agreement.fails:
        failed.append("elections fail")
    if any(False in (one.stable, one.stable_with_elections) for one in found.with_modules):
        failed.append("not stable with a module")
    return failed


def friction_notes(scenario: Scenario) -> list[str]:
    """Return a note that the analysis omits dry friction, if any joint has some."""
    joints = ", ".join(board.joint for board in scenario.boards if board.friction_nm)
    note = (
        f"the dry friction of {joints} is not analysed: the verdicts assume frictionless joints;"
        " run the scenario to see whether a joint sticks off its reference or hunts around it"
    )
    return [note] if joints else []


def advice_lines(found: Stability) -> list[str]:
    """Return the advice for an unstable scenario."""
    if found.advice:
        return [f"verified to be valid and stable: {_options(found.advice)}"]
    if found.stable is False or found.stable_with_elections is False:
        return ["no stabilising change was found"]
    return []


def election_warnings(scenario: Scenario, found: Stability) -> list[str]:
    """Return a warning if elections fail even when no frame is lost."""
    agreement, rounds = found.agreement, scenario.election.rounds
    if agreement is None or not agreement.fails:
        return []
    if agreement.rounds_needed is None:
        return ["election.rounds: no number was found that gives one winner on these links"]
    problems = []
    if agreement.never_complete:
        problems.append("election.incomplete: 'keep-last' discards epochs with a delayed vote")
    if agreement.rounds_needed > rounds:
        effect = (
            "the most urgent board can lose, or none wins"
            if scenario.election.has_quorum
            else "several boards can win"
        )
        problems.append(
            f"election.rounds: {rounds} rounds are too few for these links, so {effect};"
            f" {agreement.rounds_needed} rounds are needed"
        )
    return [f"{'; '.join(problems)}; use {_options(agreement.fix)}"]


def agreement_lines(found: Stability) -> list[str]:
    """Return the expected share of epochs with several winners or none, unless it is zero."""
    agreement = found.agreement
    if agreement is None or not (share := agreement.several_winners or agreement.no_winner):
        return []
    percent = float(f"{100 * share:.2g}")
    outcome = "several winners are" if agreement.several_winners else "no winner is"
    return [f"{outcome} expected in about {percent:g} % of epochs ({agreement.basis})"]


def _options(overrides: tuple[str, ...]) -> str:
    return " ".join(f"--set {shlex.quote(override)}" for override in overrides)


def margins_table(scenario: Scenario, found: Stability) -> Table:
    """Within which bounds each joint's servo may be for the whole to be stable."""
    table = Table(box=box.SIMPLE_HEAD)
    for title in TITLES:
        table.add_column(title, justify="left" if title is TITLES[0] else "right", no_wrap=True)
    tick_s = scenario.run.tick_s
    gains = upright_gains(scenario.boards)
    for board, own, joint in zip(scenario.boards, gains, found.joints, strict=True):
        table.add_row(
            joint.joint,
            f"{own.kd_nm_s_rad:g}",
            _range(joint.kd_nm_s_rad),
            _range(joint.gain),
            _time(board.lumped_delay_ticks * tick_s),
            _time(joint.delay_s_max),
        )
    return table


def _growth(found: Stability) -> str:
    assert found.dominant is not None
    growth_per_s, frequency_hz = found.dominant
    doubled = (
        f"doubling in amplitude every {_time(DOUBLED / growth_per_s)}"
        if growth_per_s
        else "without decay"
    )
    if frequency_hz < SWAYS_HZ:
        return f"the body leans over, {doubled}"
    return f"{found.culprit or 'the body'} oscillates at {frequency_hz:.3g} Hz, {doubled}"


def _remedy(scenario: Scenario, found: Stability) -> str:
    """Name the ranges of a single joint that stabilise the loop, or state that there are none."""
    gains = upright_gains(scenario.boards)
    for i, (joint, board) in enumerate(zip(found.joints, scenario.boards, strict=True)):
        if joint.joint == found.culprit or (found.culprit is None and joint.bounded):
            ways = [*_changes(i, board, gains[i], joint)]
            return f"without switching it is stable with {', or '.join(ways)}"
    if found.kd_factor is not None:
        return "changing one joint is not enough"
    if found.derived is not None:
        return "changing K_d is not enough"
    hops = scenario.structure.heights[0]
    return (
        "no stabilising K_d was found, even with K_p = m g h; the delay of"
        f" {scenario.joints[0]} cannot go below {hops} ticks (one per hop)"
    )


def _changes(
    i: int, board: BoardSettings, known: ServoGains, joint: JointStability
) -> Iterator[str]:
    """Changes of one joint, each of which is enough."""
    if joint.kd_nm_s_rad is not None:
        heard = board.servo.heard == "gains"
        key, scale = ("kd_s", 1.0 / known.kp_nm_rad) if heard else ("kd_nm_s_rad", 1.0)
        bounds = Bounds(*(scale * bound for bound in joint.kd_nm_s_rad))
        yield f"board.{i}.servo.{key} {_bounds(bounds)} (currently {board.servo.kd_nm_s_rad:g})"
    elif joint.gain is not None:
        yield f"all gains of {joint.joint} scaled by a factor {_bounds(joint.gain)}"
    if joint.delay_s_max is not None:
        yield f"board.{i}.lumped_delay_ms of at most {1e3 * joint.delay_s_max:g}"


def _distance(joint: JointStability) -> float:
    """How far the gains are from the nearer edge, as the logarithm of a factor."""
    low, high = joint.gain or Bounds(1.0, 1.0)
    return min(log(high) if high < inf else inf, -log(low) if low else inf)


def _bounds(bounds: Bounds) -> str:
    """In a sentence."""
    low, high = bounds
    if not low:
        return f"below {_number(high)}"
    return f"above {_number(low)}" if high == inf else f"between {_number(low)} and {_number(high)}"


def _range(bounds: Bounds | None) -> str:
    """In a table."""
    if bounds is None:
        return NEVER
    return (
        f"{_number(bounds.low)} to {_number(bounds.high)}"
        if bounds.high < inf
        else f"above {_number(bounds.low)}"
    )


def _time(time_s: float | None) -> str:
    if time_s is None:
        return NEVER
    if time_s == inf:
        return "any"
    return f"{1e3 * time_s:.3g} ms" if time_s < 1.0 else f"{time_s:.3g} s"


def _number(value: float) -> str:
    return f"{value:.3g}" if value < THOUSAND else f"{value:,.0f}"


def module_lines(found: Stability) -> list[str]:
    """Return one verdict for each set of modules that the scenario attaches."""
    verdicts = {True: "stable", False: "unstable", None: "not analysed"}
    return [
        f"With {', '.join(f'{name} in {socket}' for socket, name in one.modules.items())}:"
        f" {verdicts[one.stable]} without switching,"
        f" {verdicts[one.stable_with_elections]} with elections."
        for one in found.with_modules
    ]

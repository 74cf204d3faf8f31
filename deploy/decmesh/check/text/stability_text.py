"""Text for the stability analysis: verdicts, advice, election warnings and the margins table."""

from collections.abc import Iterator
from math import inf, log

from rich import box
from rich.table import Table

from decmesh.check.text.advice_text import NOT_FOUND
from decmesh.check.text.redundancy_text import ALIKE_LINKS_MAX
from decmesh.prediction.loop.cuts import OSCILLATION_MIN_HZ, CutStability
from decmesh.prediction.loop.loop_text import LOG_2, NO_VALUE, cut_growth, doubling_text, time_text
from decmesh.prediction.stability import (
    Bounds,
    JointStability,
    ModuleStability,
    Stability,
    is_by_trial,
    is_unstable,
)
from protocol.counts import first_names
from protocol.process.shell import set_options
from protocol.robot.gains import upright_gains
from protocol.robot.hardware import ServoGains
from protocol.robot.occupancy import fixed_robot
from protocol.robot.scenario import BoardSettings, Controls, Scenario

CLOSE_MARGIN = 1.5
"""A loop is close to instability if this factor on a gain or a delay destabilises it."""
THOUSAND = 1000.0
TITLES = ("Joint", "K_d", "stable K_d", "stable gain factor", "delay", "max delay")
VERDICTS = {True: "stable", False: "unstable", None: "not analysed"}
HUMANOID_JOINTS_MAX = 6
"""The pitch joints in a line from a humanoid's foot to its head: three in the leg, three above."""


def verdict(scenario: Scenario, result: Stability) -> str:
    """Return a one-line verdict with the joint of smallest margin, or the cause and a remedy."""
    if result.stable is None:
        return f"loop not analysed: {result.hindrance}"
    if not result.stable:
        return f"loop not stable: {_growth(result)}; {_remedy(scenario, result)}"
    joint = min(result.joints, key=_distance)
    condition = " without switching" if scenario.election.enabled else ""
    return (
        f"loop stable{condition}; {joint.joint} has the smallest margin:"
        f" gain factor {_range(joint.gain)}, maximum delay {time_text(joint.delay_s_max)}"
    )


def elections_verdict(scenario: Scenario, result: Stability) -> str:
    """Return the verdict on the loop with its elections, and its basis."""
    if is_by_trial(result):
        outcome = "stable" if result.stable_with_elections else "not stable"
        return f"on its links: {outcome}: {result.elections_basis}"
    if not scenario.election.enabled:
        return "with elections: not applicable, because they are disabled"
    growth_per_s, basis = result.elections_growth_per_s, result.elections_basis
    if growth_per_s is None:
        return f"with elections: not analysed: {basis}"
    if result.stable_with_elections is None:
        outcome = "undecided: small deviations neither clearly decay nor clearly grow"
    elif result.stable_with_elections:
        outcome = f"stable: small deviations halve every {time_text(-LOG_2 / growth_per_s)}"
    elif growth_per_s:
        outcome = f"not stable: small deviations double every {time_text(LOG_2 / growth_per_s)}"
    else:
        outcome = "not stable: small deviations persist"
    return f"with elections: {outcome} ({basis})"


def verdict_lines(scenario: Scenario, result: Stability) -> list[str]:
    """Return the verdicts on the connected robot. With two legs, each names its direction."""
    lines = [verdict(scenario, result), elections_verdict(scenario, result)]
    if result.trial_failure:
        refuted = (f"linear model, {line}" for line in lines)
        return [*refuted, f"in a trial run, {result.trial_failure}"]
    if (sideways := result.sideways) is None:
        return lines
    outcome = {True: "stable: ", False: "not stable: ", None: ""}[sideways.stable]
    return [*(f"planar, {line}" for line in lines), f"sideways: {outcome}{sideways.basis}"]


def scope_note(scenario: Scenario, legs: str) -> str:
    """Return what the planar verdicts cover; `legs` names the legs that were analysed."""
    if _is_chain(scenario):
        return "scope: the verdicts cover motion in one plane"
    if not scenario.has_two_legs:
        return (
            "scope: the verdicts assume that both legs fail alike; for a fault in one leg, use"
            " --legs 2 with decmesh import or new"
        )
    return (
        f"scope: margins and cuts are those of the planar robot with the boards of {legs}, and the"
        " sideways test has no faults except link delays; decmesh stress tests faults of one side"
        " and of the holders"
    )


def _is_chain(scenario: Scenario) -> bool:
    """Return whether the body is a line of modules that does not represent a pair of legs."""
    if scenario.has_two_legs or not (robot := fixed_robot(scenario)).structure.is_line:
        return False
    segments = {(board.link.mass_kg, board.link.length_m) for board in robot.boards}
    return (
        len(robot.boards) > HUMANOID_JOINTS_MAX
        or len(segments) == 1
        or all(board.controls is Controls.BODY_SWAY for board in robot.boards)
    )


def program_notes(scenario: Scenario) -> list[str]:
    """Return a note that the analysis models the built-in board in place of external programs."""
    note = (
        f"the external program of {', '.join(scenario.rig.commands)} is not analysed: the verdicts"
        " assume the built-in control law; use decmesh test to run the program"
    )
    return [note] if scenario.rig.commands else []


def brake_notes(scenario: Scenario) -> list[str]:
    """Return a note if a fail-operational robot has joints that go limp without their board."""
    boards = scenario.boards[: len(scenario.built_in)]
    joints = ", ".join(board.joint for board in boards if board.unattended.how == "limp")
    note = (
        f"with a board unplugged: its joint goes limp ({joints}), which fail-operational mode"
        " cannot bridge; if the joints have brakes, use --set unattended.how=braked"
    )
    return [note] if joints and scenario.failsafe.operational else []


def needs_margins(scenario: Scenario, result: Stability) -> bool:
    """Return whether the loop is unstable, or one of its margins is below `CLOSE_MARGIN`."""
    gains, tick_s = upright_gains(scenario.boards), scenario.run.tick_s
    return is_unstable(result) or any(
        _distance(joint) < log(CLOSE_MARGIN)
        or (joint.delay_s_max or 0.0) < CLOSE_MARGIN * board.lumped_delay_ticks * tick_s
        or (joint.kd_nm_s_rad or Bounds(0.0, inf)).high < CLOSE_MARGIN * servo.kd_nm_s_rad
        for board, servo, joint in zip(scenario.boards, gains, result.joints, strict=True)
    )


def margins_table(scenario: Scenario, result: Stability) -> Table:
    """Tabulate the ranges of each joint's servo within which the loop is stable."""
    table = Table(box=box.SIMPLE_HEAD)
    for title in TITLES:
        table.add_column(title, justify="left" if title is TITLES[0] else "right", no_wrap=True)
    tick_s = scenario.run.tick_s
    gains = upright_gains(scenario.boards)
    for board, servo, joint in zip(scenario.boards, gains, result.joints, strict=True):
        table.add_row(
            joint.joint,
            f"{servo.kd_nm_s_rad:g}",
            _range(joint.kd_nm_s_rad),
            _range(joint.gain),
            time_text(board.lumped_delay_ticks * tick_s),
            time_text(joint.delay_s_max),
        )
    return table


def _growth(result: Stability) -> str:
    assert result.dominant is not None
    growth_per_s, frequency_hz = result.dominant
    doubled = doubling_text(growth_per_s)
    if frequency_hz < OSCILLATION_MIN_HZ:
        return f"the body leans over, {doubled}"
    return f"{result.culprit or 'the body'} oscillates at {frequency_hz:.3g} Hz, {doubled}"


def _remedy(scenario: Scenario, result: Stability) -> str:
    """Name the ranges of a single joint that stabilise the loop, or state that there are none."""
    gains = upright_gains(scenario.boards)
    for i, (joint, board) in enumerate(zip(result.joints, scenario.boards, strict=True)):
        if joint.joint == result.culprit or (result.culprit is None and joint.bounded):
            changes = [*_changes(board, gains[i], joint)]
            return f"without switching it is stable with {', or '.join(changes)}"
    if result.kd_factor is not None:
        return "changing one joint is not enough"
    if result.derived is not None:
        return "changing K_d is not enough"
    hops = scenario.structure.heights[0]
    return (
        "no stabilising K_d was found, even with K_p = m g h; the delay of"
        f" {scenario.joints[0]} cannot go below {hops} ticks (one per hop)"
    )


def _changes(board: BoardSettings, gains: ServoGains, joint: JointStability) -> Iterator[str]:
    """Yield changes to one joint, each of which stabilises the loop by itself."""
    if joint.kd_nm_s_rad is not None:
        automatic = board.servo.heard == "gains"
        key, scale = ("kd_s", 1.0 / gains.kp_nm_rad) if automatic else ("kd_nm_s_rad", 1.0)
        bounds = Bounds(*(scale * bound for bound in joint.kd_nm_s_rad))
        current = f"(currently {board.servo.kd_nm_s_rad:g})"
        yield f"board.{board.joint}.servo.{key} {_bounds(bounds)} {current}"
    elif joint.gain is not None:
        yield f"all gains of {joint.joint} scaled by a factor {_bounds(joint.gain)}"
    if joint.delay_s_max is not None:
        yield f"board.{board.joint}.lumped_delay_ms of at most {1e3 * joint.delay_s_max:g}"


def _distance(joint: JointStability) -> float:
    """Return the smaller gain margin, as the logarithm of a factor."""
    low, high = joint.gain or Bounds(1.0, 1.0)
    return min(log(high) if high < inf else inf, -log(low) if low else inf)


def _bounds(bounds: Bounds) -> str:
    """Format bounds for use in a sentence."""
    low, high = bounds
    if not low:
        return f"below {_number(high)}"
    return f"above {_number(low)}" if high == inf else f"between {_number(low)} and {_number(high)}"


def _range(bounds: Bounds | None) -> str:
    """Format bounds for a table cell."""
    if bounds is None:
        return NO_VALUE
    low, high = bounds
    return f"{_number(low)} to {_number(high)}" if high < inf else f"above {_number(low)}"


def _number(value: float) -> str:
    return f"{value:.3g}" if value < THOUSAND else f"{value:,.0f}"


def module_lines(result: Stability) -> list[str]:
    """Return one verdict for each set of modules that the scenario attaches."""
    return [
        f"With {_modules(entry)}:"
        f" {VERDICTS[entry.stable]} without switching,"
        f" {VERDICTS[entry.stable_with_elections]} with elections.{_module_fix(entry)}"
        for entry in result.with_modules
    ]


def _module_fix(entry: ModuleStability) -> str:
    if entry.damping is not None:
        joint, key, bounds = entry.damping
        owner = f"the module {entry.modules[joint]}" if joint in entry.modules else joint
        return f" Set servo.{key} of {owner} {_bounds(bounds)}."
    if False in (entry.stable, entry.stable_with_elections):
        return " Run decmesh tune for the body's gains, or change the module's own."
    return ""


def _modules(entry: ModuleStability) -> str:
    return ", ".join(f"{name} in {socket}" for socket, name in entry.modules.items())


def cut_lines(scenario: Scenario, result: Stability, *, verbose: bool = True) -> list[str]:
    """Return one line for all single cuts, then the unstable and unanalysed ones, and the fixes."""
    named = [(cut.link, cut) for cut in result.cuts]
    for entry in result.with_modules:
        named += [(f"{cut.link} with {_modules(entry)}", cut) for cut in entry.cuts]
    if not (result.stable and named) or (not verbose and all(cut.stable for _, cut in named)):
        return []
    unstable = [(name, cut) for name, cut in named if cut.stable is False]
    skipped: dict[str, list[str]] = {}
    fixes: dict[tuple[str, ...], list[str]] = {}
    for name, cut in named:
        if cut.hindrance is not None:
            skipped.setdefault(cut.hindrance, []).append(name)
        elif not cut.stable:
            fixes.setdefault(cut.fix, []).append(name)
    lines = [f"with one link cut ({scenario.failsafe.mode} mode): {_tally(named)}"]
    lines += [f"  {name}: {cut_growth(cut)}" for name, cut in unstable]
    for why, names in skipped.items():
        shown = 1 if len(names) > ALIKE_LINKS_MAX else len(names)
        lines.append(f"  {first_names(names, shown)}: not analysed: {why}")
    for fix, names in fixes.items():
        which = "" if len(fixes) == 1 else f"{', '.join(names)}: "
        found = f"expected fix (linear model only): {set_options(fix)}" if fix else NOT_FOUND
        lines.append(f"  {which}{found}")
    return lines


def _tally(named: list[tuple[str, CutStability]]) -> str:
    verdicts = [cut.stable for _, cut in named]
    if all(verdicts):
        return "stable for every link"
    return ", ".join(
        f"{verdicts.count(key)} {VERDICTS[key]}" for key in VERDICTS if key in verdicts
    )

"""What is said of a loop: one line with a verdict, and a table of margins."""

from collections.abc import Iterator, Sequence
from math import inf, log

from rich import box
from rich.table import Table

from deploy.analysis.gains import upright_gains
from deploy.analysis.stability import Bounds, JointStability, Stability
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
    return (
        f"loop stable; {joint.joint} has the smallest margin: gain factor {_range(joint.gain)},"
        f" maximum delay {_time(joint.delay_s_max)}"
    )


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
    """What would make it stable, with the keys to set."""
    gains = upright_gains(scenario.boards)
    for i, (joint, board) in enumerate(zip(found.joints, scenario.boards, strict=True)):
        if joint.joint == found.culprit or (found.culprit is None and joint.bounded):
            ways = [*_changes(i, board, gains[i], joint)]
            return f"stable with {', or '.join(ways)}"
    if found.kd_factor is not None:
        values = [found.kd_factor * own.kd_nm_s_rad for own in gains]
        return (
            f"changing one joint is not enough; stable with kd_nm_s_rad = {_list(scenario, values)}"
        )
    if found.derived is not None:
        kp, kd = (_list(scenario, values) for values in found.derived)
        known = any(board.servo.heard == "nothing" for board in scenario.boards)
        load = f", load_stiffness_nm_rad = {kp}" if known else ""
        return (
            f"changing K_d is not enough; stable with kp_nm_rad = {kp}{load} and kd_nm_s_rad = {kd}"
        )
    return f"no stabilising K_d was found, even with K_p = m g h; {_delay_advice(scenario)}"


def _delay_advice(scenario: Scenario) -> str:
    """Suggest shorter delays, unless all are already at their minimum of one tick per hop."""
    hops, tick_s = scenario.structure.heights, scenario.run.tick_s
    minima = [
        f"{board.joint} {_time(least * tick_s)}"
        for board, least in zip(scenario.boards, hops, strict=True)
        if board.lumped_delay_ticks > least
    ]
    if minima:
        return f"try a shorter lumped_delay_ms (minimum: {', '.join(minima)})"
    return (
        f"the delay of {scenario.joints[0]} cannot go below {hops[0]} ticks (one per hop);"
        " try fewer joints, or reduce run.tick_ms together with the delays"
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


def _list(scenario: Scenario, values: Sequence[float]) -> str:
    pairs = zip(scenario.joints, values, strict=True)
    return ", ".join(f"{_number(value)} ({joint})" for joint, value in pairs)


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

"""Text for the analysis of bridges and detours."""

from collections.abc import Collection, Iterator

from decmesh.check.overrides import merged
from decmesh.prediction.network.bus import is_overloaded
from decmesh.prediction.network.recommended_rounds import Recommendation
from decmesh.prediction.network.rounds import can_count, ignores_loss
from decmesh.prediction.redundancy import Redundancy, pasted_lines
from decmesh.scenario.finding import Finding
from decmesh.scenario.messages.remedies import extends_line
from protocol.counts import first_names
from protocol.process.shell import set_options
from protocol.robot.network import cables
from protocol.robot.occupancy import scheduled_modules
from protocol.robot.scenario import Scenario

NAMES_MAX = 32
SPARE_LOSS_NOTE = "  those rounds allow for no lost frame: check again with the spare links"
ALIKE_LINKS_MAX = 5
"""More links with the same unremarkable result are counted, not listed."""


def redundancy_warnings(
    scenario: Scenario, result: Redundancy | None, recommended: Recommendation | None = None
) -> Iterator[str]:
    """Yield warnings on dead spare links, and on delays or rounds that do not suit the detours."""
    if result is None:
        return
    for name in map(scenario.link_name, scenario.spare_links):
        if name in result.dead_links:
            yield (
                f"network.spare_links: {name} is permanently down, so it gives no redundancy;"
                " correct its loss, cut or trace"
            )
    lacks_rounds = not can_count(scenario, result.rounds_needed or 0)
    # The delays and rounds of an overloaded bus depend on the bus that replaces it.
    if not (result.fix or result.late_detours or lacks_rounds) or is_overloaded(scenario):
        return
    problems = []
    if late := result.late_detours:
        worst = max(late, key=lambda detour: detour.needed_ms - detour.lumped_delay_ms)
        problems.append(
            f"the detour is longer than the lumped delay allows for"
            f" {', '.join(detour.link for detour in late)}: {worst.joint} needs"
            f" {worst.needed_ms:g} ms but has {worst.lumped_delay_ms:g} ms"
            + ", and the robot is unstable with such delays"
            * result.unstable_delays
        )
    fix = result.fix
    if (rounds_needed := result.rounds_needed or 0) > scenario.election.rounds:
        if recommended and (recommended.rounds or 0) > rounds_needed:  # It allows for lost frames.
            fix = merged(fix, recommended.overrides)
        problems.append(
            f"after a cut or with a board unplugged, elections need {rounds_needed} rounds"
            f" but have {scenario.election.rounds}"
        )
    shorter = "several shorter spare links, or " * any(each.hops > 2 for each in late)  # noqa: PLR2004 - a triangle
    is_too_slow = result.unstable_delays or lacks_rounds
    fixes = filter(None, ["faster links" * is_too_slow, set_options(fix)])
    line = f"network.spare_links: {'; '.join(problems)}; use {shorter}{' and '.join(fixes)}"
    yield Finding(line, has_override=bool(fix))


def bridge_lines(
    scenario: Scenario, result: Redundancy | None, built_in: str | None = None
) -> Iterator[str]:
    """Yield the links whose loss splits the network, and the suggested spare links."""
    if result is None:
        return
    if result.dead_links:
        yield f"links that are permanently down: {', '.join(result.dead_links)}"
    is_tree = not (scenario.spare_links or scenario.has_two_legs)
    to_sockets = _links_to(scenario, scenario.sockets)
    to_modules = _links_to(scenario, {i for each in scheduled_modules(scenario) for i in each})
    bridges = [name for name in result.bridges if name not in to_sockets]
    module_bridges = [name for name in result.bridges if name in to_modules]
    if is_tree and len(bridges) > ALIKE_LINKS_MAX:
        yield f"links whose loss splits the network: all {len(bridges)}"
    elif bridges:
        yield f"links whose loss splits the network: {first_names(bridges, NAMES_MAX)}"
    elif scenario.spare_links:
        condition = " while its sockets are free" if module_bridges else ""
        yield f"no single cut splits the network{condition}"
    if result.suggested_links:
        if built_in:
            yield "  for redundancy, write this into a new scenario file, and keep any --set:"
            yield f"    {extends_line(built_in)}"
        else:
            yield "  for redundancy, set this table in the scenario file:"
        yield from pasted_lines(result.suggested_links, result.suggested_settings)
        if ignores_loss(scenario, result.suggested_settings):
            yield SPARE_LOSS_NOTE
        yield from _conditions(scenario)
    if module_bridges:
        yield f"links whose loss isolates a plugged-in module: {', '.join(module_bridges)}"


def _conditions(scenario: Scenario) -> Iterator[str]:
    """Yield the needs of a spare link that `check` cannot test."""
    if any(board.has_mailbox_firmware for board in scenario.boards):
        yield "  forwarding takes cycles and memory, so confirm both with a run on the chips"
    if programs := ", ".join(scenario.rig.commands):
        yield f"  the external boards ({programs}) must implement and declare spare links"


def _links_to(scenario: Scenario, boards: Collection[int]) -> set[str]:
    """Return the names of the links that end at one of the boards."""
    links = (link for link in cables(scenario.adjacency) if any(end in boards for end in link))
    return set(map(scenario.link_name, links))

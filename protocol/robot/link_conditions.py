"""The lasting state of a scenario's links, as opposed to their temporary faults."""

from protocol.robot.events import PERFECT, LinkChange, LinkCommand, LinkParameters, with_changes
from protocol.robot.link_traces import LinkTraces
from protocol.robot.network import Link
from protocol.robot.scenario import Scenario
from protocol.robot.structure import all_pairs


def late_ticks_max(link: LinkParameters) -> float:
    """Return the longest delay of a frame that is delivered."""
    return link.delay_ticks + link.jitter_ticks + (link.reorder > 0.0)


def standing_links(scenario: Scenario) -> dict[Link, LinkParameters]:
    """Return each directed link's initial parameters, with the longest delay of its trace."""
    links = _initial_links(scenario)
    steps = LinkTraces(scenario).steps
    for pairs, ticks in {(step.pairs, step.changes.get("delay_ticks", 0.0)) for step in steps}:
        for pair in links.keys() & pairs:
            links[pair] = links[pair]._replace(delay_ticks=max(ticks, links[pair].delay_ticks))
    return links


def dead_cables(scenario: Scenario) -> set[Link]:
    """Return the cables with a direction that is down for the whole run, or never recovers."""
    links = _initial_links(scenario)
    never_up = {pair for pair, link in links.items() if _is_down(link)}
    for event in scenario.events:
        if not isinstance(command := event.command, LinkCommand):
            continue
        changes = command.changes if isinstance(command, LinkChange) else PERFECT._asdict()
        for pair in links.keys() & (command.pairs or links):
            links[pair] = with_changes(links[pair], changes)
            if event.tick < scenario.run.ticks and not _is_down(links[pair]):
                never_up.discard(pair)
    dead = never_up | {pair for pair, link in links.items() if _is_down(link)}
    return {(min(pair), max(pair)) for pair in dead}


def _initial_links(scenario: Scenario) -> dict[Link, LinkParameters]:
    faults = scenario.initial_link_faults
    return {pair: faults.get(pair, PERFECT) for pair in all_pairs(scenario.network.adjacency)}


def _is_down(link: LinkParameters) -> bool:
    endless_burst_loss = link.burst_loss if link.burst_start and not link.burst_end else 0.0
    return bool(link.cut) or max(link.loss, link.corrupt, endless_burst_loss) == 1.0

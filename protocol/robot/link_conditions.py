"""The delay and loss that follow from a link's parameters, and the lasting state of all links."""

from collections.abc import Iterable

from protocol.robot.events import (
    PERFECT,
    Event,
    LinkChange,
    LinkCommand,
    LinkParameters,
    with_changes,
)
from protocol.robot.link_traces import LinkTraces
from protocol.robot.network import Link
from protocol.robot.scenario import Scenario
from protocol.robot.structure import all_pairs


def late_ticks_max(link: LinkParameters) -> float:
    """Return the longest delay of a frame that is delivered."""
    return link.delay_ticks + link.jitter_ticks + (link.reorder > 0.0)


def loss_rate(link: LinkParameters) -> float:
    """Return the long-run share of frames that are lost or corrupted, ignoring a cut."""
    in_bursts = burst_share(link) * link.burst_loss
    return 1.0 - (1.0 - link.loss) * (1.0 - link.corrupt) * (1.0 - in_bursts)


def burst_share(link: LinkParameters) -> float:
    """Return the long-run share of frames that are sent during a burst."""
    return link.burst_start / (link.burst_start + link.burst_end) if link.burst_start else 0.0


def is_down(link: LinkParameters) -> bool:
    """Return whether no frame arrives in the long run. An endless burst counts as begun."""
    return bool(link.cut) or loss_rate(link) == 1.0


def explicit_reorders(scenario: Scenario, commands: Iterable[Event]) -> list[float]:
    """Return the values that the initial links and `commands` give to `reorder` without a jitter.

    With `ready_ms`, a jitter also sets `reorder`, but always together with `jitter_ticks`.
    """
    changes = [each.changes for each in scenario.link_faults]
    changes += (each.changes for each in commands if isinstance(each, LinkChange))
    return [each["reorder"] for each in changes if "reorder" in each and "jitter_ticks" not in each]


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
    never_up = {pair for pair, link in links.items() if is_down(link)}
    for event in scenario.events:
        if not isinstance(command := event.command, LinkCommand):
            continue
        changes = command.changes if isinstance(command, LinkChange) else PERFECT._asdict()
        for pair in links.keys() & (command.pairs or links):
            links[pair] = with_changes(links[pair], changes)
            if event.tick < scenario.run.ticks and not is_down(links[pair]):
                never_up.discard(pair)
    dead = never_up | {pair for pair, link in links.items() if is_down(link)}
    return {(min(pair), max(pair)) for pair in dead}


def _initial_links(scenario: Scenario) -> dict[Link, LinkParameters]:
    faults = scenario.initial_link_faults
    return {pair: faults.get(pair, PERFECT) for pair in all_pairs(scenario.network.adjacency)}

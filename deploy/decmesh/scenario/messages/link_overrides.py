"""The events of a scenario that replace a link fault which the user has set from the start."""

import re
from collections.abc import Iterable, Iterator

from decmesh.scenario.option_setting import spelled_settings
from protocol.robot.events import PERFECT, LinkChange, LinkCommand, applies_to
from protocol.robot.link_stack import FaultEnd, TraceStep
from protocol.robot.scenario import Scenario

LISTED_MAX = 3
_LINK_KEY = re.compile(r"\s*(link\.(?:[^=]+\.)?(\w+))\s*=")


def override_times(scenario: Scenario, parameter: str, *, only_milder: bool) -> str:
    """List the times of the events that replace a link parameter; empty if there is none.

    `only_milder` counts only those that make a link better than it is at the start.
    """
    schedule = scenario.rig.link_schedule
    events = schedule.events if schedule else [(e.tick, e.command) for e in scenario.events]
    # Any board can lead, and the command of a leader's cables applies to all links.
    of_leaders = [(e.tick, e.action.plain) for e in scenario.leader_events if not e.action.is_end]
    ticks = {
        tick
        for tick, action in (*events, *of_leaders)
        if isinstance(action, LinkCommand) and not isinstance(action, FaultEnd | TraceStep)
        if not isinstance(action, LinkChange) or parameter in action.changes
        if not only_milder or _is_milder(scenario, action, parameter)
    }
    times = [f"{tick * scenario.run.tick_s:g} s" for tick in sorted(ticks)]
    return ", ".join(times[:LISTED_MAX]) + ", ..." * (len(times) > LISTED_MAX)


def link_override_notes(scenario: Scenario, settings: Iterable[str]) -> Iterator[str]:
    """Yield a note for each `KEY=VALUE` that sets a link fault which an event makes milder."""
    for match in filter(None, map(_LINK_KEY.match, settings)):
        key, parameter = match[1], re.sub(r"_ms$", "_ticks", match[2])
        if parameter in PERFECT._fields and (
            times := override_times(scenario, parameter, only_milder=True)
        ):
            yield (
                f"{key} applies from the start, but the scenario's events at {times} override it"
                " with a milder value on their links"
            )


def _is_milder(scenario: Scenario, action: LinkCommand, parameter: str) -> bool:
    """Return whether an action brings a parameter of a link closer to that of a perfect link."""
    perfect = getattr(PERFECT, parameter)
    after = action.changes[parameter] if isinstance(action, LinkChange) else perfect
    return any(
        abs(after - perfect) < abs(getattr(initial, parameter) - perfect)
        for pair, initial in scenario.initial_link_faults.items()
        if applies_to(action, *pair)
    )


def link_selector_notes(settings: Iterable[str]) -> Iterator[str]:
    """Yield a note on a setting that seems to narrow the others, but adds a table of its own."""
    keys = {setting.partition("=")[0].strip() for setting in settings}
    for key in sorted(keys & {"link.link", "link.one_way"}):
        example = spelled_settings(['link=[{link="A-B", one_way=true, loss=0.1}]'])
        yield (
            f"{key} has no effect, because each setting of link adds its own table; set one table,"
            f" as in {example}"
        )

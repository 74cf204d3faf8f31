"""The rules for a two-legged file that states none, and that release 0.4.0 may have run.

Such a file gets the current rules, unless they would break it:

1. A file that `decmesh save` of 0.4.0 wrote must repeat its run.
2. The roll lengthens the link frames, which may then exceed the bus or the election's rounds.

A file that uses the roll, or a feature of a later release, is exempt from both. This module is not
in `decmesh.upgrade`, because loading a scenario cannot import from that layer.
"""

from math import radians
from typing import Any

from msgspec.structs import replace

from decmesh.scenario.bus_forecast import BusForecast, bus_forecast, with_bus_delay
from protocol.robot.biped import KNEES, LEGS
from protocol.robot.events import ReferenceChange
from protocol.robot.leg_rules import FIRST_LEG_RULES, LegRulesOrigin
from protocol.robot.link_conditions import late_ticks_max
from protocol.robot.scenario import Scenario

SAVED_HEADER = "# Saved from a run of "
SIDEWAYS_KEYS = frozenset({"sideways_gain", "sideways_kd_s"})
STRAIGHT_RAD = radians(5.0)
"""A knee that bends less has almost no lever for sideways balance."""


class SavedRules(int):
    """A value of `body.rules` that a file's header implies.

    As a part of the tables it survives `extends` and copies, and any stated value replaces it.
    """


def mark_saved_rules(tree: dict[str, Any], text: str) -> None:
    """Add the first rules to the tables of a file that 0.4.0 saved, in place."""
    match tree:
        # Every later `save` writes the sideways gains.
        case {"body": {"legs": 2} as body} if text.startswith(SAVED_HEADER):
            if not SIDEWAYS_KEYS & body.keys():
                body.setdefault("rules", SavedRules(FIRST_LEG_RULES))


def without_saved_rules(tree: dict[str, Any]) -> dict[str, Any]:
    """Return the tables with only the rules that the user has stated."""
    match tree:
        case {"body": {"rules": SavedRules(), **stated}}:
            return tree | {"body": stated}
    return tree


def without_outdated_rules(tree: dict[str, Any]) -> dict[str, Any]:
    """Return the tables to write. Sideways gains that were added later cancel implied rules."""
    has_gains = isinstance(body := tree.get("body"), dict) and SIDEWAYS_KEYS & body.keys()
    return without_saved_rules(tree) if has_gains else tree


def with_suitable_rules(scenario: Scenario, body: dict[str, Any]) -> Scenario:
    """Choose the rules of a scenario with two legs, whose file has the table `body`."""
    is_saved = isinstance(body.get("rules"), SavedRules)
    if "rules" in body and not is_saved:
        return _with_origin(scenario, "stated") if scenario.measures_roll else scenario
    if SIDEWAYS_KEYS & body.keys() or not scenario.may_drop_roll:
        return scenario
    earlier = replace(scenario, leg_rules=FIRST_LEG_RULES)
    if is_saved:
        return _with_origin(earlier, "saved")
    is_later = scenario.spare_links or scenario.neighbour_timeout_ticks
    if not is_later and _has_straight_knees(scenario) and _fits_only(earlier, scenario):
        return _with_origin(earlier, "bus")
    return scenario


def _with_origin(scenario: Scenario, origin: LegRulesOrigin) -> Scenario:
    return replace(scenario, rig=replace(scenario.rig, leg_rules_origin=origin))


def _has_straight_knees(scenario: Scenario) -> bool:
    commands = (event.command for event in scenario.events)
    changes = [each for each in commands if isinstance(each, ReferenceChange)]
    references_rad = [scenario.boards[knee].reference_rad for knee in KNEES]
    references_rad += (change.reference_rad for change in changes if change.board in KNEES)
    return max(map(abs, references_rad)) <= STRAIGHT_RAD


def _fits_only(earlier: Scenario, current: Scenario) -> bool:
    """Return whether the current rules overload the bus or the rounds, and the earlier do not."""
    if (longer := bus_forecast(current)) is None:
        return False
    if not longer.overloaded and _has_enough_rounds(current, longer):
        return False
    shorter = bus_forecast(earlier)
    assert shorter is not None
    return not shorter.overloaded and (longer.overloaded or _has_enough_rounds(earlier, shorter))


def _has_enough_rounds(scenario: Scenario, forecast: BusForecast) -> bool:
    """Return whether a vote crosses each leg in time, in both directions."""
    hops = {}
    for link in forecast.links:
        faults = scenario.initial_link_parameters(link.sender, link.receiver)
        hops[link.sender, link.receiver] = 1 + int(late_ticks_max(with_bus_delay(faults, link)))
    crossing = max(
        hops[first, knee] + hops[knee, last]
        for ankle, knee, hip in LEGS
        for first, last in ((ankle, hip), (hip, ankle))
    )
    election = scenario.election
    needed = election.active_protocol.rounds_needed(crossing)
    return not election.enabled or needed <= election.rounds

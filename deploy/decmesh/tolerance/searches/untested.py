"""The fault types that a scenario can have, but that no run of a stress test had."""

from collections.abc import Iterable, Iterator, Sequence
from typing import assert_never

from decmesh.tolerance.plans.faults import Plan, Target, has_links, targets_of, used_boards
from decmesh.tolerance.plans.kinds import BOARD, FAULT_KINDS, IMPAIRMENT_KINDS, LINK, MOTOR, Part
from decmesh.tolerance.searches.results import Untested
from protocol.robot.scenario import Scenario
from protocol.robot.sensors import FAULTS, OK

LINKS, BOARDS = "links", "boards"
FIRST_LINK_FAULTS = ("cut", "one-way", "cut-all", "flap", "loss", "burst")
"""The list starts with these, so that both kinds of loss are adjacent."""
SENSOR_FAULTS = tuple(fault for fault in FAULTS if fault != OK)
FaultType = tuple[str, object]
"""A target of the list, and one of its fault types."""


def untested_faults(
    scenario: Scenario,
    searched: Iterable[FaultType],
    plans: Iterable[Plan],
    rested: Iterable[Plan] = (),
) -> list[Untested]:
    """List the fault types of each target that none of the plans contains.

    `rested` are the further plans that passed only in exact rest.
    """
    tested, included, at_rest = set(plan_types(plans)), set(searched), set(plan_types(rested))
    entries = []
    for target, possible in _targets(scenario):
        missing = [fault for fault in possible if (target, fault) not in tested]
        resting = [fault for fault in missing if (target, fault) in at_rest]
        missing = [fault for fault in missing if fault not in resting]
        unreached = [fault for fault in missing if (target, fault) in included]
        entries += [
            Untested(target, resting, "at-rest"),
            Untested(target, unreached, "not-reached"),
            Untested(target, [each for each in missing if each not in unreached], "not-searched"),
        ]
    return [entry for entry in entries if entry.faults]


def unnamed_parts(scenario: Scenario, claimed: Sequence[Target]) -> list[Untested]:
    """List the links and boards that claims about other links or boards leave out.

    `untested_faults` has one entry for all links and one for all boards, so it cannot show them.
    """
    missing: dict[str, list[str]] = {}
    for kind in dict.fromkeys(each.kind for each in claimed if each.traits.part in (LINK, BOARD)):
        for target in targets_of(kind, scenario):
            if target not in claimed:
                missing.setdefault(target.name, []).append(target.traits.listed_as or kind)
    return [Untested(name, faults, "not-searched") for name, faults in missing.items()]


def plan_types(plans: Iterable[Plan]) -> Iterator[FaultType]:
    """Yield the type of each fault of the plans."""
    for plan in plans:
        for impairment in plan.impairments:
            yield LINKS, impairment.traits.listed_as
        for fault in plan.faults:
            yield _fault_type(fault.target, fault.value)


def target_types(targets: Iterable[Target]) -> Iterator[FaultType]:
    """Yield the fault types that a search of these targets includes."""
    for target in targets:
        for value in target.sensor_faults or (None,):
            yield _fault_type(target, value)


def _fault_type(target: Target, value: object) -> FaultType:
    listed = target.traits.listed_as or value
    match part := target.traits.part.name:
        case "link":
            return LINKS, listed
        case "board":
            return BOARDS, listed
        case "motor":
            return f"{target.name}.motor", listed
        case "sensor" | "segment":
            return target.name, listed
        case _:
            assert_never(part)


def _faults_of(part: Part) -> tuple[str, ...]:
    kinds = (traits for traits in FAULT_KINDS.values() if traits.part is part)
    return tuple(traits.listed_as for traits in kinds if traits.listed_as)


def _targets(scenario: Scenario) -> Iterator[tuple[str, tuple[str, ...]]]:
    """Yield each target with its possible fault types."""
    if has_links(scenario):
        impairments = (traits.listed_as for traits in IMPAIRMENT_KINDS.values())
        yield LINKS, tuple(dict.fromkeys([*FIRST_LINK_FAULTS, *_faults_of(LINK), *impairments]))
    yield BOARDS, _faults_of(BOARD)
    for board in used_boards(scenario):
        joint = scenario.joints[board]
        yield f"{joint}.motor", _faults_of(MOTOR)
        for sensor in scenario.sensor_names(board):
            yield f"{joint}.{sensor}", SENSOR_FAULTS

"""The fault types that a scenario can have, but that no run of a stress test had."""

from collections.abc import Iterable, Iterator

from decmesh.tolerance.plans.faults import Plan, Target, link_targets, used_boards
from decmesh.tolerance.searches.results import Untested
from protocol.robot.scenario import Scenario
from protocol.robot.sensors import FAULTS, OK

LINKS, BOARDS = "links", "boards"
LINK_FAULTS = (
    *("cut", "one-way", "cut-all", "flap", "loss", "burst"),
    *("delay", "jitter", "duplicate", "reorder", "corrupt"),
)
MOTOR_FAULTS = ("off", "stuck", "weak", "jammed")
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


def plan_types(plans: Iterable[Plan]) -> Iterator[FaultType]:
    """Yield the type of each fault of the plans."""
    for plan in plans:
        for kind, _ in plan.impairments:
            yield LINKS, "burst" if kind == "bursts" else kind
        for fault in plan.faults:
            yield _fault_type(fault.target, fault.value)


def target_types(targets: Iterable[Target]) -> Iterator[FaultType]:
    """Yield the fault types that a search of these targets includes."""
    for target in targets:
        for value in target.sensor_faults or (None,):
            yield _fault_type(target, value)


def _fault_type(target: Target, value: object) -> FaultType:
    kind, name = target.kind, target.name
    if kind in ("sensor", "offset", "drift"):
        return name, value if kind == "sensor" else kind
    if kind.startswith("motor-"):
        return f"{name}.motor", kind.removeprefix("motor-")
    return BOARDS if kind == "unplug" else LINKS, kind


def _targets(scenario: Scenario) -> Iterator[tuple[str, tuple[str, ...]]]:
    """Yield each target with its possible fault types."""
    if link_targets(scenario, "cut"):
        yield LINKS, LINK_FAULTS
    yield BOARDS, ("unplug",)
    for board in used_boards(scenario):
        joint = scenario.joints[board]
        yield f"{joint}.motor", MOTOR_FAULTS
        for sensor in scenario.sensor_names(board):
            yield f"{joint}.{sensor}", SENSOR_FAULTS

"""The fault types that a scenario can have, but that no run of a stress test had."""

from collections.abc import Iterable, Iterator

from decmesh.tolerance.faults import Plan, searched_faults, used_boards
from decmesh.tolerance.options import StressOptions
from decmesh.tolerance.results import Untested
from protocol.robot.scenario import Scenario
from protocol.robot.sensors import FAULTS, OK

LINKS, BOARDS = "links", "boards"
LINK_FAULTS = (
    *("cut", "one-way", "loss", "burst"),
    *("delay", "jitter", "duplicate", "reorder", "corrupt"),
)
SENSOR_FAULTS = tuple(fault for fault in FAULTS if fault != OK)


def untested_faults(
    scenario: Scenario, options: StressOptions, plans: Iterable[Plan]
) -> list[Untested]:
    """List the fault types of each target that none of the plans contains."""
    tested = {pair for plan in plans for pair in _applied(plan)}
    entries = []
    for target, possible, searched in _targets(scenario, options):
        missing = [fault for fault in possible if (target, fault) not in tested]
        entries += [
            Untested(target, [fault for fault in missing if fault in searched], "not-reached"),
            Untested(target, [fault for fault in missing if fault not in searched], "not-searched"),
        ]
    return [entry for entry in entries if entry.faults]


def _applied(plan: Plan) -> Iterator[tuple[str, object]]:
    """Yield the target and the type of each fault of a plan."""
    if plan.loss is not None:
        yield LINKS, "loss"
    for fault in plan.faults:
        if (kind := fault.target.kind) == "sensor":
            yield fault.target.name, fault.value
        else:
            yield BOARDS if kind == "unplug" else LINKS, kind


def _targets(
    scenario: Scenario, options: StressOptions
) -> Iterator[tuple[str, tuple[str, ...], tuple[str, ...]]]:
    """Yield each target with its possible fault types, and those that the search includes."""
    boards = used_boards(scenario)
    has_outages = options.fault_count > 0 if options.combines else options.only != "loss"
    if len(boards) > 1:
        searched: tuple[str, ...] = ("cut", "one-way") if has_outages else ()
        if options.combines:
            searched += ("loss", "delay") if has_outages else ()
        elif options.only != "table":
            searched += ("loss",)
        yield LINKS, LINK_FAULTS, searched
    yield BOARDS, ("unplug",), ("unplug",) if has_outages else ()
    for board in boards:
        settings = scenario.boards[board]
        for sensor in settings.sensor_names:
            faults = searched_faults(settings, sensor) if has_outages else ()
            yield f"{scenario.joints[board]}.{sensor}", SENSOR_FAULTS, faults

"""The boots of a run's boards and modules, from each plug to its result.

Rule 1: a boot begins with its plug, also if the previous process is still ending in realtime. A
        plug of a joint that has a board begins none.
Rule 2: it ends when the board is admitted, its module is rejected, or it is unplugged again.
Rule 3: a further plug begins a further boot, because the first process may have failed to start.
        The plant does not restart the boot time for it, so `starting_ticks` joins the two.
Rule 4: a board that arrives without a plug has booted unseen, so its boot has no length. The
        robot's initial boards have no boot.
"""

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from decmesh.metrics.injected.intervals import NEVER, Interval
from decmesh.metrics.injected.unplugs import Timeline, abandoned_unplugs
from protocol.robot.events import Admission, AnyDeparture, Event, Plug, Unplug, is_initial_admission
from protocol.robot.modules import Attach, ModuleRejection
from protocol.robot.scenario import Scenario

STARTING = "starting"
"""The label of a boot in all views."""


class Boot(NamedTuple):
    """The ticks from a plug to its result."""

    first_tick: int
    end_tick: int
    command: Plug | Attach | None
    """None for a board that arrived without a plug."""
    result: Admission | ModuleRejection | Unplug | Plug | None = None
    """The event that ended it; None while it lasts."""
    departure_tick: int = NEVER
    """The tick in which the admitted board left again."""


def find_boots(scenario: Scenario, timeline: Timeline) -> list[list[Boot]]:
    """Return the boots of each board, in the order of time."""
    boots: list[list[Boot]] = [[] for _ in scenario.boards]
    starting: dict[int, Boot] = {}
    admitted: dict[int, int] = {}  # The place of each present board's boot in its list.
    for tick, event in _effective_events(scenario, timeline):
        if isinstance(event, Admission | ModuleRejection):
            boot = starting.pop(event.board, Boot(tick, tick, None))
            if isinstance(event, Admission):
                admitted[event.board] = len(boots[event.board])
            boots[event.board].append(boot._replace(end_tick=tick, result=event))
        elif isinstance(event, Plug | Unplug) and event.board in starting:
            boot = starting.pop(event.board)
            boots[event.board].append(boot._replace(end_tick=tick, result=event))
        elif isinstance(event, AnyDeparture) and event.board in admitted:
            own, place = boots[event.board], admitted.pop(event.board)
            own[place] = own[place]._replace(departure_tick=tick)
        if isinstance(event, Plug | Attach):
            starting[event.board] = Boot(tick, NEVER, event)
    for board, boot in starting.items():
        boots[board].append(boot)
    return boots


def starting_ticks(boots: Iterable[Boot]) -> list[Interval]:
    """Return the ticks in which a board was in one of its boots."""
    ticks: list[Interval] = []
    for first, end, *_ in boots:
        if first < end:
            continues = bool(ticks) and ticks[-1].end_tick == first
            ticks.append(Interval(ticks.pop().first_tick if continues else first, end))
    return ticks


def _effective_events(scenario: Scenario, timeline: Timeline) -> Iterator[tuple[int, Event]]:
    """Yield the events, except abandoned unplugs, plugs of occupied joints and initial boards."""
    occupied, abandoned = set(scenario.built_in), abandoned_unplugs(scenario, timeline)
    for position, (tick, event) in enumerate(timeline):
        if position in abandoned:
            continue
        if isinstance(event, Admission):
            occupied.add(event.board)
            if is_initial_admission(tick, event) and event.board not in scenario.sockets:
                continue
        elif isinstance(event, Unplug | AnyDeparture):
            occupied.discard(event.board)
        if not (isinstance(event, Plug) and event.board in occupied):
            yield tick, event

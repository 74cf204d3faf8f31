"""The size of a message and the duration of a round, for elections without a body.

A message has the size of a robot's link frame; a silent board sends nothing. On ideal links a round
lasts one tick. On a bus, all boards queue their messages at the start of a round, and the round
lasts until the last one has arrived, rounded up to whole ticks. The bus is thus never overloaded,
as on a robot that sends only as often as its bus allows.
"""

from collections.abc import Iterable
from functools import cache, lru_cache

from decmesh.studies.consensus.graphs import Topology, arc_table
from decmesh.studies.consensus.variants import Variant
from plant_server.bus.frame_times import NS_PER_S, frame_time_ns
from plant_server.bus.scheduler import BusFrame, schedule, time_slots
from protocol.robot.bus import BusSettings
from protocol.wire.compact import link_frame_bytes


@cache
def message_bytes(*, compact: bool, downward: bool, payload: int = 0) -> int:
    """Return the size of a message; `downward` means towards a lower board index."""
    return link_frame_bytes(compact=compact, downward=downward, payload=payload)


@lru_cache(maxsize=256)
def arc_bytes(topology: Topology, *, compact: bool, payload: int = 0) -> list[int]:
    """Return the size of a message on each arc."""
    table = arc_table(topology)
    downward = (table.receivers < table.senders).tolist()
    return [message_bytes(compact=compact, downward=down, payload=payload) for down in downward]


def round_ticks(variant: Variant, topology: Topology, sizes: Iterable[int], payload: int) -> int:
    """Return the duration of a round with messages of these sizes.

    Time slots last their whole cycle, used or not, and have room for `payload` numbers.
    """
    if variant.bus is None:
        return 1
    bus = variant.bus.settings
    if bus.shared and bus.arbitration == "slots":
        sizes = arc_bytes(topology, compact=variant.compact, payload=payload)
    ticks = _bus_ticks(bus, tuple(sorted(sizes)), variant.tick_ns) + variant.delay_ticks
    return -(-ticks // bus.every_ticks) * bus.every_ticks


@lru_cache(maxsize=4096)
def _bus_ticks(bus: BusSettings, sizes: tuple[int, ...], tick_ns: int) -> int:
    """Return the ticks until the last frame arrives, which ignores links and priorities."""
    if not sizes:
        return 1
    links = {(place, 0): size for place, size in enumerate(sizes if bus.shared else sizes[-1:])}
    ready_ns = round(bus.ready_s * NS_PER_S)
    if bus.shared and bus.arbitration == "slots":
        slots, _ = time_slots(bus, links, tick_ns)
        end_ns = max(max(slot.period_ns, slot.first_ns + slot.length_ns) for slot in slots.values())
    else:
        frames = [BusFrame(*link, size, ready_ns) for link, size in links.items()]
        step_ns = sum(frame_time_ns(bus, size) for size in links.values())
        end_ns = max(
            frame.arrived_ns or 0 for frame in schedule(bus, links, frames, tick_ns=step_ns)
        )
    return -(-end_ns // tick_ns)

"""The lines that the frames of the template `network` need.

An election may exceed a line's capacity for as long as the queues hold the excess. The mean load
therefore decides only whether they empty again, and the arbiter decides whether they overflow.
"""

from collections.abc import Iterator
from typing import Any

from msgspec.structs import replace

from decmesh.cli.firmware_dbc import VOTE, frame_bytes, frame_identifier, template_frames
from decmesh.cli.terminal import log
from decmesh.prediction.network.bus import SCOPES
from plant_server.bus.frame_times import NS_PER_S, frame_time_ns
from plant_server.bus.lines import bus_lines
from plant_server.bus.scheduler import BROADCAST, BusFrame, BusProgress, UserArbiter
from plant_server.bus.user_bus import line_settings
from protocol.robot.bus import AGE_TICKS_MAX, BusSettings
from protocol.robot.scenario import Scenario
from protocol.robot.structure import all_pairs
from protocol.wire.user_frames import UserFrame

LEG_BOARDS = 3
"""As in frames.h. On classical CAN, a longer chain forwards no frames."""


def fitted_bus(table: dict[str, Any], scenario: Scenario, *, keep_lines: bool) -> dict[str, Any]:
    """Return a robot's `[bus]` table with enough lines, and report an overload.

    With `keep_lines`, the table stays unchanged, and the note names the `per` that fits.
    """
    bus = scenario.bus
    assert bus is not None
    if not drops_frames(scenario, bus):
        return table
    problem = f"The template's frames overload one line per {bus.scope} ({bus.title})"
    finer = SCOPES[SCOPES.index(bus.scope) + 1 :]
    per = next((per for per in finer if not drops_frames(scenario, replace(bus, per=per))), None)
    if per is None:
        log(f"{problem}, and no bus.per cures that; choose a faster bus or a longer run.tick_ms")
    elif keep_lines:
        log(f"{problem}; run it with --set bus.per={per}")
    else:
        log(f'{problem}, so its scenario has bus.per = "{per}"')
        return table | {"per": per}
    return table


def drops_frames(scenario: Scenario, bus: BusSettings) -> bool:
    """Return whether a line of this bus is too slow for the template's boards."""
    scenario = replace(scenario, bus=bus)
    sent = list(_sent_frames(scenario, bus))
    for line in bus_lines(scenario, all_pairs(scenario.adjacency)):
        frames = [(kind, frame) for kind, frame in sent if frame.sender in line.senders]
        votes = [frame for kind, frame in frames if kind == VOTE and scenario.election.enabled]
        others = [frame for kind, frame in frames if kind != VOTE]
        if _overloads(scenario, line_settings(bus), votes, others):
            return True
    return False


def _sent_frames(scenario: Scenario, bus: BusSettings) -> Iterator[tuple[int, BusFrame]]:
    """Yield each frame of one tick of an election, with its kind. See `forwards` in frames.c."""
    by_default = bus.kind != "can" or scenario.has_two_legs or len(scenario.boards) <= LEG_BOARDS
    passes_addressee = bus.broadcast or bool(scenario.spare_links)
    for kind, origin, sender in template_frames(scenario):
        forwards = dict(scenario.boards[sender].params).get("forward", by_default)
        if sender == origin or (forwards and (sender > origin or passes_addressee)):
            user = UserFrame(frame_identifier(kind, origin, sender), b"", 0)
            yield kind, BusFrame(sender, BROADCAST, frame_bytes(kind), 0, user)


def _overloads(
    scenario: Scenario, bus: BusSettings, votes: list[BusFrame], others: list[BusFrame]
) -> bool:
    """Return whether one line drops frames. Votes are sent in each round, the others always."""
    election, tick_ns = scenario.election, round(scenario.run.tick_s * NS_PER_S)
    spare_ns = (1.0 - bus.background_load) * tick_ns - _busy_ns(bus, others)
    if _busy_ns(bus, votes) <= spare_ns:
        return False
    if _busy_ns(bus, votes) * election.rounds > spare_ns * election.period_ticks:
        return True
    arbiter = UserArbiter(bus, 0, {frame.sender for frame in votes + others}, 0)
    progress = BusProgress([], [])
    for tick in range(election.rounds + AGE_TICKS_MAX):
        frames = votes + others if tick % election.period_ticks < election.rounds else others
        arbiter.upcoming += (frame._replace(ready_ns=tick * tick_ns) for frame in frames)
        arbiter.run_until((tick + 1) * tick_ns, progress)
    return any(delivery.arrived_ns is None for delivery in progress.deliveries)


def _busy_ns(bus: BusSettings, frames: list[BusFrame]) -> int:
    return sum(frame_time_ns(bus, frame.size_bytes) for frame in frames)

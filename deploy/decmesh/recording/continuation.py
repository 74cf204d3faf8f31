"""The scenario that repeats a completed run and continues it, and its simulation."""

from collections.abc import Iterator
from itertools import islice
from operator import attrgetter
from typing import Any

from msgspec.structs import replace

from decmesh.launch.native.choice import loop_obstacle
from decmesh.launch.twin import Twin
from decmesh.launch.twin_reports import TwinReports
from decmesh.recording.chunk import chunked
from decmesh.recording.leader_events import named_events
from decmesh.recording.schedule import schedule_of
from decmesh.recording.trajectory import Simulation, Trajectory, TrajectoryBuilder
from decmesh.scenario.lengthening import lengthened
from module_agent.assembly import CustomParts, build_board
from plant_server.session.remaining_commands import remaining_commands
from plant_server.spool.spool import Spool
from protocol.robot.scenario import Scenario, ScenarioEvent
from protocol.wire.frames import decode_report

PART_TICKS = 500


def queued_at_end(run: Trajectory, facts: dict[str, Any]) -> list[ScenarioEvent]:
    """Return the commands that were still queued when a run completed."""
    if (recorded := remaining_commands(facts)) is not None:
        return recorded
    scenario, queued, tick = named_events(run.scenario, run.events).scenario, [], -1
    for event in scenario.events:
        tick = max(tick + 1, event.tick)
        if tick >= scenario.run.ticks:
            queued.append(ScenarioEvent(tick, event.command))
    own_plugs = run.scenario.rig.late_plugs
    return [*queued, *(plug for plug in scenario.rig.late_plugs if plug not in own_plugs)]


def continuation(run: Trajectory, facts: dict[str, Any], ticks: int) -> Scenario:
    """Return a scenario of `ticks` with all commands of a run, whatever their origin."""
    scenario = run.scenario
    executed = schedule_of(run.events, scenario, run.end_tick).commands
    events = [*(ScenarioEvent(*entry) for entry in executed), *queued_at_end(run, facts)]
    events.sort(key=attrgetter("tick"))
    rig = replace(scenario.rig, link_schedule=None)
    return lengthened(replace(scenario, events=tuple(events), leader_events=(), rig=rig), ticks)


def streamed(scenario: Scenario, custom: CustomParts) -> Trajectory:
    """Run a scenario in this process, with memory that does not grow with its duration."""
    if not loop_obstacle(scenario):
        simulation = Simulation(scenario, custom)
        simulation.run_until(scenario.run.ticks)
        return simulation.trajectory(simulation.plant.outcome(0.0))
    builder = TrajectoryBuilder(scenario)
    for chunk in chunked(_parts(scenario, custom)):
        builder.add(chunk)
    return builder.finish()


def _parts(scenario: Scenario, custom: CustomParts) -> Iterator[Spool]:
    twin = Twin(scenario, build_board, custom=custom)
    plant, collector = twin.lockstep.plant, TwinReports(scenario, twin.boards)
    while not plant.over:
        records, loads = [], list[tuple[int, bytes]]()
        for record in islice(twin.run(), PART_TICKS):
            records.append(record)
            if scenario.emulated:
                loads += collector.loads(final=plant.over)
        reports = [(board, decode_report(payload)) for board, payload in loads]
        outcome = plant.outcome(0.0) if plant.over else None
        yield Spool(scenario, {}, records, [None] * len(records), reports, outcome, plant.over)

"""In-process runs on the native tick loop, for tests whose subject is not the Python plant."""

from decmesh.launch.native.loop import NativeLoop
from decmesh.launch.twin import Twin, gc_disabled
from module_agent.assembly import build_board
from plant_server.native.block import Detail
from plant_server.session.record import Outcome, TickRecord
from protocol.robot.scenario import Scenario


def run_natively(scenario: Scenario) -> tuple[list[TickRecord], Outcome]:
    """Return the result of `run_twin`, without its wall time, but run in C where possible."""
    twin, records = Twin(scenario, build_board), []
    loop, plant = NativeLoop(twin), twin.lockstep.plant
    with gc_disabled():
        while not plant.over:
            block = loop.advance(scenario.run.ticks, Detail.RECORDS)
            records += block.records if block else [twin.tick()]
    return records, plant.outcome(0.0)

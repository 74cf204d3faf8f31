"""In-process runs on the Python tick loop, the reference for every other way to run."""

import time

from decmesh.launch.twin import Twin
from decmesh.launch.twin_reports import TwinReports
from module_agent.assembly import SANDBOXED, CustomParts, build_board
from plant_server.session.record import Outcome, TickRecord
from protocol.robot.scenario import Scenario
from protocol.wire.frames import Report, decode_report


def run_twin(
    scenario: Scenario,
    reports: list[tuple[int, Report]] | None = None,
    *,
    custom: CustomParts = SANDBOXED,
) -> tuple[list[TickRecord], Outcome]:
    """Simulate a whole run and return its tick records and outcome.

    Board reports are appended to `reports`.
    """
    twin = Twin(scenario, build_board, custom=custom)
    records, collector = [], TwinReports(scenario, twin.boards)
    payloads: list[tuple[int, bytes]] = []
    started = time.perf_counter()
    for record in twin.run():
        if record.tick == 0:
            started = time.perf_counter()
        records.append(record)
        if scenario.emulated:
            payloads += collector.loads(final=twin.lockstep.plant.over)
    if reports is not None:
        reports += ((board, decode_report(payload)) for board, payload in payloads)
    return records, twin.lockstep.plant.outcome(time.perf_counter() - started)

"""Upgrade of spools with wire-1 frames, record by record."""

from decmesh.upgrade import wire1
from decmesh.upgrade.origin import RECORDED_WIRE
from plant_server.spool import spool
from plant_server.spool.spool import Records
from protocol.robot.canonical_json import canonical_json
from protocol.wire.frames import VERSION, TorqueFrame


def upgrade_records(records: Records) -> Records:
    """Yield the records of a spool in the current format. Raises ValueError or `ProtocolError`."""
    match next(records, None):
        case None:
            return
        case [spool.SCENARIO, scenario]:  # Only the first release omits the wire version.
            yield [spool.SCENARIO, scenario, VERSION]
            yield [spool.FACTS, canonical_json({RECORDED_WIRE: wire1.OLD_VERSION})]
            yield from _convert_records(
                records, [*map(len, spool.recorded_scenario(scenario).adjacency)]
            )
        case first:
            yield first
            yield from records


def _convert_records(records: Records, neighbours: list[int]) -> Records:
    for record in records:
        match record:
            case [spool.TICK, *state, answers, events, walls]:
                frames = [
                    answer and wire1.upgrade_version(TorqueFrame, answer) for answer in answers
                ]
                yield [spool.TICK, *state, tuple(frames), events, walls]
            case [spool.REPORT, board, payload]:
                yield [spool.REPORT, board, wire1.upgrade_timing(payload, neighbours[board])]
            case [spool.REALTIME, board, bytes(payload)]:
                for frame in wire1.upgrade_trace(payload):
                    yield [spool.REALTIME, board, frame]
            case _:
                yield record

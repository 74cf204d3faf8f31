"""A replay in blocks of the C loop gives the same messages and findings as one tick by tick."""

from collections.abc import Callable
from math import inf, nextafter
from pathlib import Path

import pytest

from decmesh.launch.native.choice import LOOP_AVAILABLE
from decmesh.launch.twin import Twin
from decmesh.launch.twin_process import run_to_spool
from decmesh.recording.mcap.messages import Series
from decmesh.recording.replay.custom import RecordedParts
from decmesh.recording.replay.reconstruction import ReconstructedBlock, Reconstruction
from decmesh.recording.replay.regenerated import regenerate
from decmesh.recording.replay.verification import verify
from decmesh.recording.source import RecordSource
from plant_server.process.console import Console
from plant_server.session.record import TickRecord
from plant_server.spool.spool import Spool, read_spool
from protocol.robot.events import Tipping
from protocol.robot.states import COUNTERS
from protocol.wire.frames import TorqueFrame, decode, encode
from tests.decmesh.spools import SHORT, spool

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(not LOOP_AVAILABLE, reason="the C loop was not built"),
]

DURATION = "run.duration_s=0.3"
"""Longer than a chunk, so that frames are in transit between two blocks."""
REPLUG = 'event=[{do="unplug",at_s=0.1,joint="hip"},{do="plug",at_s=0.2,joint="hip"}]'
SAMPLES = [[round(0.007 * i, 3), i % 5, (0, 0, 0.3, 0, 1, 0)[i % 6]] for i in range(40)]
TRACE = f"link=[{{trace={SAMPLES}}}]"
RUNS = {
    **{name: (name,) for name in SHORT},
    "rare loss": ("lossy", DURATION, "link.0.loss=0.01"),
    "rare delay": ("lossy", DURATION, "link.0.loss=0", "link.0.reorder=0.02"),
    "delay": ("lossy", DURATION, "link.0.delay_ms=2", "link.0.jitter_ms=2"),
    "trace": ("paper", DURATION, TRACE),
    "trace and plug": ("paper", DURATION, TRACE, REPLUG, "failsafe.mode=fail-operational"),
    "trace on a bus": ("can-fd", DURATION, TRACE, "bus.every_ticks=2"),
    "quorum": ("paper", DURATION, "election.protocol=quorum"),
    "bus": ("can-fd", DURATION),
    "sparse bus": ("can-fd", DURATION, "bus.every_ticks=2", REPLUG),
    "fail-operational": ("hotplug", *SHORT["hotplug"], "failsafe.mode=fail-operational"),
    "one board": ("dec-pendulum", DURATION, "event=[]"),
}
Change = Callable[[TickRecord], TickRecord]


def regenerated(records: Spool, *, use_c: bool) -> list[list[Series]]:
    replay = Reconstruction(records, use_c=use_c)
    return [series for _, series in regenerate(RecordSource(records), replay)]


@pytest.mark.parametrize("name", RUNS)
def test_messages_and_their_order_are_those_of_the_python_replay(name: str) -> None:
    records = spool(*RUNS[name])
    assert regenerated(records, use_c=True) == regenerated(records, use_c=False)


@pytest.mark.parametrize("name", RUNS)
def test_most_ticks_are_replayed_in_blocks(name: str) -> None:
    records = spool(*RUNS[name])
    replay = Reconstruction(records)
    parts = [part for chunk in RecordSource(records).chunks() for part in replay.reconstruct(chunk)]
    blocks = [part.block for part in parts if isinstance(part, ReconstructedBlock)]
    assert sum(len(block.ticks) for block in blocks) > 0.9 * len(records.ticks)


def in_state(name: str, change: Callable[[float], float]) -> Change:
    def changed(record: TickRecord) -> TickRecord:
        first, *others = getattr(record, name)
        return record._replace(**{name: (change(first), *others)})  # type: ignore[arg-type]

    return changed


def in_frame(change: Callable[[TorqueFrame], TorqueFrame | None]) -> Change:
    def changed(record: TickRecord) -> TickRecord:
        ankle, knee, hip = record.answers
        frame = change(decode(TorqueFrame, knee))
        return record._replace(answers=(ankle, b"" if frame is None else encode(frame), hip))

    return changed


def in_receipts(**values: int) -> Change:
    return in_frame(
        lambda frame: frame._replace(links=tuple(use._replace(**values) for use in frame.links))
    )


def with_change(change: Change, tick: int) -> Spool:
    ticks = [change(record) if record.tick == tick else record for record in spool().ticks]
    return spool()._replace(ticks=ticks)


CHANGES: dict[str, tuple[Change, int]] = {
    "last bit of an angle": (in_state("angles_rad", lambda rad: nextafter(rad, inf)), 100),
    "posture": (in_state("angles_rad", lambda rad: rad + 0.1), 100),
    "sign of a zero": (in_state("torques_nm", lambda _nm: -0.0), -3),
    "rate in the last tick": (in_state("rates_rad_s", lambda _rad_s: 1.0), 299),
    "urgency": (in_frame(lambda frame: frame._replace(urgency=1.0)), 100),
    "checksum": (in_receipts(sent_crc=1), 100),
    "consumed frames": (in_receipts(heard_mask=0), 100),
    "missing frame": (in_frame(lambda _frame: None), 100),
    "event": (lambda record: record._replace(events=(Tipping(True),)), 100),
}


@pytest.mark.parametrize("name", CHANGES)
def test_a_change_within_a_block_is_found_as_in_the_python_replay(name: str) -> None:
    change, tick = CHANGES[name]
    records = with_change(change, tick)
    in_c, in_python = (
        verify(RecordSource(records), RecordedParts(records), python_boards=python_boards)
        for python_boards in (False, True)
    )
    assert in_c.difference is not None
    assert in_c.difference.tick == tick
    assert in_c.as_json() == in_python.as_json()
    assert regenerated(records, use_c=True) == regenerated(records, use_c=False)


def test_rejections_on_the_network_are_counted_and_are_no_difference() -> None:
    counter = COUNTERS.index("refused_tick")
    more = in_frame(lambda frame: frame._replace(counted=frame.counted + 3))
    ticks = [
        more(record) if record.tick > 50 and record.tick % len(COUNTERS) == counter else record
        for record in spool().ticks
    ]
    records = spool()._replace(ticks=ticks)
    assert verify(RecordSource(records), RecordedParts(records)).difference is None
    messages = regenerated(records, use_c=True)
    assert messages == regenerated(records, use_c=False)
    assert b'{"joint":"knee","reason":"tick","frames":3}' in messages[-1][-1][2][0]


@pytest.mark.parametrize("name", ["storm", "sparse bus", "trace and plug", "trace on a bus"])
def test_the_spool_of_the_twin_process_has_the_python_ticks(name: str, tmp_path: Path) -> None:
    scenario, file = spool(*RUNS[name]).scenario, tmp_path / "run.spool"
    run_to_spool(scenario, file, Console(None), print)
    twin = Twin(scenario)
    expected: list[TickRecord] = []
    while not twin.lockstep.plant.over:
        expected.append(twin.tick())
    assert read_spool(file).ticks == expected

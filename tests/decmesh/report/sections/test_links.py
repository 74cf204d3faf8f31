"""A replug is not reported as a network problem, and does not hide one."""

from dataclasses import replace

import numpy as np
import pytest

from decmesh.metrics.network.latency import transit_times_ns
from decmesh.recording.delivery_status import DeliveryStatus
from decmesh.recording.reading import read_recording
from decmesh.recording.time_range import WHOLE_RUN, TimeRange
from decmesh.report.page import PageTable, Remark
from decmesh.report.pictures import Pictures
from decmesh.report.runs import analyse_recording
from decmesh.report.sections.links import traffic
from protocol.robot.states import COUNTERS
from protocol.wire.frames import TorqueFrame, decode, encode
from tests.decmesh.spools import native_spool
from tests.recorded import write_mcap

pytestmark = pytest.mark.slow
ANKLE, KNEE, HIP = range(3)
PLUG_TICK = 40
SHORT = "run.duration_s=0.12", "unattended.how=braked"
REPLUG = 'event=[{at_s=0.02, do="unplug", joint="hip"}, {at_s=0.04, do="plug", joint="hip"}]'
UNEXPECTED = "Unexpected rejected frames"


def recorded(tmp_path, extra=(), settings=(REPLUG,), time_range=WHOLE_RUN):
    """Record a run whose boards report more rejections: board, first tick, reason and count."""
    records = native_spool("paper", *SHORT, *settings)
    ticks = list(records.ticks)
    for board, first_tick, reason, count in extra:
        for row, record in enumerate(ticks):
            answers = list(record.answers)
            if record.tick >= first_tick and answers[board]:
                frame = decode(TorqueFrame, answers[board])
                if COUNTERS[frame.counter] == f"refused_{reason}":
                    answers[board] = encode(frame._replace(counted=frame.counted + count))
                    ticks[row] = record._replace(answers=tuple(answers))
    write_mcap(records._replace(ticks=ticks), tmp_path / "run.mcap")
    return read_recording(tmp_path / "run.mcap", time_range)


def links_section(recording):
    """Return the rows of each table by title, and the remarks."""
    blocks = traffic([analyse_recording(recording, "run")], Pictures(several=False)).blocks
    tables = {block.title: block.rows for block in blocks if isinstance(block, PageTable)}
    return tables, " ".join(block.text for block in blocks if isinstance(block, Remark))


@pytest.mark.parametrize("time_range", [WHOLE_RUN, TimeRange(0.0, 0.03), TimeRange(0.08, 0.12)])
def test_frames_discarded_in_a_replug_are_counted_but_are_no_problem(tmp_path, time_range):
    extra = [(HIP, PLUG_TICK, "tick", 30), (ANKLE, PLUG_TICK, "tick", 2)]
    tables, remarks = links_section(recorded(tmp_path, extra, time_range=time_range))
    assert UNEXPECTED not in tables
    assert "Frames discarded: ankle 2, hip 30." in remarks


@pytest.mark.parametrize(
    ("extra", "settings", "row"),
    [
        ((HIP, PLUG_TICK, "corrupt", 1), [REPLUG], ["hip", "corrupt 1"]),
        ((HIP, PLUG_TICK + 30, "tick", 9), [REPLUG], ["hip", "tick 7"]),
        ((ANKLE, PLUG_TICK, "tick", 9), [REPLUG], ["ankle", "tick 7"]),
        ((ANKLE, PLUG_TICK, "incarnation", 1), [REPLUG], ["ankle", "incarnation 1"]),
        ((HIP, -10, "tick", 1), [], ["hip", "tick 1"]),
    ],
)
def test_other_rejections_remain_a_problem(tmp_path, extra, settings, row):
    tables, _ = links_section(recorded(tmp_path, [extra], settings))
    assert [list(cells) for cells in tables[UNEXPECTED]] == [row]


def test_latency_omits_the_start_up_but_no_delay_or_loss_around_it(tmp_path):
    recording = recorded(tmp_path, settings=(REPLUG, "link.loss=0.3"))
    link = recording.links[KNEE, HIP]
    sent_ns = np.arange(1, len(link.sent) + 1) * 10**6
    transit_ns = np.full(len(sent_ns), 100_000)
    transit_ns[PLUG_TICK - 1], transit_ns[PLUG_TICK] = 10**9, 5 * 10**7
    timed = replace(link, sent_ns=sent_ns, arrived_ns=sent_ns + transit_ns)
    assert np.nanmax(transit_times_ns(timed)) == 5 * 10**7
    tables, _ = links_section(recording)
    lost = int((link.delivery == DeliveryStatus.LOST).sum())
    assert (link.delivery[PLUG_TICK : PLUG_TICK + 15] == DeliveryStatus.LOST).any()
    name = analyse_recording(recording, "run").link_name(KNEE, HIP)
    assert [row[4] for row in tables["Frames per directed link"] if row[0] == name] == [str(lost)]
